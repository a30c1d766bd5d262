package moves

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/event"
	"ballast/apply/internal/delay"
	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/apply/throttle"
	"ballast/state"
	"ballast/test/given"
)

// producingCluster is a stub cluster whose partitions get one record per millisecond, unless idle
// is set. Each record is committed after delay.
type producingCluster struct {
	*StubCluster
	delay time.Duration
	idle  bool
	err   error
	// Each response takes shared, as at all brokers, plus overload.
	shared, overload time.Duration
}

func (p *producingCluster) SharedLateness(context.Context) time.Duration { return p.shared }

func (p *producingCluster) offsets(
	partitions []state.TopicPartition, behind time.Duration,
) (map[state.TopicPartition]int64, error) {
	if late := p.shared + p.overload; late > 0 {
		p.Time = p.Time.Add(late)
	}
	offsets := map[state.TopicPartition]int64{}
	for _, tp := range partitions {
		offsets[tp] = p.Time.Add(-behind).UnixMilli()
		if p.idle {
			offsets[tp] = 7
		}
	}
	return offsets, p.err
}

func (p *producingCluster) LogEnds(
	_ context.Context, _ state.BrokerID, partitions []state.TopicPartition,
) (map[state.TopicPartition]int64, error) {
	return p.offsets(partitions, 0)
}

func (p *producingCluster) HighWatermarks(
	_ context.Context, _ state.BrokerID, partitions []state.TopicPartition,
) (map[state.TopicPartition]int64, error) {
	return p.offsets(partitions, p.delay)
}

// pacerFixture is a fixture whose plan copies orders-0 from broker 1 to broker 3 while producers
// write to it.
type pacerFixture struct {
	*Fixture
	producers *producingCluster
	kind      *Reassign
	pacer     *pacer
	move      *move
}

func newPacerFixture(t *testing.T) *pacerFixture {
	f := &pacerFixture{Fixture: NewFixture(t, "1,2")}
	f.producers = &producingCluster{StubCluster: f.Stub}
	f.Cluster = f.producers
	f.kind, f.move = planMove(f.Fixture, "1,2", "1,3")
	f.pacer = f.kind.pacer
	return f
}

// start measures the baseline, and starts the copy.
func (f *pacerFixture) start() {
	f.pacer.measure()
	submit(f.Fixture, f.move)
	f.kind.throttles.recompute()
}

func (f *pacerFixture) measureAfter(d time.Duration) {
	f.Advance(d)
	f.pacer.measure()
}

func TestCopiesStartSlowlyOnlyBesideProducersThatCanBeMeasured(t *testing.T) {
	for name, c := range map[string]struct {
		change           func(*pacerFixture)
		measured, slowly bool
		skipped, warning string
	}{
		"producers":                 {change: func(*pacerFixture) {}, measured: true, slowly: true},
		"no producers":              {change: func(f *pacerFixture) { f.producers.idle = true }, measured: true},
		"no max_write_delay":        {change: func(f *pacerFixture) { f.Limits.MaxWriteDelay = 0 }},
		"no throttle":               {change: func(f *pacerFixture) { f.kind.throttles.rates = nil }},
		"an earlier run's":          {change: func(f *pacerFixture) { f.move.Step = nil }},
		"the move has ended":        {change: func(f *pacerFixture) { f.move.Status = step.Succeeded }},
		"nothing to copy":           {change: func(f *pacerFixture) { f.move.receivers = nil }},
		"the run has to stop":       {change: func(f *pacerFixture) { f.MaxDuration = 1 }},
		"no follower in sync":       {change: func(f *pacerFixture) { f.SetPartitions("1,2 isr=1") }, skipped: "fixed rate"},
		"no permission for offsets": {change: func(f *pacerFixture) { f.producers.err = errors.New("denied") }, warning: "denied"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newPacerFixture(t)
			rates := f.kind.throttles.rates
			c.change(f)
			f.pacer.measure()
			assert.Equal(t, c.measured, f.pacer.monitor != nil, "measured")
			assert.Equal(t, c.slowly, rates.Of(3) < rates.MaxRate(), "slowly")
			if got := f.Said(event.Skipped); c.skipped == "" {
				assert.Empty(t, got)
			} else {
				assert.Contains(t, got, c.skipped)
			}
			if got := f.Said(event.Warning); c.warning == "" {
				assert.Empty(t, got)
			} else {
				assert.Contains(t, got, c.warning)
			}
			f.measureAfter(time.Minute)
			assert.Empty(t, f.Said(event.Skipped)+f.Said(event.Warning), "later")
			assert.Nil(t, f.kind.WriteDelay(), "a report without copies")
		})
	}
}

