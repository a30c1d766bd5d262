package consumers

import (
	"cmp"
	"maps"
	"slices"

	"ballast/planner/plans"
	"ballast/state"
)

// After returns a copy of a snapshot with the topics, partitions and replicas that it will have after a plan.
// The partitions' other fields, such as Leader and ISR, are not updated.
func After(s *state.Snapshot, p *plans.Plan) *state.Snapshot {
	out := *s
	out.Topics = nil
	changes := map[string]plans.Change{}
	for _, c := range p.Changes {
		changes[c.Topic] = c
		// A saved plan can create a topic that exists by now. The next loop handles such a topic.
		if c.Action == plans.Create && s.Topic(c.Topic) == nil {
			out.Topics = append(out.Topics, withChange(state.Topic{Name: c.Topic}, c))
		}
	}
	for _, t := range s.Topics {
		c := changes[t.Name] // If the plan leaves the topic alone, this is the zero Change, which changes nothing.
		if c.Action != plans.Delete {
			out.Topics = append(out.Topics, withChange(t, c))
		}
	}
	slices.SortFunc(out.Topics, func(a, b state.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return &out
}

// withChange returns a copy of a topic with the partitions and replicas that a change gives it.
func withChange(t state.Topic, c plans.Change) state.Topic {
	t.Partitions = slices.Clone(t.Partitions)
	for c.Partitions != nil && len(t.Partitions) < c.Partitions.After {
		t.Partitions = append(t.Partitions, state.Partition{ID: int32(len(t.Partitions))})
	}
	for _, a := range c.Assignments {
		// A saved plan can be older than a topic that was recreated with fewer partitions.
		if int(a.Partition) < len(t.Partitions) {
			t.Partitions[a.Partition].Replicas = a.After
		}
	}
	return t
}

// resized returns the topics whose number of partitions differs between two snapshots, sorted by name. That
// includes created and deleted topics.
func resized(before, after *state.Snapshot) (out []Topic) {
	names := map[string]bool{}
	for _, s := range []*state.Snapshot{before, after} {
		for i := range s.Topics {
			names[s.Topics[i].Name] = true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(names)) {
		t := Topic{Topic: name, Before: partitionCount(before, name), After: partitionCount(after, name)}
		if t.Before != t.After {
			out = append(out, t)
		}
	}
	return out
}

// partitionCount returns the number of partitions of a topic, or 0 if it does not exist.
func partitionCount(s *state.Snapshot, topic string) int {
	if t := s.Topic(topic); t != nil {
		return len(t.Partitions)
	}
	return 0
}
