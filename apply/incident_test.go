package apply_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config"
	"ballast/planner"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

// In these tests, something goes wrong during a drain, and a new plan takes over its moves and its cordon.

// newDrainLab returns a lab with a declared drain of broker 1. Each of its three copies takes 100 s.
func newDrainLab(t *testing.T) (*lab, *config.Desired) {
	l := newLab(t, liveTopic("orders", 100*mb, list(3, 1, 5), list(1, 3, 5), list(3, 5, 1)))
	d := desiredState(mb, declaredTopic("orders", 3, 3))
	d.Topics[0].Replicas.RackSpread = config.SpreadEven
	d.Brokers = []config.Broker{{ID: 1, Drain: true}}
	return l, d
}

// interruptedDrain leaves broker 1 cordoned, and orders-0 moving to broker 2.
func interruptedDrain(t *testing.T) (*lab, *config.Desired) {
	l, d := newDrainLab(t)
	l.applyInterrupted(l.plan(d))
	if p := l.partition("orders", 0); !slices.Equal(p.Adding, list(2)) {
		t.Fatalf("orders-0 = %+v, want a move to broker 2", p)
	}
	l.expectCordon(1, true)
	return l, d
}

func (l *lab) expectCordon(id state.BrokerID, want bool) {
	l.Helper()
	if got := l.Snapshot().Broker(id).Cordoned; got != want {
		l.Errorf("broker %d is cordoned = %t, want %t\n%s", id, got, want, l.eventLog())
	}
}

// expectDemoted checks that a broker is neither the leader nor the preferred leader of any partition.
func (l *lab) expectDemoted(id state.BrokerID) {
	l.Helper()
	for tp, p := range l.Snapshot().Partitions {
		if p.Leader == id || p.Replicas[0] == id {
			l.Errorf("%s = %+v, want another leader than %d\n%s", tp, *p, id, l.eventLog())
		}
	}
}

// expectSoundMoves checks that each partition has three replicas before and after its move, and that each
// copy to a live broker is throttled and in the journal.
func (l *lab) expectSoundMoves() {
	l.Helper()
	s := l.Snapshot()
	for tp, p := range s.Partitions {
		if len(p.Target()) != 3 || len(p.Replicas)-len(p.Adding) != 3 {
			l.Errorf("%s = %+v, want 3 replicas before and after its move", tp, *p)
		}
		for _, id := range p.Adding {
			isListed := strings.Contains(s.Topic(tp.Topic).Config[state.FollowerList].Value, fmt.Sprintf("%d:%d", p.ID, id))
			hasRate := !s.Broker(id).Alive || s.Broker(id).Config[state.FollowerRate].Source == state.SourceBroker
			if isOurs := l.recorded().OwnsMove(tp, p.Target()); !isListed || !hasRate || !isOurs {
				l.Errorf("the copy of %s to broker %d: listed %t, rate %t, recorded %t, want all", tp, id, isListed, hasRate, isOurs)
			}
		}
	}
}

func TestADemotionDoesNotWaitForADrain(t *testing.T) {
	t.Parallel()
	l, d := interruptedDrain(t)
	d.Brokers = append(d.Brokers, config.Broker{ID: 3, NoLeaders: true})
	l.targets = []string{"broker.3"}
	if res := l.expectDone(l.plan(d)); res.Elapsed > 10 || res.Counts.LeadersMoved != 2 {
		t.Errorf("%d leaders moved in %.0f s, want 2 in at most 10 s\n%s", res.Counts.LeadersMoved, res.Elapsed, l.eventLog())
	}
	l.expectDemoted(3)
	l.expectCordon(1, true)
	l.expectSoundMoves()
	if p := l.partition("orders", 0); p.Copied[2] == 0 {
		t.Errorf("orders-0 = %+v, want its copy to continue", p)
	}
	l.expectMessage("To continue it: ballast apply")
	l.cancel(false)
	l.expectDemoted(3)
}

func TestLeadersLeaveADrainingBrokerFirst(t *testing.T) {
	t.Parallel()
	for _, interruptions := range []int{0, 1, 2} {
		t.Run(fmt.Sprintf("after %d interruptions", interruptions), func(t *testing.T) {
			l, d := newDrainLab(t)
			for i := range interruptions {
				l.passTime(time.Duration(i) * 2 * time.Minute)
				l.applyInterrupted(l.plan(d))
			}
			d.Brokers[0].NoLeaders = true
			l.after(10*time.Second, func() {
				l.expectDemoted(1)
				l.expectCordon(1, true)
				l.expectSoundMoves()
			})
			l.expectDone(l.plan(d))
			l.expectConverged(d, "")
		})
	}
}

