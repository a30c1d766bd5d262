package placement

import (
	"math/bits"
)

// This file defines the cost that the first stage minimizes. Two of its parts are skews. A skew measures how
// unevenly replicas or leaders are spread over brokers.

// cost is what a change costs in the first stage. It has one part for each of the indexes below. Costs compare
// lexicographically: a later part only breaks ties. A gain is negative.
type cost [5]int64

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

// topicTotals determines each broker's share of a topic, which is in proportion to the broker's weight. For a topic
// with 6 replicas on brokers of total weight 5, a broker of weight 2 has a share of 6 · 2/5 = 2.4 replicas.
//
// The zero value means that shares are not used, as when no broker has a weight above 1.
type topicTotals struct {
	// units counts the topic's replicas or leaders.
	units int64
	// weight is the total weight of the brokers that share the units. It includes the brokers in Topic.Unusable.
	// Otherwise a broker that restarts, or that drains outside of the plan's scope, would change all shares and so
	// cause moves.
	weight int64
}

// marginalTopicSkew is like marginalSkew, for the replicas or leaders of one topic.
//
// With marginalSkew, the first replica is cheapest on the broker with the highest weight. That broker would get
// every small topic. To prevent that, a replica that rounds a share up costs the same on every broker. The later parts
// of the cost then decide who gets that replica.
func (m *model) marginalTopicSkew(totals topicTotals, b int16, count int32) int64 {
	usesShares := totals.weight > 0
	if usesShares && totals.roundsShareUp(m.Brokers[b].Weight, count) {
		return totals.roundingUpSkew()
	}
	return m.marginalSkew(b, count)
}

// roundsShareUp reports whether one more replica takes a broker from below its share to above it. The broker has
// count replicas so far. If the share is 2.4, that is true for the third replica. If it is 0.3, for the first one.
func (t topicTotals) roundsShareUp(brokerWeight int64, count int32) bool {
	// This tests count < share < count+1. All three numbers are multiplied by t.weight, which keeps them whole.
	share := t.units * max(1, brokerWeight)
	before := int64(count) * t.weight
	after := before + t.weight
	return before < share && share < after
}

// roundingUpSkew returns the marginal skew of a replica that rounds a share up. The value meets two needs:
//   - It is the same for all brokers. It equals 2·share / weight, and each share is in proportion to the weight.
//   - Each replica still costs a broker more than the one before, as flow.go requires. With a share of 2.4 and a
//     weight of 2, the first four replicas cost 0.5, 1.5, 2.4 and 3.5. Only the third differs from marginalSkew.
func (t topicTotals) roundingUpSkew() int64 { return 2 * t.units * fixedPoint / t.weight }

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

// moveCost returns the cost of moving a partition's replica away from broker b. If the solver has only planned that
// replica, b has none of its data yet. Choosing another broker then adds no copy, and is free.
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
	if p.isCompleteOnceBack(b) {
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