func TestAHighWriteDelaySlowsTheCopiesAndIsReported(t *testing.T) {
	f := newPacerFixture(t)
	f.producers.delay = 5 * time.Millisecond
	f.start()
	began, before := f.Stub.Time, f.kind.throttles.rates.Of(1)
	f.measureAfter(time.Second)
	f.producers.delay = time.Hour
	f.measureAfter(time.Second)
	f.measureAfter(time.Second)
	assert.Less(t, f.kind.throttles.rates.Of(1), before, "it is slower")
	pace, report := f.pacer.pace(), f.kind.WriteDelay()
	assert.Equal(t, new(1.0), pace.WriteDelay)
	assert.Equal(t, throttle.ByProducers, pace.LimitedBy)
	assert.Equal(t, given.On(1), pace.Slowed)
	assert.Equal(t, 0.01, report.Before)
	assert.Equal(t, 1.0, report.Highest)
	assert.Equal(t, []state.BrokerID{1}, report.Slowed)
	assert.Equal(t, f.Stub.Time.Sub(began).Round(time.Second), time.Duration(report.Seconds*1e9).Round(time.Second),
		"measured")

	f.move.Status, f.move.Blocker = step.Pending, &event.Blocker{Gate: "disk"}
	assert.Equal(t, throttle.ByProducers, f.pacer.pace().LimitedBy, "producers come before a gate")
}

// copyFor runs rounds for some time, and returns the highest rate of the leader in the last half of it. Unless
// eachRound is nil, it is told the leader's throttle before each round.
func (f *pacerFixture) copyFor(d time.Duration, eachRound func(throttle int64)) (highest int64) {
	rates := f.kind.throttles.rates
	copies := []*throttle.Copy{{Leader: 1, Sources: ParseBrokers("1"), Receivers: ParseBrokers("3")}}
	for end := f.Stub.Time.Add(d); f.Stub.Time.Before(end); {
		throttles := rates.Throttles(f.Stub.Time, copies)
		if eachRound != nil {
			eachRound(slices.Min(slices.Collect(maps.Values(throttles))))
		}
		f.measureAfter(time.Second)
		if end.Sub(f.Stub.Time) < d/2 {
			highest = max(highest, rates.Of(1))
		}
	}
	return highest
}

const lowestRate = 100_000

func TestOnlyLatenessThatAllBrokersShareIsPutDownToTheLink(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		shared, overload, delay time.Duration
		isFast                  bool
	}{
		"a slow link":                    {shared: 130 * ms, isFast: true},
		"a link that only stops growth":  {shared: 60 * ms, isFast: true},
		"an overloaded leader":           {overload: 130 * ms},
		"that behind a slow link":        {shared: 130 * ms, overload: 130 * ms},
		"slow writes behind a slow link": {shared: 130 * ms, delay: 200 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			f := newPacerFixture(t)
			f.start()
			f.producers.shared, f.producers.overload, f.producers.delay = c.shared, c.overload, c.delay
			want := int64(lowestRate)
			if c.isFast {
				want = f.kind.throttles.rates.MaxRate()
			}
			assert.Equal(t, want, f.copyFor(50*time.Second, nil))
			assert.Equal(t, c.shared > 0, strings.Contains(f.Said(event.Warning), "this machine's link"), "named")

			f.producers.shared, f.producers.overload, f.producers.delay = 0, 0, 0
			f.copyFor(time.Second, nil)
			f.producers.overload = 130 * ms
			assert.Equal(t, int64(lowestRate), f.copyFor(2*time.Minute, nil), "and then an overloaded leader")
		})
	}
}

