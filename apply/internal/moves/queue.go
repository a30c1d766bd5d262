package moves

import (
	"slices"
	"sort"

	"ballast/internal/lists"
	"ballast/state"
)

// This file keeps the cost of a round independent of the size of the plan. The moves that cannot start soon are set
// aside at the end of the list that all parts of Reassign share. They come back whenever the loop checks all tasks.

// front returns the moves that are not set aside. Any other move has not started, and has no blocker.
func front(moves []*move) []*move {
	return moves[:sort.Search(len(moves), func(i int) bool { return moves[i].isSetAside })]
}

// setAside puts the moves that are far back behind the others, and otherwise keeps their order.
func setAside(moves []*move) {
	moves = front(moves)
	far := lists.Filter(moves, func(m *move) bool { return m.FarBack })
	for _, m := range far {
		m.isSetAside = true
	}
	near := slices.DeleteFunc(moves, func(m *move) bool { return m.FarBack })
	copy(moves[len(near):], far)
}

// bringBack undoes setAside.
func (m *meter) bringBack() {
	for _, mv := range m.moves {
		mv.isSetAside = false
	}
	m.sortMoves()
}

// markFarBack marks the candidates that are unlikely to start in the next rounds. It spares the first ones of
// the plan and of each receiver, and the smallest, which can start out of turn.
func markFarBack(candidates, chosen []*move) {
	const first, firstOfReceiver, smallest = 3000, 20, 1000
	queued := map[state.BrokerID]int{}
	for i, m := range candidates {
		m.FarBack = i >= first && i < len(candidates)-smallest && !m.Ours
		for _, id := range m.receivers {
			queued[id]++
			m.FarBack = m.FarBack && queued[id] > firstOfReceiver
		}
	}
	for _, m := range chosen {
		m.FarBack = false
	}
}
