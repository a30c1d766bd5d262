package planner_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// alternativeFor returns what an explanation says about putting the replica on broker id instead.
func alternativeFor(t *testing.T, r planner.ExplainedReplica, id int) planner.Alternative {
	t.Helper()
	for _, a := range r.Others {
		if int(a.Broker) == id {
			return a
		}
	}
	t.Fatalf("nothing of broker %d in %+v", id, r.Others)
	return planner.Alternative{}
}

func TestAnExplanationFollowsThePlanThatRevertsADrain(t *testing.T) {
	s := given.Cluster(3, 0, topic("t", given.On(1, 3, 2)))
	moving := &s.Topics[0].Partitions[0]
	moving.Adding, moving.Removing, moving.ISR = given.On(3), given.On(2), given.On(1, 2)
	d := declareBroker(desired(declaredTopic("t", 1, 2)), config.Broker{ID: 2, Undrain: true})
	o := planner.Options{
		Scope:     plans.OnlyKeys([]plans.Key{plans.BrokerKey(2, plans.FieldDrain, "")}),
		MoveOwner: func(state.TopicPartition, []state.BrokerID) plans.Owner { return plans.Ballast },
	}
	want := change(t, planner.Make(d, s, o), "t").Assignments[0].After
	e, err := planner.Explain(d, s, o, "t", 0)
	require.NoError(t, err)
	assert.Equal(t, want, e.After)
}

// Broker 1 is dead and broker 2 drains. Brokers 3 and 4 have the space for the repair, but not for the drain.
func TestAnExplanationFollowsThePlanThatPostponesADrain(t *testing.T) {
	lists := slices.Concat(times(2, 2, 1), times(14, 2))
	s := withFreeSpace(given.Cluster(4, 0, withSize(topic("t", lists...), 10)), 500, 500, 120, 120)
	given.Down(s, 1)
	d := declareBroker(drain(desired(declaredTopic("t", 0, 0)), 2), config.Broker{ID: 1, Dead: true})
	for _, planned := range afterPlan(planOf(d, s), s).Topic("t").Partitions {
		e := explained(t, d, s, "t", planned.ID)
		assert.Equal(t, planned.Replicas, e.After, "partition %d", planned.ID)
	}
}

func TestAnExplanationSaysWhyADrainLeavesATopicWhereItIs(t *testing.T) {
	s := given.Cluster(3, 0, topic("t", given.On(1)), topic("wide", given.On(1, 2, 3)))
	d := drain(desired(declaredTopic("t", 1, 1), declaredTopic("wide", 1, 3), declaredTopic("wider", 1, 4)), 1)
	require.Equal(t, []string{"wide", "wider"}, planOf(d, s).Scope.Unmoved)
	e, err := planner.Explain(d, s, planner.Options{}, "wide", 0)
	require.NoError(t, err)
	assert.Len(t, e.Failed, 1)
	assert.Equal(t, e.Before, e.After)
	_, err = planner.Explain(d, s, planner.Options{}, "wider", 0)
	require.ErrorContains(t, err, "cannot be planned")
}

func TestAnExplanationNamesTheRuleOrTheCostOfEveryOtherBroker(t *testing.T) {
	// Brokers 1, 4 are in rack a, 2, 5 in b, 3, 6 in c; 6 drains.
	s := given.Cluster(6, 3, topic("full", given.On(5), given.On(5)), topic("t", given.On(1, 6, 2)))
	d := drain(desired(declaredTopic("t", 1, 3)), 6)
	e, err := planner.Explain(d, s, planner.Options{}, "t", 0)
	require.NoError(t, err)
	assert.Equal(t, plans.ReasonDrain, e.Reasons[0])
	assert.Len(t, e.Rules, 4)
	for _, r := range e.Replicas {
		switch r.Broker {
		case 1:
			a := alternativeFor(t, r, 4)
			assert.True(t, r.Kept)
			assert.True(t, a.Allowed)
			assert.Equal(t, 1, a.Copies)
			assert.Equal(t, int64(100), *a.Bytes)
		case 3:
			a := alternativeFor(t, r, 5)
			assert.False(t, r.Kept)
			assert.False(t, a.Allowed)
			assert.Contains(t, a.Verdict, `rack "b"`)
			a = alternativeFor(t, r, 6)
			assert.Equal(t, "is draining", a.Verdict)
		}
	}
}

