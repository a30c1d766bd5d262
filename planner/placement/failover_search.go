package placement

import "iter"

// This file searches for the order of followers that gives the most even load after a failure. It
// is a local search, which changes one replica list at a time to lower the penalties of
// failover_loads.go.
//
// A partition's successors are the brokers that take over if its leader fails, alone or with its rack or site.
// A gain is a fall in the penalty.

// search gives each partition its best order, in rounds, until at most 1 % of the partitions still
// gain. Replacing the original successors has a fixed cost, so a list changes only for a gain above that cost.
// costInPartitions is that cost, as a multiple of the load of an average partition.
func (f *failoverLoads) search(partitions []failoverPartition, costInPartitions float64, rounds int) {
	atStart := make([][failureKinds]int16, len(partitions))
	for i := range partitions {
		atStart[i] = f.successorsOf(&partitions[i], partitions[i].list).brokers
	}
	const takesTies = false
	for range rounds {
		gains := 0
		for i := range partitions {
			if f.takeBestOrder(&partitions[i], atStart[i], costInPartitions*f.meanPartition, takesTies) {
				gains++
			}
		}
		if gains <= len(partitions)/100 {
			return
		}
	}
}

// searchTies is one round of a search without a fixed cost, in which about half of the partitions
// also accept an order that is only equally good. That helps if loads are equal, since one
// partition then often gains only after another has changed. It reports whether any partition
// gained.
func (f *failoverLoads) searchTies(partitions []failoverPartition, round int) (gained bool) {
	const fixedCost = 0
	var unusedAtStart [failureKinds]int16 // takeBestOrder needs it only to decide which orders cost fixedCost.
	for i := range partitions {
		seed := uint64(round)<<32 + uint64(i) // Each round picks another half.
		takesTies := hash(seed)%2 == 0
		if f.takeBestOrder(&partitions[i], unusedAtStart, fixedCost, takesTies) {
			gained = true
		}
	}
	return gained
}

// takeBestOrder gives a partition the order with the lowest sum of penalty and cost, and reports
// whether that was a gain. The argument atStart has the successors at the start of the search. An order with
// any other successors costs fixedCost. If takesTies is set, an equally good order also replaces the
// present one.
func (f *failoverLoads) takeBestOrder(
	p *failoverPartition, atStart [failureKinds]int16, fixedCost float64, takesTies bool,
) bool {
	list := p.list
	present := f.successorsOf(p, list)
	costOf := func(s successors) float64 {
		if s.brokers == atStart {
			return 0
		}
		return fixedCost
	}
	// An order's delta is the change of penalty plus cost. A gain is negative, and a tie is within roundingError of 0.
	deltaToBeat := -roundingError
	if takesTies {
		deltaToBeat = roundingError
	}
	f.best = f.best[:0]
	for order := range f.otherOrders(list) {
		tried := f.successorsOf(p, order)
		delta := f.penaltyChange(list[0], present, tried) + costOf(tried) - costOf(present)
		if delta < deltaToBeat && tried.brokers != present.brokers && f.ranksNoWorse(p, tried, present) {
			deltaToBeat = delta
			f.best = append(f.best[:0], order...)
		}
	}
	if len(f.best) == 0 {
		return false
	}
	f.replaceSuccessors(list[0], present, f.successorsOf(p, f.best))
	copy(list, f.best)
	isGain := deltaToBeat < -roundingError // deltaToBeat is now the delta of the best order.
	return isGain
}

// otherOrders yields the orders of a list that can result in other successors. It reuses one buffer
// for all of them. It tries each follower as the second replica. It varies the third only if the second fails
// together with the leader, because it is in the same rack or site.
//
// For [1 2 3 4] in four racks and no sites, it yields [1 3 2 4] and [1 4 2 3]. If brokers 1 and 2 share a rack,
// it also yields [1 2 4 3].
func (f *failoverLoads) otherOrders(list []int16) iter.Seq[[]int16] {
	return func(yield func([]int16) bool) {
		const secondIndex, thirdIndex = 1, 2
		if len(list) <= thirdIndex {
			return // Fewer than two followers have only one order.
		}
		// list[i] moves to the second place. In the resulting order, the replica at index j moves to the third place.
		for i := secondIndex; i < len(list); i++ {
			thirdMatters := f.failTogether(list[0], list[i], rackFails) || f.failTogether(list[0], list[i], siteFails)
			lastChoice := thirdIndex // The only choice is the replica that is third anyway.
			if thirdMatters {
				lastChoice = len(list) - 1
			}
			for j := thirdIndex; j <= lastChoice; j++ {
				if isPresentOrder := i == secondIndex && j == thirdIndex; isPresentOrder {
					continue
				}
				f.tried = append(f.tried[:0], list...)
				moveForward(f.tried, i, secondIndex)
				moveForward(f.tried, j, thirdIndex)
				if !yield(f.tried) {
					return
				}
			}
		}
	}
}

// ranksNoWorse reports whether no new successor has a worse successorRank than the one that it replaces.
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

// redirect replaces the second replica of a partition with the candidate that gains most. The gain must exceed a fixed
// cost, as in search. It returns the new broker, or the value none if it changes nothing.
//
// The caller must pass only candidates that are in the rack of the second replica, and not in the list.
// redirect skips a candidate that isAllowed rejects. isAllowed can be slow, so it is called last.
func (f *failoverLoads) redirect(
	p *failoverPartition, candidates []int16, costInPartitions float64, isAllowed func(to int16) bool,
) int16 {
	present := f.successorsOf(p, p.list)
	best, lowest := int16(none), -costInPartitions*f.meanPartition
	for _, to := range candidates {
		tried := present.replace(p.list[1], to)
		delta := f.penaltyChange(p.list[0], present, tried)
		if delta < lowest && f.ranksNoWorse(p, tried, present) && isAllowed(to) {
			best, lowest = to, delta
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
