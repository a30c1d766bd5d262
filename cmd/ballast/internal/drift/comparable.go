package drift

import (
	"fmt"
	"math"
	"slices"

	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// Comparable returns the configuration to plan a report from. A plan refuses a topic that has too many
// partitions, or too much data to delete. Both are drift, and must not hide the topic's other
// differences. It returns d itself if no topic is affected.
func Comparable(d *config.Desired, s *state.Snapshot) *config.Desired {
	out := *d
	out.Topics = slices.Clone(d.Topics)
	out.Absent = slices.Clone(d.Absent)
	result := d
	for i := range out.Topics {
		if t := &out.Topics[i]; hasExtraPartitions(t, s) {
			t.Partitions = 0
			result = &out
		}
	}
	for i := range out.Absent {
		if a := &out.Absent[i]; s.Topic(a.Name) != nil {
			a.MaxBytes = math.MaxInt64
			a.AllowRemote = true
			result = &out
		}
	}
	return result
}

func hasExtraPartitions(t *config.Topic, s *state.Snapshot) bool {
	live := s.Topic(t.Name)
	return live != nil && t.Partitions > 0 && len(live.Partitions) > t.Partitions
}

// extraPartitions returns an item for each topic in a scope that has more partitions than declared.
func extraPartitions(d *config.Desired, s *state.Snapshot, scope plans.Scope) (items []Item) {
	for i := range d.Topics {
		if t := &d.Topics[i]; hasExtraPartitions(t, s) && scope.Has(plans.TopicAddress(t.Name)) {
			live := len(s.Topic(t.Name).Partitions)
			detail := fmt.Sprintf("%d partitions, declared %d; Kafka cannot remove any, so declare %d", live, t.Partitions, live)
			items = append(items, Item{Kind: Partitions, Topic: t.Name, Count: live - t.Partitions, Detail: detail})
		}
	}
	return items
}
