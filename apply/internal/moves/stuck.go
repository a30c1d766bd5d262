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

// stuckMoves are the moves that keep a repair from ever starting. Such a move is not in the journal, has made all
// its copies, and waits for a lost replica. Before Kafka 4.3, a first stage is left like that if its journal is lost.
type stuckMoves struct {
	// view is the view for which the other fields were computed.
	view    *session.View
	blocked map[*move]bool
	blocker *event.Blocker
}

// stuckMoveGate closes if a move waits for one of the stuckMoves. All such moves share one blocker, so that one command
// helps them all. That command is not a cancel, which would drop the new replicas that writes depend on.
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
			repairs, partitions = append(repairs, *m.Move), append(partitions, m.Partition())
		}
	}
	if len(repairs) > 0 {
		stuck.blocker = event.ClusterBlocker("foreign_move", event.NoBroker, "A cancel would drop replicas that are in sync.",
			"moves that are not in the journal wait for lost replicas of %s", phrase.List("%s", partitions)).
			With(plans.ReplaceForeignMoves(repairs)).LastingIf(true)
	}
	return stuck
}

func (k *Reassign) awaitsStuckMove(m *move) bool {
	p := k.session.View.Partition(m.Partition())
	if p == nil || len(p.Adding) == 0 || k.session.View.Ending[m.Partition()] || k.session.OwnsMove(m.Partition()) {
		return false
	}
	isLost := func(id state.BrokerID) bool { return k.health.IsLost(p, id) }
	hasAllCopies := state.CountWithout(p.Adding, p.ISR) == 0
	dropsLostReplica := slices.ContainsFunc(state.Without(p.Target(), m.Move.After), isLost)
	addsReplica := state.CountWithout(m.Move.After, p.Replicas) > 0 // See plans.RunningMove.ReplacementBy.
	return hasAllCopies && dropsLostReplica && addsReplica
}
