package placement

import (
	"math"
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// This file finds the best step for one partition, checks whether the step is allowed, and carries
// it out. balance_search.go calls it for each partition in each round, and explains costs and
// penalties. A delta is a change of cost plus penalties, so a negative delta is a gain.
//
// A broker's slope is how much its penalty grows with one more unit of load. The slope is 0 while the load is within
// its band, and negative if the broker is underloaded. Slopes give cheap lower bounds for deltas.

// step changes one partition: it moves a replica, changes the preferred leader, or both.
type step struct {
	// item is the partition itself, not a copy. So s.brokers and s.leader show the placement before the step only
	// until takeStep changes them.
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

// estimateReplicaPenalty estimates the penalty that one replica causes on a broker with the given slopes. The
// estimate is negative if the replica helps an underloaded broker.
//
// The estimate never makes a step look worse than it is, because a slope rises with the load. With an estimate of 3, a
// broker that gets the replica adds 3 or more to its penalty. A broker that loses the replica saves 3 or less.
func estimateReplicaPenalty(slopes, load *loads) float64 {
	// A replica's load in ReplicaCount is always 1.
	return slopes[DiskUse]*load[DiskUse] + slopes[NetworkIn]*load[NetworkIn] + slopes[ReplicaCount]
}

// estimateLeaderPenalty is like estimateReplicaPenalty, for a broker that gets or loses the leadership.
func estimateLeaderPenalty(slopes, load *loads) float64 {
	return slopes[NetworkOut]*load[NetworkOut] + slopes[LeaderCount]
}

// canGain is a quick test whether an unchanged item can have a step that gains. It rejects most items without reading
// their partition, which would be a cache miss. It ignores gains in the spread of a topic's leaders, which do not
// justify a change by themselves.
//
// It estimates the best case for three kinds of step:
//   - Another of the item's brokers becomes the leader.
//   - A replica moves.
//   - A replica moves, and its target becomes the leader.
//
// A step can also move a replica and elect one of the remaining brokers. That step needs no test, because it gains
// only if the move or the election gains by itself.
func (b *balancer) canGain(it *item) bool {
	load := &it.load
	// Any change of leader costs an election, and relieves the old leader's broker.
	oldLeaderSaves := estimateLeaderPenalty(&b.slopes[it.oldLeader], load)
	netElectionCost := it.electionCost - oldLeaderSaves

	// The ideal target of a move has the lowest slope in every measure. It becomes the leader only if that gains.
	idealTarget := &b.lowestSlopes
	deltaIfTargetLeads := netElectionCost + estimateLeaderPenalty(idealTarget, load)
	deltaOfCopy := it.copyCost + estimateReplicaPenalty(idealTarget, load)
	lowestPriceOfMove := deltaOfCopy + min(0, deltaIfTargetLeads)

	for _, broker := range it.brokers {
		slopes := &b.slopes[broker]
		savedIfReplicaLeaves := estimateReplicaPenalty(slopes, load)
		deltaIfBrokerLeads := netElectionCost + estimateLeaderPenalty(slopes, load)
		if savedIfReplicaLeaves > lowestPriceOfMove || deltaIfBrokerLeads < 0 {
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
	if !f.isChanged[it.index] {
		f.considerCopies(from, leaveDelta+it.copyCost)
		return
	}
	// The replica can be a copy that an earlier step has planned. Leaving then refunds the cost of that copy.
	leaveDeltaWithRefund := leaveDelta - it.replicaCost(from)
	for _, to := range it.oldBrokers { // These brokers still have the data, so a return needs no copy.
		f.considerMove(from, to, leaveDeltaWithRefund)
	}
	f.considerCopies(from, leaveDeltaWithRefund+it.copyCost)
}

// considerCopies looks for the best broker to copy a replica to. copyDelta is the part of the delta that is the same
// for all targets: the cost of the copy, plus the delta of leaving the source.
func (f *stepFinder) considerCopies(from int16, copyDelta float64) {
	if copyDelta+f.estimateArrival(&f.lowestSlopes) >= f.bestDelta {
		return // Even a target with the lowest slopes could not beat the best step so far.
	}
	// Only underloaded brokers have negative slopes. The other brokers are worth trying only if a target with slopes
	// of 0 could beat the best step so far.
	var zeroSlopes loads
	triesAllBrokers := copyDelta+f.estimateArrival(&zeroSlopes) < f.bestDelta
	for i := range f.it.topic.groups {
		group := &f.it.topic.groups[i] // A group has eligible brokers of one rack.
		keepsRackRules := f.boundsAllow(f.it.partition, from, group.rack)
		if !keepsRackRules {
			continue
		}
		// considerTargets may try only a few brokers of a list. Underloaded brokers are the most promising targets, so
		// they get a call of their own.
		f.considerTargets(from, f.underloaded[group.rack], copyDelta)
		if triesAllBrokers {
			f.considerTargets(from, group.brokers, copyDelta)
		}
	}
}

// estimateArrival estimates what a target with the given slopes adds to the delta of a move. The target gets the
// replica, and also becomes the leader if that gains.
//
// The search skips a target whose estimate is too high. The estimated penalties are never too high, but the estimate
// leaves out the target's spreadDelta. So the search can miss a move that is best only because it spreads leaders.
func (f *stepFinder) estimateArrival(slopes *loads) float64 {
	load := &f.it.load
	deltaOfReplica := estimateReplicaPenalty(slopes, load)
	deltaIfTargetLeads := f.handoverDelta + f.it.electionCost + estimateLeaderPenalty(slopes, load)
	if deltaIfTargetLeads < 0 {
		return deltaOfReplica + deltaIfTargetLeads
	}
	return deltaOfReplica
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
	seed := f.it.firstSlot + f.round // Each partition has a different firstSlot.
	for _, piece := range rotated(brokers, seed) {
		piece = piece[:min(triesLeft, len(piece))]
		triesLeft -= len(piece)
		for _, to := range piece {
			if copyDelta+f.estimateArrival(&f.slopes[to]) < f.bestDelta {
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
	// countsOf, addedBytes and s.leader read the present placement, so each is used before that placement changes.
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
	mustBeFree := b.onlyFreeSteps || !s.Movable
	if mustBeFree && !s.isFree() {
		return false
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
	if !b.canMove(s.partition, s.from, s.to) || !b.isAffordable(s) || b.overfillsLater(s) {
		return false
	}
	if !b.hasSpace(s.partition, s.from, s.to, atPeak) || b.copiesToFillingDisk(s) {
		b.lackedSpace[s.to] = true
		return false
	}
	return true
}

// isFree reports whether a step adds no copy and no election to the plan. For example, the plan so far moves a replica
// from broker 1 to broker 4. Moving that replica on to broker 5 is free, because the plan still has one copy.
// Likewise, if the plan already replaces the leader, choosing another new leader is free.
func (s step) isFree() bool {
	replacesOldLeader := s.movesLeader() && s.leader == s.oldLeader
	movesOldReplica := s.wasOn(s.from) // This is false if no replica moves, because from is then none.
	return !replacesOldLeader && !movesOldReplica
}

// copiesToFillingDisk reports whether a move needs a copy to a disk that is about to fill.
func (b *balancer) copiesToFillingDisk(s step) bool {
	return b.disks[s.to].fillsSoon() && !s.wasOn(s.to)
}

// overfillsLater reports whether a step takes an added partition to a disk that spareFullerDisks would avoid. Only the
// first pass asks that. The later ones see an empty partition, as the user's next plan does.
func (b *balancer) overfillsLater(s step) bool {
	to := &b.disks[s.to]
	if !s.isNew() || !to.hasCapacity() || to.added+float64(s.Growth) <= float64(state.TinyGrowth(to.Capacity)) {
		return false
	}
	known := lists.Filter(s.topic.Eligible, func(broker int16) bool { return b.disks[broker].hasCapacity() })
	isNearlyFull := to.usedWith(s.Growth+state.NearlyFullBelow(to.Capacity)) > 1
	return s.Growth > 0 && (isNearlyFull || to.usedWith(s.Growth) > b.meanUsed(known)+MaxAboveMean)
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
	// The limit applies to the count before the step. With a limit of 6, a broker with 6 replicas can get a seventh.
	limit := b.maxConcentration * b.replicaShare(s.item, counts, s.to)
	return float64(counts.replicas[s.to]) <= limit
}

// replicaShare returns a broker's share of the replicas of an item's topic. That is its share by weight, or its share
// by disk capacity if that is larger. A broker with a large disk should have more data, so it needs more replicas.
func (b *balancer) replicaShare(it *item, counts *topicCounts, broker int16) float64 {
	byWeight := counts.replicasPerWeight * b.weight(broker)
	topicReplicas := float64(len(it.topic.partitions) * len(it.brokers))
	fractionOfAllData := b.constraints[broker][DiskUse].fraction
	return max(byWeight, fractionOfAllData*topicReplicas)
}

// concentrationLimit returns the factor by which a broker can exceed its share of a topic's replicas and still get
// one more. The usual factor is 1.5, so a share of 4 replicas gives a limit of 6.
//
// If disks have unequal sizes and NetworkIn is balanced, brokers with small disks must take the topics with much
// traffic and little data. The factor then grows with the ratio of the disk sizes, up to twice the usual factor.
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

// keepsLeadersSpread reports whether a step leaves the topic's preferred leaders spread well enough.
//
// The topic's skew must not grow if it has EvenLeaders, or if the partition is new. In other topics the skew can grow
// until a broker leads far more than its share, or as many partitions as before the plan if that is more.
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
	// Unlike for replicas, a broker at the limit gets no more. If the limit is the 7 partitions that the broker led
	// before the plan, it can return to 7, but cannot reach 8.
	return float64(counts.leaders[s.newLeader]) < limit
}

// spreadDelta returns how the cost of a topic's uneven leaders changes if a broker gets or loses one of them.
// That cost grows with the square of the broker's distance from its share of the topic.
func (b *balancer) spreadDelta(it *item, broker int16, sign float64) float64 {
	// spreadCost sets how uneven a topic must be to justify an election. Take two brokers with a share of 4 leaders
	// each. If they lead 6 and 3 partitions, moving a leader saves more than its election costs. With 5 and 3, it
	// saves less.
	const spreadCost = 0.6
	// A large topic can be more uneven, so its cost is divided by this fraction of the share. A share of 40 leaders
	// gives a divisor of 6. A share of 6 or less leaves the cost as it is.
	const divisorPerLeader = 0.15
	counts := b.countsOf(it.topic)
	share := counts.leadersPerWeight * b.weight(broker)
	distance := float64(counts.leaders[broker]) - share
	// Half the square of the distance changes by ((distance+sign)² - distance²) / 2.
	change := sign*distance + 0.5
	largeTopicDivisor := max(1, share*divisorPerLeader)
	return spreadCost * it.electionCost * change / largeTopicDivisor
}
