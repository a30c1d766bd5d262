package placement

import (
	"math"
	"slices"
)

// The search is a penalty method. A load outside of its band violates a constraint. The penalty is
// about the square of the distance, times a multiplier. A step is taken if it saves more in penalties
// than it costs.
//
// Multipliers start so low that only leader changes are worthwhile. They rise for each constraint that
// stays violated, so moves follow in the order of their gain per byte. Costs are relative to the
// present cluster: undoing a step saves its cost, and sending a copy elsewhere is free.

// Multipliers of penalties. Copying an average broker costs about 1.
const (
	initialMultiplier    = 0.01
	compromiseMultiplier = 1_000 // the ceiling if the bands are out of reach
	maxMultiplier        = 30_000
	multiplierGrowth     = 1.3 // the factor by which a multiplier rises per round
	fullDiskPriority     = 20  // raises the ceiling for a disk that is nearly full
	// minMultiplierRatio keeps every multiplier near the highest. Otherwise a heavy partition is handed
	// from one broker with a low multiplier to the next.
	minMultiplierRatio = 0.02
)

const (
	linearPenalty = 0.02 // makes the last bit outside of a band worth a step
	roundingError = 1e-9
	maxRounds     = 100
)

// penalty returns the constraint's penalty at a load.
func (c *constraint) penalty(load float64) float64 {
	d := c.band.outside(load) * c.perShare
	return c.multiplier * d * (d + linearPenalty)
}

// penaltyChange returns how the penalty changes if load is added. Negative load is removed.
func (c *constraint) penaltyChange(added float64) float64 {
	return c.penalty(c.load+added) - c.penalty(c.load)
}

// slope returns the derivative of the penalty at the constraint's load. Penalties are convex, so the
// slope times a change of load is a lower bound for penaltyChange, and much faster to compute.
func (c *constraint) slope() float64 {
	d := c.distance(c.load)
	if d == 0 {
		return 0
	}
	return math.Copysign(c.multiplier*(2*d+linearPenalty)*c.perShare, c.load-c.band.low)
}

// descend searches with multipliers from firstMultiplier up to ceiling. It reports whether all loads end
// within their bands.
func (b *balancer) descend(firstMultiplier, ceiling float64) bool {
	b.updateMultipliers(func(_ int16, m Measure, _ *constraint) float64 { return min(firstMultiplier, ceiling*importance[m]) })
	return b.takeSteps(ceiling)
}

// takeSteps gives each item its best step and raises the multipliers, round after round.
func (b *balancer) takeSteps(ceiling float64) (withinBands bool) {
	const swapEvery = 3       // Looking for swaps is slow, so only every third round does.
	const minProgress = 0.002 // A round that removes a smaller fraction of the excess has stalled.
	rising := true
	for round := range maxRounds {
		before := b.excess().sum()
		stalled := func() bool { return b.excess().sum() >= before*(1-minProgress) }
		b.stepAll()
		if stalled() && (!rising || round%swapEvery == 0) {
			b.swapAll()
		}
		if b.isWithinBands() {
			return true
		}
		wasRising := rising
		rising = b.raiseMultipliers(ceiling)
		if !wasRising && !rising && stalled() {
			break
		}
	}
	return false
}

// stepAll gives each item its best step, the heaviest first unless they are shuffled.
func (b *balancer) stepAll() {
	b.round++
	b.findUnderloaded()
	for batch := range slices.Chunk(b.itemsToVisit(), 64) {
		b.prefetch(batch)
		for _, it := range batch {
			if !b.isChanged[it.index] && (b.onlyFree || !b.canGain(it)) {
				continue
			}
			if s, ok := b.bestStep(it); ok {
				it.serves = b.measureServed(s)
				b.take(s)
			}
		}
	}
}

// prefetch reads what steps will need. Items are scattered in memory, and the processor waits
// for many independent reads at once. That saves a large search a quarter of its time.
func (b *balancer) prefetch(items []*item) {
	for _, it := range items {
		b.prefetched += int(it.brokers[0])
	}
	for _, it := range items {
		if b.isChanged[it.index] && len(it.oldBrokers) > 0 {
			b.prefetched += int(it.oldBrokers[0]+it.leader+it.RF) + len(it.Lost) + int(it.Size) + len(it.topic.groups)
		}
	}
}

// itemsToVisit returns the items of this round, in their order.
func (b *balancer) itemsToVisit() (items []*item) {
	var order []int
	if b.shuffled {
		order = permutation(len(b.items), b.round)
	}
	for i := range b.items {
		if order != nil {
			i = order[i]
		}
		if b.isVisited(i) {
			items = append(items, &b.items[i])
		}
	}
	return items
}