func TestAnExplanationShowsTheLoadThatDecided(t *testing.T) {
	s := given.Cluster(3, 0, topic("t", given.On(1), given.On(2)))
	e, err := planner.Explain(desired(declaredTopic("t", 3, 1)), s, planner.Options{}, "t", 2)
	require.NoError(t, err)
	r := e.Replicas[0]
	assert.Equal(t, state.BrokerID(3), r.Broker)
	assert.Contains(t, r.Why, "best")
	assert.Contains(t, alternativeFor(t, r, 1).Verdict, "the topic would have 2 replicas there and 0 on broker 3")
}

func TestAnExplanationShowsTheErrorsOfItsTopic(t *testing.T) {
	s := given.Cluster(1, 0, topic("t", given.On(1)))
	e, err := planner.Explain(desired(declaredTopic("t", 1, 2)), s, planner.Options{}, "t", 0)
	require.NoError(t, err)
	assert.Len(t, e.Failed, 1)
	assert.Len(t, e.After, 1)
	_, err = planner.Explain(desired(), s, planner.Options{}, "t", 9)
	require.Error(t, err, "the partition does not exist")
}

func TestAPartitionIsWrittenAsATargetWithItsNumber(t *testing.T) {
	topic, p, err := planner.ParsePartition("topic.a.b-c[12]")
	assert.Equal(t, "a.b-c", topic)
	assert.Equal(t, int32(12), p)
	require.NoError(t, err)
	for _, bad := range []string{
		"", "orders[0]", "topic.orders", "topic.[0]", "topic.a[-1]", "topic.a[x]", "topic.a[1", "topic.a[1]]",
	} {
		_, _, err := planner.ParsePartition(bad)
		require.Error(t, err, "%q is taken", bad)
	}
}

func TestEveryPartitionCanBeExplained(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := drawCluster(t)
		d := drawDesired(t, s)
		for _, topic := range s.Topics {
			for _, p := range topic.Partitions {
				e, err := planner.Explain(d, s, planner.Options{}, topic.Name, p.ID)
				if d.Topic(topic.Name) == nil {
					continue // it may be deleted
				}
				require.NoError(t, err)
				require.NotEmpty(t, e.After)
				if len(e.Failed) == 0 {
					require.Len(t, e.Replicas, len(e.After))
				}
			}
		}
	})
}

// explained explains a partition, and fails the test on an error.
func explained(t *testing.T, d *config.Desired, s *state.Snapshot, topic string, partition int32) *planner.Explanation {
	t.Helper()
	e, err := planner.Explain(d, s, planner.Options{}, topic, partition)
	require.NoError(t, err)
	require.Empty(t, e.Failed)
	return e
}

func TestAPinAllowsNoOtherBroker(t *testing.T) {
	pinned := declaredTopic("t", 1, 1)
	pinned.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(2)}
	e := explained(t, desired(pinned), given.Cluster(3, 0, topic("t", given.On(1))), "t", 0)
	for _, id := range []int{1, 3} {
		a := alternativeFor(t, e.Replicas[0], id)
		assert.False(t, a.Allowed)
		assert.Equal(t, "is not in the pin", a.Verdict)
	}
}

func TestAlternativesRespectARequiredLeaderPlace(t *testing.T) {
	led := declaredTopic("t", 1, 2)
	led.Leaders = config.Leaders{Brokers: given.On(1), Required: true}
	e := explained(t, desired(led), given.Cluster(4, 0, topic("t", given.On(1, 2))), "t", 0)
	assert.Contains(t, e.Rules, "leaders only on broker 1")
	a := alternativeFor(t, e.Replicas[0], 3)
	assert.False(t, a.Allowed)
	assert.Contains(t, a.Verdict, "required")
	a = alternativeFor(t, e.Replicas[1], 3)
	assert.True(t, a.Allowed)
	assert.Equal(t, 1, a.Copies)
}

