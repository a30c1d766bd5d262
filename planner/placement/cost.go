package placement

import (
	"math/bits"
)

// These are the parts of a cost, the most important first.
const (
	topicSkew   = iota // how unevenly the topic is spread
	changeCount        // how many replicas are copied, or leaders are changed
	copiedBytes        // how many bytes are copied, rounded down to a power of two
	disruption         // how much it disturbs clients that replicas are removed
	clusterSkew        // how unevenly all topics together are spread
)

// fixedPoint is the value of 1 in a skew. Skews are integers, so that sums are exact.
const fixedPoint = 1 << 30

// marginalSkew returns how much one more replica or leader adds to the skew, on a broker that
// has count of them. The skew is the sum of count² / weight over all brokers.
// It is lowest if counts follow weights (the Sainte-Laguë method).
func (m *model) marginalSkew(b int16, count int32) int64 {
	skew := (2*int64(count) + 1) * fixedPoint // (count+1)² - count²
	if weight := m.Brokers[b].Weight; weight > 1 {
		return skew / weight
	}
	return skew
}

// topicTotals is the number of a topic's replicas or leaders, and the total weight of the brokers
// that share them. Unusable brokers count too, so that a restart or a drain outside of the scope
// starts no moves. It is zero if no broker has a weight.
type topicTotals struct{ units, weight int64 }

// marginalTopicSkew is marginalSkew within one topic, except that rounding a broker's share up
// costs the same on all brokers. Otherwise the heaviest broker would get every small topic.
func (m *model) marginalTopicSkew(totals topicTotals, b int16, count int32) int64 {
	if totals.weight > 0 {
		if share, held := totals.units*max(1, m.Brokers[b].Weight), int64(count)*totals.weight; held < share && share < held+totals.weight {
			return 2 * totals.units * fixedPoint / totals.weight
		}
	}
	return m.marginalSkew(b, count)
}

// skewChange returns how the skew of a topic's counts changes if one unit moves between two brokers.
func (m *model) skewChange(totals topicTotals, counts []int32, from, to int16) int64 {
	return m.marginalTopicSkew(totals, to, counts[to]) - m.marginalTopicSkew(totals, from, counts[from]-1)
}

// marginalCost returns the cost of one more replica or leader on a broker. The broker has ofTopic
// of them from this topic, and total from all topics.
func (m *model) marginalCost(totals topicTotals, b int16, ofTopic, total int32) cost {
	return cost{topicSkew: m.marginalTopicSkew(totals, b, ofTopic), clusterSkew: m.marginalSkew(b, total)}
}

// moveCost returns the cost of moving a partition's replica away from b. That is free if the
// replica is copied or new anyway.
func (p *partition) moveCost(b int16) cost {
	if !p.wasOn(b) {
		return cost{}
	}
	return cost{changeCount: 1, copiedBytes: floorPowerOfTwo(p.Size), disruption: p.disruption(b)}
}

// disruption rates the removal of the present replica on b. One in sync counts more than one
// out of sync, and a leader more than a follower.
func (p *partition) disruption(b int16) (n int64) {
	if !has(p.OutOfISR, b) {
		n += 4
	}
	if b == p.Leader {
		n += 2
	}
	if b == p.Replicas[0] {
		n++
	}
	return n
}

// floorPowerOfTwo rounds a size down. Comparing sizes exactly would move the smallest
// partitions with all their replicas, so that new brokers share them all.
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

// plusLess reports whether a + b is less than c. The first parts usually settle that, so it
// is faster than adding up all of them.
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
