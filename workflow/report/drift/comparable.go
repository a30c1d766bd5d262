package drift

import (
	"fmt"
	"math"
	"slices"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// Comparable returns a relaxed copy of the configuration, from which the plan for a drift report is made. The
// planner reports an error if a topic has more partitions than declared, or has too much data to be deleted.
// It also does so if a hosted cluster has given the topic another replication factor. Such an error would
// hide the topic's other differences, so the copy drops these requirements. It returns d itself if no topic
// is affected.
func Comparable(d *config.Desired, s *state.Snapshot) *config.Desired {
	out := *d
	out.Topics = slices.Clone(d.Topics)
	out.Absent = slices.Clone(d.Absent)
	isRelaxed := false
	for i := range out.Topics {
		t := &out.Topics[i]
		if hasExtraPartitions(t, s) {
			t.Partitions = 0
			isRelaxed = true
		}
		if otherHostedFactor(d, t, s) > 0 {
			t.ReplicationFactor = 0
			isRelaxed = true
		}
	}
	for i := range out.Absent {
		if a := &out.Absent[i]; s.Topic(a.Name) != nil {
			a.MaxBytes = math.MaxInt64
			a.AllowRemote = true
			a.AllowUnknownSize = true
			isRelaxed = true
		}
	}
	if !isRelaxed {
		return d
	}
	return &out
}

func hasExtraPartitions(t *config.Topic, s *state.Snapshot) bool {
	live := s.Topic(t.Name)
	return live != nil && t.Partitions > 0 && len(live.Partitions) > t.Partitions
}

// otherHostedFactor returns the replication factor that a hosted cluster has given a topic, if it differs from
// the declared one. Otherwise it returns 0.
func otherHostedFactor(d *config.Desired, t *config.Topic, s *state.Snapshot) int {
	live := s.Topic(t.Name)
	if !d.Cluster.Hosted || live == nil || t.ReplicationFactor == 0 || s.HostedFactor(live) == t.ReplicationFactor {
		return 0
	}
	return s.HostedFactor(live)
}

// unplannable returns the differences within scope that the plan lacks, because Comparable has dropped their
// declarations.
func unplannable(d *config.Desired, s *state.Snapshot, scope plans.Scope) (items []Item) {
	for i := range d.Topics {
		t := &d.Topics[i]
		has := func(field plans.Field) bool { return scope.HasKey(plans.TopicKey(t.Name, field, "")) }
		if live := otherHostedFactor(d, t, s); live > 0 && has(plans.FieldReplicationFactor) {
			detail := fmt.Sprintf("replication factor %d, declared %d; the cluster places replicas, so declare %d",
				live, t.ReplicationFactor, live)
			items = append(items, Item{Kind: ReplicationFactor, Topic: t.Name, Detail: detail})
		}
		if hasExtraPartitions(t, s) && has(plans.FieldPartitions) {
			live := len(s.Topic(t.Name).Partitions)
			detail := fmt.Sprintf("%d partitions, declared %d; Kafka cannot remove any, so declare %d", live, t.Partitions, live)
			items = append(items, Item{Kind: Partitions, Topic: t.Name, Count: live - t.Partitions, Detail: detail})
		}
	}
	return items
}
