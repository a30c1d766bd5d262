package placement

import (
	"math"
	"slices"
)

// This file finds the best step for one partition, checks whether the step is allowed, and carries
// it out. balance_search.go calls it for each partition in each round, and explains costs and
// penalties. A delta is a change of cost plus penalties, so a negative delta is a gain.
//
// A broker's slope is how much its penalty grows with one more unit of load. The slope is 0 while the load is within
// its band, and negative if the broker is underloaded. Slopes give cheap lower bounds for deltas.

// step changes one partition: it moves a replica, changes the preferred leader, or both.
type step struct {
	*item
	// The fields from and to are the brokers between which a replica moves. Both have the value none if no
	// replica moves.
	from, to int16
	// newLeader is the preferred leader after the step, which can be the present one.
	newLeader int16
}

// leaderStep returns the step that only changes the preferred leader.
func (it *item) leaderStep(newLeader int16) step {
	return step{item: it, from: none, to: none, newLeader: newLeader}
}

func (s step) movesReplica() bool { return s.from != none }
func (s step) movesLeader() bool  { return s.newLeader != s.leader }

// addedCopies returns how the step changes the number of copies: by -1, 0 or 1. A copy is a replica on a
// broker that had none before the plan.
//
// Moving an old replica to a new broker gives 1, and moving a copy back to an old broker gives -1. Choosing another
// new broker for a copy gives 0.
func (s step) addedCopies() (n int) {
	if s.wasOn(s.from) {
		n++ // An old replica leaves, so a copy must replace it.
	}
	if s.wasOn(s.to) {
		n-- // The target still has its old replica, which saves a copy.
	}
	return n
}

// addedBytes returns how the step changes the bytes that count against the budget. The copies that the
// partition's rules need (ruleCopies) do not count.
func (s step) addedBytes() int64 {
	copiesAfter := s.copies() + s.addedCopies()
	balanceCopiesAfter := max(0, copiesAfter-int(s.ruleCopies))
	return int64(balanceCopiesAfter-s.balanceCopies()) * s.bytes()
}

// cost returns what the step adds to the cost of the plan.
func (s step) cost() float64 {
	return float64(s.addedCopies())*s.copyCost + s.leaderCost(s.newLeader) - s.leaderCost(s.leader)
}

// leaderCost returns the cost of a plan in which the item ends with the given preferred leader.
func (it *item) leaderCost(broker int16) float64 {
	if broker == it.oldLeader {
		return 0
	}
	return it.electionCost
}

// replicaCost returns the cost of a plan in which the item ends with a replica on the given broker.
func (it *item) replicaCost(broker int16) float64 {
	if has(it.oldBrokers, broker) {
		return 0
	}
	return it.copyCost
}

// These values for the parameter sign say whether a broker gets load or loses it.
const (
	gets  = 1
	loses = -1
)

// replicaPenalty returns how a broker's penalty changes if it gets or loses a replica.
func (b *balancer) replicaPenalty(it *item, broker int16, sign float64) (sum float64) {
	for m := DiskUse; m <= ReplicaCount; m++ { // Every replica adds to these measures.
		sum += b.constraints[broker][m].penaltyChange(sign * it.load[m])
	}
	return sum
}

// leaderDelta returns how cost and penalty change if a broker gets or loses the leadership.
func (b *balancer) leaderDelta(it *item, broker int16, sign float64) float64 {
	sum := sign*it.leaderCost(broker) + b.spreadDelta(it, broker, sign)
	for m := NetworkOut; m <= LeaderCount; m++ { // Only the leader adds to these measures.
		sum += b.constraints[broker][m].penaltyChange(sign * it.load[m])
	}
	return sum
}

// replicaPenaltyBound multiplies a broker's slopes by the load of one replica. Getting the replica adds at least
// that much to the broker's penalty. Losing the replica saves at most that much.
func replicaPenaltyBound(slopes, load *loads) float64 {
	// A replica's load in ReplicaCount is always 1.
	return slopes[DiskUse]*load[DiskUse] + slopes[NetworkIn]*load[NetworkIn] + slopes[ReplicaCount]
}

// leaderPenaltyBound is like replicaPenaltyBound, for a broker that gets the leadership.
func leaderPenaltyBound(slopes, load *loads) float64 {
	return slopes[NetworkOut]*load[NetworkOut] + slopes[LeaderCount]
}

