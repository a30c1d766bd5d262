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
	// Copies are the new replicas. Each one is on a different broker.
	Copies []Copy
	// Frees has the log dirs of the replicas that are removed at the end.
	Frees []Location

	// Turn is set by [Order], and starts at 1. It is 0 if the move has no Copies, or is blocked.
	Turn int
	// BlockedBy is set by [Order] to a broker on which it has found no space for the move.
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
		return !b.fitsAllAtOnce(r.To)
	})
}

// fitsAllAtOnce reports whether everything that the plan copies to a log dir, from other brokers or other log dirs,
// fits before any replica has left. The copies count as one large copy, so their sum needs the headroom.
func (b *Broker) fitsAllAtOnce(d *Dir) bool { return b.fits(d.received, d, d.freeNow()) }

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
	t := bestSimulation(moves)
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

// bestSimulation tries three ways to choose the log dirs, and returns the first simulation in which all moves fit:
//  1. Each copy goes to its planned log dir.
//  2. A copy that does not fit into its planned log dir takes any other.
//  3. Each copy goes to the log dir that packTightly chooses.
//
// If all three fail, it returns the simulation of the second way in which the moves have their given order.
func bestSimulation(moves []*Move) *simulation {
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

// search looks for an order in which all moves fit. It tries the given order first, and sorts the moves again after
// each failure. If no order succeeds, it returns the simulation with the given order.
func search(moves []*Move, preferred func(*Replica) *Dir, fallback dirFallback) (t *simulation, found bool) {
	const maxSimulations = 8
	var first *simulation
	moves = slices.Clone(moves)
	// timesInTheWay counts, for each move, the failed simulations in which it may have taken the space of another move.
	timesInTheWay := map[*Move]int{}
	for range maxSimulations {
		t = &simulation{preferred: preferred, fallback: fallback}
		if allFit := t.run(moves); allFit {
			return t, true
		}
		if first == nil {
			first = t
		}
		for _, m := range t.started {
			if t.competesWithWaiting(m) {
				timesInTheWay[m]++
			}
		}
		// Among equally urgent moves, those that were in the way go last. The moves that found no space then come first.
		slices.SortStableFunc(moves, func(a, b *Move) int {
			return cmp.Or(
				cmp.Compare(b.Urgency, a.Urgency), // the most urgent first
				cmp.Compare(timesInTheWay[a], timesInTheWay[b]),
				cmp.Compare(b.Size, a.Size), // the largest first
			)
		})
	}
	return first, false
}

// competesWithWaiting reports whether a move copies to a broker on which some move still waits for space.
func (t *simulation) competesWithWaiting(m *Move) bool {
	return slices.ContainsFunc(m.Copies, func(c Copy) bool { return len(t.waiting[c.Broker]) > 0 })
}

// packTightly returns a function that gives each copy's log dir. On each broker for which a move had to wait, Pack
// chooses the log dirs. Package placement also uses Pack, to decide whether copies fit on a broker. Packing fits more
// copies than Place does, but leaves the log dirs less even.
func packTightly(waiting map[*Broker][]*Move) func(*Replica) *Dir {
	packed := map[*Replica]*Dir{}
	for b := range waiting {
		dirs := b.OpenDirs()
		free := lists.Map(dirs, (*Dir).freeForPacking)
		// Place has sorted the replicas with the largest first, as Pack requires.
		arriving := lists.Filter(b.Replicas, func(r *Replica) bool { return r.From == nil })
		for _, r := range arriving {
			if i := Pack(r.Size, free, b.Headroom); i >= 0 { // Pack subtracts the size from free[i].
				packed[r] = dirs[i]
			}
		}
	}
	return func(r *Replica) *Dir { return cmp.Or(packed[r], r.To) }
}

// freeForPacking returns the space that all copies from other brokers can share in a log dir. It adds back the
// two kinds of planned arrivals that FreeForCopies has subtracted:
//   - The copies from other brokers are being packed, so their planned log dirs do not count.
//   - The moves from other log dirs run after those copies. DropMovesWithoutSpace drops them if they no longer fit.
func (d *Dir) freeForPacking() int64 { return d.FreeForCopies() + d.received }

// simulation simulates the moves in one order, one move at a time.
type simulation struct {
	// preferred returns the log dir for a copy, or nil if any will do.
	preferred func(*Replica) *Dir
	fallback  dirFallback

	// started has the moves with copies, in their order.
	started []*Move
	// chosen has the log dir of each copy of those moves.
	chosen map[*Replica]*Dir
	// growth has the bytes that each log dir has received so far, minus those that have left it.
	growth map[*Dir]int64
	// waiting has the moves that lack space on each broker. A move is listed only under the first broker on which it
	// lacks space. A broker whose list has become empty stays in the map, so that packTightly still finds it.
	// The moves that still wait when the simulation ends are blocked.
	waiting map[*Broker][]*Move
}

// run reports whether all moves fit.
func (t *simulation) run(moves []*Move) bool {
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

// try carries out a move if all of its copies fit, and then retries the moves that wait for the space that it frees.
// If a copy does not fit, try adds the move to t.waiting.
func (t *simulation) try(m *Move) {
	for _, c := range m.Copies {
		if t.choose(c) == nil {
			t.waiting[c.Broker] = append(t.waiting[c.Broker], m)
			return
		}
	}
	t.carryOut(m)
	for _, freed := range m.Frees {
		t.retry(freed)
	}
}

// carryOut takes the space for a move's copies, and frees the space of the replicas that the move removes. Each copy
// must fit. The copies are on different brokers, so none of them takes the space of another.
func (t *simulation) carryOut(m *Move) {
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
}

// retry tries the waiting moves again that can use the space that was freed in a log dir. Each such move either starts,
// or goes on to wait for another broker. That changes the free space and t.waiting, so each round searches afresh.
func (t *simulation) retry(freed Location) {
	b := freed.Broker
	for {
		i := slices.IndexFunc(t.waiting[b], func(m *Move) bool { return t.canUse(m, freed) })
		if i < 0 {
			return
		}
		m := t.waiting[b][i]
		t.waiting[b] = slices.Delete(t.waiting[b], i, i+1)
		t.try(m)
	}
}

// canUse reports whether a waiting move fits into a log dir, and its copy to that broker can start now. Fitting is not
// enough, because the copy may have to wait for its preferred log dir.
func (t *simulation) canUse(m *Move, at Location) bool {
	return at.Broker.fits(m.Size, at.Dir, t.free(at.Dir)) && t.choose(m.copyTo(at.Broker)) != nil
}

// copyTo returns the move's copy to a broker. The move must have one.
func (m *Move) copyTo(b *Broker) Copy {
	return m.Copies[slices.IndexFunc(m.Copies, func(c Copy) bool { return c.Broker == b })]
}

func (t *simulation) free(d *Dir) int64 { return d.FreeAtStart() - t.growth[d] }

// choose returns the log dir in which a copy can start now, or nil.
func (t *simulation) choose(c Copy) (best *Dir) {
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
