package delay

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

const ms = time.Millisecond

// fakeCluster is both the cluster and the clock of a Monitor. Each partition gets one record per
// millisecond. A record is committed after the longest delay of any broker in the partition's ISR.
type fakeCluster struct {
	*state.Snapshot
	mu     sync.Mutex
	now    time.Time
	delays map[state.BrokerID]time.Duration
	// idle reports whether a partition has no producers.
	idle func(partition int32) bool
	err  error
	// largestRequest is the highest number of partitions in any request so far.
	largestRequest int
}

// newFakeCluster returns a cluster of brokers 0 to 5. Partition i has its three replicas on brokers
// i, i+1 and i+2, modulo 6.
func newFakeCluster(partitions int) *fakeCluster {
	topic := state.Topic{Name: "orders"}
	for i := range int32(partitions) {
		isr := []state.BrokerID{state.BrokerID(i % 6), state.BrokerID((i + 1) % 6), state.BrokerID((i + 2) % 6)}
		topic.Partitions = append(topic.Partitions, state.Partition{ID: i, Leader: isr[0], Replicas: isr, ISR: isr})
	}
	return &fakeCluster{
		Snapshot: &state.Snapshot{Topics: []state.Topic{topic}},
		now:      time.Unix(1e9, 0),
		delays:   map[state.BrokerID]time.Duration{},
		idle:     func(int32) bool { return false },
	}
}

// Now never returns the same time twice, like a real clock.
func (f *fakeCluster) Now() time.Time {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.now = f.now.Add(time.Nanosecond)
	return f.now
}

func (f *fakeCluster) Sleep(_ context.Context, d time.Duration) error {
	f.now = f.now.Add(d)
	return nil
}

// offsets returns the log ends of the partitions, or their high watermarks if committed is true.
func (f *fakeCluster) offsets(
	partitions []state.TopicPartition, committed bool,
) (map[state.TopicPartition]int64, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.largestRequest = max(f.largestRequest, len(partitions))
	offsets := map[state.TopicPartition]int64{}
	for _, tp := range partitions {
		var delay time.Duration
		for _, id := range f.Partition(tp).ISR {
			if committed {
				delay = max(delay, f.delays[id])
			}
		}
		offsets[tp] = f.now.Add(-delay).UnixMilli()
		if f.idle(tp.Partition) {
			offsets[tp] = 7
		}
	}
	if f.err != nil {
		return nil, f.err
	}
	return offsets, nil
}

func (f *fakeCluster) LogEnds(
	_ context.Context, _ state.BrokerID, partitions []state.TopicPartition,
) (map[state.TopicPartition]int64, error) {
	return f.offsets(partitions, false)
}

func (f *fakeCluster) HighWatermarks(
	_ context.Context, _ state.BrokerID, partitions []state.TopicPartition,
) (map[state.TopicPartition]int64, error) {
	return f.offsets(partitions, true)
}

func (*fakeCluster) AwaitQuota(context.Context, state.BrokerID) bool { return false }
func (*fakeCluster) SharedLateness(context.Context) time.Duration    { return 0 }

var allBrokers = []state.BrokerID{0, 1, 2, 3, 4, 5}

// monitor returns a Monitor that tolerates 100 ms of extra delay and has measured its baseline.
func (f *fakeCluster) monitor(t *testing.T) *Monitor {
	m := NewMonitor(f, f, false, 100*ms)
	require.NoError(t, m.MeasureBaseline(t.Context(), f.Snapshot, allBrokers))
	return m
}

// slowBrokers measures once, and returns the brokers whose delay exceeds their limit, such as "[3
// 4]".
func (f *fakeCluster) slowBrokers(t *testing.T, m *Monitor) string {
	readings, err := m.Measure(t.Context(), f.Snapshot, allBrokers)
	require.NoError(t, err)
	var slow []state.BrokerID
	for _, id := range allBrokers {
		if readings[id].Delay > readings[id].Limit {
			slow = append(slow, id)
		}
	}
	return fmt.Sprint(slow)
}

func TestADelayIsPutDownToTheBrokerThatCausesIt(t *testing.T) {
	for delay, want := range map[time.Duration]string{70 * ms: "[]", 200 * ms: "[3]", time.Hour: "[3]"} {
		t.Run(fmt.Sprintf("delay=%v", delay), func(t *testing.T) {
			f := newFakeCluster(12)
			m := f.monitor(t)
			f.delays[3] = delay
			began := f.now
			assert.Equal(t, want, f.slowBrokers(t, m))
			assert.LessOrEqual(t, f.now.Sub(began), 3*time.Second)
		})
	}
}

