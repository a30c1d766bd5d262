package logdirs

import (
	"cmp"
	"slices"

	"ballast/internal/lists"
)

// If disk space is tight, the order of the moves decides whether all of them fit. A large copy needs more headroom than
// a small one, and some copies need the space that others free. So the plan numbers the moves to brokers that are
// short of space, and calls that number the move's turn. No copy takes space that a move with an earlier turn needs.
// So when all running moves have ended, the waiting move with the earliest turn fits.

// Move is the reassignment of a partition, as far as it affects brokers that are short of space (see IsTight).
type Move struct {
	// Size is the size of each replica.
	Size int64
	// Urgency ranks the moves. A higher value comes first, if it fits.
	Urgency int
	// Copies are the new replicas.
	Copies []Copy
	// Frees has the log dirs of the replicas that are removed at the end.
	Frees []Location

	// Turn is set by [Order], and starts at 1. It is 0 if the move has no Copies, or is blocked.
	Turn int
	// BlockedBy is set by [Order] to a broker that never has the space for the move.
	BlockedBy *Broker
}

// Copy is a replica that arrives on a broker.
type Copy struct {
	Broker  *Broker
	Replica *Replica
}

// Location is a log dir of a broker.
type Location struct {
	Broker *Broker
	Dir    *Dir
}

// IsTight reports whether the broker lacks the space to start all of its copies at once. Call Place first.
func (b *Broker) IsTight() bool {
	return slices.ContainsFunc(b.Replicas, func(r *Replica) bool {
		if r.To == nil {
			return true // Place has found no log dir for it.
		}
		if r.From != nil {
			return false // The broker has it already.
		}
		dir := r.To
		allCopies := dir.received
		return !b.fits(allCopies, dir, dir.freeNow())
	})
}

// WaitsForSpace reports whether a copy to the broker cannot start, even by itself, before other replicas have left.
func (b *Broker) WaitsForSpace() bool {
	return slices.ContainsFunc(b.Replicas, func(r *Replica) bool {
		arrives := r.From == nil && r.To != nil
		return arrives && !b.fits(r.Size, r.To, r.To.FreeAtStart())
	})
}

// Order searches for an order in which all moves fit, and sets their Turn. If possible, it keeps the given order
// and the log dirs that Place and Balance have chosen. The problem includes bin packing, so the search can miss a
// solution. If it finds none, it sets BlockedBy of the moves that do not fit in the given order.
func Order(moves []*Move) {
	t := bestTrial(moves)
	for i, m := range t.started {
		m.Turn = i + 1
	}
	for r, d := range t.chosen {
		r.put(d)
	}
	for b, blocked := range t.waiting {
		for _, m := range blocked {
			m.BlockedBy = b
		}
	}
}

// bestTrial tries three ways to choose the log dirs, and returns the first trial in which all moves fit. If there is
// none, it returns the trial in which the moves keep their given order and can take any log dir.
func bestTrial(moves []*Move) *trial {
	planned := func(r *Replica) *Dir { return r.To }
	if inPlannedDirs, found := search(moves, planned, waitForPreferred); found {
		return inPlannedDirs
	}
	inAnyDir, found := search(moves, planned, takeAnyDir)
	if found {
		return inAnyDir
	}
	if packed, found := search(moves, packTightly(inAnyDir.waiting), waitForPreferred); found {
		return packed
	}
	return inAnyDir
}

// dirFallback says what a copy does if its preferred log dir lacks the space.
type dirFallback int

const (
	waitForPreferred dirFallback = iota
	takeAnyDir
)

// search tries several orders. After each failure, it delays the moves that have taken the space of blocked moves. It
// returns the trial that succeeds, or else the trial with the given order.
func search(moves []*Move, preferred func(*Replica) *Dir, fallback dirFallback) (t *trial, found bool) {
	const maxTrials = 8
	var first *trial
	moves = slices.Clone(moves)
	delays := map[*Move]int{}
	for range maxTrials {
		t = &trial{preferred: preferred, fallback: fallback}
		if allFit := t.run(moves); allFit {
			return t, true
		}
		if first == nil {
			first = t
		}
		competesWithBlocked := func(c Copy) bool { return len(t.waiting[c.Broker]) > 0 }
		for _, m := range t.started {
			if slices.ContainsFunc(m.Copies, competesWithBlocked) {
				delays[m]++
			}
		}
		slices.SortStableFunc(moves, func(a, b *Move) int {
			return cmp.Or(
				cmp.Compare(b.Urgency, a.Urgency), // the most urgent first
				cmp.Compare(delays[a], delays[b]),
				cmp.Compare(b.Size, a.Size), // the largest first
			)
		})
	}
	return first, false
}

