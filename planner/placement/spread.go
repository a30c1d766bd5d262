package placement

import (
	"slices"
)

// spreader spreads the replicas of one topic after the other evenly over their brokers. It is a
// flowNetwork whose units are slots. Without EvenReplicas, it moves only replicas that are copied or
// new anyway.
type spreader struct {
	*model
	flow        *flow
	topic       *topic
	ofTopic     []int32 // the number of the topic's replicas on each broker
	inDomain    []int16 // the number of one partition's replicas in each domain
	queues      []queue // the replicas that each broker could give to each group
	blockedSeen int     // how many units were blocked when the heads of the queues were found

	displaced    []*partition // the partitions that have left a broker and could return to it
	isDisplaced  []bool       // whether each partition of the topic is in displaced
	returnBudget int          // how many more displaced partitions can be tested for a return
}

func newSpreader(m *model) *spreader {
	return &spreader{model: m, flow: newFlow(len(m.Brokers)), ofTopic: make([]int32, len(m.Brokers)), inDomain: make([]int16, m.domains.Len())}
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
	isSimple := len(s.displaced) == 0 && s.hasOneReplicaPerRack(t)
	byMoves := s.moveGreedily()
	if isSimple && !t.lackedSpace {
		return byMoves // Any broker of a rack can take any of its replicas, so no path gains more.
	}
	s.returnBudget = 0
	byPaths := s.flow.optimize(s)
	s.returnBudget = maxReturnTests
	byReturns := s.flow.optimize(s)
	return byMoves || byPaths || byReturns
}

// useReleasedSpace spreads topics again that lacked disk space, since later topics can have
// released some. Otherwise a second plan would find more to do.
func (s *spreader) useReleasedSpace() {
	const maxPasses = 10
	for range maxPasses {
		moved := false
		for i := range s.topics {
			if t := &s.topics[i]; t.mustBeEven && t.lackedSpace && s.spread(t) {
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
func (m *model) hasOneReplicaPerRack(t *topic) bool {
	isLoose := func(b Bound) bool { return b.Min != b.Max || b.Max > 1 }
	for i := range t.partitions {
		p := &t.partitions[i]
		if len(p.Lost) > 0 || (p.bounds != nil && slices.ContainsFunc(p.bounds[:m.rackCount], isLoose)) {
			return false
		}
	}
	return t.ranks == nil
}

// prepare sets up the costs and the queues for a topic.
func (s *spreader) prepare(t *topic) {
	s.topic = t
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
			continue // It is already on all eligible brokers.
		}
		s.enqueueAll(p)
		if t.mustBeEven && slices.ContainsFunc(p.Replicas, p.canAdd) {
			s.markDisplaced(p)
		}
	}
}

// rankToKeep returns the leader rank that one replica must still have after spreading.
// EvenReplicas takes precedence over a leader preference that is not required.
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
	s.flow.nextUnit[b] = s.marginalCost(s.topic.replicaTotals, b, s.ofTopic[b], s.replicas[b])
	s.flow.lastUnit[b] = s.marginalCost(s.topic.replicaTotals, b, s.ofTopic[b]-1, s.replicas[b]-1)
	s.invalidateHeads(b)
}

// accepts reports whether a broker can take a replica. The caller has checked that the rules allow
// the broker's group. With EvenReplicas, only the disk space after the plan counts, and the order of
// the moves must handle the peak. Otherwise a second plan would find more to move.
func (s *spreader) accepts(p *partition, from, to int16) bool {
	if !p.canAdd(to) {
		return false
	}
	when := atPeak
	if s.topic.mustBeEven {
		when = atEnd
	}
	if s.disks[to].Disk != nil && !s.hasSpace(p, from, to, when) {
		s.topic.lackedSpace = true
		return false
	}
	return true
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
	if s.rackOf[from] != s.rackOf[to] || s.topic.ranks != nil {
		s.enqueueAll(p) // Its other replicas may now be allowed in other groups.
	} else {
		s.enqueue(p, slot)
	}
	if p.wasOn(from) {
		s.markDisplaced(p)
	}
}

// legal reports whether the replica's partition still meets its placement rules.
func (s *spreader) legal(slot int32) bool {
	p := s.partitionAt(slot)
	for i, b := range p.brokers {
		if has(p.brokers[:i], b) {
			return false
		}
	}
	s.countByDomain(p, s.inDomain)
	return slices.EqualFunc(p.bounds, s.inDomain, Bound.Allows) && p.bestRank(none) <= p.neededRank
}

// prefers favours brokers that share few partitions with the partition's other brokers.
func (s *spreader) prefers(slot int32, a, b int16) bool {
	return s.shared.sharesFewer(a, b, s.partitionAt(slot).brokers)
}

// relaxArcs offers each broker the cheapest replica that it can take. Most brokers of a group
// can take the same one, so that is found once per group.
func (s *spreader) relaxArcs() {
	if len(s.flow.blocked) != s.blockedSeen {
		s.blockedSeen = len(s.flow.blocked)
		for _, b := range s.flow.nodes {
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
			case !s.flow.pathCost(from).plusLess(&c.cost, s.flow.pathCost(to)): // No arc is cheap enough.
			case s.accepts(p, from, to):
				s.flow.relax(from, to, c.slot, &c.cost)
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
	var least cost
	for _, from := range s.flow.nodes {
		c := s.head(g, from)
		pathCost := s.flow.pathCost(from)
		if c.slot != none && (best == none || pathCost.plusLess(&c.cost, &least)) {
			best = from
			least = pathCost.plus(&c.cost)
		}
	}
	return best
}

// relaxArcsTo offers a broker the cheapest replica of each other broker that it can take.
func (s *spreader) relaxArcsTo(g int, to int16) {
	for _, from := range s.flow.nodes {
		slot := s.head(g, from).slot
		if slot == none || from == to {
			continue
		}
		if !s.accepts(s.partitionAt(slot), from, to) {
			slot = s.scanQueue(g, from, to)
		}
		if slot != none {
			arcCost := s.partitionAt(slot).moveCost(from)
			s.flow.relax(from, to, slot, &arcCost)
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
			if !p.allows(from) || s.flow.blocked[slot] || !s.canMove(p, from, to) || !s.accepts(p, from, to) {
				continue
			}
			arcCost := cost{changeCount: -1}
			if p.wasOn(from) {
				arcCost = cost{disruption: p.disruption(from) - p.disruption(to)}
			}
			s.flow.relax(from, to, slot, &arcCost)
		}
	}
}