func TestAnInterimLeaderHandsOverToTheDeclaredOne(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 300*mb, list(1, 3, 5)))
	d := desiredState(mb, pinnedTopic("orders", list(2, 3, 5)))
	l.applyInterrupted(l.plan(d))
	d.Brokers = []config.Broker{{ID: 1, NoLeaders: true}}
	l.applyInterrupted(l.plan(d))
	l.after(5*time.Second, func() { l.expectDemoted(1) })
	l.expectDone(l.planAgain())
	if p := l.partition("orders", 0); !p.IsOn(list(2, 3, 5)) || p.Leader != 2 || strings.Contains(l.eventLog(), "Postponed") {
		t.Errorf("orders-0 = %+v, want it on [2 3 5] and led by 2, without a postponement\n%s", p, l.eventLog())
	}
}

func TestADemotionWorksWhileItsBrokerIsDown(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", mb, list(1, 3, 5), list(3, 1, 5)))
	l.must(l.StopBroker(1))
	l.passTime(time.Minute)
	d := desiredState(mb)
	d.Brokers = []config.Broker{{ID: 1, NoLeaders: true}}
	l.expectDone(l.plan(d))
	for id := range 2 {
		if p := l.partition("orders", id); p.Replicas[2] != 1 || p.Leader != p.Replicas[0] {
			t.Errorf("got %+v, want broker 1 last, and the first replica as the leader", p)
		}
	}
}

func TestADemotionStartsOnAnUnhealthyCluster(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("logs", mb, list(5)), liveTopic("orders", mb, list(1, 3, 5)))
	d := desiredState(mb)
	d.Brokers = []config.Broker{{ID: 1, NoLeaders: true}}
	l.once(began, func() { l.must(l.StopBroker(5)) })
	l.expectDone(l.plan(d))
	l.expectDemoted(1)
}

func TestARefusedDemotionKeepsTheMoveAndTheCordon(t *testing.T) {
	t.Parallel()
	l, d := interruptedDrain(t)
	d.Brokers = append(d.Brokers, config.Broker{ID: 3, NoLeaders: true})
	l.targets = []string{"broker.3"}
	l.InjectFault(sandbox.Fault{Key: kmsg.AlterPartitionAssignments.Int16(), Code: kerr.PolicyViolation.Code})
	l.expectStopped(l.plan(d))
	l.expectCordon(1, true)
	l.expectSoundMoves()
}

func TestAForgedJournalCordonsNoBroker(t *testing.T) {
	t.Parallel()
	l, d := interruptedDrain(t)
	forged, err := journal.Encode(journal.Record{Seq: l.recorded().Last.Seq + 1, Kind: journal.KindLifted, Lifted: map[state.BrokerID]string{4: "*"}})
	l.must(err)
	l.log.records = append(l.log.records, forged)
	l.expectDone(l.plan(d))
	l.expectCordon(4, false)
}

func TestADiscardedCopyIsCancelledBeforeItsReplacementCanStart(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("events", 100*mb, list(1, 3)), liveTopic("orders", 100*mb, list(1, 5)))
	events := pinnedTopic("events", list(1, 4))
	l.applyFor(20*time.Second, l.plan(desiredState(mb, events, pinnedTopic("orders", list(1, 6)))))
	l.StallMove("events", 0) // It keeps the only slot of broker 4.
	d := desiredState(mb, events, pinnedTopic("orders", list(1, 4)))
	d.Apply.MaxMovesPerBroker = 1
	l.applyFor(20*time.Second, l.plan(d))
	if p := l.partition("orders", 0); !p.IsOn(list(1, 5)) {
		t.Errorf("orders-0 = %+v, want it back on [1 5]\n%s", p, l.eventLog())
	}
}

