package placement

import (
	"math"
	"slices"
)

// The search tries to reserve whole brokers for a hot partition (see capHeavyPartitions). But if the partition has 50
// times a broker's share of traffic, that copies whole disks to cut those brokers' traffic by only 2 %. If the search
// gains too little, this file lets those brokers keep their other traffic.

// searchAroundHotPartitions searches from the present placement, and returns a checkpoint of that start. If the brokers
// of hot partitions gain too little, it widens their bands and searches again.
func (b *balancer) searchAroundHotPartitions() (start checkpoint) {
	start = b.save()
	inBefore, outBefore := b.hotPeak(NetworkIn), b.hotPeak(NetworkOut)
	b.search(start)

	// Elections can lower a broker's outgoing traffic. Lowering incoming traffic needs copies, so its relative gain
	// must also be at least the fraction of the cluster's data that is copied.
	minGain := b.Balance.Tolerance / 2
	copied := float64(b.spent) / max(1, b.totalLoad()[DiskUse])
	var useless []Measure
	inGoal, outGoal := inBefore*(1-max(minGain, copied)), outBefore*(1-minGain)
	if inBefore > 0 && b.hotPeak(NetworkIn) > inGoal {
		useless = append(useless, NetworkIn)
	}
	if outBefore > 0 && b.hotPeak(NetworkOut) > outGoal {
		useless = append(useless, NetworkOut)
	}
	if len(useless) == 0 {
		return start
	}
	b.restore(start)
	for _, m := range useless {
		b.tolerateHotPartitions(m)
		b.triggered[m] = false
	}
	b.setLimits()
	b.setBands(narrowWidths)
	tolerant := b.save()
	if slices.Contains(b.triggered[:], true) {
		b.search(tolerant)
	}
	// Also compare with the original limits. The widened limits depend on the starting placement, so successive plans
	// could otherwise alternate between two placements.
	if !b.isCloserToLimits(start) {
		b.restore(tolerant)
	}
	return tolerant
}

// hotPeak returns the uncapped load of the busiest broker that has a hot partition, or 0 without hot partitions.
func (b *balancer) hotPeak(m Measure) (peak float64) {
	if math.IsInf(b.loadCap[m], 1) {
		return 0
	}
	for broker, hot := range b.hotLoads(m) {
		if hot.count > 0 {
			// The constraint counts each hot partition as loadCap. Replace that with their real load.
			counted := float64(hot.count) * b.loadCap[m]
			peak = max(peak, b.constraints[broker][m].load+hot.sum-counted)
		}
	}
	return peak
}

// tolerateHotPartitions lets each broker with a hot partition keep the traffic that it has, up to its share on top of
// that partition. The remaining brokers can stay below their shares by the same total. No broker gets room for more
// traffic, so a plan never undoes the relief that an earlier plan has brought.
//
// The exception is a broker to which a second hot partition adds more than the tolerance. Separating the two partitions
// is worth the copies.
func (b *balancer) tolerateHotPartitions(m Measure) {
	hotOn := b.hotLoads(m)
	var slack, otherShares float64
	for _, broker := range b.usable {
		c, hot := &b.constraints[broker][m], hotOn[broker]
		if hot.count == 0 {
			otherShares += c.share
			continue
		}
		if worthSeparating := hot.sum > hot.highest*(1+b.Balance.Tolerance); worthSeparating {
			continue
		}
		mostTolerated := float64(hot.count) * c.share
		aboveBand, aboveShare := max(0, c.load-c.band.high), max(0, c.load-c.share)
		c.slackAbove = min(aboveBand, mostTolerated)
		slack += min(aboveShare, mostTolerated)
	}
	for _, broker := range b.usable {
		if c := &b.constraints[broker][m]; hotOn[broker].count == 0 {
			c.slackBelow = slack * c.share / max(1, otherShares)
		}
	}
}

// hotLoad describes the partitions of one broker that exceed loadCap, with their uncapped loads.
type hotLoad struct {
	count        int
	sum, highest float64
}

// hotLoads returns the hotLoad of each broker.
func (b *balancer) hotLoads(m Measure) []hotLoad {
	hotOn := make([]hotLoad, len(b.Brokers))
	for i := range b.partitions {
		p := &b.partitions[i]
		load := p.loadWith(len(p.brokers))[m]
		if load <= b.loadCap[m] {
			continue
		}
		for _, broker := range p.brokers {
			if broker == p.leader || !m.isOfLeader() {
				hot := &hotOn[broker]
				hot.count++
				hot.sum += load
				hot.highest = max(hot.highest, load)
			}
		}
	}
	return hotOn
}
