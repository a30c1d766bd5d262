package placement

import "slices"

// Solve places the replicas of a problem and chooses their preferred leaders. It does not
// change the problem. A topic whose rules cannot be met gets an [Infeasible], and the others are
// still placed.
func Solve(in *Problem) *Solution {
	m := newModel(in)
	m.placeReplicas()
	m, unrepaired := m.rationRepairs()
	m.completeRules()
	// The bound describes what the rules need, so it is computed before balancing adds its own copies.
	out := &Solution{Topics: make([]TopicSolution, len(in.Topics)), CopiesBound: m.copiesBound()}
	var finalLists []int16 // The replica lists of all partitions, one after the other.
	if in.Balance != nil {
		out.Balance, finalLists = m.balance() // Balancing also ends with orderFollowers.
	} else {
		finalLists = m.orderFollowers()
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
		list := p.slotsIn(finalLists)
		out.Topics[p.topic.index].add(p, list)
		out.countForcedLeaderMove(m, p, list)
	}
	out.addSpared(m)
	return out
}

// followRules is the first stage: it meets the rules of each topic with the fewest copies. The
// package comment explains its steps with an example. Solve also rations the repairs between its two halves.
func (m *model) followRules() {
	m.placeReplicas()
	m.completeRules()
}

// completeRules chooses the leaders, and notes how many copies the rules need.
func (m *model) completeRules() {
	m.chooseLeaders()
	for i := range m.partitions {
		p := &m.partitions[i]
		p.ruleCopies = int16(p.copies())
	}
}

// placeReplicas gives every replica a broker, even if its disk lacks the space.
func (m *model) placeReplicas() {
	m.keepReplicas()
	m.fillMissingReplicas()
	s := newSpreader(m)
	for i := range m.topics {
		s.spread(&m.topics[i])
	}
	m.levelReplicas()
	s.useReleasedSpace() // Moves of later topics may have freed space that earlier topics lacked.
}

// appendOrdered appends the partition's new replica list to out, which must be empty. A pinned partition gets its Pin.
// In other lists, the preferred leader comes first, if one is chosen. The replicas that stay follow in their old order,
// and the new replicas come last. orderFollowers can change the order of the followers later.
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

// add records a partition's final replica list. If a promotion or the Balance has changed the list, add also records
// that reason.
func (s *TopicSolution) add(p *partition, list []int16) {
	s.Replicas[p.id] = list
	if p.changesOnlyForPromotion() {
		s.Promoted = append(s.Promoted, p.id)
		return
	}
	forFailover := p.changesOnlyForFailover(list)
	if forFailover || p.changesForBalance() {
		if s.Balanced == nil {
			s.Balanced = map[int32]Balanced{}
		}
		s.Balanced[p.id] = Balanced{Serves: p.balancedFor, Copies: p.balanceCopies(), Failover: forFailover}
	}
}

// changesOnlyForPromotion reports whether the list changes only to move a Promoted broker forward. For example,
// [1 2 3] becomes [3 1 2] because broker 3 is Promoted.
func (p *partition) changesOnlyForPromotion() bool {
	return p.promotes && !p.rebalanced && p.keepsBrokers()
}

// changesOnlyForFailover reports whether the final list only has another order of followers, as when [1 2 3] becomes
// [1 3 2]. Apart from a pin or a promotion, the only reason for that is a more even load after a broker fails. The
// caller must rule out a promotion.
func (p *partition) changesOnlyForFailover(list []int16) bool {
	return !p.pinned && p.keepsBrokersAndLeader() && !slices.Equal(list, p.Replicas)
}

// changesForBalance reports whether balancing has given the partition other brokers or another preferred leader. The
// field rebalanced does not prove that, because the partition may have ended where it was before the plan.
func (p *partition) changesForBalance() bool { return p.rebalanced && !p.keepsBrokersAndLeader() }

// countForcedLeaderMove counts the leader change of a partition's final list, if no plan can avoid it.
//
// Apply elects the preferred leader of every list that changes. For example, broker 2 leads a partition on [1 2 3]. If
// the list becomes [1 3 2], the leader changes to broker 1. If the list stays as it is, no leader change is counted.
func (s *Solution) countForcedLeaderMove(m *model, p *partition, list []int16) {
	if p.isNew() || slices.Equal(list, p.Replicas) {
		return
	}
	const exceptNoBroker = none
	leaderNow, leaderAfterPlan := p.Leader, m.firstAlive(list, exceptNoBroker)
	if leaderAfterPlan == leaderNow {
		return
	}
	isForced := leaderNow != none && (p.pinned || !p.allows(leaderNow))
	if isForced {
		s.LeaderMovesBound++
	}
}
