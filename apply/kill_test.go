package apply_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/checker/harness"
	"ballast/test/given"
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
	l := newLab(t, given.LedBy(given.SizedTopic("led", mb, given.On(1, 3)), 3), given.SizedTopic("old", 0, given.On(1)),
		given.SizedTopic("orders", 5*mb, given.On(1), given.On(3)),
		given.WithOverrides(given.SizedTopic("starred", 5*mb, given.On(5)), "follower.replication.throttled.replicas", "*"))
	for _, of := range []string{"2", ""} {
		require.NoError(l, l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: of}, followerRate,
			new("7777777")))
	}
	led := pinnedTopic("led", given.On(1, 3))
	led.Leaders.Balance = config.BalanceTopic
	orders := pinnedTopic("orders", given.On(1, 4), given.On(3, 2), given.On(5, 2))
	orders.Config["retention.ms"], orders.Config["min.insync.replicas"], orders.AllowDataLoss.Any = "3600000", "2", true
	d := desiredState(5*mb, led, declaredTopic("new", 2, 1), orders, pinnedTopic("starred", given.On(5, 1)))
	d.Absent = []config.AbsentTopic{{Name: "old"}}
	return l, d
}

// applyKilled applies a plan in a process that dies at k. It returns false if the run ended before
// it reached k.
func (l *lab) applyKilled(p *plans.Plan, k killPoint) (dead bool) {
	l.Helper()
	l.inKillableProcess(k, func(ctx context.Context, e apply.Env) {
		res, err := harness.Run(ctx, l.checker, apply.Options{Plan: p, Env: e})
		dead = ctx.Err() != nil
		if dead && err == nil {
			assert.NotEqual(l, apply.ExitDone, res.Exit)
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
func killStride() int { return slow.Size(7, 1) }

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
			assert.GreaterOrEqual(t, k.at, 8, "the run has too few kill points")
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
		assert.LessOrEqual(t, times, 1, what)
	}
	return true
}

func TestAStoppedRunDeniesNoRequestThatItHasSent(t *testing.T) {
	t.Parallel()
	atEachKillPoint(t, func(t *testing.T, k killPoint) (more bool) {
		l, d := newAllStepsLab(t)
		plan := l.plan(d)
		var res apply.Result
		l.inKillableProcess(k, func(ctx context.Context, e apply.Env) {
			res, _ = harness.Run(ctx, l.checker, apply.Options{Plan: plan, Env: e})
			more = ctx.Err() != nil
		})
		isDeletion := func(left apply.Left) bool { return left.Kind == plans.DeleteTopic }
		if l.Snapshot().Topic("old") == nil && res.Counts.TopicsDelete == 0 {
			assert.True(t, slices.ContainsFunc(res.PossiblyDone, isDeletion))
			assert.False(t, slices.ContainsFunc(res.Left, isDeletion))
		}
		for _, left := range res.Left {
			if left.Kind == plans.Reassign {
				assert.Len(t, l.partition(left.Topic, int(left.Partitions[0])).Replicas, 1, "%+v has started", left)
			}
		}
		return more
	})
}

func TestAStoppedDemotionDeniesNoElection(t *testing.T) {
	t.Parallel()
	for at, more := 1, true; more; at++ {
		l, d := newLab(t, given.SizedTopic("orders", mb, given.On(1, 3, 5))), desiredState(mb)
		d.Brokers = []config.Broker{{ID: 1, NoLeaders: true}}
		plan := l.plan(d)
		l.inKillableProcess(killPoint{write: true, at: at}, func(ctx context.Context, e apply.Env) {
			res, _ := harness.Run(ctx, l.checker, apply.Options{Plan: plan, Env: e})
			more = ctx.Err() != nil
			assert.Empty(t, res.Left, "after write %d", at)
			assert.Equal(t, more, len(res.PossiblyDone) > 0, "after write %d", at)
		})
	}
}

// A cancel that was killed at any point finishes when it is run again.
func TestACancelIsKilledAnywhereAndRunAgain(t *testing.T) {
	t.Parallel()
	atEachKillPoint(t, func(t *testing.T, k killPoint) (more bool) {
		l := newLab(t, given.SizedTopic("orders", 100*mb, given.On(1, 3)))
		l.applyInterrupted(l.plan(desiredState(5*mb, pinnedTopic("orders", given.On(5, 3)))))
		l.inKillableProcess(k, func(ctx context.Context, e apply.Env) {
			_, _ = harness.Cancel(ctx, l.checker, e, false)
			more = ctx.Err() != nil
		})
		l.cancel(false)
		assert.Equal(t, given.On(1, 3), l.partition("orders", 0).Replicas, "killed at %+v", k)
		assert.Empty(t, l.throttles(), "killed at %+v", k)
		return more
	})
}

func TestAKilledCancelLeavesAPartitionThatAnotherToolHasMoved(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 100*mb, given.On(1, 3)))
	l.applyInterrupted(l.plan(desiredState(5*mb, pinnedTopic("orders", given.On(5, 3)))))
	cancel := &journal.Write{Op: journal.OpCancel, Moves: l.recorded().SortedMoves()}
	l.record(journal.Record{Kind: journal.KindWrite, Write: cancel})
	require.NoError(l, l.ForeignReassignment("orders", 0))
	require.NoError(l, l.ForeignReassignment("orders", 0, 4, 3))
	l.passTime(time.Minute)
	res := l.cancel(false)
	assert.Equal(t, apply.ExitDone, res.Exit)
	assert.Empty(t, l.throttles())
	assert.Equal(t, given.On(4, 3), l.partition("orders", 0).Replicas)
}
