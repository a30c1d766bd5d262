package placement

import (
	"cmp"
	"slices"
)

// orderFollowers returns the replica list of each partition, by slot. Lists that change anyway
// get the order that is best after a failure. Other lists are reordered only for a Balance.
func (m *model) orderFollowers() []int16 {
	lists := m.orderChangedLists()
	if measure, ok := m.failoverMeasure(); ok && len(m.unavailableBrokers()) == 0 {
		m.reorder(measure, lists)
	}
	return lists
}

// orderChangedLists returns the replica lists by slot. It orders the lists that change, first for an
// even number of leaders after a failure. It then orders those with traffic for even traffic.
func (m *model) orderChangedLists() []int16 {
	lists := make([]int16, len(m.brokerOf))
	var changed, busy []*partition
	for i := range m.partitions {
		p := &m.partitions[i]
		list := p.appendOrdered(p.slotsIn(lists)[:0])
		if p.pinned || p.keepsList() || p.leader == none {
			continue
		}
		m.sortBySuccessorRank(p, list)
		if !m.hasFailoverChoice(p) {
			continue
		}
		changed = append(changed, p)
		if p.WriteRate+p.ReadRate > 0 {
			busy = append(busy, p)
		}
	}
	if len(changed) > 0 {
		m.orderByCounts(changed, lists)
	}
	if len(busy) > 0 {
		m.loadsAfterFailures(NetworkOut, lists).search(failoverChoices(busy, NetworkOut, lists), fixedReorderCost, roundsFor(len(busy), maxRounds))
	}
	return lists
}

// orderByCounts orders some lists for an even number of leaders after a failure. It also tries orders
// that are just as good, but keeps them only if a gain follows.
func (m *model) orderByCounts(partitions []*partition, lists []int16) {
	const maxTieVisits = 20_000
	loads, choices := m.loadsAfterFailures(LeaderCount, lists), failoverChoices(partitions, LeaderCount, lists)
	loads.search(choices, 0, roundsFor(len(choices), maxRounds))
	best := slices.Clone(lists)
	for round := range min(maxRounds, maxTieVisits/len(choices)) {
		if loads.searchTies(choices, round) {
			copy(best, lists)
		}
	}
	copy(lists, best)
}

func (p *partition) forFailover(measure Measure, lists []int16) failoverPartition {
	out := failoverPartition{id: p.firstSlot, list: p.slotsIn(lists), offline: p.Offline, read: 1}
	if measure == NetworkOut {
		out.read, out.write = float64(p.ReadRate), float64(p.WriteRate)
	}
	return out
}

// failoverChoices returns partitions in the form and the order that a search needs: the heaviest first.
func failoverChoices(partitions []*partition, measure Measure, lists []int16) []failoverPartition {
	choices := make([]failoverPartition, len(partitions))
	for i, p := range partitions {
		choices[i] = p.forFailover(measure, lists)
	}
	sortHeaviestFirst(choices, func(p *failoverPartition) (float64, int32) { return p.load(len(p.list)), p.id })
	return choices
}

// failoverMeasure returns the measure that the Balance evens out after a failure, if any.
func (m *model) failoverMeasure() (Measure, bool) {
	for _, measure := range []Measure{NetworkOut, LeaderCount} {
		if m.Balance != nil && slices.Contains(m.Balance.Measures, measure) {
			return measure, canCountPairs(len(m.Brokers))
		}
	}
	return 0, false
}

// hasFailoverChoice reports whether the order of a partition's followers can matter.
func (m *model) hasFailoverChoice(p *partition) bool {
	return len(p.brokers) > 2 && m.Brokers[p.leader].Alive && canCountPairs(len(m.Brokers))
}

