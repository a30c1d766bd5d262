package placement

import "slices"

// This file has the search of the second stage, which is a penalty method.
//
// An item is a partition. A constraint is one measure, such as DiskUse, on one broker. Its share is
// the load that the broker should have, and its band is the range that the search tries to reach.
//
// A load outside of its band violates the constraint. The penalty is about the square of the distance,
// times the constraint's multiplier. The search takes a step, such as moving one replica, if the step
// saves more in penalties than it costs.
//
// The multipliers start so low that only leader changes are worth their cost. They rise for each
// constraint that stays violated, so copies follow in the order of their gain per byte. Costs are
// measured against the cluster before the plan. So undoing a step saves its cost, and choosing
// another target for a planned copy is free.

// These constants control the multipliers of penalties. For scale, copying all data of an average
// broker costs about 1.
const (
	initialMultiplier = 0.01
	// compromiseMultiplier is the ceiling if the bands are out of reach. Otherwise the ceiling is
	// maxMultiplier.
	compromiseMultiplier = 1_000
	maxMultiplier        = 30_000
	// multiplierGrowth is the factor by which a multiplier rises per round.
	multiplierGrowth = 1.3
	// fullDiskPriority multiplies the ceiling of DiskUse for a disk that is nearly full.
	fullDiskPriority = 20
	// minMultiplierRatio is the lowest ratio between any multiplier and the highest one. Without it,
	// a heavy partition would be passed from one broker with a low multiplier to the next.
	minMultiplierRatio = 0.02
)

const (
	// linearPenalty adds a linear term to the squared distance. Without it, a load just outside of
	// its band would never be worth a step.
	linearPenalty = 0.02
	roundingError = 1e-9
	maxRounds     = 100
)

// penalty returns the constraint's penalty at a load.
func (c *constraint) penalty(load float64) float64 {
	d := c.distance(load)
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
	steepness := c.multiplier * (2*d + linearPenalty) * c.perShare
	if c.load < c.band.low {
		return -steepness // Below the band, more load lowers the penalty.
	}
	return steepness
}

// descend resets the multipliers to firstMultiplier, and searches while it raises them up to the ceiling.
// It reports whether all loads end within their bands.
func (b *balancer) descend(firstMultiplier, ceiling float64) bool {
	b.updateMultipliers(func(m Measure, _ *constraint) float64 {
		return min(firstMultiplier, ceiling*importance[m])
	})
	return b.takeSteps(ceiling)
}

// takeSteps runs the rounds of a search. Each round takes the best step of each item, and then
// raises the multipliers. It stops once all loads are within their bands, or once the multipliers
// are at their ceiling and a round makes no progress.
func (b *balancer) takeSteps(ceiling float64) (withinBands bool) {
	// Looking for swaps is slow. While the multipliers still rise, only every third round does it.
	const swapEvery = 3
	// A round has stalled if it removes less than this fraction of the excess.
	const minProgress = 0.002
	rising := true
	for round := range maxRounds {
		before := b.excess().sum()
		hasStalledSoFar := func() bool { return b.excess().sum() >= before*(1-minProgress) }
		b.stepAll()
		isSwapRound := !rising || round%swapEvery == 0
		if isSwapRound && hasStalledSoFar() {
			b.swapAll()
		}
		if b.isWithinBands() {
			return true
		}
		wasRising := rising
		rising = b.raiseMultipliers(ceiling)
		staysAtCeiling := !wasRising && !rising
		if staysAtCeiling && hasStalledSoFar() {
			break
		}
	}
	return false
}

// stepAll takes the best step of each item that this round visits. The heaviest items come first,
// unless b.shuffled is set.
func (b *balancer) stepAll() {
	const prefetchBatch = 64
	b.round++
	b.updateSlopes()
	for batch := range slices.Chunk(b.itemsToVisit(), prefetchBatch) {
		b.prefetch(batch)
		for _, it := range batch {
			if !b.isChanged[it.index] { // The item still has its old brokers and leader.
				if b.onlyFreeSteps {
					continue // Any step would add a copy or a leader change.
				}
				if !b.canGain(it) {
					continue // This quick test saves the search in bestStep.
				}
			}
			if s, ok := b.bestStep(it); ok {
				it.balancedFor = b.measureServed(s)
				b.takeStep(s)
			}
		}
	}
}

