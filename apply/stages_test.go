package apply_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// In these tests, the undeclared topic "orders" has lost so many replicas that it refuses writes.

// outage describes the cluster of such a test. One copy takes about 20 s.
type outage struct {
	replicas, dead []state.BrokerID
	minISR         string
	before43       bool
	// lag is how late the brokers show each change. It needs synctest.
	lag time.Duration
}

var twoOfThreeDead = outage{replicas: given.On(1, 4, 7), dead: given.On(4, 7), minISR: "2"}

// start returns a lab with nine brokers, and a configuration that declares only the dead ones.
func (o outage) start(t *testing.T) (*lab, *config.Desired) {
	l := newLabWith(t, func(options *sandbox.Options) {
		options.Snapshot = sandbox.Empty(9, 3)
		options.Snapshot.Topics = []state.Topic{
			given.WithOverrides(given.SizedTopic("orders", 20*mb, o.replicas), state.MinISRConfig, o.minISR),
		}
		options.Before43 = o.before43
		if o.lag > 0 {
			simulated(options)
			options.MetadataLag = o.lag
		}
	})
	d := desiredState(mb)
	for _, id := range o.dead {
		require.NoError(l, l.StopBroker(id))
		d.Brokers = append(d.Brokers, config.Broker{ID: id, Dead: true})
	}
	return l, d
}

// onEachVersion runs a test for both ways in which Kafka ends a move that keeps a dead broker.
func (o outage) onEachVersion(t *testing.T, test func(*testing.T, outage)) {
	for _, o.before43 = range []bool{false, true} {
		t.Run(fmt.Sprintf("before43=%t", o.before43), func(t *testing.T) { test(t, o) })
	}
}

// expectRepaired checks that orders-0 has all its replicas in sync, and that no throttle is left.
func (l *lab) expectRepaired(o outage, d *config.Desired) {
	l.Helper()
	p := l.partition("orders", 0)
	assert.Len(l, p.Replicas, len(o.replicas))
	assert.Len(l, p.ISR, len(o.replicas))
	l.expectConverged(d, "")
}

// secondsUntilWritable returns the time from the start of the run until it said that writes work again.
func (l *lab) secondsUntilWritable() float64 {
	l.Helper()
	at := slices.IndexFunc(l.events, func(e event.Event) bool { return e.Kind == event.WritesRestored })
	require.GreaterOrEqual(l, at, 0, "the run did not say that writes work again")
	return l.events[at].At.Sub(l.events[0].At).Seconds()
}

func TestWritesComeBackBeforeTheOtherCopies(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		outage
		left string
	}{
		"two of three":  {twoOfThreeDead, "1 copy is left"},
		"three of four": {outage{replicas: given.On(1, 4, 7, 8), dead: given.On(4, 7, 8), minISR: "2"}, "2 copies are left"},
		"three of five": {
			outage{replicas: given.On(1, 2, 4, 7, 8), dead: given.On(4, 7, 8), minISR: "3"},
			"2 copies are left",
		},
	} {
		t.Run(name, func(t *testing.T) {
			c.onEachVersion(t, func(t *testing.T, o outage) {
				l, d := o.start(t)
				p := l.plan(d)
				e := p.Estimate
				assert.LessOrEqual(t, e.WritableSeconds, int64(30))
				assert.GreaterOrEqual(t, e.Seconds, 2*e.WritableSeconds-2)
				l.expectDone(p)
				l.expectRepaired(o, d)
				l.expectMessage("All partitions accept writes again. " + c.left)
				assert.LessOrEqual(t, l.secondsUntilWritable(), 35.0, "want the time of one copy")
			})
		})
	}
}

func TestWritesComeBackFirstAfterLogDirsHaveFailed(t *testing.T) {
	t.Parallel()
	o := outage{replicas: given.On(1, 4, 7), minISR: "2"}
	l, d := o.start(t)
	for _, id := range given.On(4, 7) {
		path := l.Snapshot().Broker(id).LogDirs[0].Path
		require.NoError(l, l.FailLogDir(id, path))
		d.Brokers = append(d.Brokers, config.Broker{ID: id, LogDirs: config.LogDirs{{Path: path, Dead: true}}})
	}
	l.expectDone(l.plan(d))
	l.expectRepaired(o, d)
	l.expectMessage("All partitions accept writes again. 1 copy is left")
}

func TestBothStagesFinishIfBrokersAreBehind(t *testing.T) {
	t.Parallel()
	twoOfThreeDead.onEachVersion(t, func(t *testing.T, o outage) {
		synctest.Test(t, func(t *testing.T) {
			o.lag = longLag
			l, d := o.start(t)
			l.passTime(2 * longLag)
			l.expectDone(l.plan(d))
			l.expectNoBlame()
			l.passTime(2 * longLag)
			l.expectRepaired(o, d)
		})
	})
}

