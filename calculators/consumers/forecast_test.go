package consumers

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
	"ballast/test/given"
)

func tps(topic string, numbers ...int32) []state.TopicPartition {
	out := []state.TopicPartition{}
	for _, n := range numbers {
		out = append(out, state.TopicPartition{Topic: topic, Partition: n})
	}
	return out
}

// twoMembers returns a group whose two members subscribe to the topics. They share partitions 0 to 3 of topic
// "t".
func twoMembers(topics ...string) *state.Group {
	return &state.Group{Members: []state.GroupMember{
		{ID: "a", Topics: topics, Assigned: tps("t", 0, 1)},
		{ID: "b", Topics: topics, Assigned: tps("t", 2, 3)},
	}}
}

// When a topic grows from 4 to 6 partitions, range assigns 0-2 and 3-5, so partition 2 moves.
func TestAddedPartitionsArePredicted(t *testing.T) {
	f := Predict(Range, twoMembers("t"), snapshotOf(map[string]int32{"t": 6}))
	want := &Forecast{
		Assignor: Range, Moved: tps("t", 2), Added: tps("t", 4, 5), Gone: tps("t"), Rebalances: 1,
		After: Spread{Partitions: 6, Least: 3, Most: 3},
		Members: []Change{
			{ID: "a", Before: tps("t", 0, 1), After: tps("t", 0, 1, 2), Gained: tps("t", 2), Lost: tps("t")},
			{ID: "b", Before: tps("t", 2, 3), After: tps("t", 3, 4, 5), Gained: tps("t", 4, 5), Lost: tps("t", 2)},
		},
	}
	assert.Equal(t, want, f)
}

// Members report their own partitions, so the list can name a partition that does not exist.
func TestPartitionsThatCannotExistAreGone(t *testing.T) {
	g := twoMembers("t")
	g.Members[0].Assigned = tps("t", -1, 0, 1)
	for _, a := range Assignors {
		t.Run(string(a), func(t *testing.T) {
			f := Predict(a, g, snapshotOf(map[string]int32{"t": 4}))
			assert.Len(t, f.Gone, 1)
			assert.Equal(t, 4, f.After.Partitions)
		})
	}
}

func TestPartitionsOfADeletedTopicDoNotCountAsMoved(t *testing.T) {
	for _, a := range Assignors {
		t.Run(string(a), func(t *testing.T) {
			f := Predict(a, twoMembers("t"), snapshotOf(nil))
			assert.Empty(t, f.Moved)
			assert.Len(t, f.Gone, 4)
			assert.Equal(t, 2, f.After.Idle)
		})
	}
}

func TestStickyAssignorsMoveNothingIfPartitionsAreAdded(t *testing.T) {
	for _, a := range []Assignor{Sticky, CooperativeSticky} {
		t.Run(string(a), func(t *testing.T) {
			f := Predict(a, twoMembers("t"), snapshotOf(map[string]int32{"t": 6}))
			assert.Empty(t, f.Moved)
			assert.Equal(t, 3, f.After.Least)
			assert.Equal(t, 1, f.Rebalances)
		})
	}
}

func TestRacksCountOnlyIfTheyMakeADifference(t *testing.T) {
	everywhere := given.ClusterInRacks("r1 r2", given.Topic("t", given.On(1, 2), given.On(2, 1)))
	apart := given.ClusterInRacks("r1 r2", given.Topic("t", given.On(1), given.On(2)))
	for _, c := range []struct {
		what     string
		assignor Assignor
		rack     string
		cluster  *state.Snapshot
		want     bool
	}{
		{what: "no member tells its rack", assignor: Range, cluster: apart, want: false},
		{what: "partitions are in one rack each", assignor: Range, rack: "r1", cluster: apart, want: true},
		{what: "partitions are in one rack each", assignor: CooperativeSticky, rack: "r1", cluster: apart, want: true},
		{what: "roundrobin never does", assignor: RoundRobin, rack: "r1", cluster: apart, want: false},
		{what: "every partition is in every rack", assignor: Sticky, rack: "r1", cluster: everywhere, want: false},
		{what: "the member is in another rack", assignor: Sticky, rack: "r9", cluster: apart, want: false},
	} {
		t.Run(c.what, func(t *testing.T) {
			g := twoMembers("t", "gone")
			g.Members[0].Rack = c.rack
			assert.Equal(t, c.want, looksAtRacks(c.assignor, g, c.cluster))
		})
	}
}
