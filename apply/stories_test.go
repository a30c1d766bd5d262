package apply_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner"
	"ballast/state"
	"ballast/test/checker/harness"
	"ballast/test/given"
	"ballast/workflow/report/status"
)

// These tests run the everyday uses of apply on the embedded cluster.

func TestCopiesThenPartitionsThenTheRest(t *testing.T) {
	t.Parallel()
	orders := given.SizedTopic("orders", 50*mb, given.On(1, 3), given.On(3, 5), given.On(5, 1))
	l := newLab(t, given.WithOverrides(orders, state.FollowerList, "*"), given.SizedTopic("old", 0, given.On(1)))
	d := desiredState(5*mb, declaredTopic("new", 3, 2), declaredTopic("orders", 10, 3))
	d.Topics[1].Config["retention.ms"] = "1000"
	d.Topics[1].AllowDataLoss.Any = true
	d.Absent = []config.AbsentTopic{{Name: "old"}}
	l.mustApply(d)
	for _, r := range l.Requests(int16(kmsg.CreatePartitions)) {
		assert.Empty(t, r.InFlight)
	}
	for _, p := range l.Sandbox.Snapshot().Topic("orders").Partitions {
		assert.Len(t, p.Replicas, 3, "partition %d", p.ID)
		assert.Len(t, p.ISR, 3, "partition %d", p.ID)
	}
}

func TestCopiesAndMinISRAreRaisedTogether(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 10*mb, given.On(1)))
	require.NoError(l, l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource}, "min.insync.replicas", new("2")))
	topic := declaredTopic("orders", 1, 3)
	topic.Config["min.insync.replicas"] = "2"
	res := l.mustApply(desiredState(10*mb, topic))
	assert.LessOrEqual(t, res.Elapsed, 10.0)
}

func TestALowerPartitionCountWritesNothing(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", mb, given.On(1), given.On(3), given.On(5)))
	snap, err := l.client.Snapshot(t.Context())
	require.NoError(l, err)
	l.expectRefused(planner.Make(desiredState(mb, declaredTopic("orders", 2, 2)), snap, planner.Options{}), "errored_plan")
}

func TestGrowthMeetsAMoveOfAnotherTool(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 600*mb, given.On(1, 3)))
	require.NoError(l, l.ForeignReassignment("orders", 0, 1, 3, 5))
	l.mustApply(desiredState(50*mb, declaredTopic("orders", 4, 3)))
	l.expectMessage("already moving as planned: orders-0")
	for id := range 4 {
		q := l.partition("orders", id)
		assert.Len(t, q.Replicas, 3, "partition %d", id)
	}
}

func TestLeadersByOrderAlone(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 50*mb, given.On(1, 3), given.On(1, 5), given.On(1, 3)))
	topic := declaredTopic("orders", 3, 2)
	topic.Leaders.Balance = config.BalanceTopic
	res := l.mustApply(desiredState(mb, topic))
	assert.Zero(t, res.Counts.ReplicasAdded)
	assert.Equal(t, 2, res.Counts.LeadersMoved)
	leaders := map[state.BrokerID]bool{}
	for id := range 3 {
		leaders[l.partition("orders", id).Leader] = true
	}
	assert.Len(t, leaders, 3, "want 3 different brokers")
}

// Kafka can rebalance leaders at any moment, and then elects all preferred leaders at once.
// Reordering a replica list must therefore count against the limit on elections.
func TestReorderingsKeepTheLimitOfElections(t *testing.T) {
	t.Parallel()
	const partitions = 12
	l := newLab(t, given.SizedTopic("orders", mb, slices.Repeat([][]state.BrokerID{given.On(1, 2)}, partitions)...))
	d := desiredState(0, pinnedTopic("orders", slices.Repeat([][]state.BrokerID{given.On(2, 1)}, partitions)...))
	d.Apply.Elections = config.Elections{Count: 4, Every: 5}
	var batches []time.Time
	l.onEvent = func(e event.Event) {
		if e.Kind != event.Submitted {
			return
		}
		assert.LessOrEqual(t, len(e.Partitions), 4, "too many lists are reordered")
		if len(batches) > 0 {
			assert.GreaterOrEqual(t, e.At.Sub(batches[len(batches)-1]), 5*time.Second, "between two batches")
		}
		batches = append(batches, e.At)
	}
	res := l.mustApply(d)
	assert.Len(t, batches, 3)
	assert.LessOrEqual(t, res.Elapsed, 15.0)
}

