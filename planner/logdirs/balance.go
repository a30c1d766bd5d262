package logdirs

import (
	"cmp"
	"math"
	"slices"
	"sort"
)

const (
	// negligible is the fraction of a disk below which a difference from its share starts no move.
	negligible = 0.01
	// targetTolerance is the fraction of the tolerance that Balance tries to reach, so that it need not
	// start again soon.
	targetTolerance = 0.5
	// minMoveSize is the fraction of a disk below which a replica is not worth a move.
	minMoveSize = 1e-5
)

// Balance evens out the log dirs of each broker that has one outside of the tolerance. A log
// dir's share of the broker's data follows its capacity. The tolerance is a fraction of that
// share. The brokers take turns, and together copy at most budget bytes. Call Place first.
func Balance(brokers []*Broker, tolerance float64, budget int64) {
	var uneven []*balancer
	for _, b := range brokers {
		if !b.Even(tolerance) {
			uneven = append(uneven, newBalancer(b))
		}
	}
	for _, goal := range []float64{tolerance, tolerance * targetTolerance} {
		for improved := true; improved; {
			improved = false
			for _, b := range uneven {
				if b.improve(goal, &budget) {
					improved = true
				}
			}
		}
	}
}

// Even reports whether all open log dirs of known capacity are within a tolerance.
func (b *Broker) Even(tolerance float64) bool {
	s := b.shares()
	return !slices.ContainsFunc(s.dirs, func(d *Dir) bool { return s.outside(d, tolerance) })
}

// shares are the log dirs that take part in balance, and how full they are together.
type shares struct {
	dirs []*Dir
	mean float64
}

func (b *Broker) shares() shares {
	var s shares
	var used, total float64
	for _, d := range b.Dirs {
		if !d.Closed && d.Total > 0 {
			s.dirs = append(s.dirs, d)
			used += float64(d.Used)
			total += float64(d.Total)
		}
	}
	s.mean = used / max(1, total)
	return s
}

// outside reports whether a log dir is further from its share than a tolerance allows.
func (s shares) outside(d *Dir, tolerance float64) bool {
	return math.Abs(d.utilization()-s.mean) > max(tolerance*s.mean, negligible)
}

// utilization returns the fraction of the log dir that is used.
func (d *Dir) utilization() float64 { return float64(d.Used) / float64(d.Total) }

// balancer moves the replicas of one broker.
type balancer struct {
	*Broker
	shares
	movable map[*Dir][]*Replica // the replicas that can leave each log dir, the smallest first
}

func newBalancer(b *Broker) *balancer {
	out := &balancer{Broker: b, shares: b.shares(), movable: map[*Dir][]*Replica{}}
	for _, r := range slices.Backward(b.Replicas) { // Place has put the largest first.
		if r.Movable && r.To != nil {
			out.movable[r.To] = append(out.movable[r.To], r)
		}
	}
	return out
}

// improve moves one replica from a fuller log dir to an emptier one, of which at least one is
// outside of the tolerance. It reports whether there was such a move.
func (b *balancer) improve(tolerance float64, budget *int64) bool {
	slices.SortStableFunc(b.dirs, func(x, y *Dir) int { return cmp.Compare(y.utilization(), x.utilization()) })
	for i, from := range b.dirs {
		for _, to := range slices.Backward(b.dirs[i+1:]) {
			if !b.outside(from, tolerance) && !b.outside(to, tolerance) {
				continue
			}
			if at, found := b.pick(from, to, *budget); found {
				*budget -= b.move(from, at, to)
				return true
			}
		}
	}
	return false
}

// pick returns the index of the largest replica that takes neither log dir past its share.
// If there is none, it takes the smallest, provided that this brings the two closer together.
func (b *balancer) pick(from, to *Dir, budget int64) (index int, found bool) {
	replicas := b.movable[from]
	// Moving this many bytes would leave both equally full.
	equalizing := (from.utilization() - to.utilization()) / (1/float64(from.Total) + 1/float64(to.Total))
	const overshoot = 1.8 // At 2, the two log dirs would only swap their utilization.
	most := min(int64(overshoot*equalizing), b.maxCopySize(to), budget)
	surplus := (from.utilization() - b.mean) * float64(from.Total)
	deficit := (b.mean - to.utilization()) * float64(to.Total)
	ideal := min(int64(min(surplus, deficit)), most)

	smallest := countUpTo(replicas, int64(minMoveSize*float64(from.Total)))
	index = max(countUpTo(replicas, ideal)-1, smallest)
	return index, index < len(replicas) && replicas[index].Size <= most
}

// move moves a replica and returns how many more bytes the broker now copies between its log
// dirs. Another target for a replica that is copied anyway costs nothing.
func (b *balancer) move(from *Dir, index int, to *Dir) (cost int64) {
	r := b.movable[from][index]
	b.movable[from] = slices.Delete(b.movable[from], index, index+1)
	b.movable[to] = slices.Insert(b.movable[to], countUpTo(b.movable[to], r.Size), r)
	r.put(to)
	switch r.From {
	case from:
		return r.Size
	case to:
		return -r.Size
	}
	return 0
}

// countUpTo returns how many replicas of a sorted list have at most a size.
func countUpTo(replicas []*Replica, size int64) int {
	return sort.Search(len(replicas), func(i int) bool { return replicas[i].Size > size })
}