// canGain is a quick test whether any step of an unchanged item could be a gain. It uses only the
// slopes, and never rules out a step that gains at those slopes. It ignores gains in the spread of a
// topic's leaders, which do not justify a change by themselves. It rejects most items without
// reading their partition, which would be a cache miss.
func (b *balancer) canGain(it *item) bool {
	load := &it.load
	// Any change of leader costs an election, and relieves the old leader's broker.
	oldLeaderSaves := leaderPenaltyBound(&b.slopes[it.oldLeader], load)
	netElectionCost := it.electionCost - oldLeaderSaves

	// No target for a copy is better than a broker with the lowest slope in every measure. The target can
	// also become the leader, which counts only if it is a gain.
	deltaIfTargetLeads := netElectionCost + leaderPenaltyBound(&b.lowestSlopes, load)
	cheapestCopy := it.copyCost + replicaPenaltyBound(&b.lowestSlopes, load) + min(0, deltaIfTargetLeads)

	// Each of the item's brokers could give its replica away, or become the leader.
	for _, broker := range it.brokers {
		slopes := &b.slopes[broker]
		moveCanGain := replicaPenaltyBound(slopes, load) > cheapestCopy
		electionCanGain := netElectionCost+leaderPenaltyBound(slopes, load) < 0
		if moveCanGain || electionCanGain {
			return true
		}
	}
	return false
}

// stepFinder looks for the best step of one item. Replicas and leaderships affect different measures,
// so the delta of a step that moves both is the sum of their deltas.
type stepFinder struct {
	*balancer
	it        *item
	best      step
	bestDelta float64
	// handoverDelta is the delta of taking the leadership away from the present leader.
	handoverDelta float64
	// leaderDeltas has, for each of the item's brokers, the delta of moving the leadership to it.
	leaderDeltas []float64
}

// bestStep returns the step of an item that gains most, if any gains.
func (b *balancer) bestStep(it *item) (step, bool) {
	f := stepFinder{balancer: b, it: it, bestDelta: -roundingError, handoverDelta: b.leaderDelta(it, it.leader, loses)}
	f.leaderDeltas = slices.Grow(b.leaderDeltasBuffer[:0], len(it.brokers))[:len(it.brokers)]
	b.leaderDeltasBuffer = f.leaderDeltas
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

// consider records a step as the best so far, if it has the lowest delta and is allowed.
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
	// Returning the replica to one of the item's old brokers needs no copy, so those are tried first.
	if f.isChanged[it.index] {
		leaveDelta -= it.replicaCost(from) // If the replica is itself a planned copy, leaving saves that copy.
		for _, to := range it.oldBrokers {
			f.considerMove(from, to, leaveDelta)
		}
	}
	copyDelta := leaveDelta + it.copyCost
	if copyDelta+f.lowestArrivalDelta(&f.lowestSlopes) >= f.bestDelta {
		return // Even a target with the lowest slopes could not beat the best step so far.
	}
	// Underloaded brokers are always worth trying. The other brokers have slopes of 0 at best. They are worth
	// trying only if a target with such slopes could beat the best step so far.
	var zeroSlopes loads
	triesAllBrokers := copyDelta+f.lowestArrivalDelta(&zeroSlopes) < f.bestDelta
	for i := range it.topic.groups {
		g := &it.topic.groups[i]
		if !f.boundsAllow(it.partition, from, g.rack) {
			continue
		}
		f.considerTargets(from, f.underloaded[g.rack], copyDelta)
		if triesAllBrokers {
			f.considerTargets(from, g.brokers, copyDelta)
		}
	}
}

// lowestArrivalDelta returns a lower bound for what a target with the given slopes adds to the
// delta of a move. It allows for the target also becoming the leader, but ignores the target's spreadDelta.
func (f *stepFinder) lowestArrivalDelta(slopes *loads) float64 {
	load := &f.it.load
	replica := replicaPenaltyBound(slopes, load)
	leader := f.handoverDelta + f.it.electionCost + leaderPenaltyBound(slopes, load)
	if leader < 0 {
		return replica + leader
	}
	return replica
}

// considerTargets tries the given brokers as the target of a copy. In a large cluster, a light partition
// tries only a few brokers per round, and different ones in the next round.
func (f *stepFinder) considerTargets(from int16, brokers []int16, copyDelta float64) {
	// A partition is light if it has less than this fraction of an average broker's load.
	const light = 0.005
	const fewBrokers = 4
	triesLeft := len(brokers)
	if triesLeft == 0 {
		return
	}
	if f.it.relativeLoad < light && len(f.items) > manyItems {
		triesLeft = min(triesLeft, fewBrokers)
	}
	// Start at a broker that varies by partition and by round. Go to the end of the list, and then wrap around.
	seed := f.it.firstSlot + f.round
	for _, piece := range rotated(brokers, seed) {
		piece = piece[:min(triesLeft, len(piece))]
		triesLeft -= len(piece)
		for _, to := range piece {
			if copyDelta+f.lowestArrivalDelta(&f.slopes[to]) < f.bestDelta {
				f.considerMove(from, to, copyDelta)
			}
		}
	}
}