func TestLatenessThatTheCopiesCauseKeepsCounting(t *testing.T) {
	f := newPacerFixture(t)
	f.start()
	tests, wasTesting := 0, false
	highest := f.copyFor(linkTestEvery, func(throttle int64) {
		f.producers.shared = time.Duration(throttle/lowestRate) * time.Millisecond // 10 MB/s reach the limit.
		if f.pacer.testsLink && !wasTesting {
			tests++
		}
		wasTesting = f.pacer.testsLink
	})
	assert.Greater(t, highest, int64(3e6))
	assert.Less(t, highest, int64(10e6))
	assert.Equal(t, 1, tests, "tests of the link")
	assert.Empty(t, f.Said(event.Warning), "warnings")
}

func TestWhenTheWriteDelayIsMeasuredAgain(t *testing.T) {
	for name, c := range map[string]struct {
		interval, after time.Duration
		want            bool
	}{
		"at once":            {0, 0, false},
		"a second later":     {0, time.Second, true},
		"on a large cluster": {2 * time.Second, time.Second, false},
		"a round later":      {2 * time.Second, 2 * time.Second, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newPacerFixture(t)
			f.Poll.Interval = c.interval
			f.start()
			f.measureAfter(c.after)
			assert.Equal(t, c.want, f.pacer.pace().WriteDelay != nil)
		})
	}
}

func TestTheTimeWithoutCopiesIsNotInTheReport(t *testing.T) {
	f := newPacerFixture(t)
	f.pacer.measure()
	f.Advance(time.Hour)
	f.start()
	f.measureAfter(time.Second)
	assert.Equal(t, 1.0, f.kind.WriteDelay().Seconds)
}

func TestThePaceHasTheDelayOfTheSlowestBrokerWithProducers(t *testing.T) {
	f := newPacerFixture(t)
	f.start()
	readings := map[state.BrokerID]delay.Reading{1: {Delay: time.Second}, 2: {Delay: 3 * time.Second}, 3: {}}
	// The repetition covers different iteration orders of the map.
	for range 20 {
		f.pacer.addToReport(readings, time.Second)
		assert.Equal(t, 3.0, *f.pacer.pace().WriteDelay, "the slowest")
	}
	f.pacer.addToReport(nil, time.Second)
	assert.Nil(t, f.pacer.pace().WriteDelay, "without readings")
	f.Advance(time.Hour)
	f.pacer.addToReport(readings, time.Second)
	assert.Nil(t, f.pacer.pace().WriteDelay, "without producers")
}

func TestEachLongFailureOfMeasurementsIsReportedOnce(t *testing.T) {
	f := newPacerFixture(t)
	f.start()
	for range 2 {
		f.producers.err = nil
		f.measureAfter(time.Minute)
		f.producers.err = errors.New("denied")
		for _, want := range []string{"", "denied", ""} {
			f.measureAfter(unmeasuredAfter / 2)
			if got := f.Said(event.Warning); want == "" {
				assert.Empty(t, got, "warning")
			} else {
				assert.Contains(t, got, want, "warning")
			}
			assert.Nil(t, f.pacer.pace().WriteDelay)
		}
	}
	f.pacer.warnedOfFailures, f.MaxDuration = false, 1
	f.measureAfter(time.Minute)
	assert.Empty(t, f.Said(event.Warning), "at a stop")
}

