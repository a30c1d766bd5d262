package placement

import (
	"math/bits"

	"ballast/planner/placement/internal/mincost"
)

// The parts of a mincost.Cost in the first stage, the most important first.
const (
	topicSkew   = iota // how unevenly the topic is spread
	changes            // replicas to copy, or leaders to change
	copiedBytes        // rounded down to a power of two
	disruption         // of removing replicas that are in sync, or leaders
	clusterSkew        // how unevenly all topics together are spread
)

// fixedPoint is 1 in a skew.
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

// quota divides the replicas or the leaders of a topic among brokers with a total weight. All brokers
// count, so that no restart and no drain outside of the scope starts moves. It is zero without weights.
type quota struct{ units, weight int64 }

// marginalTopicSkew is marginalSkew within one topic, except that rounding a broker's share up
// costs the same on all brokers. Otherwise the heaviest broker would get every small topic.
func (m *model) marginalTopicSkew(q quota, b int16, count int32) int64 {
	if q.weight > 0 {
		if share, held := q.units*max(1, m.Brokers[b].Weight), int64(count)*q.weight; held < share && share < held+q.weight {
			return 2 * q.units * fixedPoint / q.weight
		}
	}
	return m.marginalSkew(b, count)
}

// skewChange returns how the skew of a topic's counts changes if one unit moves between two brokers.
func (m *model) skewChange(q quota, counts []int32, from, to int16) int64 {
	return m.marginalTopicSkew(q, to, counts[to]) - m.marginalTopicSkew(q, from, counts[from]-1)
}

// marginalCost returns the cost of one more replica or leader on a broker that has so many of
// the topic, and so many in total.
func (m *model) marginalCost(q quota, b int16, ofTopic, total int32) mincost.Cost {
	return mincost.Cost{topicSkew: m.marginalTopicSkew(q, b, ofTopic), clusterSkew: m.marginalSkew(b, total)}
}

// moveCost returns the cost of moving a partition's replica away from b. That is free if the
// replica is copied or new anyway.
func (p *partition) moveCost(b int16) mincost.Cost {
	if !p.wasOn(b) {
		return mincost.Cost{}
	}
	return mincost.Cost{changes: 1, copiedBytes: floorPowerOfTwo(p.Size), disruption: p.disruption(b)}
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
