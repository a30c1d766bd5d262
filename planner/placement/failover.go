package placement

import (
	"cmp"
	"slices"
)

// If a leader fails, Kafka elects the first replica of the list that is alive and in sync. So the
// order of followers decides who carries the load after a failure, and changing it costs neither
// a copy nor an election. failover_loads.go has the load of each broker after each failure.

// orderFollowers returns the replica list of each partition, by slot. Lists that change anyway
// get the order that is best after a failure. Other lists are reordered only for a Balance.
func (m *model) orderFollowers() []int16 {
	lists := m.orderChangedLists()
	if measure, ok := m.failoverMeasure(); ok && len(m.awaitedBrokers()) == 0 {
		newFailover(m, measure, lists).reorder()
	}
	return lists
}

// orderChangedLists returns the replica lists by slot. It orders those that change by numbers of
// leaders, and then by traffic, as far as they have any.
func (m *model) orderChangedLists() []int16 {
	lists := make([]int16, len(m.brokerOf))
	var changed, busy []*partition
	for i := range m.partitions {
		p := &m.partitions[i]
		list := p.in(lists)
		copy(list, p.orderedReplicas())
		if p.pinned || p.keepsList() || p.leader == none {
			continue
		}
		m.putSuitableFirst(p, list)
		if !m.hasFailoverChoice(p) {
			continue
		}
		changed = append(changed, p)
		if p.WriteRate+p.ReadRate > 0 {
			busy = append(busy, p)
		}
	}
	if len(changed) > 0 {
		byCount := newFailover(m, LeaderCount, lists)
		byCount.search(changed, 0)
		byCount.searchTies(changed)
	}
	if len(busy) > 0 {
		newFailover(m, NetworkOut, lists).search(busy, reorderFee)
	}
	return lists
}

// failoverMeasure returns the measure that the Balance evens out after a failure, if any.
func (m *model) failoverMeasure() (Measure, bool) {
	for _, measure := range []Measure{NetworkOut, LeaderCount} {
		if m.Balance != nil && slices.Contains(m.Balance.Measures, measure) {
			return measure, len(m.Brokers)*len(m.Brokers) <= maxPairs
		}
	}
	return 0, false
}

// hasFailoverChoice reports whether the order of a partition's followers can matter.
func (m *model) hasFailoverChoice(p *partition) bool {
	return len(p.brokers) > 2 && m.Brokers[p.leader].Alive && len(m.Brokers)*len(m.Brokers) <= maxPairs
}

// heirRank returns how well a follower suits to take over, 0 best: by its health, then by the
// leader preference. If the preferred leader is down, the broker that has taken over comes first.
func (m *model) heirRank(p *partition, b int16) int32 {
	const lagging, offline = 1 << 16, 1 << 17
	switch rank := int32(m.leaderRank(p.topic, b)); {
	case !m.Brokers[b].Alive || has(p.Offline, b):
		return offline
	case has(p.OutOfISR, b):
		return lagging + rank
	case b == p.Leader && !m.Brokers[p.leader].Alive:
		return 0
	default:
		return 1 + rank
	}
}

// putSuitableFirst sorts the followers of a list by heirRank.
func (m *model) putSuitableFirst(p *partition, list []int16) {
	slices.SortStableFunc(list[1:], func(a, b int16) int { return cmp.Compare(m.heirRank(p, a), m.heirRank(p, b)) })
}

// reorderFee is what it costs to reorder a list, in the penalties of a mean partition. It is
// about the gain from moving such a partition between brokers that differ by 2 % of their share.
const reorderFee = 2.5

// reorder changes the order of lists that could stay, if that relieves the busiest broker after a
// failure. A plan that does nothing else needs a larger gain, so that noise starts none.
//
// It searches again from its result, as the user's next plan would, until that gains too little.
func (f *failover) reorder() {
	const toStart, toContinue = 0.4, 0.1 // of the tolerance
	var movable []*partition
	leastGain := toStart * f.Balance.Tolerance
	for i := range f.partitions {
		p := &f.partitions[i]
		if p.balanced || p.copies() > 0 {
			leastGain = toContinue * f.Balance.Tolerance
		}
		if p.Movable && p.canBalance() && !p.reorderingElects() && f.hasFailoverChoice(p) && f.loadOf(p, len(p.brokers)) > 0 {
			movable = append(movable, p)
		}
	}
	for range maxPasses {
		before, peaks := slices.Clone(f.lists), f.peaks()
		f.search(movable, reorderFee)
		if !f.relieves(peaks, leastGain) {
			copy(f.lists, before)
			return
		}
		leastGain = toContinue * f.Balance.Tolerance
	}
}

// reorderingElects reports whether a new order alone would move a partition's leader. A changed list
// comes with an election, and so does every list of a topic that chooses its leaders.
func (p *partition) reorderingElects() bool {
	choosesLeaders := !p.topic.Passive && (p.topic.EvenLeaders || p.topic.ranks != nil)
	return p.keepsList() && p.leader != p.Leader && !choosesLeaders
}

