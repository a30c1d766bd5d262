package apply_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// In these tests, a new plan takes over the moves and settings that an interrupted run has left.

// interruptedDiskDrain interrupts a run while the only replica of "orders" is moving from /a to /b.
func interruptedDiskDrain(t *testing.T) (*lab, *config.Desired) {
	t.Parallel()
	l := newLabWith(t, twoDisks, given.SizedTopic("orders", 400*mb, given.On(2)),
		given.SizedTopic("users", 40*mb, given.On(1)))
	d := desiredState(2*mb, pinnedTopic("orders", given.On(2)))
	d.Brokers = []config.Broker{{ID: 2, Weight: 1, LogDirs: []config.LogDir{{Path: "/a", Drain: true}}}}
	l.applyInterrupted(l.plan(d))
	return l, d
}

func TestAMoveBetweenDisksKeepsItsThrottleWhileOtherMovesComeFirst(t *testing.T) {
	l, d := interruptedDiskDrain(t)
	d.Topics = append(d.Topics, pinnedTopic("users", given.On(2)))
	res := l.expectDone(l.plan(d))
	assert.GreaterOrEqual(t, res.Elapsed, 150.0)
	l.expectLogDirs("orders", "/b")
}

func TestATargetIsDoneBesideAMoveBetweenDisks(t *testing.T) {
	l, _ := interruptedDiskDrain(t)
	p := l.plan(desiredState(2*mb, pinnedTopic("new", given.On(1))))
	p.Targets = []string{"topic.new"}
	p.Scope = plans.Only("topic.new")
	for _, throttle := range []int64{0, 50 * mb} {
		l.configureRun = func(o *apply.Options) { o.Throttle = &throttle }
		l.expectDone(p)
		assert.Equal(t, "2000000", l.Snapshot().Broker(2).Config[state.LogDirRate].Value, "after a run at %d B/s", throttle)
	}
	l.configureRun = nil
	l.expectDone(l.planAgain())
	l.expectLogDirs("orders", "/b")
}

func TestAMoveBetweenTheDisksOfADeadBrokerFailsNoOtherPlan(t *testing.T) {
	l, d := interruptedDiskDrain(t)
	require.NoError(l, l.StopBroker(2))
	res := l.expectDone(l.plan(desiredState(2*mb, pinnedTopic("new", given.On(1)))))
	assert.LessOrEqual(t, res.Elapsed, 30.0)
	require.NoError(l, l.RestartBroker(2))
	l.passTime(5 * time.Second)
	l.expectDone(l.plan(d))
	l.expectLogDirs("orders", "/b")
}

func TestACopyKeepsItsThrottleWhileMovesCannotBeRead(t *testing.T) {
	simulate(t, "by a new plan", func(l *lab) {
		d := desiredState(mb, pinnedTopic("orders", given.On(2)))
		l.applyInterrupted(l.plan(d))
		before := l.throttles()
		l.once(began, func() {
			l.InjectFault(sandbox.Fault{
				Key: kmsg.ListPartitionReassignments.Int16(), Code: kerr.ClusterAuthorizationFailed.Code,
			})
		})
		l.expectStopped(l.plan(d))
		assert.Equal(l, before, l.throttles())
	}, given.SizedTopic("orders", 1000*mb, given.On(1)))
}

func TestAHoldDoesNotOutliveItsTopic(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 100*mb, given.On(1)))
	l.inheritMinISR("2")
	l.applyInterrupted(l.plan(desiredState(mb, pinnedTopic("orders", given.On(2)))))
	require.NoError(l, l.ForeignDelete("orders"))
	l.expectDone(l.plan(desiredState(mb, withMinISR(pinnedTopic("orders", given.On(3)), "1"))))
	l.wantMinISR("orders", "1")
}

func TestMaxDurationLimitsTheWaitForTheLock(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", mb, given.On(1)))
	_, err := apply.Lock(t.Context(), l.env(l.sharedJournal()))
	require.NoError(l, err)
	l.configureRun = func(o *apply.Options) {
		o.Journal = l.sharedJournal()
		o.LockTimeout = 10 * time.Second
		o.MaxDuration = 2 * time.Second
	}
	start := l.clock.Now()
	l.expectRefused(l.plan(desiredState(0, pinnedTopic("orders", given.On(2)))), "locked")
	assert.LessOrEqual(t, l.clock.Now().Sub(start), 2*time.Second)
}

func TestTheResultCountsMovesThatWereTakenOver(t *testing.T) {
	t.Parallel()
	l, d := newSlowCopyLab(t)
	l.applyInterrupted(l.plan(d))
	res := l.expectDone(l.plan(d))
	for _, e := range l.events {
		if e.Progress != nil {
			require.Equal(t, res.Moves.Done, e.Progress.Moves)
		}
	}
}
