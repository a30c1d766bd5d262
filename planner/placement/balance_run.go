package placement

import (
	"math"
	"slices"
)

// balancer does one run of the second stage. It searches for a placement in which every load is
// within its band (see balance_bands.go). This file decides whether to search, and which result to
// keep. balance_search.go has the search itself.
//
// These terms apply to each measure, such as disk use:
//   - A broker's share is the load that it should have, such as 100 GB.
//   - Its limit is the range that the tolerance allows, such as 90 to 110 GB. A load outside of it triggers a search.
//   - Its band is the narrower range that the search tries to reach, such as 93 to 107 GB.
//   - The excess is the weighted sum of all brokers' distances from their bands.
//
// The search weighs the cost of each copy against a penalty for loads outside of their bands. A multiplier scales that
// penalty. The higher the multiplier, the more the search copies for the same gain. The method descend searches while
// it raises the multipliers from a first value up to a ceiling.
type balancer struct {
	*model
	// constraints has the constraints of each broker.
	constraints []constraints
	// items has the partitions that the search can change. During a search, the heaviest come first.
	items []item
	// isChanged says for each item whether its brokers or its leader differ from those before the
	// plan.
	isChanged []bool
	// loadCap is the most load that one partition counts as (see capHeavyPartitions).
	loadCap loads
	// triggered says for each measure whether some broker was outside of its limit before the search.
	// searchWithSlack updates it when it extends the limits.
	triggered [measureCount]bool
	// counts is the cache of countsOf.
	counts []*topicCounts
	// maxConcentration is the result of concentrationLimit.
	maxConcentration float64

	// onlyFreeSteps restricts the search to steps that add no copy and no leader change.
	onlyFreeSteps bool
	// shuffled makes the search visit the items in an arbitrary order.
	shuffled bool
	// budget is how many bytes the search can copy beyond those that the rules need, and spent is how
	// many it copies so far.
	budget int64
	spent  int64
	// lackedSpace says for each broker whether a step to it was rejected because its disk was too
	// full.
	lackedSpace []bool

	// round counts the calls of stepAll. It varies which items and brokers the search tries.
	round int32
	// slopes has, for each broker, how much its penalty grows with one more unit of load.
	slopes []loads
	// underloaded lists, for each rack, the brokers that were below one of their bands at the start
	// of the round.
	underloaded [][]int16
	// lowestSlopes has the most negative slope of any broker at the start of the round, or 0 if no
	// slope is negative.
	lowestSlopes loads
	// leaderDeltasBuffer is the memory for stepFinder.leaderDeltas.
	leaderDeltasBuffer []float64
	// prefetched is never used. Adding to it keeps the compiler from removing the reads in prefetch.
	prefetched int
}

// item is a partition that the search can change.
type item struct {
	*partition
	// brokers is the same slice as partition.brokers. Having it here saves the search a cache miss.
	brokers []int16
	load    loads
	// relativeLoad is the larger of the partition's size and its traffic, as a fraction of an
	// average broker's.
	relativeLoad float64
	// copyCost is the cost of copying one replica, and electionCost that of changing the leader.
	// Copying all data of an average broker costs about 1.
	copyCost     float64
	electionCost float64
	// oldBrokers has the replicas before the plan.
	oldBrokers []int16
	// oldLeader is the preferred leader before the plan, or none for a new partition.
	oldLeader int16
	// index is the item's position in balancer.items.
	index int32
}

// Each copy and each leader change has a fixed cost, in addition to the cost of its bytes. These
// are fractions of the cost of copying an average replica. Without them, plans have several times
// as many moves for the same number of bytes.
const (
	fixedCopyCost     = 0.2
	fixedElectionCost = fixedCopyCost / 4
)

func newBalancer(m *model) *balancer {
	b := &balancer{
		model:       m,
		constraints: make([]constraints, len(m.Brokers)),
		counts:      make([]*topicCounts, len(m.topics)),
		lackedSpace: make([]bool, len(m.Brokers)),
		slopes:      make([]loads, len(m.Brokers)),
		underloaded: make([][]int16, m.rackCount),
	}
	b.setShares()
	b.collectItems()
	b.setReachableShares()
	b.setLimits()
	b.maxConcentration = b.concentrationLimit()
	return b
}

