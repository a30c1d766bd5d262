package apply_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

// In these tests, a new plan keeps a copy of the move that it replaces.

const cancelOfOrders = "orders-0 to []"

func ordersOn(replicas ...state.BrokerID) *config.Desired {
	return desiredState(mb, pinnedTopic("orders", replicas))
}

// movingOrders returns a lab in which an interrupted run has left orders-0 moving. One copy takes 30 s.
func movingOrders(t *testing.T, before, after []state.BrokerID) *lab {
	l := newLab(t, liveTopic("orders", 30*mb, before))
	l.applyInterrupted(l.plan(ordersOn(after...)))
	return l
}

// expectThrottledCopy checks that the journal has the move of orders-0, and that its copies to the brokers are throttled.
func (l *lab) expectThrottledCopy(brokers ...state.BrokerID) {
	l.Helper()
	s, p := l.Snapshot(), l.partition("orders", 0)
	for _, id := range brokers {
		isListed := strings.Contains(s.Topic("orders").Config[state.FollowerList].Value, fmt.Sprintf("0:%d", id))
		hasRate := s.Broker(id).Config[state.FollowerRate].Source == state.SourceBroker
		if isOurs := l.recorded().OwnsMove(state.TopicPartition{Topic: "orders"}, p.Target()); !isListed || !hasRate || !isOurs {
			l.Errorf("the copy to broker %d: listed %t, rate %t, recorded %t, want all\n%s", id, isListed, hasRate, isOurs, l.eventLog())
		}
	}
}

func (l *lab) expectCancels(want int) {
	l.Helper()
	if got := l.submitCounts()[cancelOfOrders]; got != want || strings.Contains(l.eventLog(), "another tool") {
		l.Errorf("%d cancels, want %d, and no word of another tool\n%s", got, want, l.eventLog())
	}
}

func TestATakeoverKeepsTheCopiesThatItsPlanKeeps(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		before, first, dead, second []state.BrokerID
		wait                        time.Duration
		cancels                     int
	}{
		"an old replica dies":             {before: list(1, 2, 3), first: list(1, 2, 4), dead: list(2, 3), second: list(1, 5, 4)},
		"and is not replaced":             {before: list(1, 2, 3), first: list(1, 2, 4), dead: list(2, 3), second: list(1, 4)},
		"a target dies":                   {before: list(1), first: list(1, 4, 3), dead: list(3), second: list(1, 4, 5)},
		"the other target is in sync":     {before: list(1), first: list(1, 4, 3), dead: list(3), second: list(1, 4, 5), wait: time.Minute},
		"a live target is replaced":       {before: list(1, 2), first: list(4, 3), second: list(4, 5)},
		"no broker is added":              {before: list(1, 2), first: list(4, 3), second: list(4, 2)},
		"no broker is dropped":            {before: list(1, 2), first: list(1, 4), second: list(1, 2, 4, 5)},
		"none is added for a dead target": {before: list(1), first: list(1, 4, 3), dead: list(3), second: list(1, 4), cancels: 1},
	} {
		t.Run(name, func(t *testing.T) {
			l := movingOrders(t, c.before, c.first)
			for _, id := range c.dead {
				l.must(l.StopBroker(id))
			}
			l.passTime(c.wait)
			l.must(l.SetDisk(4, 50*mb)) // The copy fits only once.
			l.expectDone(l.plan(ordersOn(c.second...)))
			l.expectCancels(c.cancels)
		})
	}
}

func TestATakeoverStopsRatherThanDropAReplicaInSync(t *testing.T) {
	t.Parallel()
	l := movingOrders(t, list(1), list(1, 4, 3))
	l.must(l.StopBroker(3))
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
	l := movingOrders(t, list(1, 2), list(4, 3))
	l.applyFor(5*time.Second, l.plan(ordersOn(4, 5)))
	if p := l.partition("orders", 0); !p.IsMovingTo(list(4, 5)) {
		t.Fatalf("orders-0 = %+v, want a move to [4 5]\n%s", p, l.eventLog())
	}
	return l
}

func TestCancelLeavesARetargetedMoveAlone(t *testing.T) {
	l := retargetedOrders(t)
	if res := l.cancel(true); len(res.Refused) != 1 || !strings.Contains(res.Refused[0].Why, "too many replicas") {
		t.Errorf("result = %+v, want a refusal with its reason", res)
	}
	l.expectThrottledCopy(3, 4, 5)
	l.expectDone(l.planAgain())
	l.expectConverged(ordersOn(4, 5), "")
}

func TestARetargetedMoveIsReplacedWithoutACancel(t *testing.T) {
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
	l.after(time.Second, func() { l.must(l.SetDisk(5, 20*mb)) })
	l.expectStopped(l.planAgain())
	l.expectMessage("keeps its new replicas on brokers")
	l.expectCancels(1)
}

func TestAnInheritedCopyIsThrottledAfterKafkaHasEndedItsMove(t *testing.T) {
	t.Parallel()
	l := movingOrders(t, list(1), list(1, 4, 3))
	l.must(l.StopBroker(3))
	l.applyFor(5*time.Second, l.plan(ordersOn(1, 4, 5)))
	l.must(l.StopBroker(4))
	l.passTime(time.Minute)
	l.must(l.RestartBroker(4))
	l.passTime(3 * time.Second)
	l.applyFor(5*time.Second, l.plan(ordersOn(1, 4, 5)))
	if p := l.partition("orders", 0); p.InFlight() || slices.Contains(p.ISR, 4) {
		t.Fatalf("orders-0 = %+v, want no move, and broker 4 out of sync", p)
	}
	l.expectThrottledCopy(4)
	l.expectDone(l.planAgain())
}

func TestARefusedRetargetKeepsTheEarlierMove(t *testing.T) {
	t.Parallel()
	l := movingOrders(t, list(1, 2), list(4, 3))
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
	l := movingOrders(t, list(1, 2), list(4, 3))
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

// Each seed interrupts three plans with random replicas, and stops brokers in between. The checker judges the runs.
func TestRandomTakeoversEndAsPlanned(t *testing.T) {
	t.Parallel()
	for seed := range *soakRuns / 4 {
		t.Run(fmt.Sprint(*soakSeed+seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(*soakSeed+seed, 0))
			l := newLab(t, liveTopic("orders", 10*mb, list(1, 2)))
			alive := list(1, 2, 3, 4, 5, 6)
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
					l.must(l.StopBroker(id))
					alive = state.Without(alive, list(id))
				}
			}
			for _, id := range state.Without(list(1, 2, 3, 4, 5, 6), alive) {
				l.must(l.RestartBroker(id))
			}
			l.passTime(3 * time.Second)
			l.configureRun = nil
			l.expectDone(l.plan(d))
			if strings.Contains(l.eventLog(), "another tool") {
				t.Errorf("a run has taken ballast's move for another tool's\n%s", l.eventLog())
			}
		})
	}
}
