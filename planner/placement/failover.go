package placement

import (
	"cmp"
	"slices"

	"ballast/planner/placement/internal/failover"
)

// orderFollowers returns the replica list of each partition, by slot. Lists that change anyway
// get the order that is best after a failure. Other lists are reordered only for a Balance.
func (m *model) orderFollowers() []int16 {
	lists := m.orderChangedLists()
	if measure, ok := m.failoverMeasure(); ok && len(m.awaitedBrokers()) == 0 {
		m.reorder(measure, lists)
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
		list := p.appendOrdered(p.in(lists)[:0])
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
		m.orderByCounts(changed, lists)
	}
	if len(busy) > 0 {
		m.failoverLoads(NetworkOut, lists).Search(failoverChoices(busy, NetworkOut, lists), reorderFee, roundsFor(len(busy), maxRounds))
	}
	return lists
}

// orderByCounts orders some lists for an even number of leaders. It keeps orders that are just as
// good only if they lead to a gain.
func (m *model) orderByCounts(partitions []*partition, lists []int16) {
	const effort = 20_000 // visits of a partition for ties
	loads, choices := m.failoverLoads(LeaderCount, lists), failoverChoices(partitions, LeaderCount, lists)
	loads.Search(choices, 0, roundsFor(len(choices), maxRounds))
	best := slices.Clone(lists)
	for round := range min(maxRounds, effort/len(choices)) {
		if loads.SearchTies(choices, round) {
			copy(best, lists)
		}
	}
	copy(lists, best)
}

// failoverLoads returns the loads after each failure, for NetworkOut or LeaderCount.
func (m *model) failoverLoads(measure Measure, lists []int16) *failover.Loads {
	brokers := make([]failover.Broker, len(m.Brokers))
	for i, b := range m.Brokers {
		brokers[i] = failover.Broker{Weight: m.weight(int16(i)), Rack: b.Rack, Alive: b.Alive, Usable: b.Alive && !b.Drains, Leads: !b.NoLeaders}
	}
	all := func(yield func(failover.Partition) bool) {
		for i := range m.partitions {
			if !yield(m.partitions[i].forFailover(measure, lists)) {
				return
			}
		}
	}
	return failover.New(brokers, m.Racks, all, func(slot int32, b int16) int32 { return m.heirRank(m.partitionAt(slot), b) })
}

func (p *partition) forFailover(measure Measure, lists []int16) failover.Partition {
	out := failover.Partition{ID: p.firstSlot, List: p.in(lists), Offline: p.Offline, Read: 1}
	if measure == NetworkOut {
		out.Read, out.Write = float64(p.ReadRate), float64(p.WriteRate)
	}
	return out
}

// failoverChoices returns partitions as a search needs them.
func failoverChoices(partitions []*partition, measure Measure, lists []int16) []failover.Partition {
	choices := make([]failover.Partition, len(partitions))
	for i, p := range partitions {
		choices[i] = p.forFailover(measure, lists)
	}
	failover.Sort(choices)
	return choices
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
// failure. It searches again from its result, as the user's next plan would, until that gains too little.
func (m *model) reorder(measure Measure, lists []int16) {
	var movable []*partition
	for i := range m.partitions {
		p := &m.partitions[i]
		if p.Movable && p.canBalance() && !p.reorderingElects() && m.hasFailoverChoice(p) && p.loadWith(len(p.brokers))[measure] > 0 {
			movable = append(movable, p)
		}
	}
	loads, choices := m.failoverLoads(measure, lists), failoverChoices(movable, measure, lists)
	leastGain := m.gainToReorder()
	for range maxPasses {
		before, peaks := slices.Clone(lists), loads.Peaks()
		loads.Search(choices, reorderFee, roundsFor(len(choices), maxRounds))
		if !relieves(measure, peaks, loads.Peaks(), leastGain) {
			copy(lists, before)
			return
		}
		leastGain = gainToContinue * m.Balance.Tolerance
	}
}

// The gains that reordering needs, as parts of the tolerance.
const gainToStart, gainToContinue = 0.4, 0.1

// gainToReorder returns by which fraction a peak must sink. A plan that does nothing else needs a
// larger gain, so that noise starts none.
func (m *model) gainToReorder() float64 {
	// An order that is best by traffic is up to 12 % worse by counts, and must outlast a plan without
	// rates. Once balance has to move something, that order is out of date anyway.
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

// reorderingElects reports whether a new order alone would move a partition's leader. A changed list
// comes with an election, and so does every list of a topic that chooses its leaders.
func (p *partition) reorderingElects() bool {
	choosesLeaders := !p.topic.Passive && (p.topic.EvenLeaders || p.topic.ranks != nil)
	return p.keepsList() && p.leader != p.Leader && !choosesLeaders
}

// relieves reports whether the peak after one kind of failure has sunk by a fraction, and by
// more than the other one has risen.
func relieves(measure Measure, before, after [2]failover.Peak, fraction float64) bool {
	negligible := 0.5 // leaders
	if measure == NetworkOut {
		negligible = negligibleRate
	}
	var gainsEnough bool
	var total float64
	for kind := range after {
		gain := before[kind].Level - after[kind].Level
		total += gain
		gainsEnough = gainsEnough || (gain > fraction*before[kind].Level && gain*before[kind].Even >= negligible)
	}
	return gainsEnough && total > 0
}

// redirectForFailures sends a copy to another broker of the same rack if its receiver would have too
// much to take over, and the bands allow it. With two replicas, that is the only choice there is.
func (b *balancer) redirectForFailures() {
	measure, ok := b.failoverMeasure()
	if !ok || b.copiesAtMost(0) {
		return
	}
	lists := b.orderChangedLists()
	loads := b.failoverLoads(measure, lists)
	var candidates []int16
	for i := range b.items {
		it := &b.items[i]
		if !b.isChanged[i] {
			continue
		}
		p := it.forFailover(measure, lists)
		if len(p.List) < 2 || it.wasOn(p.List[1]) || !loads.Overloads(&p, 1+b.Balance.Tolerance) {
			continue
		}
		s := step{item: it, from: p.List[1], newLeader: it.leader}
		candidates = candidates[:0]
		for _, to := range it.topic.Eligible {
			if b.rackOf[to] == b.rackOf[s.from] && !has(p.List, to) && !it.wasOn(to) {
				candidates = append(candidates, to)
			}
		}
		s.to = loads.Redirect(&p, candidates, reorderFee, func(to int16) bool {
			s.to = to
			return b.staysInBands(s) && b.keepsReplicasSpread(s) && b.isAllowed(s)
		})
		if s.to != none {
			b.take(s)
		}
	}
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
