package placement

import (
	"cmp"
	"slices"
)

// If a leader fails, Kafka elects its successor: the first replica in the list that is alive and in
// sync. So the order of followers decides which brokers carry the load after a failure. This file
// chooses which lists get a new order. failover_search.go finds the order, and failover_loads.go
// computes the loads. During balancing, redirectForFailures also sends copies to brokers that are better successors.

// orderFollowers returns the final replica lists of all partitions, one after another in one array.
// partition.slotsIn finds a partition's list in that array.
//
// Lists that change anyway get the order that gives the most even load after a failure. Other lists are
// reordered only for a Promoted broker, or if the problem has a Balance. Like all balancing, the reordering for a
// Balance pauses while a broker is unavailable.
func (m *model) orderFollowers() []int16 {
	lists := m.orderChangedLists()
	m.promoteFollowers(lists)
	if measure, ok := m.failoverMeasure(); ok && len(m.unavailableBrokers()) == 0 {
		m.reorder(measure, lists)
	}
	return lists
}

// orderChangedLists returns all replica lists in one array, and orders the followers of the
// lists that change anyway. It takes three steps:
//
//  1. It orders all of these lists for an even number of leaders after a failure.
//  2. It reorders those with traffic, for even traffic after a failure. That can upset the numbers of leaders.
//  3. It reorders those with the least traffic, to make the numbers of leaders even again.
func (m *model) orderChangedLists() []int16 {
	lists := make([]int16, len(m.brokerOf))
	var changed, busy []*partition
	for i := range m.partitions {
		p := &m.partitions[i]
		slots := p.slotsIn(lists)
		list := p.appendOrdered(slots[:0]) // Appending to slots[:0] writes the list into lists.
		if p.pinned || p.keepsBrokersAndLeader() || p.leader == none {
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
		loads := m.loadsAfterFailures(NetworkOut, lists)
		choices := failoverChoices(busy, NetworkOut, lists)
		loads.search(choices, fixedReorderCost, roundsFor(len(busy), maxRounds))
		if quiet := quietest(changed); len(quiet) > 0 {
			m.orderByCounts(quiet, lists)
		}
	}
	return lists
}

// quietest returns the partitions that have far less traffic than the mean of the given ones.
func quietest(partitions []*partition) []*partition {
	const fraction = 0.25
	traffic := func(p *partition) float64 { return p.loadWith(len(p.brokers))[NetworkOut] }
	var mean float64
	for _, p := range partitions {
		mean += traffic(p) / float64(len(partitions))
	}
	return slices.DeleteFunc(slices.Clone(partitions), func(p *partition) bool { return traffic(p) >= fraction*mean })
}

// orderByCounts orders the lists of the given partitions for an even number of leaders after a failure. To get out of a
// local optimum, it then also tries orders that are equally good. It keeps such orders only if they lead to a real
// gain. There must be at least one partition.
func (m *model) orderByCounts(partitions []*partition, lists []int16) {
	const maxTieVisits = 20_000
	const noFixedCost = 0
	loads := m.loadsAfterFailures(LeaderCount, lists)
	choices := failoverChoices(partitions, LeaderCount, lists)
	loads.search(choices, noFixedCost, roundsFor(len(choices), maxRounds))
	// searchTies changes the lists even in a round that gains nothing. So remember them after each gain.
	afterLastGain := slices.Clone(lists)
	tieRounds := min(maxRounds, maxTieVisits/len(choices)) // Each round visits every partition.
	for round := range tieRounds {
		if gained := loads.searchTies(choices, round); gained {
			copy(afterLastGain, lists)
		}
	}
	copy(lists, afterLastGain)
}

// forFailover returns the partition as the search sees it, for NetworkOut or LeaderCount. The result's
// replica list is a slice of the given array, not a copy.
func (p *partition) forFailover(measure Measure, lists []int16) failoverPartition {
	out := failoverPartition{id: p.firstSlot, list: p.slotsIn(lists), offline: p.Offline}
	if measure == NetworkOut {
		out.read, out.write = float64(p.ReadRate), float64(p.WriteRate)
	} else {
		out.read = 1 // Only the leader serves reads, so a broker's load is then its number of leaders.
	}
	return out
}

// failoverChoices converts partitions for a search, and sorts them with the heaviest first.
func failoverChoices(partitions []*partition, measure Measure, lists []int16) []failoverPartition {
	choices := make([]failoverPartition, len(partitions))
	for i, p := range partitions {
		choices[i] = p.forFailover(measure, lists)
	}
	sortHeaviestFirst(choices, func(p *failoverPartition) (float64, int32) { return p.load(len(p.list)), p.id })
	return choices
}

// failoverMeasure returns the measure that the Balance evens out after a failure. It returns false
// if the Balance has no such measure, or the cluster has too many brokers.
func (m *model) failoverMeasure() (Measure, bool) {
	if m.Balance == nil {
		return 0, false
	}
	for _, measure := range []Measure{NetworkOut, LeaderCount} {
		if slices.Contains(m.Balance.Measures, measure) {
			return measure, canCountPairs(len(m.Brokers))
		}
	}
	return 0, false
}

// hasFailoverChoice reports whether a search should order a partition's followers. That takes two followers and a
// preferred leader that is alive. The cluster must also be small enough for the search's memory, which has one load for
// each pair of a failure and a broker.
func (m *model) hasFailoverChoice(p *partition) bool {
	return len(p.brokers) > 2 && m.Brokers[p.leader].Alive && canCountPairs(len(m.Brokers))
}

// successorRank ranks a follower as the next leader, by its health and then by the leader
// preference. Lower ranks are better. If the preferred leader is down, the broker that has taken
// over from it has the best rank.
func (m *model) successorRank(p *partition, b int16) int32 {
	// A leader rank is an int16, so lagging and offline replicas rank worse than every healthy one.
	const lagging, offline = 1 << 16, 1 << 17
	rank := int32(m.leaderRank(p.topic, b))
	switch {
	case !m.Brokers[b].Alive || has(p.Offline, b):
		return offline
	case has(p.OutOfISR, b):
		return lagging + rank
	case m.hasTakenOver(p, b):
		return 0
	default:
		return 1 + rank // Rank 0 is reserved for the case above.
	}
}

// hasTakenOver reports whether broker b leads a partition because the preferred leader is down or lags.
func (m *model) hasTakenOver(p *partition, b int16) bool {
	liveLeader := p.Leader
	preferredLeader := p.leader
	return b == liveLeader && (!m.Brokers[preferredLeader].Alive || has(p.OutOfISR, preferredLeader))
}

// sortBySuccessorRank sorts the followers of a list by successorRank.
func (m *model) sortBySuccessorRank(p *partition, list []int16) {
	slices.SortStableFunc(list[1:], func(a, b int16) int {
		return cmp.Compare(m.successorRank(p, a), m.successorRank(p, b))
	})
}

// fixedReorderCost keeps the search from changing many lists for tiny improvements. With this value, an average
// partition gets a new successor only if that broker has about 2 % less load than the old successor.
// failoverLoads.costAsPenalty converts the value into the penalty for one change.
const fixedReorderCost = 2.5

// reorder changes the order of followers even in lists that could stay as they are, if that lowers
// the load of the busiest broker after a failure. It repeats the search on its own result until a
// search gains too little. Otherwise the user's next plan would find more to reorder.
func (m *model) reorder(measure Measure, lists []int16) {
	var movable []*partition
	for i := range m.partitions {
		p := &m.partitions[i]
		canReorder := p.Movable && p.canBalance() && !p.reorderingAddsElection()
		if canReorder && m.hasFailoverChoice(p) && p.loadWith(len(p.brokers))[measure] > 0 {
			movable = append(movable, p)
		}
	}
	loads := m.loadsAfterFailures(measure, lists)
	choices := failoverChoices(movable, measure, lists) // These point into lists, so each search changes lists.
	requiredFraction := m.gainToReorder()
	for range maxPasses {
		listsBefore, peaksBefore := slices.Clone(lists), loads.peaks()
		loads.search(choices, fixedReorderCost, roundsFor(len(choices), maxRounds))
		if !lowersPeak(measure, peaksBefore, loads.peaks(), requiredFraction) {
			copy(lists, listsBefore) // Undo this search. loads no longer matches lists, and must not be used again.
			return
		}
		requiredFraction = gainToContinue * m.Balance.Tolerance
	}
}

// Reordering must lower the peak load by one of these fractions of the tolerance. For example, with gainToStart and
// a tolerance of 10 %, the peak must fall by 0.4 * 10 % = 4 %.
const (
	gainToStart    = 0.4 // This applies if the plan would otherwise do little.
	gainToContinue = 0.1 // This applies once the plan changes lists anyway.
)

// gainToOverruleTraffic is the least fraction by which the peak must fall if the traffic is unknown. An earlier plan
// may have ordered the followers by traffic. A plan that does not know the traffic counts leaders instead, and can find
// that order up to 12 % worse than the best one. Requiring a gain of 15 % keeps the order.
const gainToOverruleTraffic = 0.15

// gainToReorder returns the fraction by which a peak load must fall to justify reordering. A plan
// that does nothing else needs a larger gain, so that noise in the measured traffic does not cause
// a plan by itself.
func (m *model) gainToReorder() float64 {
	tolerance := m.Balance.Tolerance
	if m.rebalancesAnything() {
		// This plan shifts load between brokers, so no earlier order is worth protecting.
		return gainToContinue * tolerance
	}
	if m.Balance.LacksTraffic {
		return max(gainToOverruleTraffic, gainToStart*tolerance)
	}
	if m.copiesAnything() {
		return gainToContinue * tolerance
	}
	return gainToStart * tolerance
}

// rebalancesAnything reports whether the second stage has given any partition other brokers or another leader.
func (m *model) rebalancesAnything() bool {
	return slices.ContainsFunc(m.partitions, func(p partition) bool { return p.rebalanced })
}

func (m *model) copiesAnything() bool {
	return slices.ContainsFunc(m.partitions, func(p partition) bool { return p.copies() > 0 })
}

// reorderingAddsElection reports whether a new order of followers would cause an election that the plan
// does not otherwise have. Apply elects the preferred leader of every changed list.
//
// For example, broker 2 leads a partition with the list [1 2 3]. Changing the list to [1 3 2] would also make broker 1
// the leader.
func (p *partition) reorderingAddsElection() bool {
	if p.topic.enforcesLeaderRules() {
		return false // The rules elect the preferred leader anyway.
	}
	preferredLeader, currentLeader := p.leader, p.Leader
	return p.keepsBrokersAndLeader() && currentLeader != preferredLeader
}

// enforcesLeaderRules reports whether the topic has EvenLeaders or a LeaderRank, and these rules cause changes by
// themselves. The rules of a Passive topic only guide changes that have another cause.
func (t *topic) enforcesLeaderRules() bool {
	return !t.Passive && (t.EvenLeaders || t.ranks != nil)
}

// lowersPeak reports whether the peak load after at least one kind of failure has fallen by the given fraction, and by
// at least leastNoticeableGain. The sum of the peaks of all kinds must have fallen too.
//
// For example, a broker's even share is 20 leaders, and its peak falls from 1.5 to 1.4 times that share. The relative
// gain is 0.1, and the absolute gain is 2 leaders.
func lowersPeak(measure Measure, before, after [failureKinds]failoverPeak, fraction float64) bool {
	var gainsEnough bool
	var totalRelativeGain float64
	for kind := range after {
		relativeGain := before[kind].relativeLoad - after[kind].relativeLoad
		totalRelativeGain += relativeGain
		fallsByFraction := relativeGain > fraction*before[kind].relativeLoad
		absoluteGain := relativeGain * before[kind].share
		if fallsByFraction && absoluteGain >= leastNoticeableGain(measure) {
			gainsEnough = true
		}
	}
	return gainsEnough && totalRelativeGain > 0
}

// leastNoticeableGain returns the smallest fall in a broker's load that justifies reordering. It is in bytes per second
// for NetworkOut, and in leaders for LeaderCount.
func leastNoticeableGain(measure Measure) float64 {
	if measure == NetworkOut {
		return negligibleRate
	}
	return 0.5
}

// redirectForFailures looks at partitions whose first follower is a new copy. If a failure of the leader would
// overload that follower, it sends the copy to another broker in the same rack.
//
// A partition with two replicas has no order of followers to choose, so it needs a move to get another successor.
func (b *balancer) redirectForFailures() {
	measure, ok := b.failoverMeasure()
	if !ok || b.copiesAtMost(0) { // Without copied bytes, there is nothing to redirect.
		return
	}
	// These lists only forecast the successors. orderFollowers chooses the final order later.
	lists := b.orderChangedLists()
	loads := b.loadsAfterFailures(measure, lists)
	for i := range b.items {
		if !b.isChanged[i] {
			continue
		}
		it := &b.items[i]
		forecast := it.forFailover(measure, lists)
		successorIsCopy := len(forecast.list) >= 2 && !it.wasOn(forecast.list[1])
		if successorIsCopy && loads.overloads(&forecast, 1+b.Balance.Tolerance) {
			b.redirectSuccessor(it, &forecast, loads)
		}
	}
}

// redirectSuccessor sends the copy for a partition's first follower to a better broker, if there is one.
// The item and the forecast describe the same partition. A redirect updates both of them, and the loads.
func (b *balancer) redirectSuccessor(it *item, forecast *failoverPartition, loads *failoverLoads) {
	from := forecast.list[1]
	var candidates []int16
	for _, to := range it.topic.Eligible {
		if b.rackOf[to] != b.rackOf[from] {
			continue
		}
		if isNewToPartition := !has(forecast.list, to) && !it.wasOn(to); isNewToPartition {
			candidates = append(candidates, to)
		}
	}
	stepTo := func(to int16) step { return step{item: it, from: from, to: to, newLeader: it.leader} }
	canMoveTo := func(to int16) bool {
		s := stepTo(to)
		return b.staysInBands(s) && b.keepsReplicasSpread(s) && b.isAllowed(s)
	}
	best := loads.redirect(forecast, candidates, fixedReorderCost, canMoveTo)
	if best != none {
		b.takeStep(stepTo(best))
	}
}

// staysInBands reports whether moving a follower leaves both brokers no further outside of their
// bands than they are now. A band is the range of load that the search aims for.
func (b *balancer) staysInBands(s step) bool {
	for _, measure := range [...]Measure{DiskUse, NetworkIn, ReplicaCount} { // Only leaders add to the other measures.
		source, target := &b.constraints[s.from][measure], &b.constraints[s.to][measure]
		worsensSource := source.distance(source.load-s.load[measure]) > source.distance(source.load)
		worsensTarget := target.distance(target.load+s.load[measure]) > target.distance(target.load)
		if worsensSource || worsensTarget {
			return false
		}
	}
	return true
}
