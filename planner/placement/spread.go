package placement

import (
	"slices"
)

// spreader spreads the replicas of a topic evenly over its brokers. It works on one topic at a
// time, and implements flowNetwork (see flow.go) with slots as the units. Unless the topic has
// EvenReplicas, it moves only replicas that must be copied or created anyway.
//
// It uses these terms:
//   - A slot is one replica of one partition.
//   - A node of the flow is a broker. An arc is the move of a slot from one broker to another.
//   - A group has the eligible brokers with the same rack and leader rank (see brokerGroup).
//   - A queue has the slots that one broker can give to one group. Its head is the cheapest of these slots.
type spreader struct {
	*model
	flow  *flow
	topic *topic
	// ofTopic has the number of the topic's replicas on each broker.
	ofTopic []int32
	// inDomain is a buffer for the number of one partition's replicas in each domain.
	inDomain []int16
	// queues has one queue for each pair of a brokerGroup and a broker (see spread_queue.go).
	queues []queue
	// blockedSeen is the size of flow.blocked when the heads of the queues were cached. If the size
	// changes, the heads are out of date.
	blockedSeen int
	// sources is the memory for the list that findSources returns.
	sources []int16
	// smallest is the topic's smallest partition that can move. If it does not fit on a disk, no other does.
	smallest *partition

	// displaced lists the partitions that have left one of their old brokers. Returning a replica to
	// that broker would save a copy.
	displaced []*partition
	// isDisplaced says for each partition of the topic whether it is in the list displaced.
	isDisplaced []bool
	// returnBudget is how many more times a displaced partition can be tested for a return.
	returnBudget int
}

func newSpreader(m *model) *spreader {
	return &spreader{
		model:    m,
		flow:     newFlow(len(m.Brokers)),
		ofTopic:  make([]int32, len(m.Brokers)),
		inDomain: make([]int16, m.domains.Len()),
	}
}

// maxReturnTests limits the time that is spent per topic on looking for replicas that can return to
// their old broker. It is enough to find the fewest copies in small clusters, and in clusters whose
// racks have equal sizes.
const maxReturnTests = 2_000_000

// spread spreads a topic, and reports whether a replica moved. It has three phases. Greedy single
// moves do most of the work. Augmenting paths then find the gains that need several moves. The last
// phase also allows moves that return a replica to its old broker. These save copies, but are slow
// to find.
func (s *spreader) spread(t *topic) bool {
	if !t.hasReplicasToSpread() {
		return false
	}
	s.prepare(t)
	hasNothingToReturn := len(s.displaced) == 0 // This must be read first, since the greedy moves add to the list.
	isSimpleCase := hasNothingToReturn && s.hasOnlyFixedRackRules(t)
	movedGreedily := s.moveGreedily()
	if isSimpleCase && !t.lackedSpace {
		// Any broker of a rack can take any replica in that rack, so the greedy result is already
		// optimal.
		return movedGreedily
	}
	s.returnBudget = 0 // The second phase allows no returns.
	movedByPaths := s.flow.optimize(s)
	s.returnBudget = maxReturnTests
	movedByReturns := s.flow.optimize(s)
	return movedGreedily || movedByPaths || movedByReturns
}

// useReleasedSpace spreads again those topics that lacked disk space, since moves of later topics
// may have freed some. Without this, the next plan would find more to move.
func (s *spreader) useReleasedSpace() {
	const maxPasses = 10
	for range maxPasses {
		moved := false
		for i := range s.topics {
			t := &s.topics[i]
			if !t.mustBeEven || !t.lackedSpace {
				continue
			}
			if movedReplica := s.spread(t); movedReplica {
				moved = true
			}
		}
		if !moved {
			return
		}
	}
}

// hasReplicasToSpread reports whether the topic has any replica that the spreader is allowed to
// move.
func (t *topic) hasReplicasToSpread() bool {
	for i := range t.partitions {
		p := &t.partitions[i]
		hasChoice := t.mustBeEven || p.isNew() || p.copies() > 0
		if hasChoice && !p.fixed {
			return true
		}
	}
	return false
}

// hasOnlyFixedRackRules reports whether the rules require exactly 0 or exactly 1 replica of a partition in each
// rack, and nothing else. A replica can then move only within its rack.
func (m *model) hasOnlyFixedRackRules(t *topic) bool {
	allowsChoiceOrSeveral := func(b Bound) bool { return b.Min != b.Max || b.Max > 1 }
	for i := range t.partitions {
		p := &t.partitions[i]
		mayExcludeBrokers := len(p.Lost) > 0 || p.Urgent // Such a partition may not be allowed on all eligible brokers.
		hasLooseBound := p.bounds != nil && slices.ContainsFunc(p.bounds[:m.rackCount], allowsChoiceOrSeveral)
		if mayExcludeBrokers || hasLooseBound {
			return false
		}
	}
	hasLeaderPreference := t.ranks != nil
	return !hasLeaderPreference
}

