package moves

import (
	"iter"
	"slices"

	"ballast/internal/lists"
	"ballast/planner/schedule"
	"ballast/state"
)

// queue holds the moves of a run. Other types read the queue's fields, but change them only through its methods.
//
// Apply's loop works in rounds. Most rounds look only at the front of the queue, so that their cost does not depend on
// the size of the plan.
type queue struct {
	// front has the moves that every round looks at, in the order in which they should start.
	front []*move
	// back has the moves that setAside has taken out of the front. They have not started, and have no blocker.
	back []*move
}

func (q *queue) add(m *move) { q.front = append(q.front, m) }

func (q *queue) len() int { return len(q.front) + len(q.back) }

// all yields the front, and then the back.
func (q *queue) all() iter.Seq[*move] {
	return func(yield func(*move) bool) {
		for _, part := range [][]*move{q.front, q.back} {
			for _, m := range part {
				if !yield(m) {
					return
				}
			}
		}
	}
}

// where returns all moves for which a condition holds.
func (q *queue) where(holds func(*move) bool) (moves []*move) {
	for m := range q.all() {
		if holds(m) {
			moves = append(moves, m)
		}
	}
	return moves
}

// sort restores the order of the front, after sizes or urgencies have changed.
func (q *queue) sort() {
	slices.SortStableFunc(q.front, func(a, b *move) int { return schedule.Compare(&a.remaining, &b.remaining) })
}

// setAside puts moves into the back if they are unlikely to start soon.
//
//   - candidates has the moves that the scheduler could choose from, in the order in which they should start.
//   - chosen has the moves that the scheduler has chosen to start. They always stay in the front.
func (q *queue) setAside(candidates, chosen []*move) {
	// The numbers are rough choices.
	const (
		keptFirst       = 3000 // This many of the first candidates stay in the front.
		keptLast        = 1000 // So do the last ones. Routine moves end with the smallest, which can start out of order.
		keptPerReceiver = 20   // Each receiving broker keeps its first moves, so that it does not stay idle.
	)
	isChosen := lists.Set(chosen)
	countPerReceiver := map[state.BrokerID]int{}
	for i, m := range candidates {
		isInMiddle := i >= keptFirst && i < len(candidates)-keptLast
		wasSent := m.Ours
		isUntouched := !m.LacksTime && !wasSent && !isChosen[m]
		isKeptForReceiver := false
		for _, id := range m.receivers {
			countPerReceiver[id]++
			if countPerReceiver[id] <= keptPerReceiver {
				isKeptForReceiver = true
			}
		}
		if isInMiddle && isUntouched && !isKeptForReceiver {
			m.IsFarBack = true
			q.back = append(q.back, m)
		}
	}
	q.front = slices.DeleteFunc(q.front, func(m *move) bool { return m.IsFarBack })
}

// bringToFront undoes setAside. It is called whenever the loop checks all tasks.
func (q *queue) bringToFront() {
	for _, m := range q.back {
		m.IsFarBack = false
	}
	q.front, q.back = append(q.front, q.back...), nil
	q.sort()
}