func TestASlowBrokerLeavesTheOthersRoomToSpeedUp(t *testing.T) {
	for _, delay := range []time.Duration{80 * ms, 400 * ms} {
		t.Run(fmt.Sprintf("delay=%v", delay), func(t *testing.T) {
			f := newFakeCluster(12)
			m := f.monitor(t)
			f.delays[3] = delay
			readings, err := m.Measure(t.Context(), f.Snapshot, allBrokers)
			for id, r := range readings {
				require.NoError(t, err, "broker %d, %v", id, r)
				if id == 3 {
					assert.GreaterOrEqual(t, r.Delay, delay, "broker %d, %v", id, r)
				}
				if id != 3 {
					assert.LessOrEqual(t, r.Ratio(), 0.15, "broker %d, %v", id, r)
				}
			}
		})
	}
}

func TestEachOfSeveralSlowBrokersIsFound(t *testing.T) {
	f := newFakeCluster(12)
	m := f.monitor(t)
	f.delays[3] = time.Hour
	f.slowBrokers(t, m)
	f.delays[3], f.delays[0], f.delays[4] = 0, 300*ms, 200*ms
	for range 15 {
		f.slowBrokers(t, m)
	}
	got := f.slowBrokers(t, m)
	assert.Contains(t, got, "0")
	assert.Contains(t, got, "4")
	assert.NotContains(t, got, "3")
}

// latentCluster is a cluster whose leaders take responseTime to respond. It uses the time package as
// its clock, so tests run it inside synctest.Test.
type latentCluster struct {
	*fakeCluster
	responseTime func(state.BrokerID) time.Duration
}

func (latentCluster) Now() time.Time { return time.Now() }

func (latentCluster) Sleep(_ context.Context, d time.Duration) error {
	time.Sleep(d)
	return nil
}

func (w latentCluster) response(
	leader state.BrokerID, partitions []state.TopicPartition, behind time.Duration,
) (map[state.TopicPartition]int64, error) {
	time.Sleep(w.responseTime(leader))
	offsets := map[state.TopicPartition]int64{}
	for _, tp := range partitions {
		offsets[tp] = time.Now().Add(-behind).UnixMilli()
	}
	return offsets, nil
}

func (w latentCluster) LogEnds(
	_ context.Context, leader state.BrokerID, partitions []state.TopicPartition,
) (map[state.TopicPartition]int64, error) {
	return w.response(leader, partitions, 0)
}

func (w latentCluster) HighWatermarks(
	_ context.Context, leader state.BrokerID, partitions []state.TopicPartition,
) (map[state.TopicPartition]int64, error) {
	return w.response(leader, partitions, 5*ms)
}

func TestALeaderThatRespondsLateRaisesOnlyItsOwnDelay(t *testing.T) {
	for _, distance := range []time.Duration{ms, 150 * ms} {
		synctest.Test(t, func(t *testing.T) {
			var late time.Duration
			w := latentCluster{newFakeCluster(12), func(leader state.BrokerID) time.Duration {
				if leader == 3 {
					return distance + late
				}
				return distance
			}}
			m := NewMonitor(w, w, true, 100*ms)
			require.NoError(t, m.MeasureBaseline(t.Context(), w.Snapshot, allBrokers))
			late = 500 * ms
			readings, err := m.Measure(t.Context(), w.Snapshot, allBrokers)
			for _, id := range allBrokers {
				got := readings[id].Delay
				require.NoError(t, err, "distance %s, broker %d", distance, id)
				if id == 3 {
					assert.Equal(t, late, got, "distance %s, broker %d", distance, id)
				}
				if id != 3 {
					assert.LessOrEqual(t, got, 15*ms, "distance %s, broker %d", distance, id)
				}
			}
		})
	}
}

