package moves

import (
	"context"
	"slices"

	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/planner/schedule"
	"ballast/state"
)

// The leader of a partition sends all of its copies, so a draining broker would have to send the data of
// every partition that it leads. A handover avoids that by changing the leader at the start of a move
// instead of at its end. During a move, the preferred leader is already the first replica of the new list
// (KIP-455), so an ordinary preferred election is enough.

// planHandovers marks the moves whose planned leader should take over at the start, and send the copy. It
// skips moves that were already in progress when the plan was made, because the plan shows no leader
// change for them.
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

// sender returns the broker that sends the copies of a move. That is the planned leader if a handover to
// it is due and possible, and otherwise the current leader.
func (m *move) sender(p *state.Partition) state.BrokerID {
	if next := m.Move.After[0]; m.handsOver && p.Leader != state.NoLeader && slices.Contains(p.ISR, next) {
		return next
	}
	return p.Leader
}

// handOver elects the planned leaders of the moves that have just started and are marked for a handover.
// It tries only once. If the election fails, the old leader sends the copy. It does not check the limit on
// leader changes, because Admit counted the change when the move started.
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
