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

// TemporaryMinISRFor returns how far min.insync.replicas must be lowered for the moves of a change that have not
// started yet. It returns nil if the value can stay. liveMinISR is the topic's value before the change. If
// liveMinISR is 0, which means unknown, the result is nil.
//
// Apply also calls this function for a saved plan, so the snapshot can show moves that have started or ended.
// Those moves do not count. If an earlier run has lowered the value for a move in flight, apply keeps it lowered.
func TemporaryMinISRFor(c *Change, s *state.Snapshot, liveMinISR int) *TemporaryMinISR {
	t := s.Topic(c.Topic)
	if c.Action != Update || t == nil || !s.CapsMinISR() {
		return nil
	}
	usualMinISR := c.MinISRDuringMoves(liveMinISR)
	lowered := TemporaryMinISR{Topic: c.Topic, Value: usualMinISR, Before: usualMinISR}
	for _, a := range c.Assignments {
		exists := 0 <= a.Partition && int(a.Partition) < len(t.Partitions)
		isNew := len(a.Before) == 0
		if isNew || !exists {
			continue
		}
		start := startOfRemainingMove(&t.Partitions[a.Partition], &a)
		if gainsReplica := state.CountWithout(a.After, start) > 0; gainsReplica {
			lowered.Value = min(lowered.Value, len(start))
		}
	}
	if lowered.Value == usualMinISR {
		return nil
	}
	for i := range t.Partitions {
		if len(t.Partitions[i].Target()) > lowered.Value {
			lowered.Weakened++
		}
	}
	return &lowered
}

// startOfRemainingMove returns the replicas from which a partition still has to move to a.After. If the partition
// is already on the brokers of a.After, or is moving to them, the result has those same brokers.
func startOfRemainingMove(p *state.Partition, a *Assignment) []state.BrokerID {
	planCancelsEarlierMove := a.Origin != nil
	headsForAfter := state.SameSet(p.Target(), a.After)
	if planCancelsEarlierMove && !headsForAfter {
		// For example, [1] -> [1 2] is running, and a.After is [1 3]. Apply cancels the running move, which drops
		// broker 2. So the planned move starts from [1].
		return state.Without(p.Replicas, p.Adding)
	}
	return p.Target()
}

// MinISRDuringMoves returns the lower of a topic's live min ISR and the min ISR that the change sets. The lower one
// is in effect during the moves, because a plan applies a decrease before the moves and an increase after them.
// For example, the result is 2 both for a change from 3 to 2 and for a change from 2 to 3.
//
// The result ignores any TemporaryMinISR. The change can be nil.
func (c *Change) MinISRDuringMoves(liveMinISR int) int {
	if c == nil {
		return liveMinISR
	}
	if setting := c.Changed(state.MinISRConfig); setting != nil && setting.After != nil {
		return min(liveMinISR, topicconfig.IntValue(*setting.After))
	}
	return liveMinISR
}

// RestoresWrites reports whether a move to the given replicas gives more online replicas to a partition that refuses
// writes with acks=all, and would refuse them without its running move too. Such a move starts first. A pause does not
// stop it, and a cancel stops it only with -all. The result is false if minISR is 0, which means unknown.
func RestoresWrites(s *state.Snapshot, p *state.Partition, after []state.BrokerID, minISR int) bool {
	online := func(replicas []state.BrokerID) int {
		return len(lists.Filter(replicas, func(id state.BrokerID) bool { return s.Broker(id).ReplicaState(p).Online() }))
	}
	refusesWrites := minISR > 0 && !s.Writable(p, minISR)
	if !refusesWrites || MoveStopsWrites(s, p, minISR) {
		return false
	}
	replicasBeforeMove := state.Without(p.Replicas, p.Adding)
	return online(after) > online(replicasBeforeMove)
}

// MoveStopsWrites reports whether a partition refuses writes with acks=all only because of its running move. See
// TemporaryMinISR for how that happens. The result is false if minISR is 0, which means unknown.
func MoveStopsWrites(s *state.Snapshot, p *state.Partition, minISR int) bool {
	if len(p.Adding) == 0 || s.Writable(p, minISR) {
		return false
	}
	withoutMove := &state.Partition{
		Leader:   p.Leader,
		Replicas: state.Without(p.Replicas, p.Adding),
		ISR:      state.Without(p.ISR, p.Adding),
	}
	return s.Writable(withoutMove, minISR)
}
