package placement

import (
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
	if it.changed { // a return to an old broker needs no copy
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
	replica := slopes[DiskUse]*load[DiskUse] + slopes[NetworkIn]*load[NetworkIn] + slopes[ReplicaCount]
	leader := f.handoverPrice + f.it.electionCost + slopes[NetworkOut]*load[NetworkOut] + slopes[LeaderCount]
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
	for _, piece := range rotated(brokers, f.it.firstSlot+f.round) {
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
	s.changed = !s.keepsList()
}
