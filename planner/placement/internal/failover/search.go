package failover

import "ballast/planner/placement/internal/arbitrary"

const roundingError = 1e-9

// Sort puts partitions in the order in which searches need them: the heaviest first.
func Sort(partitions []Partition) {
	arbitrary.SortHeaviestFirst(partitions, func(p *Partition) (float64, int32) { return p.load(len(p.List)), p.ID })
}

// Search gives each partition its best order, for at most so many rounds, until few gain more than
// the fee. Its unit is the penalty of a mean partition. A return to the first order refunds the fee.
func (f *Loads) Search(partitions []Partition, fee float64, rounds int) {
	first := make([][2]int16, len(partitions))
	for i := range partitions {
		first[i] = f.heirsOf(&partitions[i], partitions[i].List).brokers
	}
	for range rounds {
		gains := 0
		for i := range partitions {
			if f.takeBestOrder(&partitions[i], first[i], fee*f.meanPartition, false) {
				gains++
			}
		}
		if gains <= len(partitions)/100 {
			return
		}
	}
}

// SearchTies is one round of a search without a fee. It also takes about half of the orders that are
// just as good: with equal loads, one partition must often make way for another. It reports whether
// any order gained.
func (f *Loads) SearchTies(partitions []Partition, round int) (gained bool) {
	for i := range partitions {
		takesTies := arbitrary.Hash(uint64(round)<<32+uint64(i))%2 == 0
		gained = f.takeBestOrder(&partitions[i], [2]int16{}, 0, takesTies) || gained
	}
	return gained
}

// takeBestOrder gives a partition the order with the lowest price, and reports whether that gains.
// Only the second place matters, and if that is in the leader's rack, the third.
func (f *Loads) takeBestOrder(p *Partition, first [2]int16, fee float64, takesTies bool) bool {
	list := p.List
	present := f.heirsOf(p, list)
	feeFor := func(h heirs) float64 {
		if h.brokers == first {
			return 0
		}
		return fee
	}
	lowest := -roundingError
	if takesTies {
		lowest = roundingError
	}
	f.best = f.best[:0]
	for second := 1; second < len(list); second++ {
		for third := 2; third == 2 || (third < len(list) && f.inOneRack(list[0], list[second])); third++ {
			if second == 1 && third == 2 {
				continue
			}
			f.tried = append(f.tried[:0], list...)
			moveForward(f.tried, second, 1)
			moveForward(f.tried, third, 2)
			tried := f.heirsOf(p, f.tried)
			price := f.price(list[0], present, tried) + feeFor(tried) - feeFor(present)
			if price < lowest && tried.brokers != present.brokers && f.suitAsWell(p, tried, present) {
				lowest = price
				f.best = append(f.best[:0], f.tried...)
			}
		}
	}
	if len(f.best) == 0 {
		return false
	}
	f.handOver(list[0], present, f.heirsOf(p, f.best))
	copy(list, f.best)
	return lowest < -roundingError
}

// suitAsWell reports whether no new heir has a worse rank than the one that it replaces.
func (f *Loads) suitAsWell(p *Partition, next, present heirs) bool {
	for kind, b := range next.brokers {
		if b != none && f.rank(p.ID, b) > f.rank(p.ID, present.brokers[kind]) {
			return false
		}
	}
	return true
}

// moveForward moves an element of a list to an earlier place. The others keep their order.
func moveForward(list []int16, from, to int) {
	moved := list[from]
	copy(list[to+1:from+1], list[to:from])
	list[to] = moved
}

// Redirect replaces the second replica of a partition with the candidate that gains most, if that is
// more than a fee as in Search. It returns the new broker, or -1. A broker must also pass isAllowed,
// which can be slow. Candidates must be in the rack of the replica, and not in the list.
func (f *Loads) Redirect(p *Partition, candidates []int16, fee float64, isAllowed func(to int16) bool) int16 {
	present := f.heirsOf(p, p.List)
	best, lowest := int16(none), -fee*f.meanPartition
	for _, to := range candidates {
		tried := present.replace(p.List[1], to)
		if price := f.price(p.List[0], present, tried); price < lowest && f.suitAsWell(p, tried, present) && isAllowed(to) {
			best, lowest = to, price
		}
	}
	if best != none {
		f.add(p, -1)
		p.List[1] = best
		f.add(p, 1)
	}
	return best
}
