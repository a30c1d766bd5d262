package placement

import (
	"math"
	"slices"
)

// This file defines when a broker's load is good enough. Each measure of each broker has two ranges
// around its share. The limit is as wide as the tolerance, and a load outside of it starts a
// search. The band is narrower, and the search tries to bring the load into it.

// band is a range of load, including both ends.
type band struct{ low, high float64 }

var anyLoad = band{low: math.Inf(-1), high: math.Inf(1)}

// distanceOutside returns how far a load is outside of the band, or 0 if it is inside.
func (b band) distanceOutside(load float64) float64 {
	if load > b.high {
		return load - b.high
	}
	if load < b.low {
		return b.low - load
	}
	return 0
}

// constraint asks that one measure of one broker stays near its share. With a share of 100 GB and a
// tolerance of 10 %, its limit is 90 to 110 GB, and its narrowest band is 93 to 107 GB.
type constraint struct {
	load float64
	// band is the range that the search tries to reach.
	band band
	// perShare is 1 / share, which turns a load into a fraction of the share. setLimits rounds a tiny share up.
	perShare float64
	// multiplier scales the penalty for a load outside of the band.
	multiplier float64

	// limit is the range that the tolerance allows. A load outside of it starts a search.
	limit band
	// fraction is the broker's share as a fraction of the total load. It is 0 if the measure is not
	// balanced on this broker.
	fraction float64
	// share is the load that the broker should have.
	share float64
	// reachable is the broker's load in the most even placement that the rules allow.
	reachable float64
	// immovable is the part of the broker's load that the search cannot move.
	immovable float64
	// slackAbove and slackBelow widen the band and the limit, in the unit of the measure. They are 0 unless
	// the cluster has a hot partition: see tolerateHotPartitions.
	slackAbove, slackBelow float64
}

// constraints has a broker's constraint for each Measure.
type constraints [measureCount]constraint

// distance returns how far a load is outside of the band, as a fraction of the share.
func (c *constraint) distance(load float64) float64 { return c.band.distanceOutside(load) * c.perShare }

// negligibleRate is a difference in traffic, in bytes per second, that is too small to justify a
// plan.
const negligibleRate = 100_000

// negligible returns the largest difference from a broker's share that is too small to justify a
// plan, whatever the tolerance is. Its unit is that of the measure.
func (b *balancer) negligible(broker int16, m Measure) float64 {
	switch {
	case m.isCount():
		// Any difference below 1 is negligible: for a share of 7.3, both 7 and 8 are fine.
		return 0.999
	case m.isTraffic():
		return negligibleRate
	case b.disks[broker].capacity() == 0:
		// The capacity is unknown, so 1 MB takes the place of 1 % of the disk.
		return 1_000_000
	}
	return b.disks[broker].capacity() / 100
}

// These are the widths of the bands, as fractions of the tolerance. The search tries the narrow
// widths first. The gap between a band and the limit absorbs noise and growth, so that the next
// plan is empty. Counts have no noise, so their bands are wider.
var (
	narrowWidths = loads{DiskUse: 0.7, NetworkIn: 0.7, ReplicaCount: 0.9, NetworkOut: 0.7, LeaderCount: 0.9}
	widerWidths  = loads{DiskUse: 0.95, NetworkIn: 0.8, ReplicaCount: 0.99, NetworkOut: 0.8, LeaderCount: 0.99}
	widestWidths = loads{DiskUse: 0.99, NetworkIn: 0.95, ReplicaCount: 0.99, NetworkOut: 0.95, LeaderCount: 0.99}
)

// widen returns the widths to try next, after a search has failed to reach the bands. The argument excess
// says by how much it failed in each measure. Traffic is noisy, so it needs a large gap between band and limit.
// The bands for a measure of traffic therefore widen only if the search failed in that measure.
func widen(widths, excess loads) loads {
	for m := range Measure(measureCount) {
		if m.isTraffic() && excess[m] == 0 {
			continue
		}
		if widths[m] < widerWidths[m] {
			widths[m] = widerWidths[m]
		} else {
			widths[m] = widestWidths[m]
		}
	}
	return widths
}

// These margins are fractions of the tolerance.
const (
	// noiseMargin is how much two measurements of a broker's traffic can differ.
	noiseMargin = 0.15
	// reachMargin is how far a narrow band extends beyond the reachable load, if the rules keep a
	// broker from its share.
	reachMargin = 0.3
)

