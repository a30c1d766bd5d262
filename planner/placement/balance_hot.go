package placement

import "slices"

// A hot partition exceeds a broker's share of traffic by itself. The search tries to move all other traffic off its
// brokers (see capHeavyPartitions). That is not always worthwhile. If the partition has 50 times a broker's share,
// the search would copy whole disks to cut those brokers' traffic by only 2 %. In such a case, this file lets the
// brokers keep their other traffic.
//
// A broker's share is the load that it should have. Its limit is the range around the share that the tolerance allows.
// Its band is the range that the search tries to reach. Its capped load counts each hot partition as only loadCap.

// searchAroundHotPartitions runs the search, and leaves the result in b. If the traffic on the brokers of hot
// partitions falls too little, it discards the result and searches again with wider bands. It returns a checkpoint of
// the placement before the search, with the wider bands if it has used them.
func (b *balancer) searchAroundHotPartitions() (start checkpoint) {
	start = b.save()
	inBefore, outBefore := b.hotPeak(NetworkIn), b.hotPeak(NetworkOut)
	b.search(start)

	// In each direction, the traffic must fall by at least half the tolerance for the result to be kept.
	minGain := b.Balance.Tolerance / 2
	outGoal := outBefore * (1 - minGain)
	// Elections can lower outgoing traffic, but lowering incoming traffic needs copies. So if the search
	// copies 20 % of the cluster's data, the incoming traffic must also fall by at least 20 %.
	copiedFraction := float64(b.spent) / max(1, b.totalLoad()[DiskUse])
	inGoal := inBefore * (1 - max(minGain, copiedFraction))
	var missedGoals []Measure
	if inBefore > 0 && b.hotPeak(NetworkIn) > inGoal {
		missedGoals = append(missedGoals, NetworkIn)
	}
	if outBefore > 0 && b.hotPeak(NetworkOut) > outGoal {
		missedGoals = append(missedGoals, NetworkOut)
	}
	if len(missedGoals) == 0 {
		return start
	}
	return b.searchWithWiderBands(start, missedGoals)
}

// searchWithWiderBands returns to a checkpoint, tolerates the hot partitions in the given measures, and searches again.
// It returns a checkpoint with the same placement as start, but with the wider bands and limits.
func (b *balancer) searchWithWiderBands(start checkpoint, measures []Measure) checkpoint {
	b.restore(start)
	for _, m := range measures {
		b.tolerateHotPartitions(m)
		b.triggered[m] = false // setLimits sets it again if a load is outside of even the widened limit.
	}
	b.setLimits()
	b.setBands(narrowWidths)
	widenedStart := b.save()
	stillNeedsSearch := slices.Contains(b.triggered[:], true)
	if stillNeedsSearch {
		b.search(widenedStart)
	}
	// Judge the result by the original limits, which start has. The widened limits depend on the starting placement,
	// so with them successive plans could alternate between two placements.
	if !b.isCloserToLimits(start) {
		b.restore(widenedStart) // This undoes the search, but keeps the wider bands.
	}
	return widenedStart
}

// hotPeak returns the uncapped load of the busiest broker that has a hot partition, or 0 without hot partitions.
func (b *balancer) hotPeak(m Measure) (peak float64) {
	if !b.isCapped(m) {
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

// tolerateHotPartitions widens the bands, so that a broker with a hot partition can keep its other traffic.
//
// Take a share of 100 MB/s, a band of 93 to 107 MB/s, and a broker with a hot partition and a capped load of 150 MB/s.
// The top of its band rises to 150 MB/s. It rises no further, so that traffic that an earlier plan removed does not
// come back. The broker now keeps 50 MB/s more than its share, and the brokers without a hot partition lack that
// traffic. So the bottoms of their bands fall by 50 MB/s in total.
//
// A band rises by at most one share for each hot partition on its broker.
func (b *balancer) tolerateHotPartitions(m Measure) {
	hotOn := b.hotLoads(m)
	var totalSurplus, otherShares float64
	for _, broker := range b.usable {
		c, hot := &b.constraints[broker][m], hotOn[broker]
		if hot.count == 0 {
			otherShares += c.share
			continue
		}
		// Several hot partitions on one broker are worth separating, unless the hottest has nearly all of their load.
		if worthSeparating := hot.sum > hot.highest*(1+b.Balance.Tolerance); worthSeparating {
			continue
		}
		mostTolerated := float64(hot.count) * c.share
		// The top of this broker's band rises to its load: by 150 - 107 = 43 MB/s in the example.
		aboveBand := max(0, c.load-c.band.high)
		c.slackAbove = min(aboveBand, mostTolerated)
		// The other brokers lack what this broker has above its share: 150 - 100 = 50 MB/s in the example.
		aboveShare := max(0, c.load-c.share)
		totalSurplus += min(aboveShare, mostTolerated)
	}
	for _, broker := range b.usable {
		if c := &b.constraints[broker][m]; hotOn[broker].count == 0 {
			c.slackBelow = totalSurplus * c.share / max(1, otherShares)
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
