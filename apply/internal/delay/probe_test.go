package delay

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

func orders(partition int32) state.TopicPartition {
	return state.TopicPartition{Topic: "orders", Partition: partition}
}

// failingCluster is a cluster in which one leader fails requests, after hanging for the duration
// hangs.
type failingCluster struct {
	*fakeCluster
	leader state.BrokerID
	// ends and marks are the errors for log ends and for high watermarks. With nil, the request
	// succeeds.
	ends, marks error
	hangs       time.Duration
}

func (f failingCluster) hang() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.now = f.now.Add(f.hangs)
}

func (f failingCluster) LogEnds(
	ctx context.Context, leader state.BrokerID, partitions []state.TopicPartition,
) (map[state.TopicPartition]int64, error) {
	if leader == f.leader && f.ends != nil {
		f.hang()
		return nil, f.ends
	}
	return f.fakeCluster.LogEnds(ctx, leader, partitions)
}

func (f failingCluster) HighWatermarks(
	ctx context.Context, leader state.BrokerID, partitions []state.TopicPartition,
) (map[state.TopicPartition]int64, error) {
	if leader == f.leader && f.marks != nil {
		f.hang()
		return nil, f.marks
	}
	return f.fakeCluster.HighWatermarks(ctx, leader, partitions)
}

var (
	errDenied  = errors.New("denied")
	firstOnly  = map[state.BrokerID][]state.TopicPartition{0: {orders(0)}}
	twoLeaders = map[state.BrokerID][]state.TopicPartition{0: {orders(0)}, 3: {orders(3)}}
)

func TestAProbeReportsADelayThatIsLittleTooHigh(t *testing.T) {
	for delay, want := range map[time.Duration]struct{ least, most time.Duration }{
		0:         {0, 0},
		5 * ms:    {5 * ms, 5*ms + shortestPoll},
		400 * ms:  {400 * ms, 500*ms + shortestPoll},
		999 * ms:  {999 * ms, time.Second},
		time.Hour: {time.Second, time.Second},
	} {
		t.Run(fmt.Sprintf("delay=%v", delay), func(t *testing.T) {
			f := newFakeCluster(6)
			f.delays[0] = delay
			m, err := probe{cluster: f, clock: f, longest: time.Second}.run(t.Context(), twoLeaders)
			got := m.delays[orders(0)]
			require.NoError(t, err)
			assert.GreaterOrEqual(t, got, want.least)
			assert.LessOrEqual(t, got, want.most)
			assert.Zero(t, m.delays[orders(3)])
			assert.Len(t, m.ends, 2)
		})
	}
}

func TestALeaderThatHangsHasTheLongestDelay(t *testing.T) {
	for name, c := range map[string]struct {
		cluster failingCluster
		want    time.Duration
		err     error
	}{
		"it refuses the log ends":   {failingCluster{ends: errDenied}, 0, errDenied},
		"it refuses the watermarks": {failingCluster{marks: errDenied}, 0, errDenied},
		"the log ends hang":         {failingCluster{ends: errDenied, hangs: time.Second}, time.Second, nil},
		"the watermarks hang":       {failingCluster{marks: errDenied, hangs: time.Second}, time.Second, nil},
	} {
		t.Run(name, func(t *testing.T) {
			c.cluster.fakeCluster = newFakeCluster(6)
			m, err := probe{cluster: c.cluster, clock: c.cluster, longest: time.Second}.run(t.Context(), firstOnly)
			assert.Equal(t, c.want, m.delays[orders(0)])
			require.ErrorIs(t, err, c.err)
		})
	}
}

func TestAProbeLeavesOutALeaderThatRefuses(t *testing.T) {
	f := newFakeCluster(6)
	m, err := probe{cluster: failingCluster{fakeCluster: f, marks: errDenied}, clock: f, longest: time.Second}.run(
		t.Context(), twoLeaders)
	_, measured := m.delays[orders(3)]
	require.NoError(t, err)
	assert.True(t, measured)
	assert.Len(t, m.delays, 1)
}

func TestAnEmptyPartitionWithoutAWatermarkIsNotMeasured(t *testing.T) {
	f := newFakeCluster(6)
	l := &leaderProbe{
		endsReadAt: f.now,
		waiting:    map[state.TopicPartition]int64{orders(0): 0},
		delays:     map[state.TopicPartition]time.Duration{},
	}
	(probe{cluster: failingCluster{fakeCluster: f, marks: errDenied}, clock: f, longest: time.Second}).recordDelays(
		t.Context(), l, 0)
	assert.Empty(t, l.delays)
}

// cancelledClock is the clock of an interrupted run: every sleep fails.
type cancelledClock struct{ *fakeCluster }

func (cancelledClock) Sleep(context.Context, time.Duration) error { return context.Canceled }

func TestAnInterruptedProbeFails(t *testing.T) {
	f := newFakeCluster(6)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := (probe{cluster: f, clock: f, longest: time.Second}).run(ctx, firstOnly)
	require.ErrorIs(t, err, context.Canceled, "during its requests")
}

func TestAProbeEndsAtOnceIfItsWaitIsInterrupted(t *testing.T) {
	f := newFakeCluster(6)
	f.delays[0] = time.Hour
	m, err := probe{cluster: f, clock: cancelledClock{f}, longest: time.Millisecond}.run(t.Context(), twoLeaders)
	_, isMeasured := m.delays[orders(0)]
	assert.False(t, isMeasured)
	require.NoError(t, err)
}

func TestASlowRefusalOfTheLoginIsNoDelay(t *testing.T) {
	refused := &state.NoResponseError{Cause: state.CauseHandshake, Err: errDenied}
	f := failingCluster{fakeCluster: newFakeCluster(12), ends: refused, hangs: time.Second}
	_, err := (probe{cluster: f, clock: f, longest: time.Second}).run(t.Context(), firstOnly)
	require.ErrorIs(t, err, errDenied)
}
