package checker

import (
	"fmt"
	"maps"
	"slices"

	"ballast/state"
	"ballast/state/sandbox"
)

// This file checks that no run starts a move which an earlier run has refused because of an outage, while that outage
// lasts.

// refusal is a move that a run has postponed.
type refusal struct {
	// outage is the partition that refused writes.
	outage state.TopicPartition
	// causes are the declarations that asked for the move. A move for other causes is other work.
	causes []string
}

// blocker is the part of an event that says why moves wait.
type blocker struct {
	Gate string
	state.TopicPartition
}

// HasClosedGate reports whether a run has refused moves because of an outage that still lasts.
func (c *Checker) HasClosedGate() (isClosed bool) {
	c.Sandbox.Inspect(func(sandbox.View) { isClosed = len(c.refused) > 0 })
	return isClosed
}

// noteRefusals takes the moves that a run has postponed for a blocker.
func (r *Run) noteRefusals(v sandbox.View, b blocker, postponed []state.TopicPartition) {
	if (b.Gate != "offline" && b.Gate != "min_isr") || !hasOutage(v, b.TopicPartition) {
		return
	}
	for _, tp := range postponed {
		// A partition without a leader also waits if its outage is older than the work.
		if a, isPlanned := r.plan.assignment(tp); isPlanned && tp != b.TopicPartition {
			r.checker.refused[tp] = refusal{b.TopicPartition, a.Causes}
		}
	}
}

// forgetEndedWork drops the refusals that a new plan is not bound by.
func (r *Run) forgetEndedWork() {
	maps.DeleteFunc(r.checker.refused, func(tp state.TopicPartition, earlier refusal) bool {
		a, isPlanned := r.plan.assignment(tp)
		if !isPlanned {
			return len(r.plan.Targets) == 0
		}
		return r.options.IgnoreOutage || !slices.Equal(a.Causes, earlier.causes)
	})
}

// forgetEndedOutages drops the refusals whose outage is over.
func (c *Checker) forgetEndedOutages(v sandbox.View) {
	maps.DeleteFunc(c.refused, func(_ state.TopicPartition, r refusal) bool { return !hasOutage(v, r.outage) })
}

// hasOutage reports whether a partition refuses writes because it has lost replicas. One with fewer replicas than its
// min ISR can refuse writes for good.
func hasOutage(v sandbox.View, tp state.TopicPartition) bool {
	r, exists := v.Replication(tp)
	return exists && (r.Leader == state.NoLeader || r.InSync < min(r.Required, r.Replicas-len(r.Copying)))
}

// checkGate returns an error if a write starts the copy of a refused move. It allows a move that gives the partition
// more live replicas.
func (c *Checker) checkGate(v sandbox.View, w write) error {
	c.forgetEndedOutages(v)
	refused, wasRefused := c.refused[w.TopicPartition]
	if _, exists := v.Replication(w.TopicPartition); w.kind != reassign || !wasRefused || !exists {
		return nil
	}
	p := v.Topic(w.Topic).Partitions[w.Partition]
	isRepair := len(w.replicas) > len(state.Without(p.ISR, p.Adding))
	if isRepair || state.CountWithout(w.replicas, p.Replicas) == 0 {
		return nil
	}
	return fmt.Errorf("%s starts a move that a gate has refused, and %s still refuses writes", w, refused.outage)
}
