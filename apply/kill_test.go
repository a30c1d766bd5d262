package apply_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/checker/harness"
	"ballast/test/slow"
)

// killableProcess simulates a process that is killed during a run. It wraps the journal's log and
// the cluster, and counts journal records and cluster writes until it reaches its killPoint. From
// then on, no record and no write gets through.
type killableProcess struct {
	journal.Log
	apply.Cluster
	die  context.CancelFunc
	kill killPoint
	// counts holds the number of cluster writes under true, and of journal records under false.
	counts map[bool]int
	dead   bool
}

// killPoint is the moment at which a killableProcess dies.
type killPoint struct {
	// write is true to die at a write to the cluster, and false to die at a journal record.
	write bool
	// at is the number of that write or record, starting at 1.
	at int
	// before is true to die before that write or record takes effect, and false to die after it.
	before bool
}

// atEachKillPoint runs a subtest before and after each write, and after each journal record. The function try
// reports whether later points are worth trying.
func atEachKillPoint(t *testing.T, try func(t *testing.T, k killPoint) (more bool)) {
	t.Helper()
	for _, k := range []killPoint{{write: true, before: true}, {write: true}, {}} {
		k.at = 1
		for more := true; more; k.at += killStride() {
			more = false // A subtest that fails or is not selected must end the loop.
			t.Run(fmt.Sprintf("%+v", k), func(t *testing.T) { more = try(t, k) })
		}
	}
}

var errDead = errors.New("killed")

// step performs one cluster write or journal record by calling do. At the kill point, it kills the
// process before or after the call.
func (p *killableProcess) step(write bool, do func() error) error {
	if p.dead {
		return errDead
	}
	p.counts[write]++
	hit := p.kill.write == write && p.counts[write] == p.kill.at
	if hit && p.kill.before {
		p.dead = true
		p.die()
		return errDead
	}
	err := do()
	if hit {
		p.dead = true
		p.die()
		return errDead
	}
	return err
}

func (p *killableProcess) Checkpoint(ctx context.Context, record []byte) error {
	return p.step(false, func() error { return p.Log.Checkpoint(ctx, record) })
}

func (p *killableProcess) Append(ctx context.Context, record []byte) error {
	return p.step(false, func() error { return p.Log.Append(ctx, record) })
}

func (p *killableProcess) write(do func() ([]error, error)) (errs []error, err error) {
	err = p.step(true, func() error { errs, err = do(); return err })
	return errs, err
}

func (p *killableProcess) CreateTopics(ctx context.Context, x []state.NewTopic) ([]error, error) {
	return p.write(func() ([]error, error) { return p.Cluster.CreateTopics(ctx, x) })
}

func (p *killableProcess) AddPartitions(ctx context.Context, x []state.NewPartitions) ([]error, error) {
	return p.write(func() ([]error, error) { return p.Cluster.AddPartitions(ctx, x) })
}

func (p *killableProcess) AlterConfigs(ctx context.Context, x []state.AlterConfigs) ([]error, error) {
	return p.write(func() ([]error, error) { return p.Cluster.AlterConfigs(ctx, x) })
}

func (p *killableProcess) Reassign(ctx context.Context, x []state.Reassignment) ([]error, error) {
	return p.write(func() ([]error, error) { return p.Cluster.Reassign(ctx, x) })
}

func (p *killableProcess) AlterLogDirs(ctx context.Context, x []state.AlterLogDir) ([]error, error) {
	return p.write(func() ([]error, error) { return p.Cluster.AlterLogDirs(ctx, x) })
}

func (p *killableProcess) ElectPreferred(ctx context.Context, x []state.TopicPartition) ([]error, error) {
	return p.write(func() ([]error, error) { return p.Cluster.ElectPreferred(ctx, x) })
}

func (p *killableProcess) DeleteTopics(ctx context.Context, x []string) ([]error, error) {
	return p.write(func() ([]error, error) { return p.Cluster.DeleteTopics(ctx, x) })
}

// newAllStepsLab returns a lab and a configuration whose plan creates, deletes, configures and
// moves topics, adds partitions and elects a leader. Another tool has set throttles in the cluster.
func newAllStepsLab(t *testing.T) (*lab, *config.Desired) {
	l := newLab(t, ledBy(liveTopic("led", mb, list(1, 3)), 3), liveTopic("old", 0, list(1)), liveTopic("orders", 5*mb, list(1), list(3)),
		withOverride(liveTopic("starred", 5*mb, list(5)), "follower.replication.throttled.replicas", "*"))
	for _, of := range []string{"2", ""} {
		l.must(l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: of}, followerRate, ptr("7777777")))
	}
	led := pinnedTopic("led", list(1, 3))
	led.Leaders.Balance = config.BalanceTopic
	orders := pinnedTopic("orders", list(1, 4), list(3, 2), list(5, 2))
	orders.Config["retention.ms"], orders.Config["min.insync.replicas"], orders.AllowDataLoss.Any = "3600000", "2", true
	d := desiredState(5*mb, led, declaredTopic("new", 2, 1), orders, pinnedTopic("starred", list(5, 1)))
	d.Absent = []config.AbsentTopic{{Name: "old"}}
	return l, d
}