func TestTheLiveBrokersAtBothEndsOfCopiesAreMeasured(t *testing.T) {
	f := NewFixture(t, "1,2", "1,4")
	k := planMoves(f, "1,3", "1,5")
	f.View.Alive[4] = false
	assert.ElementsMatch(t, ParseBrokers("1,2,3,5"), k.pacer.brokersOf(k.queue.front, nil))
}

func TestOnlyMovesThatAreStillToStartShowAGateInThePace(t *testing.T) {
	blocked := step.Task{Blocker: &event.Blocker{Gate: "disk"}}
	for name, c := range map[string]struct {
		first, second step.Task
		want          throttle.Limit
	}{
		"the first is ready":     {step.Task{}, blocked, ""},
		"the other is blocked":   {blocked, step.Task{AwaitsTask: true}, throttle.ByGate},
		"the other is in flight": {blocked, step.Task{Status: step.Submitted}, throttle.ByGate},
		"a stalled copy": {
			step.Task{Status: step.Submitted, Blocker: blocked.Blocker},
			step.Task{AwaitsTask: true},
			"",
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := planMoves(NewFixture(t, "1,2")).pacer
			p.queue.front = []*move{{Task: &c.first}, {Task: &c.second}}
			assert.Equal(t, c.want, p.pace().LimitedBy)
		})
	}
}

func TestThePaceListsTheCopiesInFlightThatFallBehind(t *testing.T) {
	f := NewFixture(t, "1,2", "1,2", "1,2", "1,2")
	// The largest partition becomes the first move, so the moves are not in partition order.
	f.Orders.Partitions[3].Size.Bytes = 200
	k := planMoves(f, "1,3", "1,3", "1,3", "1,3")
	for _, m := range k.queue.front {
		m.Status, m.behindSince = step.Submitted, f.View.At
	}
	moveOf(k, 1).Status = step.Succeeded
	moveOf(k, 2).behindSince = time.Time{}
	assert.Equal(t, []state.TopicPartition{Orders0, {Topic: "orders", Partition: 3}}, k.pacer.pace().Behind)
}

func TestTheJournalGetsThePaceNowAndThenWhileMovesAreLeft(t *testing.T) {
	f := newPacerFixture(t)
	recordsAfter := func(d time.Duration) bool {
		f.Advance(d)
		f.Recorded.Pace = nil
		require.NoError(t, f.pacer.recordPace(throttle.Pace{}))
		return f.Recorded.Pace != nil
	}
	submit(f.Fixture, f.move)
	assert.False(t, recordsAfter(0), "at the start")
	for range 2 {
		assert.False(t, recordsAfter(paceEvery-1), "too soon")
		assert.True(t, recordsAfter(1), "in time")
	}
	f.move.Status = step.Succeeded
	assert.False(t, recordsAfter(paceEvery), "after the last move")
}

func TestARunWarnsOnceOfABrokerThatStaysAtTheLowestRate(t *testing.T) {
	f := newPacerFixture(t)
	f.start()
	f.producers.delay = time.Hour
	for range 10 {
		f.measureAfter(2 * time.Second)
	}
	assert.Empty(t, f.Said(event.Warning), "at first")
	for _, want := range []string{"Broker 1 has copied at the lowest rate for a minute", ""} {
		f.measureAfter(lowestRateFor)
		if got := f.Said(event.Warning); want == "" {
			assert.Empty(t, got, "warning")
		} else {
			assert.Contains(t, got, want, "warning")
		}
		assert.Equal(t, []state.BrokerID{1}, f.pacer.pace().AtLowestRate, "in the pace")
	}
	f.move.Status = step.Succeeded
	f.kind.throttles.recompute()
	f.measureAfter(time.Minute)
	assert.Empty(t, f.pacer.pace().AtLowestRate, "after the copy")
}

func TestTheJournalGetsThePaceOfLogDirMoves(t *testing.T) {
	f := newDirFixture(t)
	f.start()
	for _, want := range []bool{false, true} {
		require.NoError(t, f.kind.reassign.pacer.recordPace(throttle.Pace{}))
		assert.Equal(t, want, f.Recorded.Pace != nil)
		f.Advance(paceEvery)
	}
}