func TestLeaderChangesAreSpacedOut(t *testing.T) {
	t.Parallel()
	var lists [][]state.BrokerID
	for range 6 {
		lists = append(lists, given.On(1, 3))
	}
	l := newLab(t, given.LedBy(given.SizedTopic("led", 0, lists...), 3, 3, 3, 3, 3, 3),
		given.SizedTopic("moved", 0, given.On(1), given.On(1), given.On(1)))
	led := declaredTopic("led", 6, 2)
	led.Leaders.Brokers = given.On(1)
	d := desiredState(mb, led, pinnedTopic("moved", given.On(5), given.On(5), given.On(5)))
	d.Apply.Elections = config.Elections{Count: 2, Every: 10}
	p := l.plan(d)
	res := l.expectDone(p)
	assert.GreaterOrEqual(t, res.Elapsed, 40.0)
	assert.LessOrEqual(t, res.Elapsed, 45.0)
	assert.Equal(t, 40.0, float64(p.Estimate.Seconds))
}

func TestWithoutAThrottleAllSourcesAreBusyAsEstimated(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 10_000*mb, given.On(1, 2), given.On(3, 4)))
	p := l.plan(desiredState(0, pinnedTopic("orders", given.On(5, 6), given.On(6, 5))))
	res := l.expectDone(p)
	assert.LessOrEqual(t, res.Elapsed, 1.1*float64(p.Estimate.Seconds))
}

func TestTheSamePlanAgainAndAClusterThatMovedOn(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", mb, given.On(1), given.On(3)))
	p := l.plan(desiredState(50*mb, declaredTopic("orders", 2, 2)))
	first := l.expectDone(p)
	written := len(l.Writes())
	res := l.expectDone(p)
	assert.Equal(t, first.Counts.ReplicasAdded, res.Already.ReplicasAdded)
	assert.Len(t, l.Writes(), written)
	require.NoError(l, l.ForeignReassignment("orders", 1, 2, 5))
	l.clock.Advance(time.Minute)
	said := l.expectRefused(p, "stale_plan")
	assert.Contains(t, said, "[2 5]")
	assert.Contains(t, said, "ballast plan")
}

func TestAPlanOfAnotherClusterIsRefused(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", mb, given.On(1)))
	p := l.plan(desiredState(mb, declaredTopic("orders", 1, 2)))
	p.Cluster.ID = "another"
	l.expectRefused(p, "other_cluster")
}

func TestAStepOfAnUnknownKindIsRefused(t *testing.T) {
	t.Parallel()
	l, d := newSlowCopyLab(t)
	p := l.plan(d)
	p.Steps[0].Kind = "rename_topic"
	l.expectRefused(p, "unknown_step")
}

func TestInterruptedAndContinued(t *testing.T) {
	t.Parallel()
	l, d := newSlowCopyLab(t)
	res := l.applyInterrupted(l.plan(d))
	assert.Len(t, res.InFlight, 1)
	assert.NotEmpty(t, res.Throttles)
	assert.NotNil(t, res.Next)
	assert.True(t, res.CanCancel)
	assert.LessOrEqual(t, res.Elapsed, 30.0)
	l.expectDone(l.planAgain())
	l.expectConverged(d, "")
	l.expectNoUnfinishedApply()
}

