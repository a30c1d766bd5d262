package placement

import (
	"math"
	"slices"
)

// This file defines when a broker's load is good enough. Each measure of each broker has two ranges
// around its share. The limit is as wide as the tolerance, and a load outside of it starts a
// search. The band is narrower, and the search tries to bring the load into it.

// band is a range of load, including both ends. A limit has this type too.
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
	// perShare is 1 / share, which turns a load into a fraction of the share. If the share is below the negligible
	// amount or below 1, the larger of those two takes its place.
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
	// the cluster has a hot partition: see setHotSlack.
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
	}
	// The measure is disk use. 1 % of the disk is negligible, or 1 MB if the capacity is unknown.
	capacity := b.disks[broker].capacity()
	if capacity == 0 {
		return 1_000_000
	}
	return capacity / 100
}

// These are the widths of the bands. A width says how far a band extends on each side of its center, as a fraction of
// the tolerance. The search tries the narrow widths first. The gap between a band and the limit absorbs noise and
// growth, so that the next plan is empty. Counts have no noise, so their bands are wider.
var (
	narrowWidths = loads{DiskUse: 0.7, NetworkIn: 0.7, ReplicaCount: 0.9, NetworkOut: 0.7, LeaderCount: 0.9}
	widerWidths  = loads{DiskUse: 0.95, NetworkIn: 0.8, ReplicaCount: 0.99, NetworkOut: 0.8, LeaderCount: 0.99}
	widestWidths = loads{DiskUse: 0.99, NetworkIn: 0.95, ReplicaCount: 0.99, NetworkOut: 0.95, LeaderCount: 0.99}
)

// widen returns the widths to try next, after a search has failed to reach the bands. Each measure goes from its
// narrow width to the wider one, then to the widest, and stays there.
//
// The argument excess says by how much the search failed in each measure. Traffic is noisy, so it needs a large gap
// between band and limit. A measure of traffic therefore keeps its width unless the search failed in that measure.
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

// center returns the middle of a constraint's band and limit. That is normally the broker's share. But if the rules
// keep the broker far from its share, no search could reach a band around the share. So the center is the point
// closest to the share that lies within maxCenterOffset of the reachable load.
//
// For example, the share is 100 GB, and the offset is 4 GB. With a reachable load of 98 GB, the center is 100 GB.
// With a reachable load of 80 GB, the center is 84 GB.
func (b *balancer) center(c *constraint, m Measure) float64 {
	offset := b.maxCenterOffset(c, m)
	return clamp(c.share, c.reachable-offset, c.reachable+offset)
}

// maxCenterOffset returns how far the center can be from the reachable load, so that the narrow band still includes
// that load with reachMargin to spare. The result is in the unit of the measure.
//
// For example, the share is 100 GB, and the tolerance is 10 %, which is 10 GB. The narrow band extends 7 GB from its
// center, and 3 GB of those are the margin. That leaves an offset of 4 GB.
func (b *balancer) maxCenterOffset(c *constraint, m Measure) float64 {
	// bandAround applies the tolerance to the larger of the share and the center. The center is not known yet, so
	// the reachable load stands in for it.
	base := max(c.share, c.reachable)
	return (narrowWidths[m] - reachMargin) * b.Balance.Tolerance * base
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
		// A count is a whole number. It has no slack, which is only for traffic.
		return band{low: math.Ceil(center - width), high: math.Floor(center + width)}
	}
	return band{low: center - width - c.slackBelow, high: center + width + c.slackAbove}
}

// setLimits sets the limit of each constraint. It marks a measure as triggered if any broker is
// outside of its limit. It never removes that mark.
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

// setBands sets the band of each constraint. The widths are fractions of the tolerance. setLimits must have run,
// because a band depends on whether its measure is triggered.
func (b *balancer) setBands(widths loads) {
	for broker := range b.constraints {
		for m := range Measure(measureCount) {
			c := &b.constraints[broker][m]
			c.band = b.bandAround(c, m, widths[m], b.minBandWidth(int16(broker), m, widths[m]))
		}
	}
}

// minBandWidth returns how far a band extends on each side at least, in the unit of the measure. This minimum matters
// if the broker's share is tiny. The argument ofTolerance is the band's usual width, as a fraction of the tolerance.
//
// For example, a broker with a 1000 GB disk has a share of 20 GB, and the tolerance is 10 %, which is 2 GB. But 10 GB
// are negligible on that disk, so the limit extends by 10 GB. The narrow band normally extends by 0.7 of that, or 7 GB.
func (b *balancer) minBandWidth(broker int16, m Measure, ofTolerance float64) float64 {
	negligible := b.negligible(broker, m)
	if m.isCount() {
		return negligible // The band must include the share rounded both up and down.
	}
	isNarrow := ofTolerance <= narrowWidths[m]
	if b.triggered[m] && isNarrow {
		// A negligible difference is too small to start a search. But this measure has started one anyway, so the first
		// attempt also corrects small differences. In the example, the minimum falls to 1 GB, so the tolerance decides,
		// and the band extends by 0.7 * 2 = 1.4 GB.
		return negligible / 10
	}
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

// isWithinBands reports whether the search has reached its goal. A load may miss its band by a tiny amount, but it
// must never miss its limit, or the next plan would search again.
func (b *balancer) isWithinBands() bool { return b.isCloseToBands() && !b.isBeyondLimits(0) }

// isCloseToBands reports whether all loads are within their bands, or so close that no step is worth its cost.
func (b *balancer) isCloseToBands() bool {
	// closeEnough is a fraction of the tolerance.
	const closeEnough = 0.005
	for _, m := range b.Balance.Measures {
		for _, broker := range b.usable {
			if c := &b.constraints[broker][m]; c.distance(c.load) > closeEnough*b.Balance.Tolerance {
				return false
			}
		}
	}
	return true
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