// center returns the middle of a constraint's band and limit. That is the broker's share, unless
// the rules keep the broker far from its share. The center then moves toward the reachable load, until
// the narrow band includes that load with reachMargin to spare.
//
// For example, the share is 100 GB, the tolerance is 10 GB, and the reachable load is 80 GB:
//   - The margin is 0.3 * 10 = 3 GB, so the band's lower edge is at 80 - 3 = 77 GB.
//   - The center is 0.7 * 10 = 7 GB above the lower edge, at 84 GB.
func (b *balancer) center(c *constraint, m Measure) float64 {
	offsetInTolerances := narrowWidths[m] - reachMargin
	maxOffset := offsetInTolerances * b.Balance.Tolerance * max(c.share, c.reachable) // This is 4 GB in the example.
	return clamp(c.share, c.reachable-maxOffset, c.reachable+maxOffset)
}

// bandAround returns a range around a constraint's center. On each side, the range extends by the given
// fraction of the tolerance, but at least by minWidth, which is in the unit of the measure.
func (b *balancer) bandAround(c *constraint, m Measure, ofTolerance, minWidth float64) band {
	hasShare := c.fraction != 0
	if !hasShare {
		return anyLoad
	}
	center := b.center(c, m)
	width := max(ofTolerance*b.Balance.Tolerance*max(c.share, center), minWidth)
	if m.isCount() {
		return band{low: math.Ceil(center - width), high: math.Floor(center + width)}
	}
	return band{low: center - width - c.slackBelow, high: center + width + c.slackAbove}
}

// setLimits sets the limit of each constraint. It marks a measure as triggered if any broker is
// outside of its limit.
func (b *balancer) setLimits() {
	for broker := range b.constraints {
		for m := range Measure(measureCount) {
			c := &b.constraints[broker][m]
			negligible := b.negligible(int16(broker), m)
			c.perShare = 1 / max(c.share, negligible, 1)
			const wholeTolerance = 1 + roundingError // A load exactly at the tolerance is within the limit.
			c.limit = b.bandAround(c, m, wholeTolerance, negligible)
			if c.limit.distanceOutside(c.load) > 0 {
				b.triggered[m] = true
			}
		}
	}
}

// setBands sets the band of each constraint. The widths are fractions of the tolerance.
func (b *balancer) setBands(widths loads) {
	for broker := range b.constraints {
		for m := range Measure(measureCount) {
			c := &b.constraints[broker][m]
			c.band = b.bandAround(c, m, widths[m], b.minBandWidth(int16(broker), m, widths[m]))
		}
	}
}

// minBandWidth returns how far a band extends on each side, even if the broker's share is tiny. The result is in
// the unit of the measure. The argument ofTolerance is the band's usual width, as a fraction of the tolerance.
func (b *balancer) minBandWidth(broker int16, m Measure, ofTolerance float64) float64 {
	negligible := b.negligible(broker, m)
	if m.isCount() {
		return negligible // The band must include the share rounded both up and down.
	}
	isNarrow := ofTolerance <= narrowWidths[m]
	if isNarrow && b.triggered[m] {
		// Replicas move for this measure anyway, so even a negligible difference is worth correcting.
		// A much smaller minimum lets the tolerance decide the width.
		return negligible / 10
	}
	// The limit extends by at least the negligible amount. The band gets its usual fraction of that.
	return negligible * ofTolerance
}

// excess returns, for each measure, the sum of the brokers' distances from their bands, multiplied
// by the importance of the measure.
func (b *balancer) excess() (sum loads) {
	for _, broker := range b.usable {
		for m := range sum {
			c := &b.constraints[broker][m]
			sum[m] += importance[m] * c.distance(c.load)
		}
	}
	return sum
}

// isWithinBands reports whether all loads are within their bands, or so close that no step is
// worth its cost.
func (b *balancer) isWithinBands() bool {
	// closeEnough is a fraction of the tolerance.
	const closeEnough = 0.005
	for _, m := range b.Balance.Measures {
		for _, broker := range b.usable {
			if c := &b.constraints[broker][m]; c.distance(c.load) > closeEnough*b.Balance.Tolerance {
				return false
			}
		}
	}
	return !b.isBeyondLimits(0)
}

// isBeyondLimits reports whether some load is outside of its limit by more than the given margin, which is
// a fraction of the broker's share.
func (b *balancer) isBeyondLimits(margin float64) bool {
	for _, m := range b.Balance.Measures {
		for _, broker := range b.usable {
			if c := &b.constraints[broker][m]; c.limit.distanceOutside(c.load)*c.perShare > margin {
				return true
			}
		}
	}
	return false
}

// noise returns how much the result of a search can change if the traffic is measured again, as a
// fraction of a share. Only traffic has noise. But if traffic is balanced, its noise affects all
// measures, since the search trades them against each other.
func (b *balancer) noise() float64 {
	if slices.ContainsFunc(b.Balance.Measures, Measure.isTraffic) {
		return noiseMargin * b.Balance.Tolerance
	}
	return 0
}