// collectItems finds the partitions that the search can change, and computes what changing each of
// them costs. It also sorts the brokers of these partitions.
//
// The unit of cost is all data of an average broker. If that broker has 1000 GB in 100 replicas, a copy of 30 GB
// costs 30/1000 for its bytes, plus a fixed cost of fixedCopyCost/100.
func (b *balancer) collectItems() {
	total := b.totalLoad()
	brokerCount := float64(len(b.usable))
	var clusterBytes float64 // Unlike total[DiskUse], this counts very large partitions in full.
	for i := range b.partitions {
		clusterBytes += float64(b.partitions[i].bytes()) * float64(len(b.partitions[i].brokers))
	}
	// averageReplica is one replica, as a fraction of an average broker's replicas.
	averageReplica := brokerCount / max(1, total[ReplicaCount])
	b.items = make([]item, 0, len(b.partitions))
	for i := range b.partitions {
		p := &b.partitions[i]
		if !p.canBalance() {
			continue
		}
		// Sorting makes the result independent of the present order of followers.
		slices.Sort(p.brokers)
		it := item{partition: p, brokers: p.brokers, load: b.cappedLoad(p), oldLeader: none, index: int32(len(b.items))}
		for _, m := range b.Balance.Measures {
			if !m.isCount() {
				it.relativeLoad = max(it.relativeLoad, it.load[m]*brokerCount/max(1, total[m]))
			}
		}
		if !p.isNew() {
			it.oldBrokers = p.Replicas
			it.oldLeader = p.Replicas[0]
			relativeSize := float64(p.bytes()) * brokerCount / max(1, clusterBytes)
			it.copyCost = relativeSize + fixedCopyCost*averageReplica
			it.electionCost = fixedElectionCost * averageReplica
		}
		b.items = append(b.items, it)
		b.isChanged = append(b.isChanged, !p.keepsBrokersAndLeader())
	}
}

// canBalance reports whether the second stage can change a partition. If the partition is not
// Movable, the search can only choose the targets of the copies that its rules need. A partition
// with a replica that is out of sync is left alone, because apply would have to wait for that
// replica.
func (p *partition) canBalance() bool {
	noStageCanMove := p.bounds == nil
	if noStageCanMove || p.pinned || p.leader == none || p.relievesDisk {
		return false
	}
	lags := slices.ContainsFunc(p.OutOfISR, func(b int16) bool { return has(p.brokers, b) })
	return !lags && (p.Movable || p.ruleCopies > 0)
}

// run balances the load, and leaves the result in b. The budget is the most bytes that it can copy. It reports
// whether the best result needs more bytes than that.
//
// It first searches with an unlimited budget, and searches again within the real one only if that result
// copies too much. So every budget that is large enough gives the same plan.
func (b *balancer) run(budget int64) (overBudget bool) {
	needsSearch := b.isAnyTriggered()
	if !needsSearch && !b.changesAnyList() {
		return false
	}
	b.sortItems() // Checkpoints refer to items by position, so sort before saving the first one.
	byRules := b.save()
	defer b.markRebalanced(byRules)
	b.setBands(narrowWidths)
	b.budget = math.MaxInt64
	if b.changesAnyList() {
		b.takeFreeSteps()
	}
	if !needsSearch {
		return false
	}
	beforeSearch := b.searchAroundHotPartitions()
	if !b.isWorthwhile(beforeSearch) {
		b.restore(beforeSearch)
		return false // Even an unlimited budget achieves too little.
	}
	overBudget = b.spent > budget
	if overBudget {
		b.searchWithin(budget, beforeSearch)
	}
	return overBudget
}

// isAnyTriggered reports whether some measure needs a search.
func (b *balancer) isAnyTriggered() bool { return slices.Contains(b.triggered[:], true) }

// sortItems puts the heaviest items first.
func (b *balancer) sortItems() {
	sortHeaviestFirst(b.items, func(it *item) (float64, int32) { return it.relativeLoad, it.firstSlot })
	wasChanged := slices.Clone(b.isChanged)
	for i := range b.items {
		it := &b.items[i]
		indexBeforeSort := it.index
		b.isChanged[i] = wasChanged[indexBeforeSort]
		it.index = int32(i)
	}
}

// searchWithin searches again from the given checkpoint, and spends the budget on the steps that gain most
// per byte.
//
// If the search spends any of the budget, even a small gain is kept, since the next plans continue the work with a
// new budget. A result that spends nothing, such as a few leader changes, must be worthwhile by itself.
func (b *balancer) searchWithin(budget int64, start checkpoint) {
	b.restore(start)
	b.budget = budget
	b.descend(initialMultiplier, compromiseMultiplier)
	usesBudget := b.spent > 0
	madeProgress := usesBudget && b.excess().sum() < start.excess.sum()
	keepResult := madeProgress || b.isWorthwhile(start)
	if !keepResult {
		b.restore(start)
	}
}

