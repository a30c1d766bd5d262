package placement

import (
	"slices"

	"ballast/planner/placement/internal/mincost"
)

// spreader spreads the replicas of one topic after the other evenly over their brokers. It is a
// mincost.Network whose units are slots. Without EvenReplicas, it moves only replicas that are copied or
// new anyway.
type spreader struct {
	*model
	flow        *mincost.Flow
	topic       *topic
	ofTopic     []int32 // by broker: replicas of the topic
	inRack      []int16 // by rack: replicas of one partition
	queues      []queue // by group and broker: replicas that the broker could give to the group
	blockedSeen int     // how many units were blocked when the heads of the queues were found

	displaced    []*partition // have left a broker that they could return to
	isDisplaced  []bool       // by partition of the topic
	returnBudget int          // how many more of displaced are tested for a return
}

func newSpreader(m *model) *spreader {
	return &spreader{model: m, flow: mincost.NewFlow(len(m.Brokers)), ofTopic: make([]int32, len(m.Brokers)), inRack: make([]int16, m.rackCount)}
}

// maxReturnTests bounds the search for replicas that can return, per topic. It is enough for
// the fewest copies if racks are equal, and for small clusters.
const maxReturnTests = 2_000_000

// spread spreads a topic, and reports whether a replica moved. Single moves do most of the
// work, and augmenting paths finish it. Arcs that return a replica to its old broker save copies,
// but are slow to find, so they join last.
func (s *spreader) spread(t *topic) bool {
	if !t.hasReplicasToSpread() {
		return false
	}
	s.prepare(t)
	isSimple := len(s.displaced) == 0 && t.hasOneReplicaPerRack()
	byMoves := s.moveGreedily()
	if isSimple && !t.lackedRoom {
		return byMoves // any broker of a rack can take any of its replicas, so no path gains more
	}
	s.returnBudget = 0
	byPaths := s.flow.Optimize(s)
	s.returnBudget = maxReturnTests
	byReturns := s.flow.Optimize(s)
	return byMoves || byPaths || byReturns
}

// useReleasedSpace spreads topics again that lacked disk space, since later topics can have
// released some. Otherwise a second plan would find more to do.
func (s *spreader) useReleasedSpace() {
	const maxPasses = 10
	for range maxPasses {
		moved := false
		for i := range s.topics {
			if t := &s.topics[i]; t.mustBeEven && t.lackedRoom && s.spread(t) {
				moved = true
			}
		}
		if !moved {
			return
		}
	}
}

// hasReplicasToSpread reports whether the first stage has any choice for the topic.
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

// hasOneReplicaPerRack reports whether the rules tie each replica to a different rack, and to nothing else.
func (t *topic) hasOneReplicaPerRack() bool {
	isLoose := func(b Bound) bool { return b.Lo != b.Hi || b.Hi > 1 }
	for i := range t.partitions {
		if p := &t.partitions[i]; len(p.Lost) > 0 || slices.ContainsFunc(p.bounds, isLoose) {
			return false
		}
	}
	return t.ranks == nil
}

// prepare sets up the costs and the queues for a topic.
func (s *spreader) prepare(t *topic) {
	s.topic = t
	s.flow.Nodes = t.Eligible
	s.flow.Blocked = nil
	s.displaced = s.displaced[:0]
	s.isDisplaced = make([]bool, len(t.partitions))
	s.resetQueues()
	t.countReplicas(s.ofTopic)
	for _, b := range s.flow.Nodes {
		s.updateCosts(b)
	}
	for i := range t.partitions {
		p := &t.partitions[i]
		if p.fixed {
			continue
		}
		p.neededRank = p.rankToKeep()
		if !slices.ContainsFunc(t.Eligible, p.canAdd) {
			continue // it is on all of its brokers
		}
		s.enqueueAll(p)
		if t.mustBeEven && slices.ContainsFunc(p.Replicas, p.canAdd) {
			s.markDisplaced(p)
		}
	}
}

// rankToKeep returns the leader rank that one replica must still have after spreading.
// EvenReplicas goes before a leader preference that is not required.
func (p *partition) rankToKeep() int16 {
	switch t := p.topic; {
	case t.ranks == nil:
		return anyRank
	case !t.mustBeEven:
		return p.bestRank(none)
	case t.LeaderRequired:
		return t.LeaderRanks - 1
	}
	return anyRank
}

func (s *spreader) markDisplaced(p *partition) {
	if !s.isDisplaced[p.id] {
		s.isDisplaced[p.id] = true
		s.displaced = append(s.displaced, p)
	}
}

// updateCosts sets what a broker's last replica and one more cost.
func (s *spreader) updateCosts(b int16) {
	s.flow.NextUnit[b] = s.marginalCost(s.topic.replicaQuota, b, s.ofTopic[b], s.replicas[b])
	s.flow.LastUnit[b] = s.marginalCost(s.topic.replicaQuota, b, s.ofTopic[b]-1, s.replicas[b]-1)
	s.invalidateHeads(b)
}

