package findings

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// AdviceToLowerRetentionFirst returns a sentence for an error about disk space, if a plan counts much data to copy that
// its own lower retention deletes. Otherwise it returns "". The argument after is the cluster after the plan. Copies
// that rebuild lost replicas do not count, since they should not wait.
func AdviceToLowerRetentionFirst(live, after *state.Snapshot, p *plans.Plan) string {
	const worthMentioning = 100e6 // in bytes
	inheritance := state.NewInheritance(live)
	var topics []string
	for i := range p.Changes {
		c := &p.Changes[i]
		was, will := live.Topic(c.Topic), after.Topic(c.Topic)
		if was == nil || will == nil || !strings.Contains(inheritance.Assumed(will, state.CleanupPolicy), "delete") {
			continue
		}
		old, next := inheritance.RetentionOf(was), inheritance.RetentionOf(will)
		var copied int64
		for _, a := range c.Assignments {
			canWait := a.Bytes != nil && a.Copies() > 0 && !slices.Contains(a.Reasons, plans.ReasonDead)
			if canWait && shrinksMuch(&was.Partitions[a.Partition], old.Local, next.Local) {
				copied += *a.Bytes
			}
		}
		if copied >= worthMentioning {
			topics = append(topics, c.Topic)
		}
	}
	if len(topics) == 0 {
		return ""
	}
	verb := "apply"
	if p.Scope.IsMerge {
		verb = "merge"
	}
	return fmt.Sprintf(
		"To copy less, %s the lower retention of %s first, and the rest once Kafka has deleted the old records.",
		verb, phrase.NounAndList("topic", "%q", topics))
}

// shrinksMuch reports whether a lower limit probably deletes a quarter of a partition, or more.
func shrinksMuch(p *state.Partition, old, next state.Limit) bool {
	const kept = 0.75
	size := float64(p.Size.Bytes)
	isShorter := !math.IsInf(next.Seconds, 1) && next.Seconds <= kept*old.Seconds
	isYoung := float64(p.WriteRate.BytesPerSecond)*next.Seconds > kept*size
	return (isShorter && !isYoung) || (next.Bytes < old.Bytes && next.Bytes <= kept*size)
}
