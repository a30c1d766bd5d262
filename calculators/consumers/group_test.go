package consumers

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/state"
)

func TestAnEmptyGroupHasNothing(t *testing.T) {
	for _, a := range Assignors {
		t.Run(string(a), func(t *testing.T) {
			got, _ := assign(a, nil, snapshotOf(map[string]int32{"t": 3}))
			assert.Empty(t, got)
		})
	}
}

// For any group, each partition of a subscribed topic gets exactly one member, which subscribes
// to that topic. If all members have the same subscription, the sticky assignors give each an
// even share, rounded up or down.
func TestEveryPartitionHasOneReaderWhoSubscribes(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topics, members := drawGroup(t)
		for _, a := range Assignors {
			got, _ := assign(a, members, snapshotOf(topics))
			checkReaders(t, a, topics, members, got)
		}
	})
}

// drawGroup generates random topics with their partition counts, and random members. A member can subscribe
// to a missing topic, and can claim partitions that do not exist or that another member claims.
func drawGroup(t *rapid.T) (map[string]int32, []member) {
	topics, names := map[string]int32{}, []string{"gone"}
	for i := range rapid.IntRange(1, 4).Draw(t, "topics") {
		name := fmt.Sprintf("t%d", i)
		topics[name] = rapid.Int32Range(1, 7).Draw(t, "partitions")
		names = append(names, name)
	}
	alike := rapid.Bool().Draw(t, "alike")
	var members []member
	for i := range rapid.IntRange(1, 5).Draw(t, "members") {
		m := member{
			state.GroupMember{ID: fmt.Sprintf("m%d", i), Topics: names},
			rapid.Int32Range(-1, 2).Draw(t, "generation"),
		}
		if !alike {
			m.Topics = rapid.SliceOfDistinct(rapid.SampledFrom(names), rapid.ID).Draw(t, "subscribes")
		}
		members = append(members, m)
	}
	for i := range members {
		for _, name := range names {
			for p := range int32(8) {
				if rapid.IntRange(0, 3).Draw(t, "owns") == 0 {
					members[i].Assigned = append(members[i].Assigned, state.TopicPartition{Topic: name, Partition: p})
				}
			}
		}
	}
	return topics, members
}

// checkReaders checks that each partition of a subscribed topic is assigned to exactly one of its
// subscribers.
func checkReaders(t *rapid.T, a Assignor, topics map[string]int32, members []member, got Assignment) {
	read := map[string]bool{}
	subscribes := map[string]map[string]bool{}
	for _, m := range members {
		subscribes[m.ID] = map[string]bool{}
		for _, name := range m.Topics {
			subscribes[m.ID][name] = true
			read[name] = true
		}
	}
	want, readers := 0, map[state.TopicPartition]string{}
	for name, n := range topics {
		if read[name] {
			want += int(n)
		}
	}
	for id, list := range got {
		for _, tp := range list {
			require.NotContains(t, readers, tp, "%s", a)
			require.True(t, subscribes[id][tp.Topic], "%s", a)
			require.Less(t, tp.Partition, topics[tp.Topic], "%s", a)
			readers[tp] = id
		}
	}
	require.Len(t, readers, want, "%s", a)
}

func TestTheOrderOfMembersDoesNotMatter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		topics, members := drawGroup(t)
		shuffled := rapid.Permutation(members).Draw(t, "shuffled")
		for _, a := range Assignors {
			first, _ := assign(a, members, snapshotOf(topics))
			second, _ := assign(a, shuffled, snapshotOf(topics))
			require.Equal(t, first, second, "%v", a)
		}
	})
}

func TestCompareReportsGainedAndLostPartitions(t *testing.T) {
	g := &state.Group{Members: []state.GroupMember{{ID: "b", Assigned: tps("t", 2)}, {ID: "a", Assigned: tps("t", 1, 0)}}}
	got := Compare(g, Assignment{"a": tps("t", 3, 0)})
	want := []Change{
		{ID: "b", Before: tps("t", 2), After: tps("t"), Gained: tps("t"), Lost: tps("t", 2)},
		{ID: "a", Before: tps("t", 0, 1), After: tps("t", 0, 3), Gained: tps("t", 3), Lost: tps("t", 1)},
	}
	assert.Equal(t, want, got)
}
