package placement

import "iter"

// This file searches for the order of followers that gives the most even load after a failure. It
// is a local search, which changes one replica list at a time to lower the penalties of
// failover_loads.go.
//
// A partition's successors are the brokers that take over if its leader fails, alone or with its rack or site.
// The gain of a change is how much it lowers the sum of penalties, minus the cost of the change. See changeCost.

// A search changes a list only if the gain exceeds one of these limits.
const (
	minGainToImprove = roundingError  // The new order must be better than the present one.
	minGainToTie     = -roundingError // The new order can also be equally good.
)

// search gives each partition its best order, in rounds, until at most 1 % of the partitions still gain.
// costInPartitions keeps it from changing lists for tiny improvements. See costAsPenalty.
func (f *failoverLoads) search(partitions []failoverPartition, costInPartitions float64, rounds int) {
	costs := make([]changeCost, len(partitions))
	for i := range partitions {
		original := f.successorsOf(&partitions[i], partitions[i].list)
		costs[i] = changeCost{original: original.brokers, amount: f.costAsPenalty(costInPartitions)}
	}
	for range rounds {
		improved := 0
		for i := range partitions {
			if f.takeBestOrder(&partitions[i], costs[i], minGainToImprove) {
				improved++
			}
		}
		if improved <= len(partitions)/100 {
			return
		}
	}
}

// changeCost is an extra penalty that a partition has while its successors differ from its original ones.
// If a search changes [1 2 3 4] to [1 3 2 4], that change must outweigh the cost. A further change to [1 4 2 3] is
// free, and a return to [1 2 3 4] gets the cost back. With the zero value, all changes are free.
type changeCost struct {
	// original has the partition's successors at the start of the search.
	original [failureKinds]int16
	amount   float64
}

// of returns the cost that the partition has with the given successors.
func (c changeCost) of(s successors) float64 {
	if s.brokers == c.original {
		return 0
	}
	return c.amount
}

// costAsPenalty returns the amount of penalty that a change of one list must save.
//
// A partition is usually a small part of a broker's load, so the penalty that it can save is about proportional to its
// load. The cost is therefore a multiple of the load of an average partition. If each broker leads 25 partitions, a
// costInPartitions of 2.5 is a penalty of 2.5/25 = 0.1. fixedReorderCost explains the factor 2.5.
func (f *failoverLoads) costAsPenalty(costInPartitions float64) float64 {
	return costInPartitions * f.meanPartition
}

// searchTies is one round of a search in which changes are free, and about half of the partitions
// also accept an order that is only equally good. That helps if loads are equal, since one
// partition then often gains only after another has changed. It reports whether any partition
// gained.
func (f *failoverLoads) searchTies(partitions []failoverPartition, round int) (gained bool) {
	for i := range partitions {
		minGain := minGainToImprove
		seed := uint64(round)<<32 + uint64(i) // Each round picks another half.
		if hash(seed)%2 == 0 {
			minGain = minGainToTie
		}
		if f.takeBestOrder(&partitions[i], changeCost{}, minGain) {
			gained = true
		}
	}
	return gained
}

// takeBestOrder gives a partition the order with the highest gain, if that gain exceeds minGain. It updates the list
// and the loads. It reports whether the new order is better than the old one, so it returns false for a tie.
func (f *failoverLoads) takeBestOrder(p *failoverPartition, cost changeCost, minGain float64) (gained bool) {
	present := f.successorsOf(p, p.list)
	best, gain := f.bestOtherOrder(p, present, cost, minGain)
	if best == nil {
		return false
	}
	f.replaceSuccessors(p.list[0], present, f.successorsOf(p, best))
	copy(p.list, best)
	return gain > minGainToImprove
}

