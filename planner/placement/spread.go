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
//   - An old broker of a partition is one that has a replica before the plan. A return is a move to an old broker.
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
	// blockedSeen is the size of flow.blocked at the last call of invalidateHeadsIfBlockedChanged.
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
	// returnTestsLeft limits the search for returns. Each test of a displaced partition uses up one. While it is
	// 0 or less, the flow is offered no returns.
	returnTestsLeft int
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
	isSimple := s.isSimpleCase() // Ask now, because the greedy moves add to s.displaced.
	movedGreedily := s.moveGreedily()
	// A move that fails for lack of disk space sets lackedSpace. The brokers of a rack are then not interchangeable,
	// so a path of several moves may still help.
	if isSimple && !t.lackedSpace {
		return movedGreedily
	}
	s.returnTestsLeft = 0 // The second phase allows no returns.
	movedByPaths := s.flow.optimize(s)
	s.returnTestsLeft = maxReturnTests
	movedByReturns := s.flow.optimize(s)
	return movedGreedily || movedByPaths || movedByReturns
}

// isSimpleCase reports whether greedy moves alone give the best result for the prepared topic, provided that the disks
// have space. That takes two conditions:
//   - No partition is displaced. Greedy moves do not know that a return saves a copy.
//   - The brokers of a rack are interchangeable, so a replica can go straight to the emptiest broker of its rack.
func (s *spreader) isSimpleCase() bool {
	return len(s.displaced) == 0 && s.hasOnlyExactRackRules(s.topic)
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
			if s.spread(t) {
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
		if hasChoice && !p.preplaced {
			return true
		}
	}
	return false
}

// hasOnlyExactRackRules reports whether the rules require exactly 0 or exactly 1 replica of a partition in each
// rack, and nothing else. An example is 3 replicas that must be in 3 racks, in a cluster that has only these racks.
// A replica can then move only within its rack.
func (m *model) hasOnlyExactRackRules(t *topic) bool {
	allowsChoiceOrSeveral := func(b Bound) bool { return b.Min != b.Max || b.Max > 1 }
	for i := range t.partitions {
		p := &t.partitions[i]
		if len(p.Lost) > 0 || p.Urgent {
			return false // Such a partition may not be allowed on all eligible brokers.
		}
		if p.bounds == nil {
			continue // The partition cannot move.
		}
		rackBounds := p.bounds[:m.rackCount] // The bounds of the sites follow those of the racks.
		if slices.ContainsFunc(rackBounds, allowsChoiceOrSeveral) {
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
		if p.preplaced {
			continue
		}
		p.neededRank = p.rankToKeep()
		if !slices.ContainsFunc(t.Eligible, p.canAdd) {
			// The partition is already on all eligible brokers, so none of its replicas can move.
			continue
		}
		isSmallestSoFar := s.smallest == nil || p.Size < s.smallest.Size
		hasMovableReplica := t.mustBeEven || p.arrivals() > 0
		if isSmallestSoFar && hasMovableReplica {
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

// updateCosts stores in the flow what one more replica on a broker would cost, and what its last replica costs. It
// also drops the cached heads of the broker's queues, which depend on these costs.
func (s *spreader) updateCosts(b int16) {
	ofTopic, ofAllTopics := s.ofTopic[b], s.replicas[b]
	s.flow.nextUnit[b] = s.marginalCost(s.topic.replicaTotals, b, ofTopic, ofAllTopics)
	s.flow.lastUnit[b] = s.marginalCost(s.topic.replicaTotals, b, ofTopic-1, ofAllTopics-1)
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
	return s.meetsRules(s.partitionAt(slot), s.inDomain)
}

// relaxArcs offers each broker the cheapest replica that it can take, as an arc of the flow. Most
// brokers of a group can take the same replica, so it is looked up once per group.
func (s *spreader) relaxArcs() {
	s.invalidateHeadsIfBlockedChanged()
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
	if s.returnTestsLeft > 0 {
		s.returnTestsLeft -= len(s.displaced)
		for _, p := range s.displaced {
			s.relaxReturnArcs(p)
		}
	}
}

// invalidateHeadsIfBlockedChanged drops all cached heads if flow.blocked has changed. A head must be the cheapest slot
// of its queue that is not blocked.
//
// Comparing sizes is enough. Between two searches, the flow either adds a slot to that set or empties the set.
func (s *spreader) invalidateHeadsIfBlockedChanged() {
	if len(s.flow.blocked) == s.blockedSeen {
		return
	}
	s.blockedSeen = len(s.flow.blocked)
	for _, b := range s.flow.nodes {
		s.invalidateHeads(b)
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
//
// Scanning a queue is slow, so a source is skipped if disk space rules out every copy from it. A copy must fit on the
// target's disk, and must not leave that disk fuller than the source's disk. The type pressure grades both conditions.
// If even the topic's smallest partition fails them, so do all larger ones.
func (s *spreader) relaxArcsTo(g int, sources []int16, to int16) {
	targetWithSmallestCopy := s.pressureWith(s.smallest, to, s.fitsAt())
	for _, from := range sources {
		if !s.disks[from].canGiveTo(targetWithSmallestCopy) {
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

// relaxReturnArcs offers the replicas of a partition to the old brokers that it has left.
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
			arcCost := p.returnCost(from, to)
			s.flow.relax(from, to, slot, &arcCost)
		}
	}
}

// returnCost returns the cost of moving a replica to an old broker that the partition has left. Say the partition
// was on [1 2 3], and is now placed on [4 2 3]. There are two kinds of return to broker 1:
//   - From 4, giving [1 2 3]. That saves the copy to 4. The cost ignores the saved bytes, because counting them makes
//     the search too slow in large clusters.
//   - From 2, giving [4 1 3]. The copy to 4 is still needed, but the plan now removes the replica on 2 instead of the
//     one on 1. So the cost is the disruption of removing 2, minus that of removing 1.
func (p *partition) returnCost(from, to int16) cost {
	if savesCopy := !p.wasOn(from); savesCopy {
		return cost{changeCount: -1}
	}
	return cost{disruption: p.disruption(from) - p.disruption(to)}
}