// prepare sets up the costs and the queues for a topic.
func (s *spreader) prepare(t *topic) {
	s.topic = t
	s.smallest = nil
	s.flow.nodes = t.Eligible
	s.flow.blocked = nil
	s.displaced = s.displaced[:0]
	s.isDisplaced = make([]bool, len(t.partitions))
	s.resetQueues()
	t.countReplicas(s.ofTopic)
	for _, b := range s.flow.nodes {
		s.updateCosts(b)
	}
	for i := range t.partitions {
		p := &t.partitions[i]
		if p.fixed {
			continue
		}
		p.neededRank = p.rankToKeep()
		if !slices.ContainsFunc(t.Eligible, p.canAdd) {
			// The partition is already on all eligible brokers, so none of its replicas can move.
			continue
		}
		isSmallestSoFar := s.smallest == nil || p.Size < s.smallest.Size
		canMove := t.mustBeEven || p.arrivals() > 0
		if isSmallestSoFar && canMove {
			s.smallest = p
		}
		s.enqueueAll(p)
		oldBrokers := p.Replicas
		canReturnToOldBroker := t.mustBeEven && slices.ContainsFunc(oldBrokers, p.canAdd)
		if canReturnToOldBroker {
			s.markDisplaced(p)
		}
	}
}

// rankToKeep returns the leader rank that one replica must still have after spreading. If
// EvenReplicas conflicts with a leader preference, EvenReplicas wins unless the preference is
// required.
func (p *partition) rankToKeep() int16 {
	switch t := p.topic; {
	case t.ranks == nil: // The topic has no leader preference.
		return anyRank
	case !t.mustBeEven:
		return p.bestRankOfAll()
	case t.LeaderRequired:
		return t.LeaderRanks - 1 // This is the worst rank that the preference names.
	}
	return anyRank
}

// bestRankOfAll returns the best leader rank among all of a partition's brokers.
func (p *partition) bestRankOfAll() int16 { return p.bestRankExcept(none) }

func (s *spreader) markDisplaced(p *partition) {
	if !s.isDisplaced[p.id] {
		s.isDisplaced[p.id] = true
		s.displaced = append(s.displaced, p)
	}
}

// updateCosts stores in the flow what the last replica on a broker costs, and what one more would cost.
func (s *spreader) updateCosts(b int16) {
	s.flow.nextUnit[b] = s.marginalCost(s.topic.replicaTotals, b, s.ofTopic[b], s.replicas[b])
	s.flow.lastUnit[b] = s.marginalCost(s.topic.replicaTotals, b, s.ofTopic[b]-1, s.replicas[b]-1)
	s.invalidateHeads(b)
}

// accepts reports whether the partition's replica can move between two brokers. The caller must have
// checked that the rules allow the target's rack and leader rank. If only disk space prevents the move,
// accepts also sets the topic's lackedSpace.
func (s *spreader) accepts(p *partition, from, to int16) bool {
	if !p.canAdd(to) {
		return false
	}
	if s.disks[to].Disk != nil && !s.hasSpace(p, from, to, s.fitsAt()) {
		s.topic.lackedSpace = true
		return false
	}
	return true
}

// fitsAt returns when a replica of the topic must fit on its disk.
//
// With EvenReplicas, it must fit only after all moves. The order of the moves keeps the disks from filling up before
// then. If it had to fit at the peak, some moves would be left out, and a second plan would still find work to do.
func (s *spreader) fitsAt() moment {
	if s.topic.mustBeEven {
		return atEnd
	}
	return atPeak
}

// move puts a replica on another broker.
func (s *spreader) move(slot int32, to int16) {
	p := s.partitionAt(slot)
	from := s.brokerOf[slot]
	s.assign(p, int(slot-p.firstSlot), to)
	s.ofTopic[from]--
	s.ofTopic[to]++
	s.updateCosts(from)
	s.updateCosts(to)
	hasLeaderPreference := s.topic.ranks != nil
	if s.rackOf[from] != s.rackOf[to] || hasLeaderPreference {
		// The partition's other replicas may now be allowed in other groups, so they are queued again
		// too.
		s.enqueueAll(p)
	} else {
		s.enqueue(p, slot)
	}
	if p.wasOn(from) {
		s.markDisplaced(p)
	}
}

