package delay

import (
	"context"
	"errors"
	"testing"
	"time"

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

func (f failingCluster) LogEnds(ctx context.Context, leader state.BrokerID, partitions []state.TopicPartition) (map[state.TopicPartition]int64, error) {
	if leader == f.leader && f.ends != nil {
		f.hang()
		return nil, f.ends
	}
	return f.fakeCluster.LogEnds(ctx, leader, partitions)
}

func (f failingCluster) HighWatermarks(ctx context.Context, leader state.BrokerID, partitions []state.TopicPartition) (map[state.TopicPartition]int64, error) {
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
		f := newFakeCluster(6)
		f.delays[0] = delay
		m, err := probe{cluster: f, clock: f, longest: time.Second}.run(t.Context(), twoLeaders)
		if got := m.delays[orders(0)]; err != nil || got < want.least || got > want.most || m.delays[orders(3)] != 0 || len(m.ends) != 2 {
			t.Errorf("at %s: got %v, %v; want a delay of %s to %s for orders-0, none for orders-3, and 2 log ends",
				delay, m, err, want.least, want.most)
		}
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
		c.cluster.fakeCluster = newFakeCluster(6)
		m, err := probe{cluster: c.cluster, clock: c.cluster, longest: time.Second}.run(t.Context(), firstOnly)
		if m.delays[orders(0)] != c.want || !errors.Is(err, c.err) {
			t.Errorf("%s: got %v, %v, want m.delays[orders(0)] = %v and the error %v", name, m.delays, err, c.want, c.err)
		}
	}
}

func TestAProbeLeavesOutALeaderThatRefuses(t *testing.T) {
	f := newFakeCluster(6)
	m, err := probe{cluster: failingCluster{fakeCluster: f, marks: errDenied}, clock: f, longest: time.Second}.run(t.Context(), twoLeaders)
	if _, measured := m.delays[orders(3)]; err != nil || !measured || len(m.delays) != 1 {
		t.Errorf("got %v, %v, want no error, measured = true and len(m.delays) = 1", m.delays, err)
	}
}

func TestAnEmptyPartitionWithoutAWatermarkIsNotMeasured(t *testing.T) {
	f := newFakeCluster(6)
	l := &leaderProbe{
		endsReadAt: f.now,
		waiting:    map[state.TopicPartition]int64{orders(0): 0},
		delays:     map[state.TopicPartition]time.Duration{},
	}
	if (probe{cluster: failingCluster{fakeCluster: f, marks: errDenied}, clock: f, longest: time.Second}).recordDelays(t.Context(), l, 0); len(l.delays) > 0 {
		t.Errorf("got %+v, want none", l.delays)
	}
}

// cancelledClock is the clock of an interrupted run: every sleep fails.
type cancelledClock struct{ *fakeCluster }

func (cancelledClock) Sleep(context.Context, time.Duration) error { return context.Canceled }

func TestAnInterruptedProbeFails(t *testing.T) {
	f := newFakeCluster(6)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := (probe{cluster: f, clock: f, longest: time.Second}).run(ctx, firstOnly); !errors.Is(err, context.Canceled) {
		t.Errorf("during its requests: %v", err)
	}
}

func TestAProbeEndsAtOnceIfItsWaitIsInterrupted(t *testing.T) {
	f := newFakeCluster(6)
	f.delays[0] = time.Hour
	m, err := probe{cluster: f, clock: cancelledClock{f}, longest: time.Millisecond}.run(t.Context(), twoLeaders)
	if _, isMeasured := m.delays[orders(0)]; isMeasured || err != nil {
		t.Errorf("got %v, %v, want isMeasured = false and no error", m, err)
	}
}

func TestASlowRefusalOfTheLoginIsNoDelay(t *testing.T) {
	refused := &state.NoAnswerError{Cause: state.CauseHandshake, Err: errDenied}
	f := failingCluster{fakeCluster: newFakeCluster(12), ends: refused, hangs: time.Second}
	if m, err := (probe{cluster: f, clock: f, longest: time.Second}).run(t.Context(), firstOnly); !errors.Is(err, errDenied) {
		t.Errorf("got %v, %v, want the refusal", m.delays, err)
	}
}