// bestOtherOrder returns the order with the highest gain among those that change the present successors. The order is
// nil if no gain exceeds minGain. It is stored in a buffer, so it is valid only until the next call.
func (f *failoverLoads) bestOtherOrder(
	p *failoverPartition, present successors, cost changeCost, minGain float64,
) (best []int16, bestGain float64) {
	bestGain = minGain
	for order := range f.otherOrders(p.list) {
		tried := f.successorsOf(p, order)
		penaltySaved := -f.penaltyChange(p.list[0], present, tried)
		gain := penaltySaved - cost.of(tried) + cost.of(present)
		if gain > bestGain && tried.brokers != present.brokers && f.ranksNoWorse(p, tried, present) {
			f.best = append(f.best[:0], order...)
			best, bestGain = f.best, gain
		}
	}
	return best, bestGain
}

// These are the indexes of the second and the third replica in a list. The leader has index 0.
const secondIndex, thirdIndex = 1, 2

// otherOrders yields the orders that a search tries instead of the given list. It reuses one buffer for all of them.
//
// It tries each follower as the second replica. For [1 2 3 4], it yields [1 3 2 4] and [1 4 2 3].
//
// If the second replica shares a rack or a site with the leader, one failure can take down both. The third replica
// then matters too, so each later replica is also tried as the third. If brokers 1 and 2 share a rack, that adds
// [1 2 4 3].
func (f *failoverLoads) otherOrders(list []int16) iter.Seq[[]int16] {
	return func(yield func([]int16) bool) {
		for i := secondIndex; i < len(list); i++ {
			isPresentOrder := i == secondIndex
			if !isPresentOrder && !yield(f.withSecond(list, i)) {
				return
			}
			if !f.shareRackOrSite(list[0], list[i]) {
				continue
			}
			for later := thirdIndex + 1; later < len(list); later++ {
				order := f.withSecond(list, i)
				moveForward(order, later, thirdIndex)
				if !yield(order) {
					return
				}
			}
		}
	}
}

// withSecond returns a copy of a list in which list[i] is the second replica. The next call overwrites that copy.
func (f *failoverLoads) withSecond(list []int16, i int) []int16 {
	f.tried = append(f.tried[:0], list...)
	moveForward(f.tried, i, secondIndex)
	return f.tried
}

func (f *failoverLoads) shareRackOrSite(a, b int16) bool {
	return f.failTogether(a, b, rackFails) || f.failTogether(a, b, siteFails)
}

// ranksNoWorse reports whether each new successor is at least as fit to lead as the one that it replaces. For example,
// a lagging replica must not replace a healthy one. A lower successorRank is better.
func (f *failoverLoads) ranksNoWorse(p *failoverPartition, next, present successors) bool {
	for kind, b := range next.brokers {
		if b != none && f.rank(p.id, b) > f.rank(p.id, present.brokers[kind]) {
			return false
		}
	}
	return true
}

// moveForward moves an element of a list to a lower index. The other elements keep their order.
func moveForward(list []int16, from, to int) {
	moved := list[from]
	copy(list[to+1:from+1], list[to:from])
	list[to] = moved
}

// redirect gives a partition another successor by changing a broker of its list, instead of the order. It replaces the
// second replica with the candidate that lowers the penalty most, if that saves more than the cost (see costAsPenalty).
// It updates the list and the loads, and returns the new broker. It returns the value none if it changes nothing.
//
// The caller must pass only candidates that are in the rack of the second replica, and not in the list.
// redirect skips a candidate that isAllowed rejects. isAllowed can be slow, so it is called last.
func (f *failoverLoads) redirect(
	p *failoverPartition, candidates []int16, costInPartitions float64, isAllowed func(to int16) bool,
) int16 {
	present := f.successorsOf(p, p.list)
	best := int16(none)
	savingToBeat := f.costAsPenalty(costInPartitions)
	for _, to := range candidates {
		tried := present.replace(p.list[1], to)
		penaltySaved := -f.penaltyChange(p.list[0], present, tried)
		if penaltySaved > savingToBeat && f.ranksNoWorse(p, tried, present) && isAllowed(to) {
			best, savingToBeat = to, penaltySaved
		}
	}
	if best != none {
		const removeLoad, addLoad = -1, 1
		f.add(p, removeLoad)
		p.list[1] = best
		f.add(p, addLoad)
	}
	return best
}
