package placement

import (
	"math"
	"slices"
)

// balancer searches for a placement in which every load is within its band.
type balancer struct {
	*model
	constraints      []constraints      // the constraints of each broker
	items            []item             // sorted during a search, the heaviest first
	isChanged        []bool             // whether each item's list differs from the one before the plan
	loadCap          loads              // the most that one partition counts as; see capHeavyPartitions
	triggered        [measureCount]bool // whether some broker was beyond the tolerance at the start
	counts           []*topicCounts     // the cache of countsOf
	maxConcentration float64            // the result of concentrationLimit

	onlyFree    bool   // the search takes only steps that add no copy and no leader change
	shuffled    bool   // the search visits the items in an arbitrary order
	budget      int64  // the limit for balanceBytes
	spent       int64  // the part of the budget that is used
	lackedSpace []bool // whether each broker was skipped because its disk was too full

	round        int32
	slopes       []loads   // the penalty of each broker for one more unit of load
	underloaded  [][]int16 // the brokers of each rack that were below a band at the start of the round
	lowestSlopes loads     // the lowest slope of any broker
	scratch      []float64 // a buffer for stepFinder
	prefetched   int       // keeps the compiler from dropping the reads of prefetch
}

// item is a partition that the search can change.
type item struct {
	*partition
	// brokers is the same slice as partition.brokers. Having it here saves the search a cache miss.
	brokers []int16
	load    loads
	// relativeLoad is its bytes or its traffic as a fraction of an average broker's. The larger one counts.
	relativeLoad float64
	// copyCost is the cost of copying one replica. Copying an average broker costs about 1.
	copyCost     float64
	electionCost float64
	oldBrokers   []int16 // the replicas before the plan
	oldLeader    int16   // the preferred leader before the plan, or none
	index        int32   // its place in balancer.items
}

// Besides its bytes, each change has a fixed cost, as a fraction of the cost of an average replica.
// Without it, plans have several times as many moves for the same bytes.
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

// collectItems finds the partitions that the search can change, and what that costs.
func (b *balancer) collectItems() {
	total := b.totalLoad()
	brokers := float64(len(b.usable))
	var bytes float64
	for i := range b.partitions {
		bytes += float64(b.partitions[i].bytes()) * float64(len(b.partitions[i].brokers))
	}
	averageReplica := brokers / max(1, total[ReplicaCount])
	b.items = make([]item, 0, len(b.partitions))
	for i := range b.partitions {
		p := &b.partitions[i]
		if !p.canBalance() {
			continue
		}
		slices.Sort(p.brokers) // The result must not depend on the order of followers.
		it := item{partition: p, brokers: p.brokers, load: b.cappedLoad(p), oldLeader: none, index: int32(len(b.items))}
		for _, m := range b.Balance.Measures {
			if !m.isCount() {
				it.relativeLoad = max(it.relativeLoad, it.load[m]*brokers/max(1, total[m]))
			}
		}
		if !p.isNew() {
			it.oldBrokers = p.Replicas
			it.oldLeader = p.Replicas[0]
			it.copyCost = float64(p.bytes())*brokers/max(1, bytes) + fixedCopyCost*averageReplica
			it.electionCost = fixedElectionCost * averageReplica
		}
		b.items = append(b.items, it)
		b.isChanged = append(b.isChanged, !p.keepsList())
	}
}

// canBalance reports whether the second stage can change a partition. If it is not Movable,
// the search can still choose where the copies go that its rules need. A partition with a
// replica out of sync is left alone: apply would wait for it.
func (p *partition) canBalance() bool {
	if p.bounds == nil || p.pinned || p.leader == none {
		return false
	}
	lags := slices.ContainsFunc(p.OutOfISR, func(b int16) bool { return has(p.brokers, b) })
	return !lags && (p.Movable || p.ruleCopies > 0)
}

// run balances within a budget of bytes. It reports whether a larger budget would achieve more.
//
// It searches without the budget first, so a budget that is large enough never changes the result.
func (b *balancer) run(budget int64) (overBudget bool) {
	triggered := slices.Contains(b.triggered[:], true)
	if !triggered && !b.changesAnyList() {
		return false
	}
	b.sortItems()
	byRules := b.save()
	defer b.markBalanced(byRules)
	b.setBands(narrowWidths)
	b.budget = math.MaxInt64
	if b.changesAnyList() {
		b.takeFreeSteps()
	}
	if !triggered {
		return false
	}
	start := b.save()
	b.search(start)
	if !b.isWorthwhile(start) {
		b.restore(start)
		return false
	}
	if b.spent <= budget {
		return false
	}
	b.searchWithin(budget, start)
	return true
}

// sortItems puts the heaviest items first.
func (b *balancer) sortItems() {
	sortHeaviestFirst(b.items, func(it *item) (float64, int32) { return it.relativeLoad, it.firstSlot })
	wasChanged := slices.Clone(b.isChanged)
	for i := range b.items {
		it := &b.items[i]
		b.isChanged[i], it.index = wasChanged[it.index], int32(i)
	}
}