// successorRank ranks a follower as the next leader, by its health and then by the leader preference.
// 0 is the best. If the preferred leader is down, the broker that has taken over comes first.
func (m *model) successorRank(p *partition, b int16) int32 {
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

// sortBySuccessorRank sorts the followers of a list by successorRank.
func (m *model) sortBySuccessorRank(p *partition, list []int16) {
	slices.SortStableFunc(list[1:], func(a, b int16) int { return cmp.Compare(m.successorRank(p, a), m.successorRank(p, b)) })
}

// fixedReorderCost is what it costs to reorder a list, in the penalties of a mean partition. It is
// about the gain from moving such a partition between brokers that differ by 2 % of their share.
const fixedReorderCost = 2.5

// reorder changes the order of lists that could stay, if that lowers the load of the busiest broker
// after a failure. It searches again from its result, as the user's next plan would. It stops when a
// search gains too little.
func (m *model) reorder(measure Measure, lists []int16) {
	var movable []*partition
	for i := range m.partitions {
		p := &m.partitions[i]
		if p.Movable && p.canBalance() && !p.reorderingElects() && m.hasFailoverChoice(p) && p.loadWith(len(p.brokers))[measure] > 0 {
			movable = append(movable, p)
		}
	}
	loads, choices := m.loadsAfterFailures(measure, lists), failoverChoices(movable, measure, lists)
	leastGain := m.gainToReorder()
	for range maxPasses {
		before, peaks := slices.Clone(lists), loads.peaks()
		loads.search(choices, fixedReorderCost, roundsFor(len(choices), maxRounds))
		if !lowersPeak(measure, peaks, loads.peaks(), leastGain) {
			copy(lists, before)
			return
		}
		leastGain = gainToContinue * m.Balance.Tolerance
	}
}

// These are the gains that reordering needs, as fractions of the tolerance.
const gainToStart, gainToContinue = 0.4, 0.1

// gainToReorder returns by which fraction a peak must fall. A plan that does nothing else needs a
// larger gain, so that noise alone causes no plan.
func (m *model) gainToReorder() float64 {
	// An order that is best by traffic is up to 12 % worse by counts. A plan without rates must not
	// undo it. If the balance moves replicas or leaders, that order is out of date anyway.
	const toOverruleTraffic = 0.15
	switch tolerance := m.Balance.Tolerance; {
	case slices.ContainsFunc(m.partitions, func(p partition) bool { return p.balanced }):
		return gainToContinue * tolerance
	case m.Balance.LacksTraffic:
		return max(toOverruleTraffic, gainToStart*tolerance)
	case !m.copiesAnything():
		return gainToStart * tolerance
	default:
		return gainToContinue * tolerance
	}
}

func (m *model) copiesAnything() bool {
	return slices.ContainsFunc(m.partitions, func(p partition) bool { return p.copies() > 0 })
}

// reorderingElects reports whether a new order of followers would cause an election that the plan
// does not have otherwise. Every changed list comes with an election. A topic that chooses its
// leaders gets its elections anyway.
func (p *partition) reorderingElects() bool {
	choosesLeaders := !p.topic.Passive && (p.topic.EvenLeaders || p.topic.ranks != nil)
	return p.keepsList() && p.leader != p.Leader && !choosesLeaders
}

// lowersPeak reports whether the peak after some kind of failure has fallen by a fraction, and the
// peaks of all kinds have fallen in total.
func lowersPeak(measure Measure, before, after [failureKinds]failoverPeak, fraction float64) bool {
	negligible := 0.5 // leaders
	if measure == NetworkOut {
		negligible = negligibleRate
	}
	var gainsEnough bool
	var total float64
	for kind := range after {
		gain := before[kind].relativeLoad - after[kind].relativeLoad
		total += gain
		gainsEnough = gainsEnough || (gain > fraction*before[kind].relativeLoad && gain*before[kind].share >= negligible)
	}
	return gainsEnough && total > 0
}

// redirectForFailures sends a copy to another broker of the same rack if a failure would overload its
// receiver, and the bands allow it. A partition with two replicas has no order of followers to choose,
// so only this helps it.
func (b *balancer) redirectForFailures() {
	measure, ok := b.failoverMeasure()
	if !ok || b.copiesAtMost(0) {
		return
	}
	lists := b.orderChangedLists()
	loads := b.loadsAfterFailures(measure, lists)
	var candidates []int16
	for i := range b.items {
		it := &b.items[i]
		if !b.isChanged[i] {
			continue
		}
		p := it.forFailover(measure, lists)
		if len(p.list) < 2 || it.wasOn(p.list[1]) || !loads.overloads(&p, 1+b.Balance.Tolerance) {
			continue
		}
		s := step{item: it, from: p.list[1], newLeader: it.leader}
		candidates = candidates[:0]
		for _, to := range it.topic.Eligible {
			if b.rackOf[to] == b.rackOf[s.from] && !has(p.list, to) && !it.wasOn(to) {
				candidates = append(candidates, to)
			}
		}
		s.to = loads.redirect(&p, candidates, fixedReorderCost, func(to int16) bool {
			s.to = to
			return b.staysInBands(s) && b.keepsReplicasSpread(s) && b.isAllowed(s)
		})
		if s.to != none {
			b.take(s)
		}
	}
}

// staysInBands reports whether the move of a follower takes no load further out of its band.
func (b *balancer) staysInBands(s step) bool {
	for m := DiskUse; m <= ReplicaCount; m++ {
		source, target := &b.constraints[s.from][m], &b.constraints[s.to][m]
		if source.distance(source.load-s.load[m]) > source.distance(source.load) ||
			target.distance(target.load+s.load[m]) > target.distance(target.load) {
			return false
		}
	}
	return true
}
