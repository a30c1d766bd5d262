package checker

import (
	"fmt"
	"slices"
	"time"

	"ballast/state"
	"ballast/state/sandbox"
)

// This file checks that ballast neither erases nor falsifies the eligible leader replicas (ELR) of a partition. The
// last known leader counts as one.

// checkELR returns an error if one request has erased an ELR that a partition still needs, or has started a copy to a
// broker in the ELR. Kafka has no conditional writes, so a failure that no run could have seen is an excuse.
func (r *Run) checkELR(v sandbox.View, name string, before, after topicState) error {
	for id := range min(len(before.partitions), len(after.partitions)) {
		tp := state.TopicPartition{Topic: name, Partition: int32(id)}
		was, now := before.partitions[id], after.partitions[id]
		isRecent := func(age time.Duration) bool { return age < readingAge }
		if was.ShownInSync > was.InSync || slices.ContainsFunc(was.OutOfSyncFor, isRecent) {
			continue
		}
		oldReplicas, newReplicas := before.topic.Partitions[id].Replicas, after.topic.Partitions[id].Replicas
		if added := state.Without(newReplicas, oldReplicas); state.Overlap(added, now.Eligible) {
			return fmt.Errorf("%s gets a copy on %v, while %v are eligible leaders", tp, added, now.Eligible)
		}
		for _, broker := range state.Without(was.Eligible, now.Eligible) {
			isSpare := slices.Contains(newReplicas, broker) && !r.isDeclaredDead(broker)
			if !acceptsWrites(now) && (now.Leader == state.NoLeader || isSpare) {
				return fmt.Errorf("%s still refuses writes, but Kafka has forgotten its complete copy on broker %d", tp, broker)
			}
		}
	}
	return nil
}

func (r *Run) isDeclaredDead(id state.BrokerID) bool {
	for _, b := range r.plan.Brokers {
		if b.ID == id {
			return b.Dead
		}
	}
	return false
}
