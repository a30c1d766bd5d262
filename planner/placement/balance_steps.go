package placement

import (
	"math"
	"slices"
)

// step changes one partition: it moves a replica, changes the preferred leader, or both.
type step struct {
	*item
	from, to  int16 // both none if no replica moves
	newLeader int16 // can be the present one
}

// leaderStep returns the step that only changes the preferred leader.
func (it *item) leaderStep(newLeader int16) step {
	return step{item: it, from: none, to: none, newLeader: newLeader}
}

func (s step) movesReplica() bool { return s.from != none }
func (s step) movesLeader() bool  { return s.newLeader != s.leader }

// addedCopies returns how the step changes the number of copies: by -1, 0 or 1.
func (s step) addedCopies() (n int) {
	if s.wasOn(s.from) {
		n++
	}
	if s.wasOn(s.to) {
		n--
	}
	return n
}

// addedBytes returns how the step changes the bytes that count against the budget.
func (s step) addedBytes() int64 {
	after := max(0, s.copies()+s.addedCopies()-int(s.ruleCopies))
	return int64(after-s.balanceCopies()) * s.bytes()
}

// cost returns what the step adds to the cost of the plan.
func (s step) cost() float64 {
	return float64(s.addedCopies())*s.copyCost + s.leaderCost(s.newLeader) - s.leaderCost(s.leader)
}

// leaderCost returns the cost of ending with this preferred leader.
func (it *item) leaderCost(broker int16) float64 {
	if broker == it.oldLeader {
		return 0
	}
	return it.electionCost
}

// replicaCost returns the cost of ending with a replica on a broker.
func (it *item) replicaCost(broker int16) float64 {
	if has(it.oldBrokers, broker) {
		return 0
	}
	return it.copyCost
}

// Signs say whether a broker gets load or loses it.
const (
	gets  = 1
	loses = -1
)

// replicaPenalty returns how a broker's penalty changes if it gets or loses a replica.
func (b *balancer) replicaPenalty(it *item, broker int16, sign float64) (sum float64) {
	for m := DiskUse; m <= ReplicaCount; m++ {
		sum += b.constraints[broker][m].penaltyChange(sign * it.load[m])
	}
	return sum
}

// leaderDelta returns how cost and penalty change if a broker gets or loses the leadership.
func (b *balancer) leaderDelta(it *item, broker int16, sign float64) float64 {
	sum := sign * it.leaderCost(broker)
	for m := NetworkOut; m <= LeaderCount; m++ {
		sum += b.constraints[broker][m].penaltyChange(sign * it.load[m])
	}
	return sum
}

// ofReplica returns the penalty that the slopes in l predict for a replica with a load.
func (l *loads) ofReplica(load *loads) float64 {
	return l[DiskUse]*load[DiskUse] + l[NetworkIn]*load[NetworkIn] + l[ReplicaCount]
}

// ofLeader is like ofReplica for the leadership.
func (l *loads) ofLeader(load *loads) float64 {
	return l[NetworkOut]*load[NetworkOut] + l[LeaderCount]
}

// canGain reports whether any step of an unchanged item could gain, judging by the slopes. That rules
// out most items without reading their partition, which would be a cache miss.
func (b *balancer) canGain(it *item) bool {
	load := &it.load
	handover := it.electionCost - b.slopes[it.oldLeader].ofLeader(load)
	arrival := it.copyCost + b.lowestSlopes.ofReplica(load) + min(0, handover+b.lowestSlopes.ofLeader(load))
	for _, broker := range it.brokers {
		if slopes := &b.slopes[broker]; arrival < slopes.ofReplica(load) || handover+slopes.ofLeader(load) < 0 {
			return true
		}
	}
	return false
}

// stepFinder looks for the best step of one item. The delta of a step is its cost plus the change
// of penalties, so a negative delta is a gain. Replicas and leaders have separate measures, so their
// deltas add up.
type stepFinder struct {
	*balancer
	it            *item
	best          step
	bestDelta     float64
	handoverDelta float64   // the delta of taking the leadership from the present leader
	leaderDeltas  []float64 // the delta of making each replica the leader
}

// bestStep returns the step of an item that gains most, if any gains.
func (b *balancer) bestStep(it *item) (step, bool) {
	f := stepFinder{balancer: b, it: it, bestDelta: -roundingError, handoverDelta: b.leaderDelta(it, it.leader, loses)}
	f.leaderDeltas = slices.Grow(b.scratch[:0], len(it.brokers))[:len(it.brokers)]
	b.scratch = f.leaderDeltas
	for i, broker := range it.brokers {
		f.leaderDeltas[i] = 0
		if broker != it.leader {
			f.leaderDeltas[i] = f.handoverDelta + b.leaderDelta(it, broker, gets)
			f.consider(it.leaderStep(broker), f.leaderDeltas[i])
		}
	}
	for _, from := range it.brokers {
		f.considerMovesFrom(from)
	}
	return f.best, f.best.item != nil
}

