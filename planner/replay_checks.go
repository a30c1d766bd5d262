package planner

import (
	"fmt"

	"ballast/plans"
)

// violation is a failure of that check.
type violation struct{ topic, problem string }

// checkSteps applies the steps, and checks the state after each one.
func checkSteps(replayed *replay, steps []plans.Step) (violations []violation) {
	fail := func(s *plans.Step, problem string) {
		violations = append(violations, violation{topic: s.Topic, problem: fmt.Sprintf("step %d (%s) %s", s.ID, s.Kind, problem)})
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
		for p := range min(len(before.byPartition), len(after.byPartition)) {
			if before.byPartition[p] > 0 && after.byPartition[p] == 0 {
				fail(s, fmt.Sprintf("leaves partition %d without a live replica", p))
			} else if before.meetsMinISR(p) && !after.meetsMinISR(p) {
				belowMinISR = append(belowMinISR, drop{step: s, partition: p})
			}
		}
	}
	// A drop that a later step repairs means that the order is wrong. A lasting one is declared.
	for _, d := range belowMinISR {
		if replayed.isrSizes(d.step.Topic).meetsMinISR(d.partition) {
			fail(d.step, fmt.Sprintf("leaves partition %d with fewer in-sync replicas than min.insync.replicas", d.partition))
		}
	}
	return violations
}

// isrSizes is how many replicas of a topic are alive and in sync.
type isrSizes struct {
	byPartition []int
	minISR      int
}

// meetsMinISR is stricter than Snapshot.RequiredISR: a step must not pass by lowering Kafka's cap.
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
