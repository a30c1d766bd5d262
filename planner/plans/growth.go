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
	"as the model for new ones. Give all the same number with replication_factor"

// HasMixedFactors reports whether the replica lists of a topic differ in length. It is false for nil.
func HasMixedFactors(t *state.Topic) bool {
	return t != nil && slices.ContainsFunc(t.Partitions, func(p state.Partition) bool {
		return len(p.Replicas) != len(t.Partitions[0].Replicas)
	})
}

// AwaitsFactor returns the first partition that has another number of replicas than factor, but gets that number from
// its running move or from the change. It returns nil if there is none. Both the change and the topic can be nil.
func (c *Change) AwaitsFactor(t *state.Topic, factor int) *state.Partition {
	if c == nil || t == nil {
		return nil
	}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		after := p.Target()
		if a := c.Assignment(p.ID); a != nil {
			after = a.After
		}
		if len(p.Replicas) != factor && len(after) == factor {
			return p
		}
	}
	return nil
}
