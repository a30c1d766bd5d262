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

// gauge is one measure of one broker. With a share of 100 GB and a tolerance of 10 %, its limit is
// 90 to 110 GB, and its narrowest band is 93 to 107 GB.
type gauge struct {
	load       float64
	band       band    // the search aims for it
	perShare   float64 // turns load into a fraction of the share
	multiplier float64 // of the penalty outside of the band

	limit     band    // a load outside of it starts a search
	fraction  float64 // of the total load that is its share; 0 if it is not balanced
	share     float64 // the load that it should have
	reachable float64 // its load in the most even placement that the rules allow
	immovable float64 // load that the search cannot move
}

// gauges has a gauge for each Measure.
type gauges [measureCount]gauge

// distance returns how far a load is outside of the band, as a fraction of the share.
func (g *gauge) distance(load float64) float64 { return g.band.outside(load) * g.perShare }

// negligibleRate is traffic that is too little to start a plan, in bytes per second.
const negligibleRate = 100_000

// negligible returns a difference from the share that is too small to start a plan.
func (b *balancer) negligible(broker int16, m Measure) float64 {
	switch {
	case m.isCount():
		return 0.999 // a share can be rounded up or down
	case m.isTraffic():
		return negligibleRate
	case b.disks[broker].capacity() == 0:
		return 1_000_000 // bytes
	}
	return b.disks[broker].capacity() / 100
}

// An aim is the width of each band, as a part of the tolerance. The gap between the aim and
// the tolerance absorbs noise and growth, so that the next plan is empty. Counts have no noise.
var (
	narrowAim = loads{DiskUse: 0.7, NetworkIn: 0.7, ReplicaCount: 0.9, NetworkOut: 0.7, LeaderCount: 0.9}
	widerAim  = loads{DiskUse: 0.95, NetworkIn: 0.8, ReplicaCount: 0.99, NetworkOut: 0.8, LeaderCount: 0.99}
	widestAim = loads{DiskUse: 0.99, NetworkIn: 0.95, ReplicaCount: 0.99, NetworkOut: 0.95, LeaderCount: 0.99}
)

// widen returns the aim to try after one that left some excess. Traffic needs its gap most, so it
// keeps it unless it was out of reach itself.
func widen(aim, excess loads) loads {
	for m := range Measure(measureCount) {
		switch {
		case m.isTraffic() && excess[m] == 0:
		case aim[m] < widerAim[m]:
			aim[m] = widerAim[m]
		default:
			aim[m] = widestAim[m]
		}
	}
	return aim
}

// Parts of the tolerance.
const (
	noiseMargin = 0.15 // by which two measurements of a broker's traffic can differ
	reachMargin = 0.3  // by which a narrow band extends beyond the load that the rules allow
)

// center returns the middle of a gauge's bands. That is its share, unless the rules keep it far
// from there. Then the bands move just far enough to include what it can reach.
func (b *balancer) center(g *gauge, m Measure) float64 {
	slack := (narrowAim[m] - reachMargin) * b.Balance.Tolerance * max(g.share, g.reachable)
	return min(max(g.share, g.reachable-slack), g.reachable+slack)
}

// bandAround returns the band of a gauge for a part of the tolerance, at least minWidth to
// each side.
func (b *balancer) bandAround(g *gauge, m Measure, part, minWidth float64) band {
	if g.fraction == 0 {
		return anyLoad
	}
	center := b.center(g, m)
	width := max(part*b.Balance.Tolerance*max(g.share, center), minWidth)
	if m.isCount() {
		return band{low: math.Ceil(center - width), high: math.Floor(center + width)}
	}
	return band{low: center - width, high: center + width}
}

// setLimits sets the limit of each gauge, and notes the measures that exceed one.
func (b *balancer) setLimits() {
	for broker := range b.gauges {
		for m := range Measure(measureCount) {
			g := &b.gauges[broker][m]
			negligible := b.negligible(int16(broker), m)
			g.perShare = 1 / max(g.share, negligible, 1)
			g.limit = b.bandAround(g, m, 1+roundingError, negligible)
			if g.limit.outside(g.load) > 0 {
				b.triggered[m] = true
			}
		}
	}
}

// setBands sets the band of each gauge for an aim.
func (b *balancer) setBands(aim loads) {
	for broker := range b.gauges {
		for m := range Measure(measureCount) {
			g := &b.gauges[broker][m]
			minWidth := b.negligible(int16(broker), m)
			switch {
			case m.isCount(): // rounding needs the whole width
			case b.triggered[m] && aim[m] <= narrowAim[m]:
				minWidth /= 10 // if it moves at all, it should end within the tolerance
			default:
				minWidth *= aim[m]
			}
			g.band = b.bandAround(g, m, aim[m], minWidth)
		}
	}
}

// excess sums up how far the brokers are outside of their bands, weighed by importance.
func (b *balancer) excess() (sum loads) {
	for _, broker := range b.usable {
		for m := range sum {
			g := &b.gauges[broker][m]
			sum[m] += importance[m] * g.distance(g.load)
		}
	}
	return sum
}

// isWithinBands reports whether all gauges are within their bands, or so close that no step
// would pay for the rest.
func (b *balancer) isWithinBands() bool {
	const closeEnough = 0.005 // of the tolerance
	for _, m := range b.Balance.Measures {
		for _, broker := range b.usable {
			if g := &b.gauges[broker][m]; g.distance(g.load) > closeEnough*b.Balance.Tolerance {
				return false
			}
		}
	}
	return !b.isBeyondLimits(0)
}

// isBeyondLimits reports whether some gauge exceeds its limit by more than a fraction of its share.
func (b *balancer) isBeyondLimits(margin float64) bool {
	for _, m := range b.Balance.Measures {
		for _, broker := range b.usable {
			if g := &b.gauges[broker][m]; g.limit.outside(g.load)*g.perShare > margin {
				return true
			}
		}
	}
	return false
}

// noise returns the fraction of a share by which another measurement can change what is within
// reach. Only traffic has noise, but it shifts the compromise between all measures.
func (b *balancer) noise() float64 {
	if slices.ContainsFunc(b.Balance.Measures, Measure.isTraffic) {
		return noiseMargin * b.Balance.Tolerance
	}
	return 0
}
