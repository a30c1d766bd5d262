package apply_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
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

var twoOfThreeDead = outage{replicas: list(1, 4, 7), dead: list(4, 7), minISR: "2"}

// start returns a lab with nine brokers, and a configuration that declares only the dead ones.
func (o outage) start(t *testing.T) (*lab, *config.Desired) {
	l := newLabWith(t, func(options *sandbox.Options) {
		options.Snapshot = sandbox.Empty(9, 3)
		options.Snapshot.Topics = []state.Topic{withOverride(liveTopic("orders", 20*mb, o.replicas), state.MinISRConfig, o.minISR)}
		options.Before43 = o.before43
		if o.lag > 0 {
			simulated(options)
			options.MetadataLag = o.lag
		}
	})
	d := desiredState(mb)
	for _, id := range o.dead {
		l.must(l.StopBroker(id))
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
	if p := l.partition("orders", 0); len(p.Replicas) != len(o.replicas) || len(p.ISR) != len(o.replicas) {
		l.Errorf("orders-0 = %+v, want %d replicas, all in sync\n%s", p, len(o.replicas), l.eventLog())
	}
	l.expectConverged(d, "")
}

// secondsUntilWritable returns the time from the start of the run until it said that writes work again.
func (l *lab) secondsUntilWritable() float64 {
	l.Helper()
	at := slices.IndexFunc(l.events, func(e event.Event) bool { return e.Kind == event.WritesRestored })
	if at < 0 {
		l.Fatalf("the run did not say that writes work again\n%s", l.eventLog())
	}
	return l.events[at].At.Sub(l.events[0].At).Seconds()
}

func TestWritesComeBackBeforeTheOtherCopies(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		outage
		left string
	}{
		"two of three":  {twoOfThreeDead, "1 copy is left"},
		"three of four": {outage{replicas: list(1, 4, 7, 8), dead: list(4, 7, 8), minISR: "2"}, "2 copies are left"},
		"three of five": {outage{replicas: list(1, 2, 4, 7, 8), dead: list(4, 7, 8), minISR: "3"}, "2 copies are left"},
	} {
		t.Run(name, func(t *testing.T) {
			c.onEachVersion(t, func(t *testing.T, o outage) {
				l, d := o.start(t)
				p := l.plan(d)
				if e := p.Estimate; e.WritableSeconds > 30 || e.Seconds < 2*e.WritableSeconds-2 {
					t.Errorf("estimate = %+v, want writes after one copy, and the end after at least two", e)
				}
				l.expectDone(p)
				l.expectRepaired(o, d)
				l.expectMessage("All partitions accept writes again. " + c.left)
				if got := l.secondsUntilWritable(); got > 35 {
					t.Errorf("writes work after %.0f s, want the time of one copy\n%s", got, l.eventLog())
				}
			})
		})
	}
}

func TestWritesComeBackFirstAfterLogDirsHaveFailed(t *testing.T) {
	t.Parallel()
	o := outage{replicas: list(1, 4, 7), minISR: "2"}
	l, d := o.start(t)
	for _, id := range list(4, 7) {
		path := l.Snapshot().Broker(id).LogDirs[0].Path
		l.must(l.FailLogDir(id, path))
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
			if p := l.partition("orders", 0); len(p.Target()) != len(o.replicas) {
				t.Errorf("orders-0 = %+v, want a target of %d replicas", p, len(o.replicas))
			}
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
	l.InjectFault(sandbox.Fault{Key: kmsg.AlterPartitionAssignments.Int16(), Code: kerr.InvalidReplicaAssignment.Code, Times: 1})
	l.expectDone(l.plan(d))
	l.expectRepaired(twoOfThreeDead, d)
	l.expectMessage("all its copies start at once")
}

func TestAFirstStageIsSkippedOnceWritesWork(t *testing.T) {
	t.Parallel()
	l, d := twoOfThreeDead.start(t)
	p := l.plan(d)
	l.must(l.RestartBroker(4))
	l.passTime(10 * time.Second)
	l.expectDone(p)
	if got := l.submitCounts(); len(got) != 1 {
		t.Errorf("submitted %v, want only the planned replicas", got)
	}
}

func TestARepairIsNotDoneIfItsFirstReceiverDiesBetweenTheStages(t *testing.T) {
	t.Parallel()
	l, d := twoOfThreeDead.start(t)
	p := l.plan(d)
	l.applyInterrupted(p)
	l.passTime(time.Minute)
	a := p.Changes[0].Assignments[0]
	l.must(l.StopBroker(state.Without(a.FirstStage, a.Before)[0]))
	l.apply(p)
	if got := l.partition("orders", 0); !slices.Equal(got.Replicas, a.After) {
		t.Errorf("orders-0 = %+v, want the replicas %v\n%s", got, a.After, l.eventLog())
	}
}

func TestANewPlanLetsTheFirstCopyFinish(t *testing.T) {
	t.Parallel()
	twoOfThreeDead.onEachVersion(t, func(t *testing.T, o outage) {
		l, d := o.start(t)
		l.applyFor(8*time.Second, l.plan(d))
		l.expectDone(l.plan(d))
		l.expectRepaired(o, d)
		if got := l.secondsUntilWritable(); got > 35 {
			t.Errorf("writes work after %.0f s, want the time of one copy\n%s", got, l.eventLog())
		}
	})
}

func TestADeadlineLeavesOutOnlyTheSecondStage(t *testing.T) {
	t.Parallel()
	twoOfThreeDead.onEachVersion(t, func(t *testing.T, o outage) {
		l, d := o.start(t)
		l.configureRun = func(options *apply.Options) { options.MaxDuration = 38 * time.Second }
		l.expectStopped(l.plan(d))
		if p := l.partition("orders", 0); len(p.ISR) != 2 || state.CountWithout(p.Adding, p.ISR) > 0 {
			t.Errorf("orders-0 = %+v, want two replicas in sync and no copy in progress\n%s", p, l.eventLog())
		}
		l.configureRun = nil
		l.expectDone(l.planAgain())
		l.expectRepaired(o, d)
	})
}

// The other tool's move takes a replica off broker 2, which works. So it is more than a repair.
func TestAStuckMoveOfAnotherToolGetsAdviceThatWorks(t *testing.T) {
	t.Parallel()
	l, d := outage{replicas: list(1, 2, 7), dead: list(7), minISR: "2", before43: true}.start(t)
	l.must(l.ForeignReassignment("orders", 0, 1, 5, 7))
	l.passTime(time.Minute)
	res := l.expectStopped(l.plan(d))
	if len(res.Blockers) != 1 || len(res.Blockers[0].Remedies) != 1 {
		t.Fatalf("blockers = %+v, want one with a remedy", res.Blockers)
	}
	file, err := plans.DecodeReassignment(strings.NewReader(res.Blockers[0].Remedies[0].Input))
	l.must(err)
	l.must(l.ForeignReassignment("orders", 0, file.Partitions[0].Replicas...))
	l.passTime(time.Minute)
	if p := l.partition("orders", 0); len(p.Replicas) != 3 || len(p.ISR) != 3 {
		t.Errorf("orders-0 = %+v, want three replicas in sync", p)
	}
}
