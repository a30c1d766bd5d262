package placement

import (
	"math"
	"slices"
)

// band is a range of load.
type band struct{ low, high float64 }

var anyLoad = band{low: math.Inf(-1), high: math.Inf(1)}

// outside returns how far a load is outside of the band, or 0.
func (b band) outside(load float64) float64 {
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
	load       float64
	band       band    // the range that the search tries to reach
	perShare   float64 // the factor that turns load into a fraction of the share
	multiplier float64 // the weight of the penalty for a load outside of the band

	limit     band    // a load outside of this range starts a search
	fraction  float64 // the share as a fraction of the total load, or 0 if the measure is not balanced
	share     float64 // the load that the broker should have
	reachable float64 // its load in the most even placement that the rules allow
	immovable float64 // the load that the search cannot move
}

// constraints has a broker's constraint for each Measure.
type constraints [measureCount]constraint

// distance returns how far a load is outside of the band, as a fraction of the share.
func (c *constraint) distance(load float64) float64 { return c.band.outside(load) * c.perShare }

// negligibleRate is traffic that is too little to start a plan, in bytes per second.
const negligibleRate = 100_000

// negligible returns a difference from the share that is too small to start a plan.
func (b *balancer) negligible(broker int16, m Measure) float64 {
	switch {
	case m.isCount():
		return 0.999 // A share can be rounded up or down.
	case m.isTraffic():
		return negligibleRate
	case b.disks[broker].capacity() == 0:
		return 1_000_000 // bytes
	}
	return b.disks[broker].capacity() / 100
}

// These are the widths of the bands, as fractions of the tolerance. The gap between a band and
// the tolerance absorbs noise and growth, so that the next plan is empty. Counts have no noise.
var (
	narrowWidths = loads{DiskUse: 0.7, NetworkIn: 0.7, ReplicaCount: 0.9, NetworkOut: 0.7, LeaderCount: 0.9}
	widerWidths  = loads{DiskUse: 0.95, NetworkIn: 0.8, ReplicaCount: 0.99, NetworkOut: 0.8, LeaderCount: 0.99}
	widestWidths = loads{DiskUse: 0.99, NetworkIn: 0.95, ReplicaCount: 0.99, NetworkOut: 0.95, LeaderCount: 0.99}
)

// widen returns the widths to try next, after a search has left some excess. Traffic is the noisiest
// measure, so its bands widen only if it has an excess itself.
func widen(widths, excess loads) loads {
	for m := range Measure(measureCount) {
		switch {
		case m.isTraffic() && excess[m] == 0:
		case widths[m] < widerWidths[m]:
			widths[m] = widerWidths[m]
		default:
			widths[m] = widestWidths[m]
		}
	}
	return widths
}

// These margins are fractions of the tolerance.
const (
	noiseMargin = 0.15 // Two measurements of a broker's traffic can differ by this much.
	reachMargin = 0.3  // A narrow band extends this far beyond the load that the rules allow.
)

// center returns the middle of a constraint's bands. That is its share, unless the rules keep it far
// from there. Then the bands move just far enough to include what it can reach.
func (b *balancer) center(c *constraint, m Measure) float64 {
	slack := (narrowWidths[m] - reachMargin) * b.Balance.Tolerance * max(c.share, c.reachable)
	return min(max(c.share, c.reachable-slack), c.reachable+slack)
}

// bandAround returns a band around a constraint's center. On each side, it is a part of the tolerance
// wide, and at least minWidth.
func (b *balancer) bandAround(c *constraint, m Measure, part, minWidth float64) band {
	if c.fraction == 0 {
		return anyLoad
	}
	center := b.center(c, m)
	width := max(part*b.Balance.Tolerance*max(c.share, center), minWidth)
	if m.isCount() {
		return band{low: math.Ceil(center - width), high: math.Floor(center + width)}
	}
	return band{low: center - width, high: center + width}
}

// setLimits sets the limit of each constraint, and notes the measures that exceed one.
func (b *balancer) setLimits() {
	for broker := range b.constraints {
		for m := range Measure(measureCount) {
			c := &b.constraints[broker][m]
			negligible := b.negligible(int16(broker), m)
			c.perShare = 1 / max(c.share, negligible, 1)
			c.limit = b.bandAround(c, m, 1+roundingError, negligible)
			if c.limit.outside(c.load) > 0 {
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
			minWidth := b.negligible(int16(broker), m)
			switch {
			case m.isCount(): // Rounding needs the whole width.
			case b.triggered[m] && widths[m] <= narrowWidths[m]:
				minWidth /= 10 // If anything moves, the load should end within the tolerance.
			default:
				minWidth *= widths[m]
			}
			c.band = b.bandAround(c, m, widths[m], minWidth)
		}
	}
}

// excess sums up how far the brokers are outside of their bands, weighed by importance.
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
	const closeEnough = 0.005 // as a fraction of the tolerance
	for _, m := range b.Balance.Measures {
		for _, broker := range b.usable {
			if c := &b.constraints[broker][m]; c.distance(c.load) > closeEnough*b.Balance.Tolerance {
				return false
			}
		}
	}
	return !b.isBeyondLimits(0)
}

// isBeyondLimits reports whether some constraint exceeds its limit by more than a fraction of its share.
func (b *balancer) isBeyondLimits(margin float64) bool {
	for _, m := range b.Balance.Measures {
		for _, broker := range b.usable {
			if c := &b.constraints[broker][m]; c.limit.outside(c.load)*c.perShare > margin {
				return true
			}
		}
	}
	return false
}

// noise returns how much the result of a search can change if the traffic is measured again, as a
// fraction of a share. Only traffic has noise, but it shifts the compromise between all measures.
func (b *balancer) noise() float64 {
	if slices.ContainsFunc(b.Balance.Measures, Measure.isTraffic) {
		return noiseMargin * b.Balance.Tolerance
	}
	return 0
}