// newSlowCopyLab returns a lab and a configuration that copies orders-0 to broker 5. The copy takes
// at least 20 s.
func newSlowCopyLab(t *testing.T) (*lab, *config.Desired) {
	l := newLab(t, given.SizedTopic("orders", 100*mb, given.On(1, 3)))
	return l, desiredState(5*mb, pinnedTopic("orders", given.On(1, 3, 5)))
}

// cancel runs the cancel command. If all is true, it also cancels the moves of other tools.
func (l *lab) cancel(all bool) apply.CancelResult {
	l.Helper()
	var res apply.CancelResult
	l.journal(func(j *journal.Journal) {
		var err error
		res, err = harness.Cancel(l.Context(), l.checker, l.env(j), all)
		require.NoError(l, err)
	})
	return res
}

func TestInterruptedAndCancelled(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 100*mb, given.On(1, 3)))
	d := desiredState(5*mb, pinnedTopic("orders", given.On(5, 3)))
	l.applyInterrupted(l.plan(d))
	res := l.cancel(false)
	require.Equal(t, apply.ExitDone, res.Exit)
	require.Len(t, res.Canceled, 1)
	require.NotEmpty(t, res.Restored)
	q := l.partition("orders", 0)
	assert.Equal(t, given.On(1, 3), q.Replicas)
	assert.Equal(t, state.BrokerID(1), q.Leader)
	assert.False(t, q.InFlight())
	assert.Empty(t, l.throttles())
	for _, r := range l.Requests(int16(kmsg.AlterPartitionAssignments)) {
		for _, x := range r.Message.(*kmsg.AlterPartitionAssignmentsRequest).Topics {
			if len(r.InFlight) > 0 {
				assert.Nil(t, x.Partitions[0].Replicas, "submitted in flight: %+v", x)
			}
		}
	}
	l.expectNoUnfinishedApply()
	l.mustApply(d)
}

// The cancel restores the old replicas, but Kafka 4.4 refuses the request that would restore their
// order.
func TestADrainIsCancelled(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 100*mb, given.On(1, 3)))
	l.applyInterrupted(l.plan(draining(desiredState(5*mb), 1)))
	res := l.cancel(false)
	require.Equal(t, apply.ExitDone, res.Exit)
	require.Len(t, res.Canceled, 1)
	l.expectMessage("The preferred leader of orders-0 can differ")
	q := l.partition("orders", 0)
	assert.Equal(t, given.On(3, 1), q.Replicas)
	assert.Empty(t, l.throttles())
	l.expectNoUnfinishedApply()
}

// After cancelling another tool's move, ballast restores the replica order if the plan in the
// journal has it. Otherwise it reports that the order is unknown. It refuses a cancel that would
// lose a partition.
func TestACancelOfMovesOfOthers(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("known", 1000*mb, given.On(1)),
		given.SizedTopic("strange", 1000*mb, given.On(1, 2), given.On(3)),
		given.SizedTopic("last", 1000*mb, given.On(6)))
	l.mustApply(desiredState(1000*mb, pinnedTopic("known", given.On(3, 1))))
	require.NoError(l, l.ForeignReassignment("known", 0, 1, 4, 3))
	require.NoError(l, l.ForeignReassignment("strange", 0, 2, 4))
	require.NoError(l, l.ForeignReassignment("strange", 1, 4))
	require.NoError(l, l.ForeignReassignment("last", 0, 5))
	res := l.cancel(false)
	assert.Len(t, res.Others, 4)
	assert.Empty(t, res.Canceled)
	require.NoError(l, l.StopBroker(6))
	res = l.cancel(true)
	assert.Equal(t, apply.ExitStopped, res.Exit)
	assert.Equal(t, []string{"known-0", "strange-0", "strange-1"}, partitionNames(res.Canceled))
	assert.Equal(t, []string{"strange-0"}, partitionNames(res.Unordered))
	require.Len(t, res.Refused, 1)
	assert.Equal(t, "last", res.Refused[0].Topic)
	assert.Equal(t, given.On(3, 1), l.partition("known", 0).Replicas)
}