// prefetch reads the memory that the steps of the given items will need, to load it into the processor's
// cache. The data is scattered, and the processor can wait for many independent reads at once. This saves
// a large search a quarter of its time.
func (b *balancer) prefetch(items []*item) {
	for _, it := range items {
		b.prefetched += int(it.brokers[0])
	}
	for _, it := range items {
		if b.isChanged[it.index] && len(it.oldBrokers) > 0 {
			// The sum has no meaning. Only reading these fields matters.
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

// isVisited reports whether the item with index i takes part in this round. In a large cluster,
// each round visits only some of the lighter items. There are many of them, and one is about as
// useful as another.
func (b *balancer) isVisited(i int) bool {
	// Each round visits this many of the heaviest items, and about as many of the others.
	const perRound = 10_000
	// A changed item is visited at least once in this many rounds, so that a poor step is soon
	// undone.
	const changedEvery = 4
	if i < perRound {
		return true
	}
	period := uint32(len(b.items) / perRound) // With 50,000 items, a lighter item is visited every fifth round.
	if b.isChanged[i] {
		period = min(period, changedEvery)
	}
	// Each item is visited once per period. Adding i makes the items take turns.
	return (uint32(b.round)+uint32(i))%period == 0
}

// updateSlopes stores all slopes for the round, and the lowest slope of each measure. It also lists the
// underloaded brokers by rack. A broker is underloaded if it is below a band, which makes that slope negative.
func (b *balancer) updateSlopes() {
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
	for _, broker := range b.usable {
		for _, m := range b.Balance.Measures {
			c := &b.constraints[broker][m]
			ownCeiling := ceiling * importance[m]
			isNearlyFullDisk := m == DiskUse && b.disks[broker].pressureAtEnd(0) > plentyOfSpace
			if isNearlyFullDisk {
				ownCeiling *= fullDiskPriority
			}
			if c.distance(c.load) > 0 && c.multiplier < ownCeiling {
				c.multiplier = min(c.multiplier*multiplierGrowth, ownCeiling)
				rose = true
			}
			highest = max(highest, c.multiplier)
		}
	}
	b.updateMultipliers(func(_ Measure, c *constraint) float64 {
		return max(c.multiplier, highest*minMultiplierRatio)
	})
	return rose
}

// updateMultipliers sets the multiplier of each balanced measure on each usable broker to the
// result of a function.
func (b *balancer) updateMultipliers(multiplier func(m Measure, c *constraint) float64) {
	for _, broker := range b.usable {
		for _, m := range b.Balance.Measures {
			c := &b.constraints[broker][m]
			c.multiplier = multiplier(m, c)
		}
	}
}

// undoMarginalSteps looks for a cheaper way to reach the bands. It lowers the multipliers, which
// makes the search undo its least useful steps, and then lets them rise again. It keeps the result
// only if all loads are within their bands at a lower cost.
func (b *balancer) undoMarginalSteps() {
	const multiplierCut = 30
	start := b.save()
	startCost := b.totalCost()
	b.updateMultipliers(func(_ Measure, c *constraint) float64 { return c.multiplier / multiplierCut })
	reachedBands := b.takeSteps(maxMultiplier)
	if !reachedBands || b.totalCost() >= startCost {
		b.restore(start)
	}
}

// centerTraffic leaves a margin for noise in the measured traffic. If a few heavy partitions make up a broker's
// traffic, their noise does not average out. The next measurement could then be so far outside of the band
// that it causes another plan.
//
// So if there is a heavy partition, centerTraffic brings NetworkOut closer to the shares than the bands
// require. It copies no more bytes for that. widths has the normal width of each measure's band, as for setBands.
func (b *balancer) centerTraffic(widths loads) {
	const rounds = 5
	const centeredWidth = 0.3 // Widths are fractions of the tolerance.
	const gentleMultiplier = 3
	// A partition is heavy if it has this fraction of an average broker's load.
	const heavy = 0.1
	hasHeavyItem := len(b.items) > 0 && b.items[0].relativeLoad >= heavy // The heaviest item comes first.
	hasTrafficNoise := b.noise() != 0
	if !hasTrafficNoise || !hasHeavyItem {
		return
	}
	start := b.save()
	fullBudget := b.budget
	defer func() { b.budget = fullBudget }()
	b.budget = b.spent // This allows no more bytes to be copied.
	centered := widths
	// Only NetworkOut gets a narrower band. A leader change shifts that traffic without a copy.
	centered[NetworkOut] = centeredWidth
	b.setBands(centered)
	b.updateMultipliers(func(m Measure, _ *constraint) float64 {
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
