package moves

import (
	"context"
	"slices"

	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/planner/schedule"
	"ballast/plans"
	"ballast/state"
)

// This file moves leaders at the start of their copy instead of its end, so that a draining broker
// does not send everything. While a move is in flight, the preferred leader is already the first
// of its new list (KIP-455). So a preferred election gives it the planned leader early.

// planHandovers marks the moves whose planned leader should send the copy. A move that was in flight
// when the plan was made is only waited for: the plan shows no change of its leader.
func (m *meter) planHandovers() {
	moves := lists.Filter(m.moves, func(mv *move) bool {
		return !mv.Finished() && mv.Step != nil && !slices.Equal(mv.Move.Before, mv.Move.After)
	})
	copies := lists.Map(moves, func(mv *move) *schedule.Move { return &mv.remaining })
	for _, i := range schedule.Handovers(copies, len(m.brokers), m.job.Limits.BytesPerSecond) {
		moves[i].handsOver = true
	}
	m.updateMoves()
}

// sender returns the broker that sends the copies of a move, or will do so once it has started.
func (m *move) sender(p *state.Partition) state.BrokerID {
	if next := m.Move.After[0]; m.handsOver && p.Leader != state.NoLeader && slices.Contains(p.ISR, next) {
		return next
	}
	return p.Leader
}

// handOver elects the planned leaders of moves that have just started. It tries once: if that
// fails, the old leader sends the copy. The start of the move has counted the change of leader.
func (k *Reassign) handOver() error {
	var due []plans.Move
	for _, m := range k.moves {
		p := k.session.View.Partition(m.Partition())
		if !m.handsOver || !p.IsMovingTo(m.Move.After) || !startedByBallast(k.session, m.Task) {
			continue
		}
		if next := m.sender(p); next != p.Leader && next == p.Replicas[0] && k.session.View.Alive[next] {
			due = append(due, *m.Move)
		}
		m.handsOver = false
	}
	if len(due) == 0 {
		return nil
	}
	_, err := k.session.Write(journal.Write{Op: journal.OpHandOver, Moves: due}, len(due), func(ctx context.Context) ([]error, error) {
		return k.session.Cluster.ElectPreferred(ctx, lists.Map(due, plans.Move.Key))
	})
	return err
}