// takeFreeSteps improves the balance without adding any work. It only chooses other targets for the
// copies and leader changes that the rules cause anyway.
func (b *balancer) takeFreeSteps() {
	start := b.save()
	b.onlyFreeSteps = true
	b.descend(compromiseMultiplier, compromiseMultiplier)
	b.onlyFreeSteps = false
	if b.excess().sum() >= start.excess.sum() {
		b.restore(start)
	}
}

// search brings all brokers into the narrowest bands that it can reach. If even the widest bands
// are out of reach, it settles for a compromise, with only the steps that gain much per copied
// byte. The argument start must be a checkpoint of the present placement.
func (b *balancer) search(start checkpoint) {
	reached := b.reachBands(start)
	b.setBands(narrowWidths) // The compromise and the callers all measure the excess from the narrow bands.
	if !reached {
		b.descend(initialMultiplier, compromiseMultiplier)
	}
}

// reachBands tries to bring all loads into the narrow bands, and after each failure into wider ones. It reports
// whether an attempt succeeds. If none does, it leaves the placement as it is at start.
func (b *balancer) reachBands(start checkpoint) bool {
	widths := narrowWidths
	for {
		b.setBands(widths)
		if b.descend(initialMultiplier, maxMultiplier) || b.retryShuffled(start) {
			b.undoMarginalSteps()
			b.centerTraffic(widths)
			return true
		}
		// Examine the failed attempt before discarding it. No band is wider than the limit, so wider bands will not
		// help a load that misses its limit by another whole tolerance.
		wider := widen(widths, b.excess())
		widerMayHelp := wider != widths && !b.isBeyondLimits(b.Balance.Tolerance)
		b.restore(start)
		if !widerMayHelp {
			return false
		}
		widths = wider
	}
}

// retryShuffled searches again from the given checkpoint several times, with the items in other orders. It reports
// whether one of the searches reaches the bands. It runs only if there are few partitions: a search then often ends
// in a local optimum, and another try is cheap.
func (b *balancer) retryShuffled(start checkpoint) bool {
	const tries = 12
	const fewItems = 100
	if len(b.items) > fewItems {
		return false
	}
	firstResult := b.save()
	b.shuffled = true
	defer func() { b.shuffled = false }()
	for range tries {
		// Each try visits the items in a new order. The order depends on b.round, which restore does not reset.
		b.restore(start)
		if b.descend(maxMultiplier, maxMultiplier) {
			return true
		}
	}
	b.restore(firstResult)
	return false
}

// isWorthwhile reports whether the placement improves enough on the given checkpoint to justify its moves.
// If small gains were accepted, noise in the measured traffic would cause one plan after the other.
//
// A full repair of a clear imbalance is worthwhile, however much it copies. Any other result must come closer to the
// limits, and must improve enough in one of the measures that triggered the search.
func (b *balancer) isWorthwhile(start checkpoint) bool {
	if b.fixesClearImbalance(start) {
		return true
	}
	if !b.isCloserToLimits(start) {
		return false
	}
	for _, m := range b.Balance.Measures {
		if b.triggered[m] && b.improvesEnough(start, m) {
			return true
		}
	}
	return false
}

// fixesClearImbalance reports whether all loads are now within their limits, although the checkpoint was more uneven
// than noise can explain.
func (b *balancer) fixesClearImbalance(start checkpoint) bool {
	const noMargin = 0
	return start.clearlyUneven && !b.isBeyondLimits(noMargin)
}

// improvesEnough reports whether the progress in one measure since a checkpoint is worth a plan. The progress must
// justify the copies, and it must be large either for the whole cluster or for one broker.
func (b *balancer) improvesEnough(start checkpoint, m Measure) bool {
	if !b.justifiesCopies(start, m) {
		return false
	}
	return b.removesMuchExcess(start, m) || b.helpsOneBrokerMuch(start, m)
}

// justifiesCopies reports whether at least one broker has made enough progress to justify the copies since a
// checkpoint. It does not add up the brokers' progress, since 1 % on each of many brokers helps none of them.
func (b *balancer) justifiesCopies(start checkpoint, m Measure) bool {
	// noticeable is a fraction of the tolerance.
	const noticeable = 0.25
	copiedFraction := float64(b.spent-start.spent) / max(1, b.totalLoad()[DiskUse])
	if copiedFraction <= 0 {
		return true // There are no further bytes to justify, as when only leaders change.
	}
	// As a rule of thumb, copying 20 % of the cluster's data must bring a broker closer by 20 % of its share.
	needed := max(noticeable*b.Balance.Tolerance, copiedFraction)
	return b.largestApproach(start, m) >= needed
}

// removesMuchExcess reports whether at least a third of a measure's excess is gone since a checkpoint.
func (b *balancer) removesMuchExcess(start checkpoint, m Measure) bool {
	removed := b.excessRemoved(start, m)
	return removed > 0 && removed >= start.excess[m]/3
}

