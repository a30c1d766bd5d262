package placement

import "slices"

// This file has the search that balances the load, which is the second stage of a placement. It is a penalty method.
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
//
// Each search has a ceiling for its multipliers. ceilingOf scales that ceiling for each constraint.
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
	// minMultiplierRatio is the fraction of the highest multiplier to which liftLowMultipliers raises all others.
	minMultiplierRatio = 0.02
)

const (
	// linearPenalty adds a linear term to the squared distance. Without it, a load just outside of
	// its band would never be worth a step.
	linearPenalty = 0.02
	// roundingError is the largest difference that counts as an error of floating-point arithmetic.
	roundingError = 1e-9
	// maxRounds ends a search that does not end by itself.
	maxRounds = 100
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

// slope returns the derivative of the penalty at the constraint's load. It gives a fast, optimistic estimate of
// penaltyChange. The penalty is convex, so it never falls below its tangent. Therefore slope() * added is at most
// penaltyChange(added), whether added is positive or negative.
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
// No multiplier starts above the ceiling times the importance of its measure. descend reports whether all loads end
// within their bands.
func (b *balancer) descend(firstMultiplier, ceiling float64) bool {
	b.updateMultipliers(func(m Measure, _ *constraint) float64 {
		return min(firstMultiplier, ceiling*importance[m])
	})
	return b.takeSteps(ceiling)
}

// takeSteps runs the rounds of a search, and reports whether all loads end within their bands. Each round takes the
// best step of each item, tries swaps if the steps have stalled, and then raises the multipliers.
//
// The search gives up after maxRounds, or earlier if a round with the highest multipliers stalls in spite of its swaps.
func (b *balancer) takeSteps(ceiling float64) (withinBands bool) {
	// Looking for swaps is slow. While the multipliers still rise, only every third round does it.
	const swapEvery = 3
	startedAtCeiling := false // This is true if the previous round could raise no multiplier.
	for round := range maxRounds {
		excessBefore := b.excess().sum()
		b.stepAll()
		isSwapRound := startedAtCeiling || round%swapEvery == 0
		if isSwapRound && b.hasStalled(excessBefore) {
			b.swapAll()
		}
		if b.isWithinBands() {
			return true
		}
		endedAtCeiling := !b.raiseMultipliers(ceiling)
		if startedAtCeiling && endedAtCeiling && b.hasStalled(excessBefore) {
			return false
		}
		startedAtCeiling = endedAtCeiling
	}
	return false
}

// hasStalled reports whether the excess, which is the weighted distance of all loads from their bands, has hardly
// fallen since it was excessBefore.
func (b *balancer) hasStalled(excessBefore float64) bool {
	const minProgress = 0.002 // This is a fraction of the excess.
	return b.excess().sum() >= excessBefore*(1-minProgress)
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
	// The search reads the brokers of every item.
	for _, it := range items {
		b.prefetched += int(it.brokers[0])
	}
	// A changed item always goes on to bestStep, which also reads the item's partition and topic.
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
	for position := range b.items {
		i := position
		if order != nil {
			i = order[position]
		}
		if b.isInRound(i) {
			items = append(items, &b.items[i])
		}
	}
	return items
}

// isInRound reports whether the item with index i takes part in this round. In a large cluster,
// each round visits only some of the lighter items. There are many of them, and one is about as
// useful as another.
func (b *balancer) isInRound(i int) bool {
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
		for m := range Measure(measureCount) {
			b.slopes[broker][m] = b.constraints[broker][m].slope()
			b.lowestSlopes[m] = min(b.lowestSlopes[m], b.slopes[broker][m])
		}
		if slices.Min(b.slopes[broker][:]) < 0 {
			rack := b.rackOf[broker]
			b.underloaded[rack] = append(b.underloaded[rack], broker)
		}
	}
}

// raiseMultipliers raises the multiplier of each violated constraint, up to the constraint's ceiling. It reports
// whether any of these multipliers rose. It also lets the lowest multipliers follow, which does not count as a rise.
func (b *balancer) raiseMultipliers(ceiling float64) (rose bool) {
	highest := 0.0
	for _, broker := range b.usable {
		for _, m := range b.Balance.Measures {
			c := &b.constraints[broker][m]
			ownCeiling := b.ceilingOf(broker, m, ceiling)
			isViolated := c.distance(c.load) > 0
			if isViolated && c.multiplier < ownCeiling {
				c.multiplier = min(c.multiplier*multiplierGrowth, ownCeiling)
				rose = true
			}
			highest = max(highest, c.multiplier)
		}
	}
	b.liftLowMultipliers(highest)
	return rose
}

// ceilingOf scales the ceiling of a search for one constraint. If not all bands can be reached, the constraints with
// higher ceilings win. So bytes and traffic win against counts, and a nearly full disk wins against both.
func (b *balancer) ceilingOf(broker int16, m Measure, searchCeiling float64) float64 {
	ceiling := searchCeiling * importance[m]
	isNearlyFullDisk := m == DiskUse && b.disks[broker].pressureAtEnd(0) >= lowSpace
	if isNearlyFullDisk {
		return ceiling * fullDiskPriority
	}
	return ceiling
}

// liftLowMultipliers raises every multiplier to at least minMultiplierRatio times the highest one, even if that
// exceeds the constraint's ceiling.
//
// This keeps a heavy partition from wandering. Suppose that the partition overloads broker 1, whose multiplier has
// risen to 100. Broker 2 has always been within its band, so its multiplier would still be 0.01. Overloading broker 2
// would then be almost free, and the partition would move there. Once the multiplier of broker 2 has risen too, the
// partition would move on to broker 3.
func (b *balancer) liftLowMultipliers(highest float64) {
	b.updateMultipliers(func(_ Measure, c *constraint) float64 {
		return max(c.multiplier, highest*minMultiplierRatio)
	})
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
	const multiplierCut = 30 // The multipliers need about 13 rounds to make up for this cut.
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
// require. It copies no more bytes for that.
//
// All loads must be within the bands of the given widths (see setBands). If centering pushes a load out of such a
// band, centerTraffic undoes all of its steps.
func (b *balancer) centerTraffic(widths loads) {
	const rounds = 5
	const centeredWidth = 0.3 // Widths are fractions of the tolerance.
	// A partition is heavy if it has this fraction of an average broker's load.
	const heavy = 0.1
	hasHeavyItem := len(b.items) > 0 && b.items[0].relativeLoad >= heavy // The heaviest item comes first.
	// There is noise only if NetworkIn or NetworkOut is balanced.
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
	// The margin is optional, so NetworkOut gets a low multiplier that pays only for cheap steps. The other measures
	// get maxMultiplier, which holds them within their bands.
	const gentleMultiplier = 3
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
