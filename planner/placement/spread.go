package placement

import "slices"

// spreader spreads the replicas of one topic after the other evenly over their brokers. It is a
// network whose units are slots. Without EvenReplicas, it moves only replicas that are copied or
// new anyway.
type spreader struct {
	*model
	flow        *flow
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
	return &spreader{model: m, flow: newFlow(len(m.Brokers)), ofTopic: make([]int32, len(m.Brokers)), inRack: make([]int16, m.rackCount)}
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
	byMoves := s.moveGreedily()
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
	s.flow.nextUnit[b] = s.marginalCost(b, s.ofTopic[b], s.replicas[b])
	s.flow.lastUnit[b] = s.marginalCost(b, s.ofTopic[b]-1, s.replicas[b]-1)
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
		s.enqueueAll(p) // its other replicas can now go to other groups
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
	s.countByRack(p, s.inRack)
	for r, bound := range p.bounds {
		if s.inRack[r] < bound.Lo || s.inRack[r] > bound.Hi {
			return false
		}
	}
	return p.bestRank(none) <= p.neededRank
}

// prefers favours brokers that share few partitions with the partition's other brokers.
func (s *spreader) prefers(slot int32, a, b int16) bool {
	return s.shared.sharesFewer(a, b, s.partitionAt(slot).brokers)
}
