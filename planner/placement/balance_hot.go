package placement

// A hot partition exceeds a broker's share of traffic by itself. The search tries to move all other traffic off its
// brokers (see capHeavyPartitions). That is not always worthwhile. If the partition has 50 times a broker's share,
// the search would copy whole disks to cut those brokers' traffic by only 2 %. In such a case, this file lets the
// brokers keep their other traffic.
//
// A broker's share is the load that it should have. Its limit is the range around the share that the tolerance allows.
// Its band is the range that the search tries to reach. Its capped load counts each hot partition as only loadCap.
// Slack is an extension of both the band and the limit, which lets a broker keep its other traffic.

// searchAroundHotPartitions runs the main search, and leaves the result in b. It returns a checkpoint for undoing the
// search. In a cluster without hot partitions, it only calls search.
//
// With hot partitions, the search must lower both the incoming and the outgoing traffic of their brokers enough.
// Otherwise the whole result is discarded. A second search then has slack in each direction that fell too little.
func (b *balancer) searchAroundHotPartitions() checkpoint {
	start := b.save()
	incomingPeak, outgoingPeak := b.hotPeak(NetworkIn), b.hotPeak(NetworkOut)
	b.search(start)

	var needSlack []Measure
	if b.fellTooLittle(NetworkIn, incomingPeak) {
		needSlack = append(needSlack, NetworkIn)
	}
	if b.fellTooLittle(NetworkOut, outgoingPeak) {
		needSlack = append(needSlack, NetworkOut)
	}
	if len(needSlack) == 0 {
		return start
	}
	return b.searchWithSlack(start, needSlack)
}

// fellTooLittle reports whether the search has lowered hotPeak by less than neededRelief. It returns false if the
// measure has no hot partition.
func (b *balancer) fellTooLittle(m Measure, peakBefore float64) bool {
	return peakBefore > 0 && b.hotPeak(m) > peakBefore*(1-b.neededRelief(m))
}

// neededRelief returns the fraction by which hotPeak must fall to justify the search's moves. Both thresholds are
// rules of thumb:
//   - Traffic in either direction must fall by half the tolerance.
//   - Incoming traffic falls only through copies, so it must also fall in proportion to them. If the search copies
//     20 % of the cluster's data, the peak must fall by 20 %.
func (b *balancer) neededRelief(m Measure) float64 {
	halfTolerance := b.Balance.Tolerance / 2
	if m == NetworkOut {
		return halfTolerance // Elections can lower outgoing traffic without a copy.
	}
	copiedFraction := float64(b.spent) / max(1, b.totalLoad()[DiskUse])
	return max(halfTolerance, copiedFraction)
}

// searchWithSlack returns to a checkpoint, adds slack in the given measures, and searches again. It returns a
// checkpoint for undoing that search. Restoring the returned checkpoint keeps the slack.
//
// The result is kept only if it is closer to the limits without slack. Limits with slack cannot evaluate the result,
// since each plan derives the slack from the loads that it finds. The slack from placement A could favor placement B,
// and the slack from B could favor A. Successive plans would then move the same replicas back and forth.
func (b *balancer) searchWithSlack(withoutSlack checkpoint, measures []Measure) checkpoint {
	b.restore(withoutSlack)
	for _, m := range measures {
		b.setHotSlack(m)
		b.triggered[m] = false // setLimits sets it again if a load is outside of its limit despite the slack.
	}
	b.setLimits()
	b.setBands(narrowWidths)
	withSlack := b.save() // Both checkpoints have the same placement, but different bands and limits.
	if b.isAnyTriggered() {
		b.search(withSlack)
	}
	if !b.isCloserToLimits(withoutSlack) {
		b.restore(withSlack)
	}
	return withSlack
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

// setHotSlack sets the slack with which a broker with a hot partition can keep its other traffic. The slack takes
// effect at the next calls of setLimits and setBands.
//
// Take a share of 100 MB/s, a band of 93 to 107 MB/s, and a broker with a hot partition and a capped load of 150 MB/s.
// The top of its band rises to 150 MB/s. It rises no further, so that traffic that an earlier plan removed does not
// come back. The broker now keeps 50 MB/s more than its share, and the brokers without a hot partition lack that
// traffic. So the bottoms of their bands fall by 50 MB/s in total.
//
// A band rises by at most one share for each hot partition on its broker. With a capped load of 300 MB/s, the top
// would rise only to 207 MB/s, and the search would still try to move the rest away.
func (b *balancer) setHotSlack(m Measure) {
	hotOn := b.hotLoads(m)
	var totalSurplus, otherShares float64
	for _, broker := range b.usable {
		c, hot := &b.constraints[broker][m], hotOn[broker]
		if hot.count == 0 {
			otherShares += c.share
			continue
		}
		if hot.isWorthSeparating(b.Balance.Tolerance) {
			continue // This broker gets no slack, so the search still tries to move a hot partition away.
		}
		maxSlack := float64(hot.count) * c.share
		// The top of this broker's band rises to its load: by 150 - 107 = 43 MB/s in the example.
		aboveBand := max(0, c.load-c.band.high)
		c.slackAbove = min(aboveBand, maxSlack)
		// The other brokers lack what this broker has above its share: 150 - 100 = 50 MB/s in the example.
		aboveShare := max(0, c.load-c.share)
		totalSurplus += min(aboveShare, maxSlack)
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

// isWorthSeparating reports whether the broker would gain noticeably if it kept only its hottest partition. Separating
// two partitions of 400 MB/s halves their load on the broker. Separating 4000 MB/s from 20 MB/s gains almost nothing.
func (h hotLoad) isWorthSeparating(tolerance float64) bool { return h.sum > h.highest*(1+tolerance) }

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