func TestARepairIsCancelledOnlyIfItsReplacementCanStart(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		fault func(*lab)
		want  []state.BrokerID
	}{
		"it can":                     {func(*lab) {}, list(4, 3, 5)},
		"the new target is down":     {func(l *lab) { l.must(l.StopBroker(4)) }, list(2, 3, 5)},
		"the new target is full":     {func(l *lab) { l.must(l.SetDisk(4, mb)) }, list(2, 3, 5)},
		"the journal lacks the move": {func(l *lab) { l.log.records = nil }, list(2, 3, 5)},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, liveTopic("orders", 100*mb, list(1, 3, 5)))
			l.applyInterrupted(l.plan(desiredState(mb, pinnedTopic("orders", list(2, 3, 5)))))
			l.must(l.StopBroker(2))
			l.must(l.StopBroker(1))
			p := l.plan(desiredState(10*mb, pinnedTopic("orders", list(4, 3, 5))))
			c.fault(l)
			l.apply(p)
			if got := l.partition("orders", 0); !slices.Equal(got.Target(), c.want) {
				t.Errorf("orders-0 = %+v, want the target %v\n%s", got, c.want, l.eventLog())
			}
		})
	}
}

func TestANewPlanReplacesOnlyTheMovesWhoseResultItDrops(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		after   []state.BrokerID
		cancels int
	}{
		"another target":  {list(4, 3), 1},
		"a revert":        {list(1, 3), 1},
		"another order":   {list(3, 2), 0},
		"another replica": {list(2, 3, 5), 0},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, liveTopic("orders", 50*mb, list(1, 3)))
			l.inheritMinISR("3") // Each copy needs a hold.
			l.applyInterrupted(l.plan(desiredState(mb, pinnedTopic("orders", list(2, 3)))))
			d := desiredState(mb, pinnedTopic("orders", c.after))
			d.Topics[0].IgnoreConfig = []string{state.MinISRConfig}
			snap := temporary.WithoutHolds(l.Snapshot(), l.recorded().SortedSettings())
			l.expectDone(planner.Make(d, snap, planner.Options{MoveOwner: l.recorded().MoveOwner}))
			l.expectConverged(d, "")
			if got := l.submitCounts()["orders-0 to []"]; got != c.cancels || strings.Contains(l.eventLog(), "another tool") {
				t.Errorf("%d cancels, want %d, and no word of another tool\n%s", got, c.cancels, l.eventLog())
			}
		})
	}
}

func TestATakeoverKeepsANewReplicaThatProducersNeed(t *testing.T) {
	t.Parallel()
	l := newLab(t, withOverride(liveTopic("orders", 20*mb, list(1, 3)), state.MinISRConfig, "2"))
	l.applyInterrupted(l.plan(desiredState(mb, withMinISR(pinnedTopic("orders", list(1, 4, 5)), "2"))))
	l.must(l.StopBroker(5))
	l.passTime(time.Minute)
	l.must(l.StopBroker(3))
	l.expectStopped(l.plan(desiredState(mb, withMinISR(pinnedTopic("orders", list(1, 2, 6)), "2"))))
	l.expectMessage("cannot be cancelled, because producers need a new replica")
}

// The target of a drain dies, and another broker is demoted. The run that takes over is killed at each journal
// record and at each write in turn.
func TestATakeoverIsKilledAnywhereAndRunAgain(t *testing.T) {
	slow.Test(t, "tries a fault at every point")
	t.Parallel()
	atEachKillPoint(t, takeoverKilledAt)
}

func takeoverKilledAt(t *testing.T, k killPoint) (wasKilled bool) {
	l, d := interruptedDrain(t)
	l.must(l.StopBroker(2))
	d.Apply.BytesPerSecond = 50 * mb
	d.Brokers = append(d.Brokers, config.Broker{ID: 2, Dead: true}, config.Broker{ID: 3, NoLeaders: true})
	wasKilled = l.applyKilled(l.plan(d), k)
	l.expectSoundMoves()
	switch {
	case k.at%3 == 0 && l.recorded().Unfinished():
		l.expectDone(l.planAgain())
	case k.at%3 == 1: // Any run restores the cordon.
		l.targets = []string{"broker.3"}
		l.expectDone(l.plan(d))
		l.targets = nil
		l.expectCordon(1, true)
		l.expectSoundMoves()
		fallthrough
	default:
		l.expectDone(l.plan(d))
	}
	l.expectCordon(1, true)
	l.expectDemoted(3)
	l.expectSoundMoves()
	l.expectConverged(d, "")
	return wasKilled
}