func TestTheSecondStageStartsWithItsThrottle(t *testing.T) {
	t.Parallel()
	twoOfThreeDead.onEachVersion(t, func(t *testing.T, o outage) {
		l, d := o.start(t)
		l.onEvent = func(e event.Event) {
			if p := l.partition("orders", 0); e.Kind == event.Submitted {
				l.expectThrottledCopy(state.Without(p.Adding, p.ISR)...)
			}
		}
		l.expectDone(l.plan(d))
	})
}

func TestARepairThatIsKilledAnywhereKeepsTheReplicationFactor(t *testing.T) {
	slow.Test(t, "tries a fault at every point")
	t.Parallel()
	twoOfThreeDead.onEachVersion(t, func(t *testing.T, o outage) {
		t.Parallel()
		atEachKillPoint(t, func(t *testing.T, k killPoint) bool {
			l, d := o.start(t)
			d.Apply.BytesPerSecond = 10 * mb
			if !l.applyKilled(l.plan(d), k) {
				return false
			}
			if k.at%3 > 0 {
				l.passTime(5 * time.Second) // The copy in progress ends while no run is watching.
			}
			p := l.partition("orders", 0)
			assert.Len(t, p.Target(), len(o.replicas))
			if k.at%2 == 0 && l.recorded().Unfinished() {
				l.expectDone(l.planAgain())
			} else {
				l.expectDone(l.plan(d))
			}
			l.expectRepaired(o, d)
			l.expectCancels(0)
			return true
		})
	})
}

// Kafka refuses a list with a dead broker that is unregistered or cordoned, which a plan cannot always know.
func TestARefusedFirstStageBecomesOneMove(t *testing.T) {
	t.Parallel()
	l, d := twoOfThreeDead.start(t)
	l.InjectFault(sandbox.Fault{
		Key: kmsg.AlterPartitionAssignments.Int16(), Code: kerr.InvalidReplicaAssignment.Code, Times: 1,
	})
	l.expectDone(l.plan(d))
	l.expectRepaired(twoOfThreeDead, d)
	l.expectMessage("all its copies start at once")
}

func TestAFirstStageIsSkippedOnceWritesWork(t *testing.T) {
	t.Parallel()
	l, d := twoOfThreeDead.start(t)
	p := l.plan(d)
	require.NoError(l, l.RestartBroker(4))
	l.passTime(10 * time.Second)
	l.expectDone(p)
	assert.Len(t, l.submitCounts(), 1, "want only the planned replicas")
}

func TestARepairIsNotDoneIfItsFirstReceiverDiesBetweenTheStages(t *testing.T) {
	t.Parallel()
	l, d := twoOfThreeDead.start(t)
	p := l.plan(d)
	l.applyInterrupted(p)
	l.passTime(time.Minute)
	a := p.Changes[0].Assignments[0]
	require.NoError(l, l.StopBroker(state.Without(a.FirstStage, a.Before)[0]))
	l.apply(p)
	assert.Equal(t, a.After, l.partition("orders", 0).Replicas)
}

func TestANewPlanLetsTheFirstCopyFinish(t *testing.T) {
	t.Parallel()
	twoOfThreeDead.onEachVersion(t, func(t *testing.T, o outage) {
		l, d := o.start(t)
		l.applyFor(8*time.Second, l.plan(d))
		l.expectDone(l.plan(d))
		l.expectRepaired(o, d)
		assert.LessOrEqual(t, l.secondsUntilWritable(), 35.0, "want the time of one copy")
	})
}

func TestADeadlineLeavesOutOnlyTheSecondStage(t *testing.T) {
	t.Parallel()
	twoOfThreeDead.onEachVersion(t, func(t *testing.T, o outage) {
		l, d := o.start(t)
		l.configureRun = func(options *apply.Options) { options.MaxDuration = 38 * time.Second }
		l.expectStopped(l.plan(d))
		p := l.partition("orders", 0)
		assert.Len(t, p.ISR, 2)
		assert.Zero(t, state.CountWithout(p.Adding, p.ISR))
		l.configureRun = nil
		l.expectDone(l.planAgain())
		l.expectRepaired(o, d)
	})
}

// The other tool's move takes a replica off broker 2, which works. So it is more than a repair.
func TestAStuckMoveOfAnotherToolGetsAdviceThatWorks(t *testing.T) {
	t.Parallel()
	l, d := outage{replicas: given.On(1, 2, 7), dead: given.On(7), minISR: "2", before43: true}.start(t)
	require.NoError(l, l.ForeignReassignment("orders", 0, 1, 5, 7))
	l.passTime(time.Minute)
	res := l.expectStopped(l.plan(d))
	require.Len(t, res.Blockers, 1)
	require.Len(t, res.Blockers[0].Remedies, 1, "want one with a remedy")
	file, err := plans.DecodeReassignment(strings.NewReader(res.Blockers[0].Remedies[0].Input))
	require.NoError(l, err)
	require.NoError(l, l.ForeignReassignment("orders", 0, file.Partitions[0].Replicas...))
	l.passTime(time.Minute)
	p := l.partition("orders", 0)
	assert.Len(t, p.Replicas, 3)
	assert.Len(t, p.ISR, 3)
}