// isLegal reports whether the partition of a slot still meets its placement rules.
func (s *spreader) isLegal(slot int32) bool {
	p := s.partitionAt(slot)
	for i, b := range p.brokers {
		if has(p.brokers[:i], b) {
			return false
		}
	}
	s.countByDomain(p, s.inDomain)
	for domain, bound := range p.bounds {
		if !bound.Allows(s.inDomain[domain]) {
			return false
		}
	}
	keepsSuitableLeader := p.bestRankOfAll() <= p.neededRank // A lower rank is better.
	return keepsSuitableLeader
}

// relaxArcs offers each broker the cheapest replica that it can take, as an arc of the flow. Most
// brokers of a group can take the same replica, so it is looked up once per group.
func (s *spreader) relaxArcs() {
	// A cached head could be a slot that the flow has blocked since.
	if len(s.flow.blocked) != s.blockedSeen {
		s.blockedSeen = len(s.flow.blocked)
		for _, b := range s.flow.nodes {
			s.invalidateHeads(b)
		}
	}
	for g := range s.topic.groups {
		sources, from := s.findSources(g)
		if from == none {
			continue
		}
		cheapest := s.head(g, from)
		p := s.partitionAt(cheapest.slot)
		for _, to := range s.topic.groups[g].brokers {
			if !s.flow.shortensPath(from, to, &cheapest.cost) {
				continue // If the cheapest arc into the group does not help this broker, no other arc does.
			}
			if s.accepts(p, from, to) {
				s.flow.relax(from, to, cheapest.slot, &cheapest.cost)
			} else {
				s.relaxArcsTo(g, sources, to)
			}
		}
	}
	if s.returnBudget > 0 {
		s.returnBudget -= len(s.displaced)
		for _, p := range s.displaced {
			s.relaxReturnArcs(p)
		}
	}
}

// findSources returns all brokers that can give a replica to group g, and the cheapest of them. A broker's cost is
// that of the path to it, plus that of the head of its queue. If there is no such broker, cheapest is none.
// The list is valid until the next call.
func (s *spreader) findSources(g int) (all []int16, cheapest int16) {
	cheapest = none
	var least cost
	s.sources = s.sources[:0]
	for _, from := range s.flow.nodes {
		c := s.head(g, from)
		if c.slot == none {
			continue
		}
		s.sources = append(s.sources, from)
		pathCost := s.flow.pathCost(from)
		if cheapest == none || pathCost.plusLess(&c.cost, &least) {
			cheapest = from
			least = pathCost.plus(&c.cost)
		}
	}
	return s.sources, cheapest
}

// relaxArcsTo is the slow path of relaxArcs, for a broker that cannot take its group's cheapest
// replica. From each of the sources, it offers the cheapest replica that this broker can take.
func (s *spreader) relaxArcsTo(g int, sources []int16, to int16) {
	// A copy must fit on the target's disk, and must not leave that disk under more pressure than the source's disk.
	// If even the smallest partition fails this test, all partitions do, so the source is skipped.
	leastTargetPressure := s.pressureWith(s.smallest, to, s.fitsAt())
	for _, from := range sources {
		if !s.disks[from].canGiveTo(leastTargetPressure) {
			s.topic.lackedSpace = true
			continue
		}
		head := s.head(g, from)
		if from == to || !s.flow.shortensPath(from, to, &head.cost) {
			continue
		}
		slot := head.slot
		if !s.accepts(s.partitionAt(slot), from, to) {
			slot = s.scanQueue(g, from, to)
		}
		if slot != none {
			arcCost := s.partitionAt(slot).moveCost(from)
			s.flow.relax(from, to, slot, &arcCost)
		}
	}
}

// relaxReturnArcs offers the replicas of a partition to the old brokers that it has left. Such a
// return can save a copy. The cost of the arc ignores the saved bytes, because counting them makes
// the search too slow in large clusters.
func (s *spreader) relaxReturnArcs(p *partition) {
	for _, to := range p.Replicas {
		if !p.canAdd(to) {
			continue
		}
		for i, from := range p.brokers {
			slot := p.firstSlot + int32(i)
			mustStay := !p.allows(from) || s.flow.blocked[slot]
			if mustStay || !s.canMove(p, from, to) || !s.accepts(p, from, to) {
				continue
			}
			arcCost := cost{changeCount: -1} // The replica returns to an old broker, which saves its copy.
			if p.wasOn(from) {
				// One old replica stays in place of another, which saves no copy.
				arcCost = cost{disruption: p.disruption(from) - p.disruption(to)}
			}
			s.flow.relax(from, to, slot, &arcCost)
		}
	}
}
