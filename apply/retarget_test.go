package apply_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// In these tests, a new plan keeps a copy of the move that it replaces.

const cancelOfOrders = "orders-0 to []"

func ordersOn(replicas ...state.BrokerID) *config.Desired {
	return desiredState(mb, pinnedTopic("orders", replicas))
}

// movingOrders returns a lab in which an interrupted run has left orders-0 moving. One copy takes 30 s.
func movingOrders(t *testing.T, before, after []state.BrokerID) *lab {
	l := newLab(t, given.SizedTopic("orders", 30*mb, before))
	l.applyInterrupted(l.plan(ordersOn(after...)))
	return l
}

// expectThrottledCopy checks that the journal has the move of orders-0, and that its copies to the
// brokers are throttled.
func (l *lab) expectThrottledCopy(brokers ...state.BrokerID) {
	l.Helper()
	s, p := l.Snapshot(), l.partition("orders", 0)
	for _, id := range brokers {
		isListed := strings.Contains(s.Topic("orders").Config[state.FollowerList].Value, fmt.Sprintf("0:%d", id))
		hasRate := s.Broker(id).Config[state.FollowerRate].Source == state.SourceBroker
		isOurs := l.recorded().OwnsMove(state.TopicPartition{Topic: "orders"}, p.Target())
		assert.True(l, isListed, "the copy to broker %d", id)
		assert.True(l, hasRate, "the copy to broker %d", id)
		assert.True(l, isOurs, "the copy to broker %d", id)
	}
}

func (l *lab) expectCancels(want int) {
	l.Helper()
	assert.Equal(l, want, l.submitCounts()[cancelOfOrders])
	assert.NotContains(l, l.eventLog(), "another tool")
}

func TestATakeoverKeepsTheCopiesThatItsPlanKeeps(t *testing.T) {
	slow.Test(t, "simulates long runs")
	t.Parallel()
	for name, c := range map[string]struct {
		before, first, dead, second []state.BrokerID
		wait                        time.Duration
		cancels                     int
	}{
		"an old replica dies": {
			before: given.On(1, 2, 3), first: given.On(1, 2, 4), dead: given.On(2, 3), second: given.On(1, 5, 4),
		},
		"and is not replaced": {
			before: given.On(1, 2, 3), first: given.On(1, 2, 4), dead: given.On(2, 3), second: given.On(1, 4),
		},
		"a target dies": {before: given.On(1), first: given.On(1, 4, 3), dead: given.On(3), second: given.On(1, 4, 5)},
		"the other target is in sync": {
			before: given.On(1), first: given.On(1, 4, 3), dead: given.On(3), second: given.On(1, 4, 5), wait: time.Minute,
		},
		"a live target is replaced": {before: given.On(1, 2), first: given.On(4, 3), second: given.On(4, 5)},
		"no broker is added":        {before: given.On(1, 2), first: given.On(4, 3), second: given.On(4, 2)},
		"no broker is dropped":      {before: given.On(1, 2), first: given.On(1, 4), second: given.On(1, 2, 4, 5)},
		"none is added for a dead target": {
			before: given.On(1), first: given.On(1, 4, 3), dead: given.On(3), second: given.On(1, 4), cancels: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := movingOrders(t, c.before, c.first)
			for _, id := range c.dead {
				require.NoError(l, l.StopBroker(id))
			}
			l.passTime(c.wait)
			require.NoError(l, l.SetDisk(4, 50*mb)) // The copy fits only once.
			l.expectDone(l.plan(ordersOn(c.second...)))
			l.expectCancels(c.cancels)
		})
	}
}

func TestATakeoverStopsRatherThanDropAReplicaInSync(t *testing.T) {
	t.Parallel()
	l := movingOrders(t, given.On(1), given.On(1, 4, 3))
	require.NoError(l, l.StopBroker(3))
	d := ordersOn(1, 4)
	d.Apply.OnFailedGate = config.CancelOnFailedGate
	p := l.plan(d)
	l.passTime(time.Minute)
	l.expectStopped(p)
	l.expectMessage("a cancel would drop a replica in sync that the plan keeps")
	l.expectCancels(0)
}

// retargetedOrders returns a lab whose move from [1 2] to [4 3] has got the target [4 5].
func retargetedOrders(t *testing.T) *lab {
	t.Parallel()
	l := movingOrders(t, given.On(1, 2), given.On(4, 3))
	l.applyFor(5*time.Second, l.plan(ordersOn(4, 5)))
	p := l.partition("orders", 0)
	require.True(t, p.IsMovingTo(given.On(4, 5)), "want a move to [4 5]: %+v", p)
	return l
}

func TestCancelLeavesARetargetedMoveAlone(t *testing.T) {
	l := retargetedOrders(t)
	res := l.cancel(true)
	require.Len(t, res.Refused, 1)
	assert.Contains(t, res.Refused[0].Why, "too many replicas", "want a refusal with its reason")
	l.expectThrottledCopy(3, 4, 5)
	l.expectDone(l.planAgain())
	l.expectConverged(ordersOn(4, 5), "")
}

