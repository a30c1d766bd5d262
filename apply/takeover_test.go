package apply_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
)

// In these tests, a new plan takes over the moves and settings that an interrupted run has left.

// interruptedDiskDrain interrupts a run while the only replica of "orders" is moving from /a to /b.
func interruptedDiskDrain(t *testing.T) (*lab, *config.Desired) {
	t.Parallel()
	l := newLabWith(t, twoDisks, liveTopic("orders", 400*mb, list(2)), liveTopic("users", 40*mb, list(1)))
	d := desiredState(2*mb, pinnedTopic("orders", list(2)))
	d.Brokers = []config.Broker{{ID: 2, Weight: 1, LogDirs: []config.LogDir{{Path: "/a", Drain: true}}}}
	l.applyInterrupted(l.plan(d))
	return l, d
}

func TestAMoveBetweenDisksKeepsItsThrottleWhileOtherMovesComeFirst(t *testing.T) {
	l, d := interruptedDiskDrain(t)
	d.Topics = append(d.Topics, pinnedTopic("users", list(2)))
	if res := l.expectDone(l.plan(d)); res.Elapsed < 150 {
		t.Errorf("400 MB at 2 MB/s took %.0f s, want at least 150\n%s", res.Elapsed, l.eventLog())
	}
	l.expectLogDirs("orders", "/b")
}

func TestATargetIsDoneBesideAMoveBetweenDisks(t *testing.T) {
	l, _ := interruptedDiskDrain(t)
	p := l.plan(desiredState(2*mb, pinnedTopic("new", list(1))))
	p.Targets = []string{"topic.new"}
	p.Scope = plans.Only("topic.new")
	for _, throttle := range []int64{0, 50 * mb} {
		l.configureRun = func(o *apply.Options) { o.Throttle = &throttle }
		l.expectDone(p)
		if rate := l.Snapshot().Broker(2).Config[state.LogDirRate].Value; rate != "2000000" {
			t.Errorf("after a run at %d B/s, the move has the rate %q, want its own", throttle, rate)
		}
	}
	l.configureRun = nil
	l.expectDone(l.planAgain())
	l.expectLogDirs("orders", "/b")
}

func TestAMoveBetweenTheDisksOfADeadBrokerFailsNoOtherPlan(t *testing.T) {
	l, d := interruptedDiskDrain(t)
	l.must(l.StopBroker(2))
	if res := l.expectDone(l.plan(desiredState(2*mb, pinnedTopic("new", list(1))))); res.Elapsed > 30 {
		t.Errorf("took %.0f s, want at most 30\n%s", res.Elapsed, l.eventLog())
	}
	l.must(l.RestartBroker(2))
	l.passTime(5 * time.Second)
	l.expectDone(l.plan(d))
	l.expectLogDirs("orders", "/b")
}

func TestACopyKeepsItsThrottleWhileMovesCannotBeRead(t *testing.T) {
	simulate(t, "by a new plan", func(l *lab) {
		d := desiredState(mb, pinnedTopic("orders", list(2)))
		l.applyInterrupted(l.plan(d))
		before := l.throttles()
		l.once(began, func() {
			l.InjectFault(sandbox.Fault{Key: kmsg.ListPartitionReassignments.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
		})
		l.expectStopped(l.plan(d))
		if after := l.throttles(); after != before {
			l.Errorf("the throttles are now %q\n%s", after, l.eventLog())
		}
	}, liveTopic("orders", 1000*mb, list(1)))
}

func TestAHoldDoesNotOutliveItsTopic(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 100*mb, list(1)))
	l.inheritMinISR("2")
	l.applyInterrupted(l.plan(desiredState(mb, pinnedTopic("orders", list(2)))))
	l.must(l.ForeignDelete("orders"))
	l.expectDone(l.plan(desiredState(mb, withMinISR(pinnedTopic("orders", list(3)), "1"))))
	l.wantMinISR("orders", "1")
}

func TestMaxDurationLimitsTheWaitForTheLock(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", mb, list(1)))
	_, err := apply.Lock(t.Context(), l.env(l.sharedJournal()))
	l.must(err)
	l.configureRun = func(o *apply.Options) {
		o.Journal = l.sharedJournal()
		o.LockTimeout = 10 * time.Second
		o.MaxDuration = 2 * time.Second
	}
	start := l.clock.Now()
	l.expectRefused(l.plan(desiredState(0, pinnedTopic("orders", list(2)))), "locked")
	if waited := l.clock.Now().Sub(start); waited > 2*time.Second {
		t.Errorf("it waited for %s, want at most 2s", waited)
	}
}

func TestTheResultCountsMovesThatWereTakenOver(t *testing.T) {
	t.Parallel()
	l, d := newSlowCopyLab(t)
	l.applyInterrupted(l.plan(d))
	res := l.expectDone(l.plan(d))
	for _, e := range l.events {
		if e.Progress != nil && e.Progress.Moves != res.Moves.Done {
			t.Fatalf("the progress has %d moves, the result %+v", e.Progress.Moves, res.Moves)
		}
	}
}