// packTightly returns a function that gives each copy's log dir. On each broker for which a move had to wait, Pack
// chooses the log dirs. Package placement also uses Pack, to decide whether copies fit on a broker. Packing fits more
// copies than Place does, but leaves the log dirs less even.
func packTightly(waiting map[*Broker][]*Move) func(*Replica) *Dir {
	packed := map[*Replica]*Dir{}
	for b := range waiting {
		dirs := b.OpenDirs()
		// Pack chooses all log dirs again, so the space of the planned copies counts as free.
		free := lists.Map(dirs, func(d *Dir) int64 { return d.FreeForCopies() + d.received })
		arriving := lists.Filter(b.Replicas, func(r *Replica) bool { return r.From == nil })
		for _, r := range arriving {
			if i := Pack(r.Size, free, b.Headroom); i >= 0 { // Pack subtracts the size from free[i].
				packed[r] = dirs[i]
			}
		}
	}
	return func(r *Replica) *Dir { return cmp.Or(packed[r], r.To) }
}

// trial simulates the moves in one order, one move at a time.
type trial struct {
	// preferred returns the log dir for a copy, or nil if any will do.
	preferred func(*Replica) *Dir
	fallback  dirFallback

	// started has the moves with copies, in their order.
	started []*Move
	// chosen has the log dir of each copy of those moves.
	chosen map[*Replica]*Dir
	// growth has the bytes that each log dir has received so far, minus those that have left it.
	growth map[*Dir]int64
	// waiting has the moves that lack space on each broker. Once they have all started, the broker stays in the map
	// with an empty list, so that packTightly still finds it.
	waiting map[*Broker][]*Move
}

// run reports whether all moves fit.
func (t *trial) run(moves []*Move) bool {
	t.chosen, t.growth, t.waiting = map[*Replica]*Dir{}, map[*Dir]int64{}, map[*Broker][]*Move{}
	for _, m := range moves {
		t.try(m)
	}
	for _, blocked := range t.waiting {
		if len(blocked) > 0 {
			return false
		}
	}
	return true
}

// try carries out a move if it fits, and then the waiting moves that fit into the space that it frees.
func (t *trial) try(m *Move) {
	for _, c := range m.Copies {
		if t.choose(c) == nil {
			t.waiting[c.Broker] = append(t.waiting[c.Broker], m)
			return
		}
	}
	for _, c := range m.Copies {
		d := t.choose(c)
		t.chosen[c.Replica] = d
		t.growth[d] += m.Size
	}
	if len(m.Copies) > 0 {
		t.started = append(t.started, m)
	}
	for _, freed := range m.Frees {
		t.growth[freed.Dir] -= m.Size
	}
	for _, freed := range m.Frees {
		t.retry(freed)
	}
}

// retry retries the waiting moves that now fit into a log dir.
func (t *trial) retry(at Location) {
	b, free := at.Broker, t.free(at.Dir)
	for i, m := range t.waiting[b] {
		// Fitting here is not enough: the copy may have to wait for its preferred log dir, which choose checks.
		if b.fits(m.Size, at.Dir, free) && t.choose(m.copyTo(b)) != nil {
			t.waiting[b] = slices.Delete(t.waiting[b], i, i+1)
			t.try(m)
			// The free space and t.waiting have changed, so this loop cannot go on. Start over.
			t.retry(at)
			return
		}
	}
}

func (m *Move) copyTo(b *Broker) Copy {
	return m.Copies[slices.IndexFunc(m.Copies, func(c Copy) bool { return c.Broker == b })]
}

func (t *trial) free(d *Dir) int64 { return d.FreeAtStart() - t.growth[d] }

// choose returns the log dir in which a copy can start now, or nil.
func (t *trial) choose(c Copy) (best *Dir) {
	fits := func(d *Dir) bool { return c.Broker.fits(c.Replica.Size, d, t.free(d)) }
	if preferred := t.preferred(c.Replica); preferred != nil {
		if fits(preferred) {
			return preferred
		}
		if t.fallback == waitForPreferred {
			return nil
		}
	}
	for _, d := range c.Broker.Dirs {
		if !fits(d) {
			continue
		}
		if best == nil || t.free(d) > t.free(best) {
			best = d
		}
	}
	return best
}
