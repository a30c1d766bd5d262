package logdirs

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"ballast/state"
)

const (
	// negligible is a difference in utilization that is always within the tolerance. For example, a log dir can be
	// 2.5% full while the broker's mean is 2%, however small the tolerance is.
	negligible = 0.01
	// toleranceFactor is the fraction of the tolerance that Balance aims for. The margin keeps a log
	// dir from leaving the tolerance again as soon as it grows.
	toleranceFactor = 0.5
	// minMoveSize is the size of the smallest replica that is worth moving, as a fraction of its log
	// dir's capacity.
	minMoveSize = 1e-5
)

// Balance moves replicas between the log dirs of each broker that is not even (see IsEven). A log
// dir's share of the broker's data is proportional to its capacity, and tolerance is a fraction of
// that share. The budget is the most bytes that all brokers together can copy. The brokers take turns, so
// that one of them cannot use up the budget. Call Place on each broker first.
func Balance(brokers []*Broker, tolerance float64, budget int64) {
	var uneven []*balancer
	for _, b := range brokers {
		if !b.IsEven(tolerance) {
			uneven = append(uneven, newBalancer(b))
		}
	}
	// The budget goes first to bringing all brokers within the tolerance. Only the rest is spent on the margin.
	// The loop ends even if moves cost nothing, because each move leaves its broker more even: see largestAllowed.
	for _, goal := range []float64{tolerance, tolerance * toleranceFactor} {
		for improved := true; improved; {
			improved = false
			for _, b := range uneven {
				if cost, moved := b.improve(goal, budget); moved {
					budget -= cost
					improved = true
				}
			}
		}
	}
}

// IsEven reports whether each log dir is within the tolerance of its share. It ignores log dirs
// that are closed or whose capacity is unknown.
func (b *Broker) IsEven(tolerance float64) bool {
	s := b.shares()
	return !slices.ContainsFunc(s.dirsToBalance, func(d *Dir) bool { return s.isOutside(d, tolerance) })
}

// shares has the log dirs of a broker that take part in balancing.
type shares struct {
	dirsToBalance []*Dir
	// mean is the used fraction of their total capacity. A log dir has exactly its share if it is that full.
	mean float64
}

func (b *Broker) shares() shares {
	var s shares
	var used, total float64
	for _, d := range b.Dirs {
		if !d.Closed && d.Total > 0 {
			s.dirsToBalance = append(s.dirsToBalance, d)
			used += float64(d.Used)
			total += float64(d.Total)
		}
	}
	s.mean = used / max(1, total)
	return s
}

// isOutside reports whether a log dir is further from its share than a tolerance allows.
func (s shares) isOutside(d *Dir, tolerance float64) bool {
	return math.Abs(d.utilization()-s.mean) > max(tolerance*s.mean, negligible)
}

// utilization returns the fraction of the log dir that is used.
func (d *Dir) utilization() float64 { return float64(d.Used) / float64(d.Total) }

// balancer moves the replicas of one broker.
type balancer struct {
	*Broker
	shares
	// movable has the replicas that can leave each log dir, the smallest first.
	movable map[*Dir][]*Replica
}

func newBalancer(b *Broker) *balancer {
	out := &balancer{Broker: b, shares: b.shares(), movable: map[*Dir][]*Replica{}}
	// Place has sorted the replicas with the largest first.
	for _, r := range slices.Backward(b.Replicas) {
		if r.Movable && r.To != nil {
			out.movable[r.To] = append(out.movable[r.To], r)
		}
	}
	return out
}

// improve moves one replica from a fuller log dir to an emptier one. At least one of the two must
// be outside of the tolerance. It returns the bytes that count against the budget, and whether it found
// such a move.
func (b *balancer) improve(tolerance float64, budget int64) (cost int64, moved bool) {
	// Try the fullest source and the emptiest target first.
	slices.SortStableFunc(b.dirsToBalance, func(x, y *Dir) int { return cmp.Compare(y.utilization(), x.utilization()) })
	for i, from := range b.dirsToBalance {
		for _, to := range slices.Backward(b.dirsToBalance[i+1:]) {
			if !b.isOutside(from, tolerance) && !b.isOutside(to, tolerance) {
				continue
			}
			if at, found := b.pick(from, to, budget); found {
				return b.move(from, at, to), true
			}
		}
	}
	return 0, false
}

// pick chooses a replica to move, and returns its index in movable[from]. It ignores replicas below minMoveSize, and
// those above largestAllowed. Of the others, it takes the largest that brings neither log dir past its share. If each
// of them would bring a log dir past its share, it takes the smallest.
func (b *balancer) pick(from, to *Dir, budget int64) (index int, found bool) {
	replicas := b.movable[from]
	maxSize := b.largestAllowed(from, to, budget)
	idealSize := min(b.largestWithinShares(from, to), maxSize)

	// The replicas are sorted by size, so the number of those that are too small is the index of the next one.
	firstWorthMoving := countUpTo(replicas, int64(minMoveSize*float64(from.Total)))
	lastWithinIdeal := countUpTo(replicas, idealSize) - 1
	if lastWithinIdeal >= firstWorthMoving {
		return lastWithinIdeal, true
	}
	if firstWorthMoving < len(replicas) && replicas[firstWorthMoving].Size <= maxSize {
		return firstWorthMoving, true
	}
	return 0, false
}

// largestAllowed returns the size of the largest replica that can move from a fuller log dir to an emptier one. The
// move must narrow the gap between their utilizations, and must fit into both the target and the budget.
//
// Take two log dirs of 1000 GB that hold 700 GB and 300 GB. Moving 200 GB makes them equally full. Moving twice as much
// would only swap their roles, and the replica could then move back and forth forever. So the limit is 360 GB.
func (b *balancer) largestAllowed(from, to *Dir, budget int64) int64 {
	const overshoot = 1.8 // This factor must be less than 2.
	gap := from.utilization() - to.utilization()
	narrowingPerByte := 1/float64(from.Total) + 1/float64(to.Total) // Each byte narrows the gap from both sides.
	equalizingSize := gap / narrowingPerByte

	// The copy must fit with its headroom, and must also leave the target's minimum of free space.
	space := min(state.LargestCopy(to.FreeForCopies(), b.Headroom), b.aboveMinFree(to))
	return min(int64(overshoot*equalizingSize), space, budget)
}

// largestWithinShares returns the most bytes that can move before the source falls below its share, or the target rises
// above its share. The result is negative if one of them is already past its share.
func (s shares) largestWithinShares(from, to *Dir) int64 {
	surplus := (from.utilization() - s.mean) * float64(from.Total)
	deficit := (s.mean - to.utilization()) * float64(to.Total)
	return int64(min(surplus, deficit))
}

// move moves the replica movable[from][index], and returns how many more bytes the broker now
// copies between its log dirs. Changing the target of a replica that is copied anyway costs
// nothing. Returning a replica to its original log dir has a negative cost.
func (b *balancer) move(from *Dir, index int, to *Dir) (cost int64) {
	r := b.movable[from][index]
	b.movable[from] = slices.Delete(b.movable[from], index, index+1)
	b.movable[to] = slices.Insert(b.movable[to], countUpTo(b.movable[to], r.Size), r)
	r.put(to)
	originalDir := r.From
	switch {
	case from == originalDir:
		return r.Size
	case to == originalDir:
		return -r.Size
	}
	return 0
}

// countUpTo returns how many replicas have at most the given size. The list must be sorted with the
// smallest first.
func countUpTo(replicas []*Replica, size int64) int {
	return sort.Search(len(replicas), func(i int) bool { return replicas[i].Size > size })
}
