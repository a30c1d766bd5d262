package consumers

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"ballast/planner/plans"
	"ballast/state"
)

// cluster returns a snapshot with one topic. Each given broker holds the only replica of one partition.
func cluster(topic string, replicas ...state.BrokerID) *state.Snapshot {
	s := &state.Snapshot{ClusterID: "c", Brokers: []state.Broker{{ID: 1, Rack: "r1"}, {ID: 2, Rack: "r2"}}, Topics: []state.Topic{{Name: topic}}}
	for i, id := range replicas {
		s.Topics[0].Partitions = append(s.Topics[0].Partitions, state.Partition{ID: int32(i), Replicas: []state.BrokerID{id}})
	}
	return s
}

// group returns a group whose two members each read one partition of topic "t", after applying change to it.
func group(change func(*state.Group)) state.Group {
	g := state.Group{GroupListing: state.GroupListing{Name: "g", Type: state.ClassicGroup, ProtocolType: "consumer", State: state.GroupStable}, Assignor: "range",
		Members: []state.GroupMember{
			{ID: "a", Topics: []string{"t"}, Assigned: []state.TopicPartition{{Topic: "t", Partition: 0}}},
			{ID: "b", Topics: []string{"t"}, Assigned: []state.TopicPartition{{Topic: "t", Partition: 1}}},
		}}
	change(&g)
	return g
}

// describeGroup returns the report on one group. err is the error from reading that group, if any.
func describeGroup(g state.Group, err error, assignors ...Assignor) Group {
	s := cluster("t", 1, 2)
	return Make(&Reading{Before: s, After: s, Groups: []state.Group{g}, Errors: []error{err}, Assignors: assignors}).Groups[0]
}

func TestANoteExplainsAMissingForecast(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*state.Group)
		asked  []Assignor
		want   string
	}{
		{"no members", func(g *state.Group) { g.Members, g.State = nil, state.GroupEmpty }, nil, "no members now"},
		{"rebalancing", func(g *state.Group) { g.State, g.Assignor = "PreparingRebalance", "" }, nil, "rebalancing now (PreparingRebalance)"},
		{"Kafka Connect", func(g *state.Group) { g.ProtocolType = "connect" }, nil, "not consumers: they use the protocol \"connect\""},
		{"a share group", func(g *state.Group) { g.Type = state.ShareGroup }, nil, "share group"},
		{"the coordinator assigns", func(g *state.Group) { g.Type, g.Assignor = state.ConsumerGroup, "uniform" }, nil, "The coordinator assigns partitions (KIP-848, assignor \"uniform\")"},
		{"an assignor of somebody's", func(g *state.Group) { g.Assignor = "stream" }, nil, "not one of Kafka's four"},
		{"words that cannot be read", func(g *state.Group) { g.Members[1].Malformed = "its subscription of 3 bytes is not one of consumers'" }, nil, "Cannot read member \"b\": its subscription"},
		{"racks", func(g *state.Group) { g.Members[0].Rack = "r1" }, nil, "range considers them (KIP-881)"},
		{"a pattern", func(g *state.Group) { g.Type, g.Members[0].Pattern = state.ConsumerGroup, "t.*" }, []Assignor{Sticky}, "with a pattern that the coordinator resolves"},
	} {
		g := describeGroup(group(c.change), nil, c.asked...)
		if len(g.Forecasts) > 0 || len(g.Notes) != 1 || !strings.Contains(g.Notes[0], c.want) {
			t.Errorf("%s: got %+v, want Forecasts empty, len(Notes) = 1 and %q in Notes[0]", c.name, g, c.want)
		}
	}
}

func TestNewPartitionsAreUnassignedUntilARebalance(t *testing.T) {
	same := func(*state.Group) {}
	for _, c := range []struct {
		name   string
		s      *state.Snapshot
		change func(*state.Group)
		want   bool
	}{
		{"all is read", cluster("t", 1, 2), same, false},
		{"one more", cluster("t", 1, 2, 1), same, true},
		{"a topic that nobody reads", cluster("u", 1, 2, 1), same, false},
		{"while it rebalances", cluster("t", 1, 2, 1), func(g *state.Group) { g.State = "PreparingRebalance" }, false},
	} {
		if g := group(c.change); hasUnassigned(&g, c.s) != c.want {
			t.Errorf("%s: it is said not to be %t", c.name, c.want)
		}
	}
}

func TestAServerAssignedGroupIsPredictedForAGivenAssignor(t *testing.T) {
	g := describeGroup(group(func(g *state.Group) { g.Type, g.Assignor = state.ConsumerGroup, "uniform" }), nil, Sticky)
	if len(g.Forecasts) != 1 || g.Forecasts[0].Own || len(g.Forecasts[0].Moved) > 0 {
		t.Errorf("got %+v, want len(Forecasts) = 1, Forecasts[0].Own = false and Forecasts[0].Moved empty", g)
	}
}