func TestALateResponseCountsIfTheNextOneIsLateToo(t *testing.T) {
	for afterwards, counts := range map[time.Duration]bool{20 * ms: false, 150 * ms: true} {
		t.Run(fmt.Sprintf("afterwards=%v", afterwards), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var began time.Time
				w := latentCluster{newFakeCluster(12), func(leader state.BrokerID) time.Duration {
					switch {
					case leader != 3 || began.IsZero():
						return ms
					case time.Since(began) < 100*ms:
						return 150 * ms
					}
					return afterwards
				}}
				m := NewMonitor(w, w, true, 100*ms)
				require.NoError(t, m.MeasureBaseline(t.Context(), w.Snapshot, allBrokers))
				began = time.Now()
				readings, err := m.Measure(t.Context(), w.Snapshot, allBrokers)
				require.NoError(t, err)
				assert.Equal(t, counts, readings[3].Ratio() > 1, "%v", readings[3])
			})
		})
	}
}

func TestOnlyALeaderThatHasJustBegunToRespondLateIsAskedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		responseTime := ms
		w := latentCluster{newFakeCluster(12), func(state.BrokerID) time.Duration { return responseTime }}
		m := NewMonitor(w, w, true, 100*ms)
		require.NoError(t, m.MeasureBaseline(t.Context(), w.Snapshot, allBrokers))
		measure := func() time.Duration {
			began := time.Now()
			_, err := m.Measure(t.Context(), w.Snapshot, allBrokers)
			require.NoError(t, err)
			return time.Since(began)
		}
		responseTime = 50 * ms
		first := measure()
		assert.Equal(t, 2*measure(), first)
	})
}

func TestTheLimitIsAboveTheDelayBeforeTheCopies(t *testing.T) {
	f := newFakeCluster(12)
	f.delays[3] = 400 * ms
	m := f.monitor(t)
	assert.Equal(t, "[]", f.slowBrokers(t, m), "a broker that was always slow")
	assert.True(t, m.SeesProducers(), "a broker that was always slow")
	f.delays[3] = 800 * ms
	assert.Equal(t, "[3]", f.slowBrokers(t, m), "once it is slower")
}

func TestABrokerWithoutABaselineGetsTheUsualOne(t *testing.T) {
	f := newFakeCluster(12)
	for _, id := range allBrokers {
		f.delays[id] = 400 * ms
	}
	m := NewMonitor(f, f, false, 100*ms)
	require.NoError(t, m.MeasureBaseline(t.Context(), f.Snapshot, allBrokers[:5]))
	assert.Equal(t, "[]", f.slowBrokers(t, m))
}

func TestPartitionsAreMeasuredWhileTheyAreCopied(t *testing.T) {
	f := newFakeCluster(12)
	m := f.monitor(t)
	for _, p := range f.Partitions {
		p.Adding = []state.BrokerID{6}
		p.Replicas = append(p.Replicas, 6)
	}
	f.delays[3] = 200 * ms
	assert.Equal(t, "[3]", f.slowBrokers(t, m))
}

func TestOneBusyPartitionIsFoundAmongManyIdleOnes(t *testing.T) {
	f := newFakeCluster(1200)
	f.idle = func(partition int32) bool { return partition != 777 }
	m := f.monitor(t)
	for range 60 {
		f.now = f.now.Add(time.Second)
		f.slowBrokers(t, m)
	}
	f.delays[3] = 300 * ms
	assert.Equal(t, "[3 4 5]", f.slowBrokers(t, m))
	assert.LessOrEqual(t, f.largestRequest, 4*sampleSize)
}

func TestAnIdleClusterIsSeldomMeasured(t *testing.T) {
	f := newFakeCluster(12)
	f.idle = func(int32) bool { return true }
	m := f.monitor(t)
	f.now = f.now.Add(time.Second)
	assert.False(t, m.SeesProducers())
	assert.False(t, m.Due())
}

func TestADelayThatCannotBeMeasuredIsAnError(t *testing.T) {
	f := newFakeCluster(12)
	f.err = errors.New("denied")
	err := NewMonitor(f, f, false, 100*ms).MeasureBaseline(t.Context(), f.Snapshot, allBrokers)
	require.ErrorIs(t, err, f.err, "without offsets")
	for _, p := range f.Partitions {
		p.ISR = p.ISR[:2]
	}
	err = NewMonitor(f, f, false, 100*ms).MeasureBaseline(t.Context(), f.Snapshot, allBrokers)
	require.ErrorIs(t, err, ErrNoFollowers, "with a follower out of sync")
}

