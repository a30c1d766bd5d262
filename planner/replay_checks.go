package planner

import (
	"fmt"

	"ballast/planner/plans"
)

// This file checks that a plan is safe between its steps. verify.go checks its end.

// violation is a way in which a plan fails its own safety check.
type violation struct{ topic, problem string }

// checkSteps applies the steps to a replay. It returns a violation if a step is impossible, leaves a partition
// without a live replica, or takes a partition below min.insync.replicas until a later step restores it.
func checkSteps(replayed *replay, steps []plans.Step) (violations []violation) {
	fail := func(s *plans.Step, problem string) {
		problem = fmt.Sprintf("step %d (%s) %s", s.ID, s.Kind, problem)
		violations = append(violations, violation{topic: s.Topic, problem: problem})
	}
	type drop struct {
		step      *plans.Step
		partition int
	}
	var belowMinISR []drop
	for i := range steps {
		s := &steps[i]
		before := replayed.isrSizes(s.Topic)
		if problem := replayed.apply(s); problem != "" {
			fail(s, "is impossible: "+problem)
		}
		after := replayed.isrSizes(s.Topic)
		// A step can add partitions or delete the topic. Compare only the partitions that exist before and after it.
		for p := range min(len(before.byPartition), len(after.byPartition)) {
			if before.byPartition[p] > 0 && after.byPartition[p] == 0 {
				fail(s, fmt.Sprintf("leaves partition %d without a live replica", p))
			} else if before.meetsMinISR(p) && !after.meetsMinISR(p) {
				belowMinISR = append(belowMinISR, drop{step: s, partition: p})
			}
		}
	}
	// Only a temporary drop is a violation, because it shows that the steps are in the wrong order. For example, a plan
	// removes a replica first, and lowers min.insync.replicas afterwards. If a partition is still below min ISR after
	// the last step, the configuration has asked for that.
	for _, d := range belowMinISR {
		isRestoredLater := replayed.isrSizes(d.step.Topic).meetsMinISR(d.partition)
		if isRestoredLater {
			fail(d.step, fmt.Sprintf("leaves partition %d with fewer in-sync replicas than min.insync.replicas", d.partition))
		}
	}
	return violations
}

// isrSizes has the number of live in-sync replicas of each partition of a topic, and the topic's
// min.insync.replicas.
type isrSizes struct {
	byPartition []int
	minISR      int
}

// meetsMinISR reports whether a partition has min.insync.replicas replicas in sync. Unlike Snapshot.RequiredISR,
// it does not cap that number at the replication factor. Otherwise a step could pass by removing replicas.
func (s isrSizes) meetsMinISR(partition int) bool {
	return partition < len(s.byPartition) && s.byPartition[partition] >= s.minISR
}

func (r *replay) isrSizes(topic string) (sizes isrSizes) {
	if t := r.topic(topic); t != nil {
		sizes.minISR = max(1, r.configs.minISR(t.Config))
		sizes.byPartition = make([]int, len(t.Partitions))
		for i := range t.Partitions {
			sizes.byPartition[i] = len(r.topology.alive(t.Partitions[i].ISR))
		}
	}
	return sizes
}