func TestADeletedTopicIsNamedWithoutAForecast(t *testing.T) {
	g := group(func(g *state.Group) { g.Type, g.Assignor = state.ConsumerGroup, "uniform" })
	r := &Reading{Before: cluster("t", 1, 2), After: cluster("u", 1), Groups: []state.Group{g}, Errors: []error{nil}}
	const want = "the plan deletes: t."
	if notes := strings.Join(Make(r).Groups[0].Notes, " "); !strings.Contains(notes, want) {
		t.Errorf("got %q, want %q in it", notes, want)
	}
}

func TestAnUnreadableGroupHasOnlyItsError(t *testing.T) {
	g := describeGroup(group(func(*state.Group) {}), errors.New("may not"))
	if g.Error != "may not" || len(g.Members) > 0 || g.Now != nil {
		t.Errorf("got %+v, want Error = %q, Members empty and Now = nil", g, "may not")
	}
}

func TestAMoveOfAMissingPartitionIsIgnored(t *testing.T) {
	move := plans.Assignment{Partition: 5, After: []state.BrokerID{2}}
	p := &plans.Plan{Changes: []plans.Change{{Topic: "t", Action: plans.Update, Assignments: []plans.Assignment{move}}}}
	if got := partitionCount(After(cluster("t", 1), p), "t"); got != 1 {
		t.Errorf("got %d partitions, want 1", got)
	}
}

func TestAPlanCreatesGrowsAndDeletes(t *testing.T) {
	one := []state.BrokerID{1}
	before := cluster("grows", 1)
	before.Topics = append([]state.Topic{{Name: "goes", Partitions: make([]state.Partition, 2)}}, before.Topics...)
	after := After(before, &plans.Plan{Changes: []plans.Change{
		{Topic: "comes", Action: plans.Create, Partitions: &plans.BeforeAfter{After: 2},
			Assignments: []plans.Assignment{{Partition: 0, After: one}, {Partition: 1, After: one}}},
		{Topic: "goes", Action: plans.Delete},
		{Topic: "grows", Action: plans.Update, Partitions: &plans.BeforeAfter{Before: 1, After: 3},
			Assignments: []plans.Assignment{{Partition: 0, After: []state.BrokerID{2}}, {Partition: 2, After: one}, {Partition: 1, After: one}}},
	}})
	got, _ := json.Marshal(resized(before, after))
	if want := `[{"topic":"comes","before":0,"after":2},{"topic":"goes","before":2,"after":0},{"topic":"grows","before":1,"after":3}]`; string(got) != want {
		t.Errorf("got %s, want got = %v", got, want)
	}
	if len(before.Topics[1].Partitions) != 1 || before.Topics[1].Partitions[0].Replicas[0] != 1 {
		t.Errorf("the snapshot was changed: %+v", before.Topics[1])
	}
}

func TestMissingSubscribedTopicsAreReported(t *testing.T) {
	g := describeGroup(group(func(g *state.Group) {
		g.Members[0].Topics = []string{"gone", "t"}
		g.Members[1].Assigned = nil
	}), nil)
	if len(g.Missing) != 1 || g.Missing[0] != "gone" || len(g.Unassigned) != 1 || g.Unassigned[0].Partition != 1 || len(g.Forecasts) != 1 {
		t.Errorf("got %+v, want len(Missing) = 1, Missing[0] = %q, len(Unassigned) = 1, Unassigned[0].Partition = 1 and len(Forecasts) = 1",
			g, "gone")
	}
}

func TestANoteForAllAssignorsIsShownOnce(t *testing.T) {
	g := group(func(g *state.Group) { g.Members[0].Pattern = "t.*" })
	if notes := describeGroup(g, nil, Assignors...).Notes; len(notes) != 1 {
		t.Errorf("got %q, want length = 1", notes)
	}
}

func TestATaskOfAStreamsGroupHasOnlyPartitionsThatExist(t *testing.T) {
	for groupType, want := range map[state.GroupType]int{state.StreamsGroup: 1, state.ShareGroup: 2} {
		g := group(func(g *state.Group) {
			g.Type = groupType
			g.Members[0].Assigned = []state.TopicPartition{{Topic: "t", Partition: 2}, {Topic: "t", Partition: 0}}
		})
		if got := describeGroup(g, nil).Members[0].Assigned; len(got) != want || got[want-1].Partition != 0 {
			t.Errorf("a member of a %s group has %v, want %d partitions that end with partition 0", groupType, got, want)
		}
		if g.Members[0].Assigned[0].Partition != 2 {
			t.Errorf("the group was changed: %+v", g)
		}
	}
}