// relieves reports whether the peak after one kind of failure has sunk by a fraction, and by
// more than the other one has risen.
func (f *failover) relieves(before [2]peak, fraction float64) bool {
	negligible := 0.5 // leaders
	if f.measure == NetworkOut {
		negligible = negligibleRate
	}
	var gainsEnough bool
	var total float64
	for kind, after := range f.peaks() {
		gain := before[kind].level - after.level
		total += gain
		gainsEnough = gainsEnough || (gain > fraction*before[kind].level && gain*before[kind].even >= negligible)
	}
	return gainsEnough && total > 0
}

// search gives each partition its best order, the heaviest first, until none gains more than the
// fee. A return to the first order refunds the fee.
func (f *failover) search(partitions []*partition, fee float64) {
	slices.SortFunc(partitions, func(a, b *partition) int {
		heavier := cmp.Compare(f.loadOf(b, len(b.brokers)), f.loadOf(a, len(a.brokers)))
		return cmp.Or(heavier, cmp.Compare(hash(uint64(a.firstSlot)), hash(uint64(b.firstSlot))))
	})
	first := make([]heirs, len(partitions))
	for i, p := range partitions {
		first[i] = f.heirsOf(p, p.in(f.lists))
	}
	for range roundsFor(len(partitions), maxRounds) {
		gains := 0
		for i, p := range partitions {
			if f.takeBestOrder(p, first[i], fee*f.meanPartition, false) {
				gains++
			}
		}
		if gains <= len(partitions)/100 {
			return
		}
	}
}

// searchTies also takes orders that are just as good, and keeps them if that leads to a gain. With
// equal loads, one partition must often make way for another. Only lists are valid afterwards.
func (f *failover) searchTies(partitions []*partition) {
	const effort = 20_000 // visits of a partition
	best := slices.Clone(f.lists)
	for round := range uint64(min(maxRounds, effort/len(partitions))) {
		gained := false
		for i, p := range partitions {
			takesTies := hash(round<<32+uint64(i))%2 == 0
			gained = f.takeBestOrder(p, heirs{}, 0, takesTies) || gained
		}
		if gained {
			copy(best, f.lists)
		}
	}
	copy(f.lists, best)
}

// takeBestOrder gives a partition the order with the lowest price, and reports whether that gains.
// Only the second place matters, and if that is in the leader's rack, the third.
func (f *failover) takeBestOrder(p *partition, first heirs, fee float64, takesTies bool) bool {
	list := p.in(f.lists)
	present := f.heirsOf(p, list)
	feeFor := func(h heirs) float64 {
		if h.brokers == first.brokers {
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

// suitAsWell reports whether no new heir has a worse heirRank than the one that it replaces.
func (f *failover) suitAsWell(p *partition, next, present heirs) bool {
	for kind, b := range next.brokers {
		if b != none && f.heirRank(p, b) > f.heirRank(p, present.brokers[kind]) {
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

// redirectForFailures sends a copy to another broker of the same rack if its receiver would have too
// much to take over, and the bands allow it. With two replicas, that is the only choice there is.
func (b *balancer) redirectForFailures() {
	measure, ok := b.failoverMeasure()
	if !ok || b.copiesAtMost(0) {
		return
	}
	f := newFailover(b.model, measure, b.orderChangedLists())
	for i := range b.items {
		it := &b.items[i]
		list := it.in(f.lists)
		if len(list) < 2 || it.wasOn(list[1]) || !it.changed {
			continue
		}
		if s, ok := b.bestRedirection(f, it, list); ok {
			f.add(it.partition, list, loses)
			list[1] = s.to
			f.add(it.partition, list, gets)
			b.take(s)
		}
	}
}

// bestRedirection returns the step that finds a better broker for the second replica of a list.
func (b *balancer) bestRedirection(f *failover, it *item, list []int16) (best step, ok bool) {
	from := list[1]
	present := f.heirsOf(it.partition, list)
	if !f.overloads(list[0], present, 1+b.Balance.Tolerance) {
		return best, false
	}
	lowest := -reorderFee * f.meanPartition
	for _, to := range it.topic.Eligible {
		if b.rackOf[to] != b.rackOf[from] || has(list, to) || it.wasOn(to) {
			continue
		}
		s := step{item: it, from: from, to: to, newLeader: it.leader}
		tried := present.replace(from, to)
		price := f.price(list[0], present, tried)
		if price < lowest && b.staysInBands(s) && f.suitAsWell(it.partition, tried, present) && b.keepsReplicasSpread(s) && b.isAllowed(s) {
			best, lowest, ok = s, price, true
		}
	}
	return best, ok
}

// staysInBands reports whether the move of a follower takes no gauge further out of its band.
func (b *balancer) staysInBands(s step) bool {
	for m := DiskUse; m <= ReplicaCount; m++ {
		source, target := &b.gauges[s.from][m], &b.gauges[s.to][m]
		if source.distance(source.load-s.load[m]) > source.distance(source.load) ||
			target.distance(target.load+s.load[m]) > target.distance(target.load) {
			return false
		}
	}
	return true
}
