package plans

import (
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/state"
)

// TemporaryMinISR says that apply lowers a topic's min.insync.replicas while its partitions move,
// and restores the value afterwards.
//
// Since Kafka 3.7, a partition with fewer replicas than min.insync.replicas accepts writes with
// acks=all if all its replicas are in sync (Partition.effectiveMinIsr). A replica that a move adds
// counts as soon as the move starts. So without the lower value, all such writes would fail until
// the new replica is in sync.
type TemporaryMinISR struct {
	Topic string `json:"topic"`
	// Value is min.insync.replicas during the moves. It is the smallest number of replicas that a
	// partition has before it gains one.
	Value int `json:"value"`
	// Before is the value that would be in effect if apply did not lower it.
	Before int `json:"before"`
	// Weakened counts the partitions with more replicas than Value. While the value is lowered, their
	// writes need fewer in-sync replicas than usual.
	Weakened int `json:"weakened,omitempty"`
}

// TemporaryMinISRFor returns how far min.insync.replicas must be lowered for the moves of a change that are
// not done yet. It returns nil if the value can stay. minISR is the topic's value before the change, or 0 if
// that is unknown.
func TemporaryMinISRFor(c *Change, s *state.Snapshot, minISR int) *TemporaryMinISR {
	t := s.Topic(c.Topic)
	if c.Action != Update || t == nil || !s.CapsMinISR() {
		return nil
	}
	minISR = c.MinISRDuringMoves(minISR)
	lowered := TemporaryMinISR{Topic: c.Topic, Value: minISR, Before: minISR}
	for _, a := range c.Assignments {
		exists := 0 <= a.Partition && int(a.Partition) < len(t.Partitions)
		isNew := len(a.Before) == 0
		if isNew || !exists {
			continue
		}
		p := &t.Partitions[a.Partition]
		replicas := p.Target()
		// To replace a running move, apply first cancels it. If the partition heads for a.After, that has happened.
		replacesRunningMove := a.Origin != nil
		mustStillCancel := replacesRunningMove && !state.SameSet(replicas, a.After)
		if mustStillCancel {
			// After the cancel, the new move starts from the old replicas.
			replicas = state.Without(p.Replicas, p.Adding)
		}
		if gainsReplica := state.CountWithout(a.After, replicas) > 0; gainsReplica {
			lowered.Value = min(lowered.Value, len(replicas))
		}
	}
	if lowered.Value == minISR {
		return nil
	}
	for i := range t.Partitions {
		if len(t.Partitions[i].Target()) > lowered.Value {
			lowered.Weakened++
		}
	}
	return &lowered
}

// MinISRDuringMoves returns a topic's min ISR while its partitions move, given the value before the change. A plan
// lowers the value before the moves, and raises it after them. The change can be nil.
func (c *Change) MinISRDuringMoves(before int) int {
	if c == nil {
		return before
	}
	if k := c.Changed(state.MinISRConfig); k != nil && k.After != nil {
		return min(before, topicconfig.IntValue(*k.After))
	}
	return before
}

// RestoresWrites reports whether a move to the given replicas gives more online replicas to a partition that refuses
// writes with acks=all. Such a move starts first, and neither a pause nor a cancel stops it. The result is false if
// minISR is 0, which means unknown.
func RestoresWrites(s *state.Snapshot, p *state.Partition, after []state.BrokerID, minISR int) bool {
	online := func(replicas []state.BrokerID) int {
		return len(lists.Filter(replicas, func(id state.BrokerID) bool { return s.Broker(id).ReplicaState(p).Online() }))
	}
	refusesWrites := minISR > 0 && !s.Writable(p, minISR)
	return refusesWrites && online(after) > online(state.Without(p.Replicas, p.Adding))
}