func TestTheMeanLeavesOutThePauseAndTheMedianIsTheLowerOne(t *testing.T) {
	for _, c := range []struct {
		sorted       []time.Duration
		mean, median time.Duration
	}{
		{[]time.Duration{4}, 4, 4},
		{[]time.Duration{4, 900}, 4, 4},
		{[]time.Duration{2, 6, 900}, 4, 6},
		{[]time.Duration{0, 0, 9, 900}, 3, 0},
	} {
		t.Run(fmt.Sprint(c.sorted), func(t *testing.T) {
			assert.Equal(t, c.mean, meanWithoutHighest(c.sorted))
			assert.Equal(t, c.median, median(c.sorted))
		})
	}
}

func TestABaselineTakesNoMoreProbesThanItNeeds(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*fakeCluster, *Monitor)
		probes int
	}{
		"with producers":    {func(*fakeCluster, *Monitor) {}, baselineProbes},
		"without producers": {func(f *fakeCluster, _ *Monitor) { f.idle = func(int32) bool { return true } }, idleProbes},
		"without followers": {func(f *fakeCluster, _ *Monitor) { f.Topics = nil }, 1},
		"interrupted":       {func(f *fakeCluster, m *Monitor) { m.clock = cancelledClock{f} }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFakeCluster(12)
			m := NewMonitor(f, f, false, 100*ms)
			c.change(f, m)
			began := f.now
			m.MeasureBaseline(t.Context(), f.Snapshot, allBrokers)
			assert.Equal(t, c.probes, 1+int(f.now.Sub(began)/probeEvery))
		})
	}
}

func TestAReadingHasTheBaselineOfItsBroker(t *testing.T) {
	f := newFakeCluster(12)
	for _, id := range allBrokers {
		f.delays[id] = 20 * ms
	}
	f.delays[3] = 400 * ms
	m := f.monitor(t)
	readings, err := m.Measure(t.Context(), f.Snapshot, []state.BrokerID{0, 3})
	usual := m.Baseline()
	require.NoError(t, err)
	require.Len(t, readings, 2)
	require.GreaterOrEqual(t, usual, 20*ms)
	require.LessOrEqual(t, usual, 50*ms)
	for id, r := range readings {
		assert.GreaterOrEqual(t, r.Before, f.delays[id], "broker %d, %v", id, r)
		assert.LessOrEqual(t, r.Before, 2*f.delays[id], "broker %d, %v", id, r)
		assert.Equal(t, r.Before+100*ms, r.Limit, "broker %d, %v", id, r)
	}
}

func TestADelayCanExceedAVeryHighLimit(t *testing.T) {
	f := newFakeCluster(12)
	f.delays[3] = time.Hour
	assert.Equal(t, "[3]", f.slowBrokers(t, NewMonitor(f, f, false, 5*time.Second)))
}

func TestTheDelayOfAStalledBrokerIsASecondUnderALowLimit(t *testing.T) {
	f := newFakeCluster(12)
	f.delays[3] = time.Hour
	readings, _ := NewMonitor(f, f, false, ms).Measure(t.Context(), f.Snapshot, allBrokers)
	assert.Equal(t, time.Second, readings[3].Delay)
}

func TestAMeasurementFailsUnlessThereIsNothingToMeasure(t *testing.T) {
	f := newFakeCluster(12)
	m := f.monitor(t)
	f.err = errDenied
	_, err := m.Measure(t.Context(), f.Snapshot, allBrokers)
	require.ErrorIs(t, err, errDenied, "without offsets")
	readings, err := m.Measure(t.Context(), f.Snapshot, []state.BrokerID{9})
	require.NoError(t, err, "without partitions")
	assert.Empty(t, readings, "without partitions")
}

// frozenClock is a clock that always returns the same time.
type frozenClock struct {
	Clock
	now time.Time
}

func (f frozenClock) Now() time.Time { return f.now }

func TestWhenAMeasurementIsDue(t *testing.T) {
	for name, c := range map[string]struct {
		// probed and written say how long ago the last probe and the last write were.
		probed, written time.Duration
		due             bool
	}{
		"just measured":  {probeEvery - 1, 0, false},
		"with producers": {probeEvery, idleAfter, true},
		"they have left": {idleProbeEvery - 1, idleAfter + 1, false},
		"now and then":   {idleProbeEvery, time.Hour, true},
	} {
		t.Run(name, func(t *testing.T) {
			now := time.Unix(1e9, 0)
			m := Monitor{
				clock: frozenClock{now: now}, probedAt: now.Add(-c.probed), sampler: sampler{lastWrite: now.Add(-c.written)},
			}
			assert.Equal(t, c.due, m.Due())
		})
	}
}

