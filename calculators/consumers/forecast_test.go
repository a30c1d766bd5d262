package consumers

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"ballast/state"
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
		Assignor: Range, Moved: tps("t", 2), Added: tps("t", 4, 5), Gone: tps("t"), Rebalances: 1, After: Spread{Partitions: 6, Least: 3, Most: 3},
		Members: []Change{
			{ID: "a", Before: tps("t", 0, 1), After: tps("t", 0, 1, 2), Gained: tps("t", 2), Lost: tps("t")},
			{ID: "b", Before: tps("t", 2, 3), After: tps("t", 3, 4, 5), Gained: tps("t", 4, 5), Lost: tps("t", 2)},
		},
	}
	if diff := cmp.Diff(want, f); diff != "" {
		t.Error(diff)
	}
}

// Members report their own partitions, so the list can name a partition that does not exist.
func TestPartitionsThatCannotExistAreGone(t *testing.T) {
	g := twoMembers("t")
	g.Members[0].Assigned = tps("t", -1, 0, 1)
	for _, a := range Assignors {
		if f := Predict(a, g, snapshotOf(map[string]int32{"t": 4})); len(f.Gone) != 1 || f.After.Partitions != 4 {
			t.Errorf("%s: got %+v, want len(Gone) = 1 and After.Partitions = 4", a, f)
		}
	}
}

func TestPartitionsOfADeletedTopicDoNotCountAsMoved(t *testing.T) {
	for _, a := range Assignors {
		f := Predict(a, twoMembers("t"), snapshotOf(nil))
		if len(f.Moved) > 0 || len(f.Gone) != 4 || f.After.Idle != 2 {
			t.Errorf("%s: got %+v, want Moved empty, len(Gone) = 4 and After.Idle = 2", a, f)
		}
	}
}

func TestStickyAssignorsMoveNothingIfPartitionsAreAdded(t *testing.T) {
	for _, a := range []Assignor{Sticky, CooperativeSticky} {
		f := Predict(a, twoMembers("t"), snapshotOf(map[string]int32{"t": 6}))
		if len(f.Moved) > 0 || f.After.Least != 3 || f.Rebalances != 1 {
			t.Errorf("%s: got %+v, want Moved empty, After.Least = 3 and Rebalances = 1", a, f)
		}
	}
}

func TestRacksCountOnlyIfTheyMakeADifference(t *testing.T) {
	racks := func(replicas ...[]state.BrokerID) *state.Snapshot {
		s := &state.Snapshot{Brokers: []state.Broker{{ID: 1, Rack: "r1"}, {ID: 2, Rack: "r2"}}, Topics: []state.Topic{{Name: "t"}}}
		for i, r := range replicas {
			s.Topics[0].Partitions = append(s.Topics[0].Partitions, state.Partition{ID: int32(i), Replicas: r})
		}
		return s
	}
	everywhere, apart := racks([]state.BrokerID{1, 2}, []state.BrokerID{2, 1}), racks([]state.BrokerID{1}, []state.BrokerID{2})
	for _, c := range []struct {
		what     string
		assignor Assignor
		rack     string
		cluster  *state.Snapshot
		want     bool
	}{
		{"no member tells its rack", Range, "", apart, false},
		{"partitions are in one rack each", Range, "r1", apart, true},
		{"partitions are in one rack each", CooperativeSticky, "r1", apart, true},
		{"roundrobin never does", RoundRobin, "r1", apart, false},
		{"every partition is in every rack", Sticky, "r1", everywhere, false},
		{"the member is in another rack", Sticky, "r9", apart, false},
	} {
		g := twoMembers("t", "gone")
		g.Members[0].Rack = c.rack
		if got := looksAtRacks(c.assignor, g, c.cluster); got != c.want {
			t.Errorf("%s, %s: got %v, want %v", c.what, c.assignor, got, c.want)
		}
	}
}
