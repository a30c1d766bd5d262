package placement

import "slices"

// Solve places the replicas of a problem and chooses their preferred leaders. It does not
// change the problem. A topic whose rules cannot be met gets an [Infeasible], and the others are
// still placed.
func Solve(in *Problem) *Solution {
	m := newModel(in)
	m.followRules()
	out := &Solution{Topics: make([]TopicSolution, len(in.Topics)), CopiesBound: m.copiesBound()}
	unrepaired := m.repairsWithoutSpace()
	var finalBrokers []int16 // The final replica lists of all partitions, one after the other.
	if in.Balance != nil {
		out.Balance, finalBrokers = m.balance()
	} else {
		finalBrokers = m.orderFollowers()
	}
	for i := range m.topics {
		t := &m.topics[i]
		out.Topics[i] = TopicSolution{
			Replicas:   make([][]int16, len(t.partitions)),
			Infeasible: t.infeasible,
			Unrepaired: unrepaired[i],
			NoSpace:    m.brokersWithoutSpace(t),
		}
	}
	for i := range m.partitions {
		p := &m.partitions[i]
		list := p.slotsIn(finalBrokers)
		out.Topics[p.topic.index].add(p, list)
		out.count(m, p, list)
	}
	out.addSpared(m)
	return out
}

// followRules is the first stage: it meets the rules of each topic with the fewest copies. The
// package comment explains its steps with an example.
func (m *model) followRules() {
	m.keepReplicas()
	m.fillMissingReplicas()
	s := newSpreader(m)
	for i := range m.topics {
		s.spread(&m.topics[i])
	}
	m.levelReplicas()
	s.useReleasedSpace()
	m.chooseLeaders()
	for i := range m.partitions {
		p := &m.partitions[i]
		p.ruleCopies = int16(p.copies())
	}
}

// appendOrdered appends the partition's new replica list to the given slice, which must be empty. The
// preferred leader comes first. The replicas that stay follow in their old order, and the new replicas
// come last.
func (p *partition) appendOrdered(out []int16) []int16 {
	if p.pinned {
		return append(out, p.Pin...)
	}
	if p.keepsBrokersAndLeader() {
		return append(out, p.Replicas...)
	}
	oldBrokers, newBrokers := p.Replicas, p.brokers
	if has(newBrokers, p.leader) {
		out = append(out, p.leader)
	}
	for _, b := range oldBrokers {
		stays := has(newBrokers, b)
		if stays && !has(out, b) {
			out = append(out, b)
		}
	}
	for _, b := range newBrokers {
		if !has(out, b) {
			out = append(out, b)
		}
	}
	return out
}

// slotsIn returns the partition's part of an array that has one entry per slot. It returns nil if
// the partition has no replicas.
func (p *partition) slotsIn(bySlot []int16) []int16 {
	if len(p.brokers) == 0 {
		return nil
	}
	first := int(p.firstSlot)
	end := first + len(p.brokers)
	return bySlot[first:end:end]
}

// keepsBrokers reports whether a partition stays on the same brokers.
func (p *partition) keepsBrokers() bool { return len(p.Replicas) == len(p.brokers) && p.copies() == 0 }

// keepsBrokersAndLeader reports whether a partition keeps its brokers and its preferred leader.
func (p *partition) keepsBrokersAndLeader() bool {
	return p.keepsBrokers() && (p.leader == none || p.leader == p.Replicas[0])
}

// add records the result for a partition.
func (s *TopicSolution) add(p *partition, list []int16) {
	s.Replicas[p.id] = list
	onlyPromotes := p.promotes && !p.balanced && p.keepsBrokers()
	if onlyPromotes {
		s.Promoted = append(s.Promoted, p.id)
		return
	}
	// Followers are reordered for a more even load after a failover.
	onlyReordersFollowers := !p.pinned && p.keepsBrokersAndLeader() && !slices.Equal(list, p.Replicas)
	changedForBalance := p.balanced && !p.keepsBrokersAndLeader()
	if onlyReordersFollowers || changedForBalance {
		if s.Balanced == nil {
			s.Balanced = map[int32]Balanced{}
		}
		s.Balanced[p.id] = Balanced{Serves: p.balancedFor, Copies: p.balanceCopies(), Failover: onlyReordersFollowers}
	}
}

// count adds the copies and the leader change that a partition's new list causes to the solution's
// totals.
func (s *Solution) count(m *model, p *partition, list []int16) {
	if p.isNew() || slices.Equal(list, p.Replicas) {
		return
	}
	s.Copies += p.copies()
	if newLeader := m.firstAlive(list, none); newLeader == p.Leader {
		return
	}
	s.LeaderMoves++
	isForced := p.Leader != none && (p.pinned || !p.allows(p.Leader))
	if isForced {
		s.LeaderMovesBound++
	}
}