// consider keeps a step if it is the best so far, and allowed.
func (f *stepFinder) consider(s step, delta float64) {
	if delta < f.bestDelta && f.isAllowed(s) && f.keepsReplicasSpread(s) && f.keepsLeadersSpread(s) {
		f.best = s
		f.bestDelta = delta
	}
}

// considerMovesFrom looks for a better broker for one replica.
func (f *stepFinder) considerMovesFrom(from int16) {
	it := f.it
	leaveDelta := f.replicaPenalty(it, from, loses)
	if f.isChanged[it.index] { // A return to an old broker needs no copy.
		leaveDelta -= it.replicaCost(from)
		for _, to := range it.oldBrokers {
			f.considerMove(from, to, leaveDelta)
		}
	}
	copyDelta := leaveDelta + it.copyCost
	if copyDelta+f.lowestArrivalDelta(&f.lowestSlopes) >= f.bestDelta {
		return
	}
	// Unless leaving the source gains enough by itself, only an underloaded target makes the move a gain.
	gainsAnywhere := copyDelta+f.lowestArrivalDelta(&loads{}) < f.bestDelta
	for i := range it.topic.groups {
		g := &it.topic.groups[i]
		if !f.boundsAllow(it.partition, from, g.rack) {
			continue
		}
		f.considerTargets(from, f.underloaded[g.rack], copyDelta)
		if gainsAnywhere {
			f.considerTargets(from, g.brokers, copyDelta)
		}
	}
}

// lowestArrivalDelta returns a lower bound for what a target with these slopes adds to the delta of a
// move. The target can also become the leader.
func (f *stepFinder) lowestArrivalDelta(slopes *loads) float64 {
	load := &f.it.load
	replica := slopes.ofReplica(load)
	leader := f.handoverDelta + f.it.electionCost + slopes.ofLeader(load)
	if leader < 0 {
		return replica + leader
	}
	return replica
}

// considerTargets tries brokers for a copy. There are many light partitions, so each tries only a
// few brokers, and other ones in each round.
func (f *stepFinder) considerTargets(from int16, brokers []int16, copyDelta float64) {
	const light = 0.005 // as a fraction of an average broker's load
	const fewBrokers = 4
	n := len(brokers)
	if n == 0 {
		return
	}
	if f.it.relativeLoad < light && len(f.items) > manyItems {
		n = min(n, fewBrokers)
	}
	for _, piece := range rotated(brokers, f.it.firstSlot+f.round) {
		piece = piece[:min(n, len(piece))]
		n -= len(piece)
		for _, to := range piece {
			if copyDelta+f.lowestArrivalDelta(&f.slopes[to]) < f.bestDelta {
				f.considerMove(from, to, copyDelta)
			}
		}
	}
}

// manyItems is the number of partitions from which light ones try only a few brokers.
const manyItems = 1000

// considerMove tries a move with each possible leader. delta has all parts of the move except the
// penalty of its target.
func (f *stepFinder) considerMove(from, to int16, delta float64) {
	it := f.it
	if has(it.brokers, to) {
		return
	}
	delta += f.replicaPenalty(it, to, gets)
	for i, broker := range it.brokers {
		if broker != from {
			f.consider(step{item: it, from: from, to: to, newLeader: broker}, delta+f.leaderDeltas[i])
		}
	}
	f.consider(step{item: it, from: from, to: to, newLeader: to}, delta+f.handoverDelta+f.leaderDelta(it, to, gets))
}

// ends returns the brokers between which a step moves a measure. They are equal if it moves none.
func (s step) ends(m Measure) (from, to int16) {
	if m.isOfLeader() {
		return s.leader, s.newLeader
	}
	return s.from, s.to
}

// measureServed returns the measure whose penalty a step lowers most. A step that only saves
// costs does not change the item's measure.
func (b *balancer) measureServed(s step) Measure {
	best := s.serves
	lowest := 0.0
	for _, m := range b.Balance.Measures {
		from, to := s.ends(m)
		if from == to {
			continue
		}
		if change := b.transferPenalty(m, from, to, s.load[m]); change < lowest {
			best = m
			lowest = change
		}
	}
	return best
}

