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

// A stuck move has made all its copies, but waits for a lost replica. It is not in the journal, so ballast does not
// replace it. Before Kafka 4.3, a first stage (see stages.go) becomes a stuck move if its journal no longer exists.

// stuckMoves has the planned repairs that can never start, because their partition has a stuck move.
type stuckMoves struct {
	// view is the view for which the other fields were computed.
	view    *session.View
	blocked map[*move]bool
	blocker *event.Blocker
}

// stuckMoveGate returns a blocker if a repair waits for a stuck move. All such repairs share one blocker, which
// suggests one command for all of them. A cancel is not suggested: it would drop new replicas that writes depend on.
func (k *Reassign) stuckMoveGate(m *move) *event.Blocker {
	if k.stuck.view != k.session.View {
		k.stuck = k.findStuckMoves()
	}
	if !k.stuck.blocked[m] {
		return nil
	}
	return k.stuck.blocker
}

func (k *Reassign) findStuckMoves() stuckMoves {
	stuck := stuckMoves{view: k.session.View, blocked: map[*move]bool{}}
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
		stuck.blocker = event.ClusterBlocker("foreign_move", event.NoBroker, "A cancel would drop replicas that are in sync.",
			"moves that are not in the journal wait for lost replicas of %s", phrase.List("%s", partitions)).
			With(plans.ReplaceForeignMoves(repairs)).LastingIf(true)
	}
	return stuck
}

// awaitsStuckMove reports whether the partition of m has a stuck move that m could replace.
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
	// Only a list that both drops and adds replicas can replace a running move. See plans.RunningMove.ReplacementBy.
	dropsLostReplica := slices.ContainsFunc(state.Without(p.Target(), m.Move.After), isLost)
	addsReplica := state.CountWithout(m.Move.After, p.Replicas) > 0
	return hasAllCopies && dropsLostReplica && addsReplica
}
