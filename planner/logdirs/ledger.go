package logdirs

import (
	"cmp"
	"slices"

	"ballast/state"
)

// Ledger tracks the free space during a simulated run. Each log dir grants its space to moves in the order of their
// turns. Moves are identified by their index in the list that NewLedger gets.
//
// For example, take a copy of 100 GB with a headroom of 1.2. The receiving log dir grants it 120 GB. When the move
// ends, that log dir gets the spare 20 GB back, and the log dir of each removed replica gets 100 GB.
type Ledger struct {
	moves []*Move
	// headroom is the value of disk_headroom: a copy needs its size times this factor.
	headroom float64
	// taken is how much of FreeAtStart is used or granted. It is negative if moves have freed more than they took.
	taken map[*Dir]int64
	// queues has the moves that wait for each log dir.
	queues map[*Dir][]int
	// awaitedDirCount counts the log dirs that each move waits for.
	awaitedDirCount []int
}

// NewLedger returns the ledger at the start of a run. Call [Order] first. Use HasSpace to find the moves that can
// start at once. A nil entry stands for a move whose brokers all have enough space, so it never waits.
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

// End releases the spare bytes of a move's copies, and the space of its old replicas. It returns the moves that have
// now got all of their space. Call it once for each move that has run.
func (l *Ledger) End(move int) (ready []int) {
	m := l.moves[move]
	if m == nil {
		return nil
	}
	if m.BlockedBy != nil {
		return nil // The move never fits, so the ledger has granted it nothing, and counts none of its space as freed.
	}
	spareBytes := state.DiskNeeded(m.Size, l.headroom) - m.Size
	for _, c := range m.Copies {
		l.taken[c.Replica.To] -= spareBytes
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
