package placement

import (
	"math/bits"
)

// This file defines the cost that the first stage minimizes. Its most important part is the skew, a
// measure of how unevenly replicas or leaders are spread over brokers.

// These are the indexes of the parts of a cost, the most important first.
const (
	// topicSkew measures how unevenly the topic is spread.
	topicSkew = iota
	// changeCount counts the replicas that are copied, or the leaders that change.
	changeCount
	// copiedBytes is the size of the copies, each rounded down to a power of two.
	copiedBytes
	// disruption rates how much the removal of replicas disturbs clients.
	disruption
	// clusterSkew measures how unevenly all topics together are spread.
	clusterSkew
)

// fixedPoint is the integer that stands for a skew of 1. Skews are fixed-point numbers, so that
// their sums are exact.
const fixedPoint = 1 << 30

// marginalSkew returns how much the skew grows if broker b gets one more replica or leader. The argument
// count is how many it has now. The skew is the sum of count² / weight over all brokers. It is lowest if
// the counts are proportional to the weights (the Sainte-Laguë method).
func (m *model) marginalSkew(b int16, count int32) int64 {
	// The growth of the square is (count+1)² - count² = 2·count + 1.
	skew := (2*int64(count) + 1) * fixedPoint
	if weight := m.Brokers[b].Weight; weight > 1 {
		return skew / weight
	}
	return skew
}

// topicTotals is what marginalTopicSkew needs to compute a broker's share of a topic. units counts the topic's
// replicas or leaders. weight is the total weight of the brokers that share them. The zero value means that shares
// are not used, as when no broker has a weight above 1.
//
// The brokers in Topic.Unusable add their weight too. Otherwise a broker that restarts, or that drains
// outside of the plan's scope, would change all shares and so cause moves.
type topicTotals struct{ units, weight int64 }

// marginalTopicSkew is like marginalSkew, for the replicas or leaders of one topic.
//
// With marginalSkew, the first replica is cheapest on the broker with the highest weight. That broker would get
// every small topic. To prevent that, this function makes one exception.
//
// A broker's share is its part of the topic, in proportion to its weight. If the share is 2.4 replicas, the third
// replica rounds it up. If the share is 0.3, the first one does. A replica that rounds a share up costs the same on
// every broker, so the later parts of the cost decide who gets it.
func (m *model) marginalTopicSkew(totals topicTotals, b int16, count int32) int64 {
	if hasWeightedBrokers := totals.weight > 0; hasWeightedBrokers {
		// These three numbers are multiplied by totals.weight, which keeps them whole.
		share := totals.units * max(1, m.Brokers[b].Weight)
		before := int64(count) * totals.weight
		after := before + totals.weight
		roundsShareUp := before < share && share < after
		if roundsShareUp {
			// For a broker of weight w, the skew count² / w has the slope 2·count / w. At the exact share,
			// count is totals.units·w / totals.weight. So w cancels out, and all brokers get the same cost.
			return 2 * totals.units * fixedPoint / totals.weight
		}
	}
	return m.marginalSkew(b, count)
}

// skewChange returns how the skew of a topic's counts changes if a replica or leader moves to another broker.
func (m *model) skewChange(totals topicTotals, counts []int32, from, to int16) int64 {
	added := m.marginalTopicSkew(totals, to, counts[to])
	removed := m.marginalTopicSkew(totals, from, counts[from]-1)
	return added - removed
}

// marginalCost returns the cost of one more replica or leader on broker b. The last two arguments are how many
// the broker has so far.
func (m *model) marginalCost(totals topicTotals, b int16, ofTopic, ofAllTopics int32) cost {
	return cost{topicSkew: m.marginalTopicSkew(totals, b, ofTopic), clusterSkew: m.marginalSkew(b, ofAllTopics)}
}

// moveCost returns the cost of moving a partition's replica away from broker b. The move is free if
// the replica must be copied or created anyway.
func (p *partition) moveCost(b int16) cost {
	if !p.wasOn(b) {
		return cost{}
	}
	return cost{changeCount: 1, copiedBytes: floorPowerOfTwo(p.Size), disruption: p.disruption(b)}
}

// disruption rates how much clients notice if the present replica on broker b is removed. Being in
// sync weighs most, then being the live leader, and then being the preferred leader. The partition is rated as it
// will be once all restarting brokers are back.
func (p *partition) disruption(b int16) (n int64) {
	if p.isInSyncOnceBack(b) {
		n += 4
	}
	if b == p.leaderOnceBack() {
		n += 2
	}
	if b == p.Replicas[0] {
		n++
	}
	return n
}

// floorPowerOfTwo rounds a size down to a power of two, so that partitions of similar size cost the
// same. With exact sizes, all replicas of the smallest partitions would move first. New brokers
// would then all hold the same partitions.
func floorPowerOfTwo(size int64) int64 {
	if size < 1 {
		return 0
	}
	return 1 << (bits.Len64(uint64(size)) - 1)
}

// cost is what a change costs in the first stage. Costs compare lexicographically: a later part
// only breaks ties. A gain is negative.
type cost [5]int64

// less reports whether a is less than b.
func (a *cost) less(b *cost) bool {
	for i := range a {
		if a[i] != b[i] {
			return a[i] < b[i]
		}
	}
	return false
}

// plusLess reports whether a + b is less than c. It is faster than plus followed by less, because
// the first parts usually decide the comparison.
func (a *cost) plusLess(b, c *cost) bool {
	for i := range a {
		if sum := a[i] + b[i]; sum != c[i] {
			return sum < c[i]
		}
	}
	return false
}

// plus returns a + b.
func (a *cost) plus(b *cost) (sum cost) {
	for i := range a {
		sum[i] = a[i] + b[i]
	}
	return sum
}

// minus returns a - b.
func (a *cost) minus(b *cost) (difference cost) {
	for i := range a {
		difference[i] = a[i] - b[i]
	}
	return difference
}
