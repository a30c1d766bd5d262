package apply_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/config"
	"ballast/plans"
	"ballast/state/sandbox"
)

// In these tests, a new plan takes over the moves and settings that an interrupted run has left.

// In these tests, a new plan meets what an interrupted run has left.

// interruptedDiskDrain interrupts a run while the only replica of "orders" is moving from /a to /b.
func interruptedDiskDrain(t *testing.T) (*lab, *config.Desired) {
	t.Parallel()
	l := newLabOf(t, twoDisks, stored("orders", 400*mb, list(2)), stored("users", 40*mb, list(1)))
	d := limited(2*mb, pinned("orders", list(2)))
	d.Brokers = []config.Broker{{ID: 2, Weight: 1, LogDirs: []config.LogDir{{Path: "/a", Drain: true}}}}
	l.interrupted(l.plan(d))
	return l, d
}

func TestAMoveBetweenDisksKeepsItsThrottleWhileOtherMovesComeFirst(t *testing.T) {
	l, d := interruptedDiskDrain(t)
	d.Topics = append(d.Topics, pinned("users", list(2)))
	if res := l.done(l.plan(d)); res.Elapsed < 150 {
		t.Errorf("400 MB at 2 MB/s took %.0f s\n%s", res.Elapsed, l.story())
	}
	l.inDirs("orders", "/b")
}

func TestATargetIsDoneBesideAMoveBetweenDisks(t *testing.T) {
	l, _ := interruptedDiskDrain(t)
	p := l.plan(limited(2*mb, pinned("new", list(1))))
	p.Targets = []string{"topic.new"}
	p.Scope = plans.Only("topic.new")
	l.done(p)
	l.done(nil)
	l.inDirs("orders", "/b")
}

func TestAMoveBetweenTheDisksOfADeadBrokerFailsNoOtherPlan(t *testing.T) {
	l, d := interruptedDiskDrain(t)
	l.must(l.StopBroker(2))
	if res := l.done(l.plan(limited(2*mb, pinned("new", list(1))))); res.Elapsed > 30 {
		t.Errorf("it took %.0f s\n%s", res.Elapsed, l.story())
	}
	l.must(l.RestartBroker(2))
	l.pass(5 * time.Second)
	l.done(l.plan(d))
	l.inDirs("orders", "/b")
}

func TestACopyKeepsItsThrottleWhileMovesCannotBeRead(t *testing.T) {
	simulate(t, "by a new plan", func(l *lab) {
		d := limited(mb, pinned("orders", list(2)))
		l.interrupted(l.plan(d))
		before := l.throttles()
		l.once(began, func() {
			l.InjectFault(sandbox.Fault{Key: kmsg.ListPartitionReassignments.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
		})
		l.stopped(l.plan(d))
		if after := l.throttles(); after != before {
			l.Errorf("the throttles are now %q\n%s", after, l.story())
		}
	}, stored("orders", 1000*mb, list(1)))
}

func TestAHoldDoesNotOutliveItsTopic(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", 100*mb, list(1)))
	l.inheritMinISR("2")
	l.interrupted(l.plan(limited(mb, pinned("orders", list(2)))))
	l.must(l.ForeignDelete("orders"))
	l.done(l.plan(limited(mb, withMinISR(pinned("orders", list(3)), "1"))))
	l.wantMinISR("orders", "1")
}

func TestMaxDurationLimitsTheWaitForTheLock(t *testing.T) {
	t.Parallel()
	l := newLab(t, stored("orders", mb, list(1)))
	_, err := apply.Lock(t.Context(), l.env(l.shared()))
	l.must(err)
	l.run = func(o *apply.Options) {
		o.Journal = l.shared()
		o.LockTimeout = 10 * time.Second
		o.MaxDuration = 2 * time.Second
	}
	start := l.clock.Now()
	l.refused(l.plan(limited(0, pinned("orders", list(2)))), "locked")
	if waited := l.clock.Now().Sub(start); waited > 2*time.Second {
		t.Errorf("it waited for %s", waited)
	}
}

func TestTheResultCountsMovesThatWereTakenOver(t *testing.T) {
	t.Parallel()
	l, d := slow(t)
	l.interrupted(l.plan(d))
	res := l.done(l.plan(d))
	for _, e := range l.events {
		if e.Progress != nil && e.Progress.Moves != res.Moves.Done {
			t.Fatalf("the progress has %d moves, the result %+v", e.Progress.Moves, res.Moves)
		}
	}
}