func TestARetargetedMoveIsReplacedWithoutACancel(t *testing.T) {
	slow.Test(t, "simulates long runs")
	for _, after := range [][]state.BrokerID{{4, 6}, {1, 6}, {1, 2}} {
		t.Run(fmt.Sprint(after), func(t *testing.T) {
			l := retargetedOrders(t)
			l.expectDone(l.plan(ordersOn(after...)))
			l.expectConverged(ordersOn(after...), "")
			l.expectCancels(0)
		})
	}
}

func TestARetargetedMoveIsCancelledBeforeItFillsADisk(t *testing.T) {
	l := retargetedOrders(t)
	l.after(time.Second, func() { require.NoError(l, l.SetDisk(5, 20*mb)) })
	l.expectStopped(l.planAgain())
	l.expectMessage("keeps its new replicas on brokers")
	l.expectCancels(1)
}

func TestAnCarriedOverCopyIsThrottledAfterKafkaHasEndedItsMove(t *testing.T) {
	t.Parallel()
	l := movingOrders(t, given.On(1), given.On(1, 4, 3))
	require.NoError(l, l.StopBroker(3))
	l.applyFor(5*time.Second, l.plan(ordersOn(1, 4, 5)))
	require.NoError(l, l.StopBroker(4))
	l.passTime(time.Minute)
	require.NoError(l, l.RestartBroker(4))
	l.passTime(3 * time.Second)
	l.applyFor(5*time.Second, l.plan(ordersOn(1, 4, 5)))
	p := l.partition("orders", 0)
	require.False(t, p.InFlight())
	require.NotContains(t, p.ISR, state.BrokerID(4))
	l.expectThrottledCopy(4)
	l.expectDone(l.planAgain())
}

func TestARefusedRetargetKeepsTheEarlierMove(t *testing.T) {
	t.Parallel()
	l := movingOrders(t, given.On(1, 2), given.On(4, 3))
	l.InjectFault(sandbox.Fault{Key: kmsg.AlterPartitionAssignments.Int16(), Code: kerr.PolicyViolation.Code, Times: 1})
	l.applyFor(15*time.Second, l.plan(ordersOn(4, 5)))
	l.expectThrottledCopy(3, 4)
	l.cancel(false)
	l.expectConverged(ordersOn(1, 2), "")
}

func TestARetargetIsKilledAnywhereAndRunAgain(t *testing.T) {
	slow.Test(t, "tries a fault at every point")
	t.Parallel()
	for _, next := range []string{"saved plan", "apply", "revert"} {
		t.Run(next, func(t *testing.T) {
			atEachKillPoint(t, func(t *testing.T, k killPoint) bool { return retargetKilledAt(t, k, next) })
		})
	}
}

// retargetKilledAt reports whether the kill came before the first copy had ended.
func retargetKilledAt(t *testing.T, k killPoint, next string) bool {
	l := movingOrders(t, given.On(1, 2), given.On(4, 3))
	d := ordersOn(4, 5)
	d.Apply.BytesPerSecond = 20 * mb
	saved := l.plan(d)
	l.applyKilled(saved, k)
	p := l.partition("orders", 0)
	l.expectThrottledCopy(state.Without(p.Replicas, p.ISR)...)
	if next == "revert" {
		d.Topics = ordersOn(4, 3).Topics
	}
	if next == "saved plan" {
		l.expectDone(saved)
	}
	l.expectDone(l.plan(d))
	l.expectConverged(d, "")
	l.expectCancels(0)
	return !slices.Contains(p.ISR, 4)
}

// Each seed interrupts three plans with random replicas, and stops brokers in between. The checker evaluates the runs.
func TestRandomTakeoversEndAsPlanned(t *testing.T) {
	t.Parallel()
	for seed := range slow.Size(2, *soakRuns/4) {
		t.Run(fmt.Sprint(*soakSeed+seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(*soakSeed+seed, 0))
			l := newLab(t, given.SizedTopic("orders", 10*mb, given.On(1, 2)))
			alive := given.On(1, 2, 3, 4, 5, 6)
			var d *config.Desired
			for range 3 {
				r.Shuffle(len(alive), func(i, j int) { alive[i], alive[j] = alive[j], alive[i] })
				d = ordersOn(slices.Clone(alive[:2+r.IntN(2)])...)
				stop := make(chan struct{})
				l.configureRun = func(o *apply.Options) { o.Stop = stop }
				l.after(time.Duration(2+r.IntN(12))*time.Second, func() { close(stop) })
				l.apply(l.plan(d))
				p := l.partition("orders", 0)
				l.expectThrottledCopy(state.Without(state.Without(p.Replicas, p.ISR), state.Without(p.Replicas, alive))...)
				if id := pick(r, alive...); r.IntN(2) == 0 && id != p.Leader {
					require.NoError(l, l.StopBroker(id))
					alive = state.Without(alive, given.On(id))
				}
			}
			for _, id := range state.Without(given.On(1, 2, 3, 4, 5, 6), alive) {
				require.NoError(l, l.RestartBroker(id))
			}
			l.passTime(3 * time.Second)
			l.configureRun = nil
			l.expectDone(l.plan(d))
			assert.NotContains(t, l.eventLog(), "another tool", "a run has taken ballast's move for another tool's")
		})
	}
}
