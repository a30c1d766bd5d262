package plans

import (
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// Replacement says how a new replica list replaces one of ballast's running moves. The zero value means
// that there is no such move.
type Replacement int8

// The ways to replace a move.
const (
	FinishFirst   Replacement = iota + 1 // The running move ends, and then the new one starts.
	CancelFirst                          // The running move is cancelled, which discards its copies.
	Retarget                             // The new list is submitted during the move, which keeps its copies.
	CannotReplace                        // The running move can neither finish nor be cancelled without harm.
)

// RunningMove is one of ballast's moves in progress.
type RunningMove struct {
	*state.Partition
	// Inherited lists the copies that the move took over from an earlier move, by a Retarget. For example, a move that
	// still copies to broker 4 is retargeted to brokers 4 and 5. Kafka then lists only 5 as being added, and counts 4 as
	// an old replica. So a cancel would keep 4, and raise the replication factor.
	//
	// The caller must put the inherited copies back into Partition.Adding, by using WithCopies.
	Inherited []state.BrokerID
	// IsOnline reports whether the partition's replica on a broker is in sync, or can catch up.
	IsOnline func(state.BrokerID) bool
}

// ReplacementBy returns how to replace the running move with a move to the given replicas. If possible, it keeps the
// copies that the new list still needs.
//
// A new list can be submitted during a move only if it both adds and drops replicas, compared with all present
// replicas. The reason is in Kafka's ReplicationControlManager.changePartitionReassignment:
//
//   - If the list adds no replica, the controller does not update the partition's adding replicas.
//   - If the list drops no replica, the controller does not update the partition's removing replicas.
//
// In both cases the move hangs, or ends on the wrong brokers.
func (m RunningMove) ReplacementBy(after []state.BrokerID) Replacement {
	target := m.Target()
	added := state.Without(m.Adding, m.Removing) // A replica that is in both lists is not in the target.
	keptCopies := lists.Filter(added, func(id state.BrokerID) bool { return slices.Contains(after, id) })
	// The new list keeps the result of the move if it has all that the move adds, and nothing that the move removes.
	keepsResult := len(keptCopies) == len(added) && !state.Overlap(m.Removing, after)
	isStillCopying := state.CountWithout(keptCopies, m.ISR) > 0
	hasFinishedCopy := state.Overlap(keptCopies, m.ISR) // The new list needs that copy, and a cancel would discard it.
	canCancel := len(m.Inherited) == 0 && !hasFinishedCopy
	// The move is a repair if it is still copying to online brokers, and removes no replica that is online.
	removesOnlyOffline := !slices.ContainsFunc(m.Removing, m.IsOnline)
	isRepairing := isStillCopying && m.allOnline(added) && removesOnlyOffline
	addsAndDrops := state.CountWithout(after, m.Replicas) > 0 && state.CountWithout(m.Replicas, after) > 0
	// The new move is urgent if it drops an offline replica that the running move would leave in place.
	newMoveCanWait := m.allOnline(state.Without(target, after))
	// The cases go from the cheapest way to the last resort.
	switch {
	case keepsResult && newMoveCanWait:
		return FinishFirst // No copy is wasted.
	case keepsResult && isRepairing:
		return FinishFirst // Starting the new move's copies now would only slow the repair down.
	case len(keptCopies) == 0 && canCancel:
		return CancelFirst // The new list needs none of the move's copies.
	case addsAndDrops:
		return Retarget
	case m.allOnline(target), isRepairing:
		return FinishFirst // This can waste copies, but the move is able to end.
	case canCancel:
		return CancelFirst
	}
	return CannotReplace
}

func (m RunningMove) allOnline(brokers []state.BrokerID) bool {
	return lists.All(brokers, m.IsOnline)
}

// WithCopies returns a snapshot that also lists the given replicas as being added, without modifying s. Their
// partitions must exist.
func WithCopies(s *state.Snapshot, copies map[state.TopicPartition][]state.BrokerID) *state.Snapshot {
	if len(copies) == 0 {
		return s
	}
	out := *s
	out.Topics = slices.Clone(s.Topics)
	isCloned := map[string]bool{}
	for tp, brokers := range copies {
		if !isCloned[tp.Topic] {
			t := out.Topic(tp.Topic)
			t.Partitions = slices.Clone(t.Partitions)
			isCloned[tp.Topic] = true
		}
		p := out.Partition(tp)
		adding := slices.Concat(brokers, state.Without(p.Adding, brokers))
		p.Adding = slices.Sorted(slices.Values(adding))
	}
	return &out
}
