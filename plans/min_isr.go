package plans

import (
	"ballast/config/topicconfig"
	"ballast/state"
)

// TemporaryMinISR says that apply lowers a topic's min.insync.replicas while its partitions move,
// and restores it afterwards.
//
// Since Kafka 3.7, a partition with fewer replicas than min.insync.replicas accepts writes
// with acks=all if all of them are in sync (Partition.effectiveMinIsr). A replica that a move
// adds counts from the start, so without the hold all writes fail until it is in sync.
type TemporaryMinISR struct {
	Topic    string `json:"topic"`
	Value    int    `json:"value"`              // during the moves: the number of replicas of the smallest partition that moves
	Before   int    `json:"before"`             // without the hold
	Weakened int    `json:"weakened,omitempty"` // partitions with more replicas, whose writes need fewer of them meanwhile
}

// TemporaryMinISRFor returns the hold that the remaining moves of a change need in a cluster, or
// nil. minISR is the topic's value before the change, or 0 if that is unknown.
func TemporaryMinISRFor(c *Change, s *state.Snapshot, minISR int) *TemporaryMinISR {
	t := s.Topic(c.Topic)
	if c.Action != Update || t == nil || !s.CapsMinISR() {
		return nil
	}
	if k := c.Changed(state.MinISRConfig); k != nil && k.After != nil {
		minISR = min(minISR, topicconfig.IntValue(*k.After)) // a lower value is set before the moves
	}
	hold := TemporaryMinISR{Topic: c.Topic, Value: minISR, Before: minISR}
	for _, a := range c.Assignments {
		if len(a.Before) == 0 || a.Partition < 0 || int(a.Partition) >= len(t.Partitions) {
			continue
		}
		replicas := t.Partitions[a.Partition].Target()
		if len(replicas) < hold.Value && len(state.Without(a.After, replicas)) > 0 {
			hold.Value = len(replicas)
		}
	}
	if hold.Value == minISR {
		return nil
	}
	for i := range t.Partitions {
		if len(t.Partitions[i].Target()) > hold.Value {
			hold.Weakened++
		}
	}
	return &hold
}