// isVisited reports whether an item takes part in this round. In a large cluster, each round visits
// only some of the lighter items: they are many, and one is as good as the next.
func (b *balancer) isVisited(i int) bool {
	const perRound = 10_000 // Each round visits this many of the heaviest items, and as many others.
	const changedEvery = 4  // Changed items are visited every few rounds, so that poor steps are soon undone.
	if i < perRound {
		return true
	}
	turn, every := uint32(i)+uint32(b.round), uint32(len(b.items)/perRound)
	if b.isChanged[i] {
		every = min(every, changedEvery)
	}
	return turn%every == 0
}

// findUnderloaded sets slopes, underloaded and lowestSlopes for a round.
func (b *balancer) findUnderloaded() {
	clear(b.underloaded)
	b.lowestSlopes = loads{}
	for _, broker := range b.usable {
		for m := range b.lowestSlopes {
			b.slopes[broker][m] = b.constraints[broker][m].slope()
			b.lowestSlopes[m] = min(b.lowestSlopes[m], b.slopes[broker][m])
		}
		if slices.Min(b.slopes[broker][:]) < 0 {
			rack := b.rackOf[broker]
			b.underloaded[rack] = append(b.underloaded[rack], broker)
		}
	}
}

// raiseMultipliers raises the multiplier of each violated constraint. It reports whether any rose.
func (b *balancer) raiseMultipliers(ceiling float64) (rose bool) {
	highest := 0.0
	b.updateMultipliers(func(broker int16, m Measure, c *constraint) float64 {
		multiplier := c.multiplier
		limit := ceiling * importance[m]
		if m == DiskUse && b.disks[broker].pressureAtEnd(0) > plentyOfSpace {
			limit *= fullDiskPriority
		}
		if c.distance(c.load) > 0 && multiplier < limit {
			multiplier = min(multiplier*multiplierGrowth, limit)
			rose = true
		}
		highest = max(highest, multiplier)
		return multiplier
	})
	b.updateMultipliers(func(_ int16, _ Measure, c *constraint) float64 { return max(c.multiplier, highest*minMultiplierRatio) })
	return rose
}

// updateMultipliers sets the multiplier of every constraint that is balanced.
func (b *balancer) updateMultipliers(multiplier func(broker int16, m Measure, c *constraint) float64) {
	for _, broker := range b.usable {
		for _, m := range b.Balance.Measures {
			c := &b.constraints[broker][m]
			c.multiplier = multiplier(broker, m, c)
		}
	}
}

// undoMarginalSteps lowers the multipliers, so that the least useful steps are undone, and searches
// again. It keeps the result if that is within the bands and cheaper.
func (b *balancer) undoMarginalSteps() {
	const multiplierCut = 30
	first := b.save()
	firstCost := b.totalCost()
	b.updateMultipliers(func(_ int16, _ Measure, c *constraint) float64 { return c.multiplier / multiplierCut })
	if !b.takeSteps(maxMultiplier) || b.totalCost() >= firstCost {
		b.restore(first)
	}
}

// centerTraffic brings NetworkOut closer to the shares than the widths ask, if that copies no more
// bytes. If a few partitions make up a broker's traffic, their noise does not average out. It
// can then exceed the usual gap to the tolerance.
func (b *balancer) centerTraffic(widths loads) {
	const rounds = 5
	const centeredWidth = 0.3
	const gentleMultiplier = 3
	const heavy = 0.1 // as a fraction of an average broker's load
	if b.noise() == 0 || len(b.items) == 0 || b.items[0].relativeLoad < heavy {
		return
	}
	start := b.save()
	defer func(budget int64) { b.budget = budget }(b.budget)
	b.budget = b.spent
	centered := widths
	centered[NetworkOut] = centeredWidth // Leader changes are enough to reach this.
	b.setBands(centered)
	b.updateMultipliers(func(_ int16, m Measure, _ *constraint) float64 {
		if m == NetworkOut {
			return gentleMultiplier
		}
		return maxMultiplier
	})
	for range rounds {
		b.stepAll()
		b.swapAll()
	}
	b.setBands(widths)
	if !b.isWithinBands() {
		b.restore(start)
	}
}

// totalCost returns the cost of all copies and leader changes.
func (b *balancer) totalCost() (sum float64) {
	for i := range b.items {
		if it := &b.items[i]; b.isChanged[i] {
			sum += float64(it.copies())*it.copyCost + it.leaderCost(it.leader)
		}
	}
	return sum
}
