package logdirs

import (
	"cmp"
	"slices"

	"ballast/state"
)

// Ledger tracks the free space during a simulated run. Each log dir grants its space to moves in the order of their
// turns. Moves are identified by their index in the list that NewLedger gets.
type Ledger struct {
	moves    []*Move
	headroom float64
	// taken is how much of FreeAtStart is used or granted. It is negative if moves have freed more than they took.
	taken map[*Dir]int64
	// queues has the moves that wait for each log dir.
	queues map[*Dir][]int
	// awaitedDirCount counts the log dirs that each move waits for.
	awaitedDirCount []int
}

// NewLedger returns the ledger at the start of a run. Call [Order] first. A nil move never waits.
func NewLedger(moves []*Move, headroom float64) *Ledger {
	l := &Ledger{
		moves:           moves,
		headroom:        headroom,
		taken:           map[*Dir]int64{},
		queues:          map[*Dir][]int{},
		awaitedDirCount: make([]int, len(moves)),
	}
	for i, m := range moves {
		if m == nil || m.Turn == 0 {
			continue // A move has no turn if it copies nothing, or if it never fits.
		}
		l.awaitedDirCount[i] = len(m.Copies)
		for _, c := range m.Copies {
			l.queues[c.Replica.To] = append(l.queues[c.Replica.To], i)
		}
	}
	for d, queue := range l.queues {
		slices.SortFunc(queue, func(a, b int) int { return cmp.Compare(moves[a].Turn, moves[b].Turn) })
		l.grant(d)
	}
	return l
}

// HasSpace reports whether a move has been granted the space for all of its copies.
// A move without a turn never waits, so HasSpace is true for it, even if it never fits.
func (l *Ledger) HasSpace(move int) bool { return l.awaitedDirCount[move] == 0 }

// End releases the headroom of a move, and the space of its old replicas. It returns the moves that have now got
// all of their space.
func (l *Ledger) End(move int) (ready []int) {
	m := l.moves[move]
	if m == nil || m.BlockedBy != nil {
		return nil
	}
	headroomBytes := state.DiskNeeded(m.Size, l.headroom) - m.Size
	for _, c := range m.Copies {
		l.taken[c.Replica.To] -= headroomBytes
		ready = append(ready, l.grant(c.Replica.To)...)
	}
	for _, freed := range m.Frees {
		l.taken[freed.Dir] -= m.Size
		ready = append(ready, l.grant(freed.Dir)...)
	}
	return ready
}

// grant gives the free space of a log dir to the moves in its queue, until one does not fit. It returns the moves
// that have now got all of their space.
func (l *Ledger) grant(d *Dir) (ready []int) {
	for len(l.queues[d]) > 0 {
		i := l.queues[d][0]
		size := l.moves[i].Size
		isCapacityKnown := d.Total > 0
		if isCapacityKnown && !Fits(size, d.FreeAtStart()-l.taken[d], l.headroom) {
			break
		}
		l.taken[d] += state.DiskNeeded(size, l.headroom)
		l.queues[d] = l.queues[d][1:]
		l.awaitedDirCount[i]--
		if l.HasSpace(i) {
			ready = append(ready, i)
		}
	}
	return ready
}
