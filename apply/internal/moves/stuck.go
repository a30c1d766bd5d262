package moves

import (
	"slices"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file finds the planned repairs that a stuck move blocks. A stuck move is a reassignment that is not in the
// journal, and that cannot end because its target has a lost replica.
//
// For example, broker 3 is lost, and another tool has started [1 2 3] -> [1 4 3]. Broker 4 is already in sync. But
// Kafka versions before 4.3 end a reassignment only when the whole target is in sync, so the move waits for broker 3.
// The planned repair to [1 4 5] would end that wait. However, the move is not in the journal, and it is more
// than an open repair (see plans.IsOpenRepair), since broker 2 is alive. So the user gets a command for the repair.

// blockedRepairs has the planned repairs that cannot start, because their partition has a stuck move.
type blockedRepairs struct {
	// view is the view for which the other fields were computed. Each read of the cluster makes a new View, so
	// another pointer means that the fields are out of date.
	view    *session.View
	blocked map[*move]bool
	blocker *event.Blocker
}

// stuckMoveGate returns a blocker if a repair waits for a stuck move. All such repairs share one blocker, which
// suggests one command for all of them. A cancel is not suggested: it would drop new replicas that writes depend on.
func (k *Reassign) stuckMoveGate(m *move) *event.Blocker {
	if k.stuck.view != k.session.View {
		k.stuck = k.findBlockedRepairs()
	}
	if !k.stuck.blocked[m] {
		return nil
	}
	return k.stuck.blocker
}

// findBlockedRepairs looks only at the front of the queue, since the moves in the back have no blocker.
func (k *Reassign) findBlockedRepairs() blockedRepairs {
	found := blockedRepairs{view: k.session.View, blocked: map[*move]bool{}}
	var repairs []plans.Move
	var partitions []state.TopicPartition
	for _, m := range k.queue.front {
		if m.Status == step.Pending && k.awaitsStuckMove(m) {
			found.blocked[m] = true
			repairs = append(repairs, *m.Move)
			partitions = append(partitions, m.Partition())
		}
	}
	if len(repairs) > 0 {
		const why = "moves that are not in the journal wait for lost replicas of %s"
		const advice = "A cancel would drop replicas that are in sync."
		blocker := event.ClusterBlocker("foreign_move", event.NoBroker, advice, why, phrase.List("%s", partitions))
		blocker.Permanent = true
		found.blocker = blocker.With(plans.ReplaceForeignMoves(repairs))
	}
	return found
}

// awaitsStuckMove reports whether the partition of a planned repair has a stuck move that the repair would end.
// The comments follow the example above: [1 2 3] -> [1 4 3] is running, and the repair goes to [1 4 5].
func (k *Reassign) awaitsStuckMove(repair *move) bool {
	tp := repair.Partition()
	p := k.session.View.Partition(tp)
	if p == nil || len(p.Adding) == 0 {
		return false
	}
	hasJustEnded := k.session.View.Ending[tp] // The metadata still shows the move.
	if hasJustEnded || k.session.OwnsMove(tp) || repair.replacesEarlier() {
		return false
	}
	// The running move counts as stuck only once it has nothing left to copy: broker 4 is in sync.
	if isStillCopying := state.CountWithout(p.Adding, p.ISR) > 0; isStillCopying {
		return false
	}
	// The repair must drop a lost replica that the running move waits for: broker 3.
	isLost := func(id state.BrokerID) bool { return k.health.IsLost(p, id) }
	droppedByRepair := state.Without(p.Target(), repair.Move.After)
	dropsLostReplica := slices.ContainsFunc(droppedByRepair, isLost)
	// The repair must also add a replica: broker 5. Otherwise Kafka cannot replace the running move correctly.
	// See plans.RunningMove.ReplacementBy.
	addsReplica := state.CountWithout(repair.Move.After, p.Replicas) > 0
	return dropsLostReplica && addsReplica
}
