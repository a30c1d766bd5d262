package plans

import (
	"slices"

	"ballast/state"
)

// Kafka requires new partitions to have as many replicas as one existing partition, including those that a move adds or
// removes. With ZooKeeper, that is partition 0. With KRaft, it is the first entry of a hash map
// (ReplicationControlManager.createPartitions): partition 2 of 4, or 5 of 6. So it can be any partition.

// MixedFactorsAdvice explains Kafka's refusal of new partitions if HasMixedFactors holds.
const MixedFactorsAdvice = "The topic's partitions have different numbers of replicas, and Kafka chooses one of them " +
	"as the model for new ones. First give all of them the same replication_factor"

// HasMixedFactors reports whether the replica lists of a topic differ in length. It is false for nil.
func HasMixedFactors(t *state.Topic) bool {
	return t != nil && slices.ContainsFunc(t.Partitions, func(p state.Partition) bool {
		return len(p.Replicas) != len(t.Partitions[0].Replicas)
	})
}

// AwaitsFactor reports whether a partition has another number of replicas than factor, but gets that number from its
// running move or from the change. It is false if the topic is nil.
func (c *Change) AwaitsFactor(t *state.Topic, factor int) bool {
	return t != nil && slices.ContainsFunc(t.Partitions, func(p state.Partition) bool {
		after := p.Target()
		if a := c.Assignment(p.ID); a != nil {
			after = a.After
		}
		return len(p.Replicas) != factor && len(after) == factor
	})
}