// accepts reports whether a broker of a group that the rules allow can take a replica.
// EvenReplicas looks at the disk space after the plan only, and leaves the peak to the order
// of the moves. Otherwise a second plan would continue the work.
func (s *spreader) accepts(p *partition, from, to int16) bool {
	if !p.canAdd(to) {
		return false
	}
	when := atPeak
	if s.topic.mustBeEven {
		when = atEnd
	}
	if s.disks[to].Disk != nil && !s.hasRoom(p, from, to, when) {
		s.topic.lackedRoom = true
		return false
	}
	return true
}

// Move puts a replica on another broker.
func (s *spreader) Move(slot int32, to int16) {
	p := s.partitionAt(slot)
	from := s.brokerOf[slot]
	s.assign(p, int(slot-p.firstSlot), to)
	s.ofTopic[from]--
	s.ofTopic[to]++
	s.updateCosts(from)
	s.updateCosts(to)
	if s.rackOf[from] != s.rackOf[to] || s.topic.ranks != nil {
		s.enqueueAll(p) // its other replicas can now go to other groups
	} else {
		s.enqueue(p, slot)
	}
	if p.wasOn(from) {
		s.markDisplaced(p)
	}
}

// Legal reports whether the replica's partition still meets its placement rules.
func (s *spreader) Legal(slot int32) bool {
	p := s.partitionAt(slot)
	for i, b := range p.brokers {
		if has(p.brokers[:i], b) {
			return false
		}
	}
	s.countByRack(p, s.inRack)
	for r, bound := range p.bounds {
		if s.inRack[r] < bound.Lo || s.inRack[r] > bound.Hi {
			return false
		}
	}
	return p.bestRank(none) <= p.neededRank
}

// Prefers favours brokers that share few partitions with the partition's other brokers.
func (s *spreader) Prefers(slot int32, a, b int16) bool {
	return s.shared.sharesFewer(a, b, s.partitionAt(slot).brokers)
}

// RelaxArcs offers each broker the cheapest replica that it can take. Most brokers of a group
// can take the same one, so that is found once per group.
func (s *spreader) RelaxArcs() {
	if len(s.flow.Blocked) != s.blockedSeen {
		s.blockedSeen = len(s.flow.Blocked)
		for _, b := range s.flow.Nodes {
			s.invalidateHeads(b)
		}
	}
	for g := range s.topic.groups {
		from := s.cheapestSource(g)
		if from == none {
			continue
		}
		c := s.head(g, from)
		p := s.partitionAt(c.slot)
		for _, to := range s.topic.groups[g].brokers {
			switch {
			case !s.flow.PathCost(from).PlusLess(&c.cost, s.flow.PathCost(to)): // no arc is cheap enough
			case s.accepts(p, from, to):
				s.flow.Relax(from, to, c.slot, &c.cost)
			default:
				s.relaxArcsTo(g, to)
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

// cheapestSource returns the broker through which a path reaches a group at the lowest cost,
// or none.
func (s *spreader) cheapestSource(g int) int16 {
	best := int16(none)
	var least mincost.Cost
	for _, from := range s.flow.Nodes {
		c := s.head(g, from)
		pathCost := s.flow.PathCost(from)
		if c.slot != none && (best == none || pathCost.PlusLess(&c.cost, &least)) {
			best = from
			least = pathCost.Plus(&c.cost)
		}
	}
	return best
}

// relaxArcsTo offers a broker the cheapest replica of each other broker that it can take.
func (s *spreader) relaxArcsTo(g int, to int16) {
	for _, from := range s.flow.Nodes {
		slot := s.head(g, from).slot
		if slot == none || from == to {
			continue
		}
		if !s.accepts(s.partitionAt(slot), from, to) {
			slot = s.scanQueue(g, from, to)
		}
		if slot != none {
			arcCost := s.partitionAt(slot).moveCost(from)
			s.flow.Relax(from, to, slot, &arcCost)
		}
	}
}

// relaxReturnArcs offers the replicas of a partition to the brokers that it has left. A return
// saves a copy. The bytes that it saves do not count, or large clusters would take long.
func (s *spreader) relaxReturnArcs(p *partition) {
	for _, to := range p.Replicas {
		if !p.canAdd(to) {
			continue
		}
		for i, from := range p.brokers {
			slot := p.firstSlot + int32(i)
			if !p.allows(from) || s.flow.Blocked[slot] || !s.canMove(p, from, to) || !s.accepts(p, from, to) {
				continue
			}
			arcCost := mincost.Cost{changes: -1}
			if p.wasOn(from) {
				arcCost = mincost.Cost{disruption: p.disruption(from) - p.disruption(to)}
			}
			s.flow.Relax(from, to, slot, &arcCost)
		}
	}
}
