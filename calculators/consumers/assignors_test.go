package consumers

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

// list is a list of partitions in the format of the recorded cases.
type list []struct {
	Topic      string  `json:"topic"`
	Partitions []int32 `json:"partitions"`
}

func (l list) partitions() (out []state.TopicPartition) {
	for _, t := range l {
		for _, p := range t.Partitions {
			out = append(out, state.TopicPartition{Topic: t.Topic, Partition: p})
		}
	}
	return out
}

// partitionLists maps the id of each member to its partitions.
type partitionLists map[string]list

func (l partitionLists) assignment() Assignment {
	out := Assignment{}
	for id, list := range l {
		out[id] = list.partitions()
	}
	return out
}

// kafkaCase is a recorded call of one of Kafka's own assignors, with its input and its result.
type kafkaCase struct {
	Assignor    Assignor         `json:"assignor"`
	Kind        string           `json:"kind"`
	Description string           `json:"description"`
	Topics      map[string]int32 `json:"topics"`
	Members     []struct {
		ID         string   `json:"id"`
		InstanceID string   `json:"instance_id"`
		Topics     []string `json:"topics"`
		Owned      list     `json:"owned"`
		Generation int32    `json:"generation"`
	} `json:"members"`
	Assignment partitionLists `json:"assignment"`
	Target     partitionLists `json:"target"`
	FirstRound partitionLists `json:"first_round"`
	Revoked    partitionLists `json:"revoked"`
	// Rounds is the number of rebalances that cooperative-sticky needs.
	Rounds         int  `json:"rounds"`
	OrderSensitive bool `json:"order_sensitive"`
}

func (c *kafkaCase) members() (out []member) {
	for _, m := range c.Members {
		out = append(out, member{
			state.GroupMember{ID: m.ID, InstanceID: m.InstanceID, Topics: m.Topics, Assigned: m.Owned.partitions()},
			m.Generation,
		})
	}
	return out
}

// snapshotOf returns a snapshot whose topics have the given numbers of partitions.
func snapshotOf(topics map[string]int32) *state.Snapshot {
	s := &state.Snapshot{}
	for name, n := range topics {
		s.Topics = append(s.Topics, state.Topic{Name: name, Partitions: make([]state.Partition, n)})
	}
	slices.SortFunc(s.Topics, func(a, b state.Topic) int { return strings.Compare(a.Name, b.Name) })
	return s
}

func kafkaCases(t *testing.T) (cases []kafkaCase) {
	t.Helper()
	for _, file := range []string{"testdata/assignors.json", "testdata/static.json"} {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		var d struct{ Cases []kafkaCase }
		require.NoError(t, json.Unmarshal(text, &d))
		cases = append(cases, d.Cases...)
	}
	return cases
}

func TestAssignAnswersAsKafkaDoes(t *testing.T) {
	for _, c := range kafkaCases(t) {
		t.Run(fmt.Sprintf("%s/%s", c.Assignor, c.Kind), func(t *testing.T) {
			members := c.members()
			got, rebalances := assign(c.Assignor, members, snapshotOf(c.Topics))
			assert.Equal(t, max(1, c.Rounds), rebalances)
			want := c.Assignment.assignment()
			if c.OrderSensitive { // Kafka's result depends on a hash map, so only the counts are compared.
				assert.Equal(t, counts(want), counts(got))
				assert.Equal(t, moves(members, want), moves(members, got))
				return
			}
			assert.Empty(t, cmp.Diff(want, got, cmpopts.EquateEmpty()))
			if c.Assignor != CooperativeSticky {
				return
			}
			g := newGroup(members, snapshotOf(c.Topics))
			owners := g.sticky()
			assert.Empty(t, cmp.Diff(c.Target.assignment(), g.assignment(owners), cmpopts.EquateEmpty()), "target")
			g.withhold(owners)
			first := g.assignment(owners)
			assert.Empty(t, cmp.Diff(c.FirstRound.assignment(), first, cmpopts.EquateEmpty()), "first rebalance")
			revoked := Assignment{}
			for _, m := range members {
				if list := without(sorted(m.Assigned), first[m.ID]); len(list) > 0 {
					revoked[m.ID] = list
				}
			}
			assert.Empty(t, cmp.Diff(c.Revoked.assignment(), revoked, cmpopts.EquateEmpty()), "revoked")
		})
	}
}

// counts maps a number of partitions to the number of members that have that many.
func counts(a Assignment) map[int]int {
	out := map[int]int{}
	for _, list := range a {
		out[len(list)]++
	}
	return out
}

// moves counts the partitions that the members lose in the new assignment.
func moves(members []member, after Assignment) (n int) {
	for _, m := range members {
		n += len(without(sorted(m.Assigned), after[m.ID]))
	}
	return n
}
