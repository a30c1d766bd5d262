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
// before 4.3, Kafka ends a reassignment only when the whole target is in sync, so it waits for broker 3. The planned
// repair to [1 4 5] would end that wait. However, ballast replaces only reassignments that are in its journal. So it
// gives the user a command that submits the repair.

// blockedRepairs has the planned repairs that cannot start, because their partition has a stuck move.
type blockedRepairs struct {
	// view is the view for which the other fields were computed.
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

func (k *Reassign) findBlockedRepairs() blockedRepairs {
	stuck := blockedRepairs{view: k.session.View, blocked: map[*move]bool{}}
	var repairs []plans.Move
	var partitions []state.TopicPartition
	for _, m := range k.queue.front {
		if m.Status == step.Pending && k.awaitsStuckMove(m) {
			stuck.blocked[m] = true
			repairs = append(repairs, *m.Move)
			partitions = append(partitions, m.Partition())
		}
	}
	if len(repairs) > 0 {
		const why = "moves that are not in the journal wait for lost replicas of %s"
		const advice = "A cancel would drop replicas that are in sync."
		blocker := event.ClusterBlocker("foreign_move", event.NoBroker, advice, why, phrase.List("%s", partitions))
		blocker.Lasting = true
		stuck.blocker = blocker.With(plans.ReplaceForeignMoves(repairs))
	}
	return stuck
}

// awaitsStuckMove reports whether the partition of m has a stuck move, and submitting m would end it.
func (k *Reassign) awaitsStuckMove(m *move) bool {
	p := k.session.View.Partition(m.Partition())
	if p == nil || len(p.Adding) == 0 {
		return false
	}
	if k.session.View.Ending[m.Partition()] || k.session.OwnsMove(m.Partition()) {
		return false
	}
	isLost := func(id state.BrokerID) bool { return k.health.IsLost(p, id) }
	hasAllCopies := state.CountWithout(p.Adding, p.ISR) == 0
	// The repair must drop a lost replica that the stuck move waits for.
	droppedByRepair := state.Without(p.Target(), m.Move.After)
	dropsLostReplica := slices.ContainsFunc(droppedByRepair, isLost)
	// It must also add a replica, or it cannot replace a running move. See plans.RunningMove.ReplacementBy.
	addsReplica := state.CountWithout(m.Move.After, p.Replicas) > 0
	return hasAllCopies && dropsLostReplica && addsReplica
}