// applyKilled applies a plan in a process that dies at k. It returns false if the run ended before
// it reached k.
func (l *lab) applyKilled(p *plans.Plan, k killPoint) (dead bool) {
	l.Helper()
	l.inKillableProcess(k, func(ctx context.Context, e apply.Env) {
		res, err := harness.Run(ctx, l.checker, apply.Options{Plan: p, Env: e})
		if dead = ctx.Err() != nil; dead && err == nil && res.Exit == apply.ExitDone {
			l.Errorf("killed at %+v, and it says that all is done", k)
		}
	})
	return dead
}

// inKillableProcess calls do with an environment that dies at k. The context is cancelled at that
// moment.
func (l *lab) inKillableProcess(k killPoint, do func(context.Context, apply.Env)) {
	ctx, die := context.WithCancel(l.Context())
	defer die()
	p := &killableProcess{Log: l.log, Cluster: l.client, die: die, kill: k, counts: map[bool]int{}}
	l.journalIn(p, func(j *journal.Journal) { do(ctx, apply.Env{Cluster: p, Journal: j, Clock: l.clock}) })
}

// killStride is the distance between two kill points that a sweep tries. The quick set takes a sample.
func killStride() int { return slow.Size(5, 1) }

// A run is killed at each journal record and at each cluster write in turn, and is then run again.
// It must reach the same result, submit no move twice, remove its own throttles and restore those
// of other tools.
func TestKilledAnywhereAndRunAgain(t *testing.T) {
	t.Parallel()
	for _, k := range []killPoint{{write: true, before: true}, {write: true}, {before: true}, {}} {
		t.Run(fmt.Sprintf("write=%t,before=%t", k.write, k.before), func(t *testing.T) {
			t.Parallel()
			for more := true; more; {
				k.at += killStride()
				t.Run(fmt.Sprint(k.at), func(t *testing.T) { more = killedAndRunAgain(t, k) })
			}
			if k.at < 8 {
				t.Errorf("the run has only %d kill points, want at least 7", k.at-1)
			}
		})
	}
}

// killedAndRunAgain kills a run at k and checks that a second run finishes the work. It returns
// false if the first run ended before it reached k.
func killedAndRunAgain(t *testing.T, k killPoint) bool {
	l, d := newAllStepsLab(t)
	throttles := l.throttles()
	plan := l.plan(d)
	if !l.applyKilled(plan, k) {
		return false
	}
	if isSaved := k.at%2 == 0; !isSaved {
		plan = l.plan(d)
	}
	l.expectDone(plan)
	l.expectConverged(d, throttles)
	for what, times := range l.submitCounts() {
		if times > 1 {
			t.Errorf("%s was submitted %d times, want once\n%s", what, times, l.eventLog())
		}
	}
	return true
}

// A cancel that was killed at any point finishes when it is run again.
func TestACancelIsKilledAnywhereAndRunAgain(t *testing.T) {
	t.Parallel()
	atEachKillPoint(t, func(t *testing.T, k killPoint) (more bool) {
		l := newLab(t, liveTopic("orders", 100*mb, list(1, 3)))
		l.applyInterrupted(l.plan(desiredState(5*mb, pinnedTopic("orders", list(5, 3)))))
		l.inKillableProcess(k, func(ctx context.Context, e apply.Env) {
			_, _ = harness.Cancel(ctx, l.checker, e, false)
			more = ctx.Err() != nil
		})
		l.cancel(false)
		if p := l.partition("orders", 0); fmt.Sprint(p.Replicas) != "[1 3]" || l.throttles() != "" {
			t.Errorf("killed at %+v: %+v, throttles %s\n%s", k, p, l.throttles(), l.eventLog())
		}
		return more
	})
}

func TestAKilledCancelLeavesAPartitionThatAnotherToolHasMoved(t *testing.T) {
	t.Parallel()
	l := newLab(t, liveTopic("orders", 100*mb, list(1, 3)))
	l.applyInterrupted(l.plan(desiredState(5*mb, pinnedTopic("orders", list(5, 3)))))
	cancel := &journal.Write{Op: journal.OpCancel, Moves: l.recorded().SortedMoves()}
	l.record(journal.Record{Kind: journal.KindWrite, Write: cancel})
	l.must(l.ForeignReassignment("orders", 0))
	l.must(l.ForeignReassignment("orders", 0, 4, 3))
	l.passTime(time.Minute)
	if res := l.cancel(false); res.Exit != apply.ExitDone || l.throttles() != "" {
		t.Errorf("got %+v and the throttles %q, want a finished cancel and no throttles", res, l.throttles())
	}
	if got := l.partition("orders", 0).Replicas; fmt.Sprint(got) != "[4 3]" {
		t.Errorf("orders-0 is on %v, want [4 3]", got)
	}
}