// manyItems is the number of items above which light partitions try only a few brokers per round.
const manyItems = 1000

// considerMove tries moving a replica, combined with each possible leader. The given delta must include
// the cost of the copy and the penalty change of the source. considerMove adds the penalty change of the
// target.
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

// endpoints returns the brokers between which a step moves the load of a measure. They are equal if
// the step does not move that load.
func (s step) endpoints(m Measure) (from, to int16) {
	if m.isOfLeader() {
		return s.leader, s.newLeader
	}
	return s.from, s.to
}

// measureServed returns the measure whose penalty a step lowers most. If the step lowers no penalty
// and only saves costs, it returns the measure that the item was changed for before.
func (b *balancer) measureServed(s step) Measure {
	best := s.balancedFor
	lowest := 0.0
	for _, m := range b.Balance.Measures {
		from, to := s.endpoints(m)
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

// takeStep changes the placement as a step says, and updates the loads, the counts and the spent
// budget.
func (b *balancer) takeStep(s step) {
	for m := range Measure(measureCount) {
		if from, to := s.endpoints(m); from != to {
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
	s.partition.leader = s.newLeader
	b.isChanged[s.index] = !s.keepsBrokersAndLeader()
}

// isAllowed reports whether the partition's rules, the budget and the disks allow a step. If the rules and the
// budget allow the step but the target's disk does not, isAllowed marks the target in lackedSpace.
func (b *balancer) isAllowed(s step) bool {
	// A free step adds no copy and no election. It can give a planned copy or election another broker.
	if mustBeFree := b.onlyFreeSteps || !s.Movable; mustBeFree {
		addsElection := s.movesLeader() && s.leader == s.oldLeader
		movesOldReplica := s.wasOn(s.from)
		if addsElection || movesOldReplica {
			return false
		}
	}
	if !b.followsLeaderPreference(s) {
		return false
	}
	if !s.movesReplica() {
		return true
	}
	returnsToLaggingReplica := has(s.OutOfISR, s.to)
	// A replica on a broker that is not eligible is there by exemption (see isExempt), and must stay.
	mustStay := !s.allows(s.from)
	if returnsToLaggingReplica || mustStay {
		return false
	}
	if !b.canMove(s.partition, s.from, s.to) || !b.isAffordable(s) {
		return false
	}
	if !b.hasSpace(s.partition, s.from, s.to, atPeak) || b.copiesToFillingDisk(s) {
		b.lackedSpace[s.to] = true
		return false
	}
	return true
}

// copiesToFillingDisk reports whether a move needs a copy to a disk that is about to fill.
func (b *balancer) copiesToFillingDisk(s step) bool {
	return b.disks[s.to].fillsSoon() && !s.wasOn(s.to)
}

// isAffordable reports whether a move fits in the budget. A copy of unknown size fits only if
// MaxCopy sets no limit.
func (b *balancer) isAffordable(s step) bool {
	if s.addedCopies() <= 0 {
		return true
	}
	if isSizeUnknown := s.Size < 0; isSizeUnknown {
		return b.Balance.MaxCopy == math.MaxInt64
	}
	return b.Balance.MaxCopy > 0 && s.addedBytes() <= b.budget-b.spent
}

// followsLeaderPreference reports whether a step respects the topic's leader preference. A new
// replica must not rank better than the leader. A new leader must be able to lead, and must not
// rank worse than any present replica.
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
	replicas []int32
	leaders  []int32
	// ledBefore counts the preferred leaders before the plan.
	ledBefore []int32
	// replicasPerWeight is the number of replicas per unit of weight if the topic is spread evenly.
	replicasPerWeight float64
	// leadersPerWeight is the same for leaders, among the brokers that the topic prefers for them.
	leadersPerWeight float64
}

// countsOf returns the counts of a topic. takeStep keeps them up to date.
func (b *balancer) countsOf(t *topic) *topicCounts {
	if b.counts[t.index] == nil {
		counts := &topicCounts{replicas: make([]int32, len(b.Brokers)), leaders: make([]int32, len(b.Brokers))}
		t.countReplicas(counts.replicas)
		t.countLeaders(counts.leaders)
		counts.ledBefore = make([]int32, len(b.Brokers))
		for i := range t.Partitions {
			if p := &t.Partitions[i]; !p.isNew() {
				oldLeader := p.Replicas[0]
				counts.ledBefore[oldLeader]++
			}
		}
		var replicas, weight float64
		for _, broker := range t.Eligible {
			replicas += float64(counts.replicas[broker])
			weight += b.weight(broker)
		}
		counts.replicasPerWeight = replicas / max(1, weight)
		counts.leadersPerWeight = float64(len(t.partitions)) / max(1, b.leadingWeight(t))
		b.counts[t.index] = counts
	}
	return b.counts[t.index]
}

// leadingWeight returns the total weight of the eligible brokers that have the best leader rank for a topic.
func (b *balancer) leadingWeight(t *topic) (sum float64) {
	best := int16(anyRank)
	for _, broker := range t.Eligible {
		switch rank := b.leaderRank(t, broker); {
		case rank < best:
			best, sum = rank, b.weight(broker)
		case rank == best:
			sum += b.weight(broker)
		}
	}
	return sum
}

// keepsReplicasSpread reports whether a step leaves the topic's replicas spread well enough.
//
// The topic's skew must not grow if it has EvenReplicas, or if the partition is new and its load is
// still unknown. In other topics the skew can grow, but a broker must not end far above its share
// of the topic. Otherwise an idle topic, which is cheap to move, would pile up on a new broker.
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
	if s.wasOn(s.to) {
		return true // The replica only returns to where it was before the plan.
	}
	topicReplicas := float64(len(s.topic.partitions) * len(s.brokers))
	shareByWeight := counts.replicasPerWeight * b.weight(s.to)
	shareByCapacity := b.constraints[s.to][DiskUse].fraction * topicReplicas
	limit := b.maxConcentration * max(shareByWeight, shareByCapacity)
	return float64(counts.replicas[s.to]) <= limit // A broker at the limit can still get this one replica.
}

// concentrationLimit returns the factor by which a broker can exceed its share of a topic's
// replicas and still get one more. If disks have unequal sizes and NetworkIn is balanced, the
// factor is up to twice as high. Brokers with small disks must then take the topics with much
// traffic and little data.
func (b *balancer) concentrationLimit() float64 {
	const usual = 1.5
	var diskPerWeight []float64
	for _, broker := range b.usable {
		if fraction := b.constraints[broker][DiskUse].fraction; fraction > 0 {
			diskPerWeight = append(diskPerWeight, fraction/b.weight(broker))
		}
	}
	if len(diskPerWeight) == 0 || !slices.Contains(b.Balance.Measures, NetworkIn) {
		return usual
	}
	largestToSmallest := slices.Max(diskPerWeight) / slices.Min(diskPerWeight)
	return usual * min(2, largestToSmallest)
}

// keepsLeadersSpread is like keepsReplicasSpread for preferred leaders. A broker can always lead as many
// of the topic's partitions as before the plan.
func (b *balancer) keepsLeadersSpread(s step) bool {
	if !s.movesLeader() {
		return true
	}
	counts := b.countsOf(s.topic)
	if b.skewChange(s.topic.leaderTotals, counts.leaders, s.leader, s.newLeader) <= 0 {
		return true
	}
	if s.topic.EvenLeaders || s.isNew() {
		return false
	}
	byWeight := b.maxConcentration * counts.leadersPerWeight * b.weight(s.newLeader)
	limit := max(byWeight, float64(counts.ledBefore[s.newLeader]))
	return float64(counts.leaders[s.newLeader]) < limit
}

// spreadDelta returns how the cost of a topic's uneven leaders changes if a broker gets or loses one of them.
// That cost grows with the square of the broker's distance from its share of the topic.
func (b *balancer) spreadDelta(it *item, broker int16, sign float64) float64 {
	// spreadCost sets how uneven a topic must be to justify an election. Take two brokers with a share of 4 leaders
	// each. If they lead 6 and 3 partitions, moving a leader saves more than its election costs. With 5 and 3, it
	// saves less.
	const spreadCost = 0.6
	// A large topic can be more uneven. With a share of 40 leaders, the cost is divided by 40 * spreadUnit = 6.
	const spreadUnit = 0.15
	counts := b.countsOf(it.topic)
	share := counts.leadersPerWeight * b.weight(broker)
	distance := float64(counts.leaders[broker]) - share
	// Half the square of the distance changes by ((distance+sign)² - distance²) / 2.
	change := sign*distance + 0.5
	leadersPerUnit := max(1, share*spreadUnit)
	return spreadCost * it.electionCost * change / leadersPerUnit
}