// transferPenalty returns how the penalties change if load moves between two brokers.
func (b *balancer) transferPenalty(m Measure, from, to int16, load float64) float64 {
	return b.constraints[from][m].penaltyChange(-load) + b.constraints[to][m].penaltyChange(load)
}

// take carries a step out.
func (b *balancer) take(s step) {
	for m := range Measure(measureCount) {
		if from, to := s.ends(m); from != to {
			b.constraints[from][m].load -= s.load[m]
			b.constraints[to][m].load += s.load[m]
			b.slopes[from][m] = b.constraints[from][m].slope()
			b.slopes[to][m] = b.constraints[to][m].slope()
		}
	}
	counts := b.countsOf(s.topic)
	if s.movesReplica() {
		b.spent += s.addedBytes()
		counts.replicas[s.from]--
		counts.replicas[s.to]++
		b.assign(s.partition, slices.Index(s.brokers, s.from), s.to)
	}
	counts.leaders[s.leader]--
	counts.leaders[s.newLeader]++
	s.leader = s.newLeader
	b.isChanged[s.index] = !s.keepsList()
}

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
	mustStay := !s.allows(s.from) // The replica is exempt: see isExempt.
	if keepsLaggingReplica || mustStay {
		return false
	}
	if !b.canMove(s.partition, s.from, s.to) || !b.isAffordable(s) {
		return false
	}
	if !b.hasSpace(s.partition, s.from, s.to, atPeak) {
		b.lackedSpace[s.to] = true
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

// topicCounts counts the replicas and the leaders of one topic by broker.
type topicCounts struct {
	replicas  []int32
	leaders   []int32
	perWeight float64 // replicas per unit of weight, if they are spread evenly
}

// countsOf returns the counts of a topic. take keeps them up to date.
func (b *balancer) countsOf(t *topic) *topicCounts {
	if b.counts[t.index] == nil {
		s := &topicCounts{replicas: make([]int32, len(b.Brokers)), leaders: make([]int32, len(b.Brokers))}
		t.countReplicas(s.replicas)
		t.countLeaders(s.leaders)
		var replicas, weight float64
		for _, broker := range t.Eligible {
			replicas += float64(s.replicas[broker])
			weight += b.weight(broker)
		}
		s.perWeight = replicas / max(1, weight)
		b.counts[t.index] = s
	}
	return b.counts[t.index]
}

// keepsReplicasSpread reports whether a step leaves the topic's replicas spread well enough. With
// EvenReplicas, and for new partitions, whose load is yet to come, the skew must not grow.
// Otherwise a broker must not end far above its share: an idle topic is cheap to move, and
// would pile up on a new broker.
func (b *balancer) keepsReplicasSpread(s step) bool {
	if !s.movesReplica() {
		return true
	}
	counts := b.countsOf(s.topic)
	if b.skewChange(s.topic.replicaTotals, counts.replicas, s.from, s.to) <= 0 {
		return true
	}
	if s.topic.EvenReplicas || s.isNew() {
		return false
	}
	byWeight := counts.perWeight * b.weight(s.to)
	byCapacity := b.constraints[s.to][DiskUse].fraction * float64(len(s.topic.partitions)*len(s.brokers))
	return s.wasOn(s.to) || float64(counts.replicas[s.to]) <= b.maxConcentration*max(byWeight, byCapacity)
}

// concentrationLimit returns how many times its share of a topic a broker can get, plus one replica.
// With unequal disks the limit is up to twice as high, because small disks must take the topics with
// much traffic and little data.
func (b *balancer) concentrationLimit() float64 {
	const usual = 1.5
	var perWeight []float64
	for _, broker := range b.usable {
		if fraction := b.constraints[broker][DiskUse].fraction; fraction > 0 {
			perWeight = append(perWeight, fraction/b.weight(broker))
		}
	}
	if len(perWeight) == 0 || !slices.Contains(b.Balance.Measures, NetworkIn) {
		return usual
	}
	return usual * min(2, slices.Max(perWeight)/slices.Min(perWeight))
}

// keepsLeadersSpread is like keepsReplicasSpread for preferred leaders. They need no limit against
// piling up, since a broker leads only partitions that it has.
func (b *balancer) keepsLeadersSpread(s step) bool {
	mustStayEven := s.topic.EvenLeaders || s.isNew()
	if !s.movesLeader() || !mustStayEven {
		return true
	}
	return b.skewChange(s.topic.leaderTotals, b.countsOf(s.topic).leaders, s.leader, s.newLeader) <= 0
}