func TestAResponseIsLateComparedWithTheQuickestOneSoFar(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		responseTime := 90 * ms
		w := latentCluster{newFakeCluster(12), func(state.BrokerID) time.Duration { return responseTime }}
		m := NewMonitor(w, w, true, 100*ms)
		require.NoError(t, m.MeasureBaseline(t.Context(), w.Snapshot, allBrokers))
		for _, late := range []time.Duration{0, 60 * ms} {
			responseTime = 10*ms + late
			readings, err := m.Measure(t.Context(), w.Snapshot, allBrokers)
			require.NoError(t, err)
			assert.Equal(t, late, readings[3].Delay)
		}
	})
}

// leavingCluster is a cluster in which broker 3 refuses to report its log ends after the time until.
type leavingCluster struct {
	*fakeCluster
	until time.Time
}

func (l leavingCluster) LogEnds(
	ctx context.Context, leader state.BrokerID, partitions []state.TopicPartition,
) (map[state.TopicPartition]int64, error) {
	if leader == 3 && l.Now().After(l.until) {
		return nil, errDenied
	}
	return l.fakeCluster.LogEnds(ctx, leader, partitions)
}

func TestAHighDelayCountsIfItCannotBeMeasuredAgain(t *testing.T) {
	f := newFakeCluster(4)
	f.Topics[0].Partitions[1].ISR, f.Topics[0].Partitions[2].ISR = nil, nil // Only orders-3 measures brokers 3 to 5.
	f.delays[3] = 200 * ms
	m := NewMonitor(leavingCluster{f, f.now.Add(100 * ms)}, f, false, 100*ms)
	assert.Equal(t, "[3 4 5]", f.slowBrokers(t, m))
}

// mutingCluster is a cluster whose quota holds back each request for a second, except for the first few after
// AwaitQuota. Only one of its brokers can be a leader.
type mutingCluster struct {
	latentCluster
	connections, unmuted int
	writeDelay           time.Duration
}

func (c *mutingCluster) AwaitQuota(context.Context, state.BrokerID) bool {
	time.Sleep(time.Second)
	c.unmuted = c.connections
	return true
}

func (c *mutingCluster) HighWatermarks(
	_ context.Context, leader state.BrokerID, partitions []state.TopicPartition,
) (map[state.TopicPartition]int64, error) {
	if c.unmuted--; c.unmuted < 1 { // The log ends have used one connection.
		time.Sleep(time.Second)
	}
	return c.response(leader, partitions, c.writeDelay)
}

func TestAQuotaIsNoDelayAndHidesNone(t *testing.T) {
	for name, c := range map[string]struct {
		connections            int
		writeDelay, late, want time.Duration
	}{
		"only the quota":        {connections: 4, writeDelay: 5 * ms, late: 0, want: 0},
		"half of the limit":     {connections: 4, writeDelay: 45 * ms, late: 0, want: 50 * ms},
		"near the limit":        {connections: 4, writeDelay: 80 * ms, late: 0, want: 85 * ms},
		"less than the quota's": {connections: 4, writeDelay: 300 * ms, late: 0, want: 120 * ms},
		"a stalled follower":    {connections: 4, writeDelay: time.Hour, late: 0, want: time.Second},
		"an overloaded leader":  {connections: 4, writeDelay: 5 * ms, late: 200 * ms, want: 200 * ms},
		"no second connection":  {connections: 1, writeDelay: 300 * ms, late: 0, want: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var late time.Duration
				w := &mutingCluster{connections: 4}
				w.latentCluster = latentCluster{newFakeCluster(1), func(state.BrokerID) time.Duration { return ms + late }}
				m := NewMonitor(w, w, true, 100*ms)
				require.NoError(t, m.MeasureBaseline(t.Context(), w.Snapshot, allBrokers))
				w.connections, w.writeDelay, late = c.connections, c.writeDelay, c.late
				readings, err := m.Measure(t.Context(), w.Snapshot, allBrokers)
				require.NoError(t, err)
				assert.Equal(t, c.want, readings[0].Delay)
				assert.True(t, m.IsOverQuota())
			})
		})
	}
}