func TestElectMakesPreferredLeadersLead(t *testing.T) {
	t.Parallel()
	l := newLab(t,
		given.LedBy(given.SizedTopic("orders", mb, given.On(1, 2), given.On(2, 3), given.On(3, 1), given.On(4, 1)), 2, 3),
		given.LedBy(given.SizedTopic("other", mb, given.On(1, 2)), 2))
	require.NoError(l, l.StopBroker(4))
	start := l.clock.Now()
	l.journal(func(j *journal.Journal) {
		res, err := apply.Elect(t.Context(), l.env(j), apply.ElectOptions{
			IsWanted: func(tp state.TopicPartition, _ state.BrokerID) bool { return tp.Topic == "orders" },
			Pace:     config.Elections{Count: 1, Every: 60},
		})
		if assert.NoError(t, err) {
			assert.Equal(t, apply.ExitStopped, res.Exit)
			assert.Equal(t, []string{"orders-0", "orders-1"}, partitionNames(res.Elected))
			if assert.Len(t, res.Left, 1) {
				assert.Contains(t, res.Left[0].Why, "broker 4")
			}
		}
	})
	assert.GreaterOrEqual(t, l.clock.Now().Sub(start), time.Minute)
	assert.Equal(t, state.BrokerID(2), l.partition("other", 0).Leader)
}

func TestNoMoveBeginsThatCannotEndInTime(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("orders", 500*mb, given.On(1), given.On(1), given.On(1)))
	d := desiredState(10*mb, pinnedTopic("orders", given.On(1, 3), given.On(1, 3), given.On(1, 3)))
	d.Apply.MaxMovesPerBroker = 1
	l.configureRun = func(o *apply.Options) { o.MaxDuration = 150 * time.Second }
	res := l.expectStopped(l.plan(d))
	assert.Empty(t, res.InFlight)
	assert.Empty(t, res.Throttles)
	assert.Equal(t, 2, res.Moves.Done)
	assert.Contains(t, res.Reason, "-max-duration")
	l.configureRun = nil
	l.expectDone(l.planAgain())
	l.expectConverged(d, "")
}

func TestStatusSaysWhoseMovesAndThrottlesAre(t *testing.T) {
	t.Parallel()
	l, d := newSlowCopyLab(t)
	require.NoError(l, l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "2"},
		"leader.replication.throttled.rate", new("5")))
	l.applyInterrupted(l.plan(d))
	l.journal(func(j *journal.Journal) {
		from := status.Source{Cluster: l.client, Journal: j, Now: l.clock.Now}
		first, err := status.Read(t.Context(), from, nil)
		require.NoError(l, err)
		l.clock.Advance(5 * time.Second)
		rep, err := status.Read(t.Context(), from, first)
		require.NoError(l, err)
		if assert.Len(t, rep.Moves, 1) {
			assert.True(t, rep.Moves[0].Ours)
			assert.NotNil(t, rep.Moves[0].Copies[0].Rate)
			assert.True(t, rep.Unfinished)
			assert.Equal(t, "interrupted", rep.Note)
		}
		for _, x := range rep.Throttles {
			assert.Equal(t, x.Resource.Name != "2", x.Ours, "%+v", x)
		}
	})
}

// A rehearsal of a copy that takes all night reads the metadata only about a hundred times.
func TestARehearsalLooksRarelyWhileLongCopiesRun(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.SizedTopic("long", 100_000*mb, given.On(1)))
	l.configureRun = func(o *apply.Options) { o.Foresee = l.UntilNextEvent }
	began := l.clock.Now()
	d := desiredState(5*mb, pinnedTopic("long", given.On(1, 4)))
	d.Apply.StallTimeout = 15 * 60
	l.mustApply(d)
	took, looks := l.clock.Now().Sub(began), len(l.Requests(int16(kmsg.Metadata)))
	assert.GreaterOrEqual(t, took, 5*time.Hour)
	assert.LessOrEqual(t, looks, 200)
}