func TestGoingBackWouldSaveTheCopyThatBalanceCosts(t *testing.T) {
	even := declaredTopic("t", 2, 1)
	even.Replicas.Balance = config.BalanceTopic
	s := given.Cluster(2, 0, topic("t", given.On(1), given.On(1)))
	for p := range int32(2) {
		e := explained(t, desired(even), s, "t", p)
		if e.Replicas[0].Kept {
			continue
		}
		a := alternativeFor(t, e.Replicas[0], 1)
		assert.Equal(t, -1, a.Copies)
		require.NotNil(t, a.Bytes)
		assert.Equal(t, int64(-100), *a.Bytes)
		assert.Equal(t, "one copy fewer, but the topic would have 2 replicas there and 0 on broker 2 (all topics: 2 and 0)",
			a.Verdict)
		return
	}
	t.Error("no replica moves")
}

func TestAnExplanationCountsTheRackOfAReplicaThatIsDown(t *testing.T) {
	// Broker 1 is in rack a, 2 in b, and 3 in c.
	s := given.Cluster(3, 3, topic("t", given.On(1, 3)))
	s.Brokers[2].Alive = false
	e := explained(t, desired(declaredTopic("t", 1, 2)), s, "t", 0)
	assert.Contains(t, e.Rules, `0 to 1 replicas in rack "b"`)
	assert.Contains(t, e.Rules, `0 to 1 replicas in rack "c"`)
}

func TestAnUndeclaredTopicThatDrainsIsExplainedByItsOwnBounds(t *testing.T) {
	// 1 and 4 are in rack a, 2 and 5 in b, 3 and 6 in c.
	d := drain(desired(), 4)
	d.Unmanaged.Replicas = config.UnmanagedDrain
	e := explained(t, d, given.Cluster(6, 3, topic("t", given.On(4, 5, 6))), "t", 0)
	assert.Contains(t, e.Rules, `1 replica in rack "a"`)
	for _, r := range e.Replicas {
		if r.Broker != 1 {
			continue
		}
		a := alternativeFor(t, r, 2)
		assert.False(t, a.Allowed)
		assert.Contains(t, a.Verdict, `rack "b" has 1 of at most 1`)
		assert.Equal(t, "every other allowed broker would need more copies", r.Why)
	}
}

func TestExplainSaysWhyATopicIsNotPlaced(t *testing.T) {
	d := desired(declaredTopic("new", 1, 0))
	d.Absent = []config.AbsentTopic{{Name: "old", MaxBytes: 100}}
	for name, reason := range map[string]string{
		"new": "no replication factor", "old": "deletes", "other": "exists neither",
	} {
		t.Run(name, func(t *testing.T) {
			_, err := planner.Explain(d, given.Cluster(1, 0, topic("old", given.On(1))), planner.Options{}, name, 0)
			require.ErrorContains(t, err, reason)
		})
	}
}

func TestOnlyARackRuleLimitsRacksInAnExplanation(t *testing.T) {
	s := given.ClusterInRacks("a b a", topic("t", given.On(1)))
	w := declaredTopic("t", 1, 1)
	got := strings.Join(explained(t, desired(w), s, "t", 0).Rules[1:], "; ")
	assert.Equal(t, `0 to 1 replicas in rack "a"; 0 to 1 replicas in rack "b"`, got, "an even spread")
	w.Replicas.RackSpread = config.SpreadNone
	for _, targets := range [][]string{nil, {"broker.1"}} {
		e, err := planner.Explain(drain(desired(w), 1), s, planner.Options{Targets: targets}, "t", 0)
		require.NoError(t, err)
		other := state.Without(given.On(2, 3), e.After)[0]
		assert.Len(t, e.Rules, 1, "no spread, with the targets %v", targets)
		assert.True(t, alternativeFor(t, e.Replicas[0], int(other)).Allowed,
			"no spread, with the targets %v: %+v", targets, e)
	}
}

// Rack b has no replica, because the partition keeps the one in rack c while that rack is down.
func TestAnAlternativeInTheSameRackIsAllowedWhileAnotherRackIsDown(t *testing.T) {
	s := given.ClusterInRacks("a b c a", topic("t", given.On(1, 3)))
	given.Down(s, 3)
	e := explained(t, desired(declaredTopic("t", 1, 2)), s, "t", 0)
	assert.True(t, alternativeFor(t, e.Replicas[0], 4).Allowed)
}
