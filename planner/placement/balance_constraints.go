package placement

import (
	"math"
	"slices"
)

// isAllowed reports whether the partition's rules, the budget and the disks allow a step.
func (b *balancer) isAllowed(s step) bool {
	if b.onlyFree || !s.Movable {
		addsElection := s.movesLeader() && s.leader == s.oldLeader
		if addsElection || s.wasOn(s.from) {
			return false
		}
	}
	if !b.followsLeaderPreference(s) {
		return false
	}
	if !s.movesReplica() {
		return true
	}
	keepsLaggingReplica := has(s.OutOfISR, s.to)
	mustStay := !s.allows(s.from) // see isExempt
	if keepsLaggingReplica || mustStay {
		return false
	}
	if !b.canMove(s.partition, s.from, s.to) || !b.isAffordable(s) {
		return false
	}
	if !b.hasRoom(s.partition, s.from, s.to, atPeak) {
		b.lackedRoom[s.to] = true
		return false
	}
	return true
}

// isAffordable reports whether a move fits in the budget. A copy of unknown size fits only if
// there is no limit.
func (b *balancer) isAffordable(s step) bool {
	if s.addedCopies() <= 0 {
		return true
	}
	if s.Size < 0 {
		return b.Balance.MaxCopy == math.MaxInt64
	}
	return b.Balance.MaxCopy > 0 && s.addedBytes() <= b.budget-b.spent
}

// followsLeaderPreference reports whether the leader after a step ranks no worse than the one
// before it, or than any other replica.
func (b *balancer) followsLeaderPreference(s step) bool {
	rank := b.leaderRank(s.topic, s.newLeader)
	ranksBetter := func(broker int16) bool { return b.leaderRank(s.topic, broker) < rank }
	if s.movesReplica() && ranksBetter(s.to) {
		return false
	}
	if !s.movesLeader() {
		return true
	}
	canLead := s.canBecomeLeader(s.newLeader) && !b.Brokers[s.newLeader].NoLeaders
	return canLead && !slices.ContainsFunc(s.brokers, ranksBetter)
}

// topicSpread counts the replicas and the leaders of one topic by broker.
type topicSpread struct {
	replicas  []int32
	leaders   []int32
	perWeight float64 // replicas per unit of weight, if they are spread evenly
}

// spreadOf returns the counts of a topic. take keeps them up to date.
func (b *balancer) spreadOf(t *topic) *topicSpread {
	if b.spreads[t.index] == nil {
		s := &topicSpread{replicas: make([]int32, len(b.Brokers)), leaders: make([]int32, len(b.Brokers))}
		t.countReplicas(s.replicas)
		t.countLeaders(s.leaders)
		var replicas, weight float64
		for _, broker := range t.Eligible {
			replicas += float64(s.replicas[broker])
			weight += b.weight(broker)
		}
		s.perWeight = replicas / max(1, weight)
		b.spreads[t.index] = s
	}
	return b.spreads[t.index]
}

// keepsReplicasSpread reports whether a step leaves the topic's replicas spread well enough. With
// EvenReplicas, and for new partitions, whose load is yet to come, the skew must not grow.
// Otherwise a broker must not end far above its share: an idle topic is cheap to move, and
// would pile up on a new broker.
func (b *balancer) keepsReplicasSpread(s step) bool {
	if !s.movesReplica() {
		return true
	}
	spread := b.spreadOf(s.topic)
	if b.skewChange(spread.replicas, s.from, s.to) <= 0 {
		return true
	}
	if s.topic.EvenReplicas || s.isNew() {
		return false
	}
	byWeight := spread.perWeight * b.weight(s.to)
	byCapacity := b.gauges[s.to][DiskUse].fraction * float64(len(s.topic.partitions)*len(s.brokers))
	return s.wasOn(s.to) || float64(spread.replicas[s.to]) <= b.maxConcentration*max(byWeight, byCapacity)
}

// concentrationLimit returns how many times its share of a topic a broker can get, plus one replica.
// Unequal disks need up to twice as much freedom: small ones must specialize in topics with
// much traffic and little data.
func (b *balancer) concentrationLimit() float64 {
	const usual = 1.5
	var perWeight []float64
	for _, broker := range b.usable {
		if fraction := b.gauges[broker][DiskUse].fraction; fraction > 0 {
			perWeight = append(perWeight, fraction/b.weight(broker))
		}
	}
	if len(perWeight) == 0 || !slices.Contains(b.Balance.Measures, NetworkIn) {
		return usual
	}
	return usual * min(2, slices.Max(perWeight)/slices.Min(perWeight))
}

// keepsLeadersSpread is like keepsReplicasSpread for preferred leaders, which cannot pile up
// beyond the replicas.
func (b *balancer) keepsLeadersSpread(s step) bool {
	mustStayEven := s.topic.EvenLeaders || s.isNew()
	if !s.movesLeader() || !mustStayEven {
		return true
	}
	return b.skewChange(b.spreadOf(s.topic).leaders, s.leader, s.newLeader) <= 0
}