// helpsOneBrokerMuch reports whether some broker has come closer to its band by at least the tolerance. That is
// worthwhile even if another broker, which no step helps, keeps the excess high.
//
// The excess must fall by the tolerance too. Otherwise the search may only have moved the overload. For example,
// broker 1 falls from 125 to 105 GB, but broker 2 rises from 105 to 125 GB.
func (b *balancer) helpsOneBrokerMuch(start checkpoint, m Measure) bool {
	if b.largestApproach(start, m) < b.Balance.Tolerance {
		return false
	}
	toleranceAsExcess := b.Balance.Tolerance * importance[m] // The excess multiplies each distance by importance.
	return b.excessRemoved(start, m) >= toleranceAsExcess
}

// excessRemoved returns how much a measure's excess has fallen since a checkpoint. If the other measures have got
// worse in total, it subtracts their rise. So evening out the disks counts for nothing if it upsets traffic as much.
func (b *balancer) excessRemoved(start checkpoint, m Measure) float64 {
	excess := b.excess()
	inAllMeasures := start.excess.sum() - excess.sum()
	inThisMeasure := start.excess[m] - excess[m]
	return min(inAllMeasures, inThisMeasure)
}

// largestApproach returns the most by which a broker has come closer to its band since a checkpoint, as a fraction of
// its share. With a share of 100 GB and a band up to 107 GB, a fall from 125 to 105 GB is an approach of 0.18.
func (b *balancer) largestApproach(start checkpoint, m Measure) (largest float64) {
	for _, broker := range b.usable {
		c := &b.constraints[broker][m]
		loadBefore := start.constraints[broker][m].load
		largest = max(largest, c.distance(loadBefore)-c.distance(c.load))
	}
	return largest
}

// isCloserToLimits reports whether the loads' total distance from the limits has fallen since a checkpoint. It uses the
// checkpoint's limits for both placements.
//
// This check keeps successive plans from moving the same replicas back and forth. The bands cannot do that: they depend
// on which measures are triggered, so each of two placements can look better than the other.
func (b *balancer) isCloserToLimits(start checkpoint) bool {
	var distanceRemoved float64
	for _, m := range b.Balance.Measures {
		for _, broker := range b.usable {
			c := &start.constraints[broker][m]
			outsideBefore := c.limit.distanceOutside(c.load)
			outsideNow := c.limit.distanceOutside(b.constraints[broker][m].load)
			distanceRemoved += importance[m] * (outsideBefore - outsideNow) * c.perShare
		}
	}
	return distanceRemoved > roundingError
}

// checkpoint is a state that the search can return to: a placement, and the constraints by which it is evaluated.
// Restoring a checkpoint does not reset the balancer's other fields, such as triggered, round and lackedSpace.
type checkpoint struct {
	// brokerOf has the broker of each slot.
	brokerOf []int16
	// leaders has the preferred leader of each item.
	leaders []int16
	// constraints has each broker's loads, and also its bands, limits, slack and multipliers.
	constraints []constraints
	spent       int64
	excess      loads
	// clearlyUneven means that some broker is outside of its limit by more than noise can explain.
	clearlyUneven bool
}

func (b *balancer) save() checkpoint {
	c := checkpoint{
		brokerOf:      slices.Clone(b.brokerOf),
		leaders:       make([]int16, len(b.items)),
		constraints:   slices.Clone(b.constraints),
		spent:         b.spent,
		excess:        b.excess(),
		clearlyUneven: b.isBeyondLimits(b.noise()),
	}
	for i := range b.items {
		c.leaders[i] = b.items[i].leader
	}
	return c
}

// brokers returns the brokers that a partition had at the checkpoint.
func (c *checkpoint) brokers(p *partition) []int16 { return p.slotsIn(c.brokerOf) }

func (b *balancer) restore(c checkpoint) {
	for i := range b.items {
		it := &b.items[i]
		b.assignAll(it.partition, c.brokers(it.partition))
		it.leader = c.leaders[i]
		b.isChanged[i] = !it.keepsBrokersAndLeader()
	}
	copy(b.constraints, c.constraints)
	clear(b.counts)
	b.spent = c.spent
}

// markRebalanced sets the field rebalanced of the partitions whose brokers or leader differ from the
// checkpoint.
func (b *balancer) markRebalanced(c checkpoint) {
	for i := range b.items {
		it := &b.items[i]
		gaveUpReplica := func(broker int16) bool { return !has(it.brokers, broker) }
		moved := slices.ContainsFunc(c.brokers(it.partition), gaveUpReplica)
		it.rebalanced = moved || it.leader != c.leaders[i]
	}
}
