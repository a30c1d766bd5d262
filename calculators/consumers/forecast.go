package consumers

import (
	"slices"

	"ballast/state"
)

// Forecast says which partitions the members of a group get from an assignor at the next rebalance.
type Forecast struct {
	Assignor Assignor `json:"assignor"`
	// Own means that the group really uses this assignor. Predict leaves it false, for the caller to set.
	Own bool `json:"own"`
	// Rebalances is how many rebalances it takes to reach the result. cooperative-sticky needs a second one to
	// move partitions.
	Rebalances int    `json:"rebalances"`
	After      Spread `json:"after"`
	// Moved has the partitions that go from one member to another.
	Moved []state.TopicPartition `json:"moved"`
	// Added has the partitions that get a member, and have none now.
	Added []state.TopicPartition `json:"added"`
	// Gone has the partitions that have a member now, and none afterwards.
	Gone    []state.TopicPartition `json:"gone"`
	Members []Change               `json:"members"`
}

// Change is how the partitions of one member change. Its lists are sorted.
type Change struct {
	ID     string                 `json:"id"`
	Before []state.TopicPartition `json:"before"`
	After  []state.TopicPartition `json:"after"`
	Gained []state.TopicPartition `json:"gained"`
	Lost   []state.TopicPartition `json:"lost"`
}

// Spread is how evenly partitions are spread over members.
type Spread struct {
	// Partitions counts the partitions of all members together.
	Partitions int `json:"partitions"`
	// Least and Most are the lowest and the highest number of partitions that one member has.
	Least int `json:"least"`
	Most  int `json:"most"`
	// Idle counts the members without a partition.
	Idle int `json:"idle"`
}

// Assignment maps the id of each member to its partitions, sorted by topic and number.
type Assignment map[string][]state.TopicPartition

// Predict returns the result of a group's next rebalance, given the topics of a snapshot. It
// assumes that all present members join again, and report the partitions that they have now.
func Predict(a Assignor, g *state.Group, s *state.Snapshot) *Forecast {
	members := make([]member, len(g.Members))
	for i, m := range g.Members {
		members[i].GroupMember = m
	}
	after, rebalances := assign(a, members, s)
	f := &Forecast{
		Assignor:   a,
		Rebalances: rebalances,
		After:      spreadOf(after),
		Moved:      []state.TopicPartition{},
		Members:    Compare(g, after),
	}
	ownedBefore := union(Present(g))
	ownedAfter := union(after)
	f.Added = without(ownedAfter, ownedBefore)
	f.Gone = without(ownedBefore, ownedAfter)
	// A partition that a member loses either is gone, or has moved to another member.
	for _, c := range f.Members {
		f.Moved = append(f.Moved, without(c.Lost, f.Gone)...)
	}
	f.Moved = sorted(f.Moved)
	return f
}

// Present returns the present assignment of a group.
func Present(g *state.Group) Assignment {
	out := Assignment{}
	for i := range g.Members {
		out[g.Members[i].ID] = sorted(g.Members[i].Assigned)
	}
	return out
}

// spreadOf returns how even an assignment is.
func spreadOf(a Assignment) Spread {
	var s Spread
	first := true
	for _, list := range a {
		n := len(list)
		s.Partitions += n
		s.Most = max(s.Most, n)
		if first || n < s.Least {
			s.Least = n
			first = false
		}
		if n == 0 {
			s.Idle++
		}
	}
	return s
}

// Compare returns what each member gains and loses if the group gets another assignment, in the order of
// g.Members.
func Compare(g *state.Group, after Assignment) []Change {
	out := []Change{}
	for i := range g.Members {
		c := Change{ID: g.Members[i].ID, Before: sorted(g.Members[i].Assigned), After: sorted(after[g.Members[i].ID])}
		c.Gained = without(c.After, c.Before)
		c.Lost = without(c.Before, c.After)
		out = append(out, c)
	}
	return out
}

// union returns all assigned partitions.
func union(a Assignment) (all []state.TopicPartition) {
	for _, list := range a {
		all = append(all, list...)
	}
	return sorted(all)
}

// sorted returns a sorted copy, which is never nil.
func sorted(list []state.TopicPartition) []state.TopicPartition {
	out := append([]state.TopicPartition{}, list...)
	slices.SortFunc(out, state.TopicPartition.Compare)
	return out
}

// without returns the elements of the first list that are not in the second. Both must be sorted.
func without(a, b []state.TopicPartition) []state.TopicPartition {
	out := []state.TopicPartition{}
	for _, tp := range a {
		if _, in := slices.BinarySearchFunc(b, tp, state.TopicPartition.Compare); !in {
			out = append(out, tp)
		}
	}
	return out
}
