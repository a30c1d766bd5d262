package placement

import (
	"math"
	"slices"

	"ballast/planner/placement/internal/arbitrary"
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

// Whether a broker gets load or loses it.
const (
	gets  = 1
	loses = -1
)

// replicaPenalty returns how a broker's penalty changes if it gets or loses a replica.
func (b *balancer) replicaPenalty(it *item, broker int16, sign float64) (sum float64) {
	for m := DiskUse; m <= ReplicaCount; m++ {
		sum += b.gauges[broker][m].penaltyChange(sign * it.load[m])
	}
	return sum
}

// leaderPrice returns how cost and penalty change if a broker gets or loses the leadership.
func (b *balancer) leaderPrice(it *item, broker int16, sign float64) float64 {
	sum := sign * it.leaderCost(broker)
	for m := NetworkOut; m <= LeaderCount; m++ {
		sum += b.gauges[broker][m].penaltyChange(sign * it.load[m])
	}
	return sum
}

// ofReplica returns what the slopes l charge for a replica with a load.
func (l *loads) ofReplica(load *loads) float64 {
	return l[DiskUse]*load[DiskUse] + l[NetworkIn]*load[NetworkIn] + l[ReplicaCount]
}

// ofLeader is like ofReplica for the leadership.
func (l *loads) ofLeader(load *loads) float64 {
	return l[NetworkOut]*load[NetworkOut] + l[LeaderCount]
}

// canGain reports whether the slopes leave any hope for a step of an unchanged item. That rules most
// items out without a look at their partition, which is far away in memory.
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

// stepFinder looks for the best step of one item. The price of a step is its cost plus the change
// of penalties. Replicas and leaders have separate measures, so their prices add up.
type stepFinder struct {
	*balancer
	it            *item
	best          step
	bestPrice     float64
	handoverPrice float64   // of taking the leadership from the present leader
	leaderPrices  []float64 // by replica: of making it the leader
}

// bestStep returns the step of an item that gains most, if any gains.
func (b *balancer) bestStep(it *item) (step, bool) {
	f := stepFinder{balancer: b, it: it, bestPrice: -roundingError, handoverPrice: b.leaderPrice(it, it.leader, loses)}
	f.leaderPrices = slices.Grow(b.scratch[:0], len(it.brokers))[:len(it.brokers)]
	b.scratch = f.leaderPrices
	for i, broker := range it.brokers {
		f.leaderPrices[i] = 0
		if broker != it.leader {
			f.leaderPrices[i] = f.handoverPrice + b.leaderPrice(it, broker, gets)
			f.consider(it.leaderStep(broker), f.leaderPrices[i])
		}
	}
	for _, from := range it.brokers {
		f.considerMovesFrom(from)
	}
	return f.best, f.best.item != nil
}

// consider keeps a step if it is the best so far, and allowed.
func (f *stepFinder) consider(s step, price float64) {
	if price < f.bestPrice && f.isAllowed(s) && f.keepsReplicasSpread(s) && f.keepsLeadersSpread(s) {
		f.best = s
		f.bestPrice = price
	}
}

// considerMovesFrom looks for a better broker for one replica.
func (f *stepFinder) considerMovesFrom(from int16) {
	it := f.it
	leavePrice := f.replicaPenalty(it, from, loses)
	if f.isChanged[it.index] { // a return to an old broker needs no copy
		leavePrice -= it.replicaCost(from)
		for _, to := range it.oldBrokers {
			f.considerMove(from, to, leavePrice)
		}
	}
	copyPrice := leavePrice + it.copyCost
	if copyPrice+f.lowestArrivalPrice(&f.lowestSlopes) >= f.bestPrice {
		return
	}
	// Unless leaving pays by itself, only a broker that lacks load can make the move pay.
	paysAnywhere := copyPrice+f.lowestArrivalPrice(&loads{}) < f.bestPrice
	for i := range it.topic.groups {
		g := &it.topic.groups[i]
		if !f.racksAllow(it.partition, from, g.rack) {
			continue
		}
		f.considerTargets(from, f.underloaded[g.rack], copyPrice)
		if paysAnywhere {
			f.considerTargets(from, g.brokers, copyPrice)
		}
	}
}

// lowestArrivalPrice returns a lower bound for what a target with these slopes, and a change of
// leader to it, add to the price of a move.
func (f *stepFinder) lowestArrivalPrice(slopes *loads) float64 {
	load := &f.it.load
	replica := slopes.ofReplica(load)
	leader := f.handoverPrice + f.it.electionCost + slopes.ofLeader(load)
	if leader < 0 {
		return replica + leader
	}
	return replica
}

// considerTargets tries brokers for a copy. There are many light partitions, so each tries only a
// few brokers, and other ones in each round.
func (f *stepFinder) considerTargets(from int16, brokers []int16, copyPrice float64) {
	const light = 0.005 // of an average broker's load
	const fewBrokers = 4
	n := len(brokers)
	if n == 0 {
		return
	}
	if f.it.heaviness < light && len(f.items) > manyItems {
		n = min(n, fewBrokers)
	}
	for _, piece := range arbitrary.Rotated(brokers, f.it.firstSlot+f.round) {
		piece = piece[:min(n, len(piece))]
		n -= len(piece)
		for _, to := range piece {
			if copyPrice+f.lowestArrivalPrice(&f.slopes[to]) < f.bestPrice {
				f.considerMove(from, to, copyPrice)
			}
		}
	}
}

// manyItems is the number of partitions from which light ones try only a few brokers.
const manyItems = 1000

// considerMove tries a move with each possible leader. price is that of the move without the
// penalty of its target.
func (f *stepFinder) considerMove(from, to int16, price float64) {
	it := f.it
	if has(it.brokers, to) {
		return
	}
	price += f.replicaPenalty(it, to, gets)
	for i, broker := range it.brokers {
		if broker != from {
			f.consider(step{item: it, from: from, to: to, newLeader: broker}, price+f.leaderPrices[i])
		}
	}
	f.consider(step{item: it, from: from, to: to, newLeader: to}, price+f.handoverPrice+f.leaderPrice(it, to, gets))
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
	return b.gauges[from][m].penaltyChange(-load) + b.gauges[to][m].penaltyChange(load)
}

// take carries a step out.
func (b *balancer) take(s step) {
	for m := range Measure(measureCount) {
		if from, to := s.ends(m); from != to {
			b.gauges[from][m].load -= s.load[m]
			b.gauges[to][m].load += s.load[m]
			b.slopes[from][m] = b.gauges[from][m].slope()
			b.slopes[to][m] = b.gauges[to][m].slope()
		}
	}
	spread := b.spreadOf(s.topic)
	if s.movesReplica() {
		b.spent += s.addedBytes()
		spread.replicas[s.from]--
		spread.replicas[s.to]++
		b.assign(s.partition, slices.Index(s.brokers, s.from), s.to)
	}
	spread.leaders[s.leader]--
	spread.leaders[s.newLeader]++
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
	if b.skewChange(s.topic.replicaQuota, spread.replicas, s.from, s.to) <= 0 {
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
	return b.skewChange(s.topic.leaderQuota, b.spreadOf(s.topic).leaders, s.leader, s.newLeader) <= 0
}