// withoutOffsets is a stub cluster that reports the offsets of no partition.
type withoutOffsets struct{ *StubCluster }

func (withoutOffsets) PartitionOffsets(
	context.Context, []state.OffsetQuery,
) (map[state.TopicPartition]state.Offsets, error) {
	return nil, errors.New("no offsets")
}

// cutFor returns the rate of a broker after the first step of a cut.
func cutFor(f *Fixture, rates *throttle.Rates, id state.BrokerID) int64 {
	rates.SetBraking(true)
	rates.Steer(f.View.At, nil)
	return rates.Of(id)
}

// The copy gets 1 MB/s, far less than its throttle.
func TestACutStartsFromTheSpeedOfACopyIfItsReceiverReportsIt(t *testing.T) {
	for silent, isKnown := range map[string]bool{"": true, "3": false} {
		t.Run(silent, func(t *testing.T) {
			for _, id := range ParseBrokers("1,3") {
				f := NewFixture(t, "1,2")
				f.Cluster = withoutOffsets{f.Stub}
				f.Limits.MaxWriteDelay = 0
				k, m := planMove(f, "1,2", "1,3")
				submit(f, m)
				f.SetPartitions(movingTo3)
				k.throttles.recompute()
				for second := range int64(15) {
					if second == 10 {
						f.Stub.Silent = ParseBrokers(silent)
					}
					f.Stub.Logs = []state.ReplicaSize{{TopicPartition: Orders0, Broker: 3, Dir: "/a", Bytes: second * 1e6}}
					f.Advance(time.Second)
					require.NoError(t, k.Read(nil))
				}
				rate := cutFor(f, k.throttles.rates, id)
				if isKnown {
					assert.Greater(t, rate, int64(5e5), "broker %d", id)
					assert.Less(t, rate, int64(1e6), "broker %d", id)
				} else {
					assert.Greater(t, rate, int64(1e7), "broker %d", id)
				}
			}
		})
	}
}

// The move copies 1 MB/s, far less than its throttle.
func TestACutStartsFromTheSpeedOfALogDirMoveIfItsBrokerReportsIt(t *testing.T) {
	for silent, isKnown := range map[string]bool{"": true, "1": false} {
		t.Run(silent, func(t *testing.T) {
			f := newDirFixture(t)
			f.setThrottle(5e7)
			f.start()
			f.Provide(f.kind)
			for second := range int64(15) {
				if second == 14 {
					f.Stub.Silent = ParseBrokers(silent)
				}
				f.copiedAfter(time.Second, second*1e6, 1e9)
			}
			rate := cutFor(f.Fixture, f.kind.reassign.throttles.rates, 1)
			if isKnown {
				assert.Greater(t, rate, int64(5e5))
				assert.Less(t, rate, int64(1e6))
			} else {
				assert.Greater(t, rate, int64(1e7))
			}
		})
	}
}

func TestASharedBrokerKeepsARateThatTheGateHasLowered(t *testing.T) {
	for _, isCut := range []bool{false, true} {
		t.Run(fmt.Sprintf("isCut=%v", isCut), func(t *testing.T) {
			f := NewFixture(t, movingTo3)
			f.LeftBehind(receiverRate, "900000000")
			k, m := planMove(f, "1,2", "1,3")
			submit(f, m)
			k.throttles.recompute()
			want := int64(900_000_000)
			if isCut {
				want = cutFor(f, k.throttles.rates, 3)
			}
			wanted := temporary.Wanted{}
			for _, isUsed := range []bool{true, false} {
				k.throttles.recompute()
				k.throttles.keepEarlierRates(wanted, rateUses{receiverRate: {byEarlierRun: true, byThisRun: isUsed}})
			}
			assert.Equal(t, strconv.FormatInt(want, 10), wanted[receiverRate].Value)
		})
	}
}