// searchWithin searches again from start, and spends a budget on the steps that gain most per
// byte. Even a small gain counts, since the next plans continue the work.
func (b *balancer) searchWithin(budget int64, start checkpoint) {
	b.restore(start)
	b.budget = budget
	b.descend(initialMultiplier, compromiseMultiplier)
	madeProgress := b.spent > 0 && b.excess().sum() < start.excess.sum()
	if !madeProgress && !b.isWorthwhile(start) {
		b.restore(start)
	}
}

// takeFreeSteps sends the copies and the leaders that the rules move anyway to the brokers that
// need them most.
func (b *balancer) takeFreeSteps() {
	start := b.save()
	b.onlyFree = true
	b.descend(compromiseMultiplier, compromiseMultiplier)
	b.onlyFree = false
	if b.excess().sum() >= start.excess.sum() {
		b.restore(start)
	}
}

// search brings all brokers into the narrowest bands that it can. If even the widest are out of
// reach, it takes the steps that gain much per byte.
func (b *balancer) search(start checkpoint) {
	defer b.setBands(narrowWidths)
	for widths := narrowWidths; ; {
		b.setBands(widths)
		if b.descend(initialMultiplier, maxMultiplier) || b.restart(start) {
			b.undoMarginalSteps()
			b.centerTraffic(widths)
			return
		}
		wider := widen(widths, b.excess())
		outOfReach := wider == widths || b.isBeyondLimits(b.Balance.Tolerance)
		b.restore(start)
		if outOfReach {
			break
		}
		widths = wider
	}
	b.setBands(narrowWidths)
	b.descend(initialMultiplier, compromiseMultiplier)
}

// restart searches again from start, with the items in other orders, and reports whether that
// reaches the bands. With few partitions, a search often ends in a local optimum, and another try
// is cheap.
func (b *balancer) restart(start checkpoint) bool {
	const tries = 12
	const fewItems = 100
	if len(b.items) > fewItems {
		return false
	}
	first := b.save()
	b.shuffled = true
	defer func() { b.shuffled = false }()
	for range tries {
		b.restore(start)
		if b.descend(maxMultiplier, maxMultiplier) {
			return true
		}
	}
	b.restore(first)
	return false
}

// isWorthwhile reports whether the placement is enough of an improvement over start. Small gains
// are not, or noise in the measured traffic would cause one plan after the other.
func (b *balancer) isWorthwhile(start checkpoint) bool {
	if start.clearlyUneven && !b.isBeyondLimits(0) {
		return true
	}
	if !b.isCloserToLimits(start) {
		return false
	}
	excess := b.excess()
	totalGain := start.excess.sum() - excess.sum()
	for _, m := range b.Balance.Measures {
		if !b.triggered[m] {
			continue
		}
		gain := min(totalGain, start.excess[m]-excess[m])
		if gain > 0 && gain >= start.excess[m]/3 {
			return true
		}
		// A broker that nothing helps must not hide a large gain on another one.
		large := b.Balance.Tolerance
		gainsMuch := func(broker int16) bool {
			c := &b.constraints[broker][m]
			return c.distance(start.constraints[broker][m].load)-c.distance(c.load) >= large
		}
		if gain >= large*importance[m] && slices.ContainsFunc(b.usable, gainsMuch) {
			return true
		}
	}
	return false
}

// isCloserToLimits reports whether the brokers exceed their limits by less in total than at start.
// Comparing bands is not enough, since they depend on which measures are triggered. Two placements
// could each look better than the other, and plans would move the same replicas back and forth.
func (b *balancer) isCloserToLimits(start checkpoint) bool {
	var gain float64
	for _, m := range b.Balance.Measures {
		for _, broker := range b.usable {
			c := &b.constraints[broker][m]
			before := c.limit.outside(start.constraints[broker][m].load)
			gain += importance[m] * (before - c.limit.outside(c.load)) * c.perShare
		}
	}
	return gain > roundingError
}

// checkpoint is a placement that the search can return to.
type checkpoint struct {
	brokerOf      []int16 // the broker of each slot
	leaders       []int16 // the preferred leader of each item
	constraints   []constraints
	spent         int64
	excess        loads
	clearlyUneven bool // some broker is beyond the tolerance by more than noise explains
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
		b.isChanged[i] = !it.keepsList()
	}
	copy(b.constraints, c.constraints)
	clear(b.counts)
	b.spent = c.spent
}

// markBalanced marks the partitions that differ from a checkpoint.
func (b *balancer) markBalanced(c checkpoint) {
	for i := range b.items {
		it := &b.items[i]
		moved := slices.ContainsFunc(c.brokers(it.partition), func(broker int16) bool { return !has(it.brokers, broker) })
		it.balanced = moved || it.leader != c.leaders[i]
	}
}
