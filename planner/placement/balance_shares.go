package placement

import (
	"math"
	"slices"
)

// Rules can forbid equal shares: a small rack carries more per broker, a broker class has its
// own topics, and undeclared topics do not move. The search must not chase what it cannot
// reach. So this file finds the most even load that the rules allow if partitions could be
// split at will (a fractional relaxation), by water-filling: load is poured onto the brokers
// that can carry it, and always raises the lowest level. A level is load divided by share.

// pool is the load of all partitions with the same rules.
type pool struct {
	sample *partition // any of them
	load   loads      // of one replica of each
}

// setReachableShares sets the immovable and the reachable load of each gauge.
func (b *balancer) setReachableShares() {
	immovable := make([]loads, len(b.Brokers))
	for i := range b.partitions {
		if p := &b.partitions[i]; !p.canBalance() {
			p.addLoad(immovable, b.cappedLoad(p), p.brokers, p.leader)
		}
	}
	pools := b.pools()
	for _, m := range b.Balance.Measures {
		for broker := range b.gauges {
			g := &b.gauges[broker][m]
			g.immovable = immovable[broker][m]
			g.reachable = g.immovable
		}
		var basins []*basin
		for _, p := range pools {
			basins = append(basins, b.newBasin(p, m))
		}
		levelBasins(basins)
	}
}

// pools groups the items by their rules.
func (b *balancer) pools() []pool {
	type rules struct {
		brokers    *brokerSet
		bounds     *Bound // see internBounds
		replicas   int
		leaderRank int16
	}
	var pools []pool
	index := map[rules]int{}
	for i := range b.items {
		it := &b.items[i]
		key := rules{
			brokers:    it.topic.brokerSet,
			bounds:     &it.bounds[0],
			replicas:   len(it.brokers),
			leaderRank: b.leaderRank(it.topic, it.leader),
		}
		at, ok := index[key]
		if !ok {
			at = len(pools)
			index[key] = at
			pools = append(pools, pool{sample: it.partition})
		}
		for m := range it.load {
			pools[at].load[m] += it.load[m]
		}
	}
	return pools
}

// basin is one measure of a pool, with the brokers that can carry it.
type basin struct {
	total float64
	racks []rackBasin
}

// rackBasin is the part of a basin in one rack.
type rackBasin struct {
	bounds    band    // of the load that the rack gets
	perBroker float64 // the most for one broker: a replica of each partition
	gauges    []*gauge
	poured    []float64 // by gauge: what the basin has added to its reachable load
}

func (b *balancer) newBasin(p pool, m Measure) *basin {
	t := p.sample.topic
	load := p.load[m]
	out := &basin{total: load * float64(len(p.sample.brokers))}
	for _, bound := range p.sample.bounds {
		if m.isOfLeader() {
			out.total = load
			bound.Lo = 0
		}
		bounds := band{low: load * float64(bound.Lo), high: load * float64(bound.Hi)}
		out.racks = append(out.racks, rackBasin{bounds: bounds, perBroker: load})
	}
	for _, broker := range t.Eligible {
		g := &b.gauges[broker][m]
		ranksWorse := m.isOfLeader() && b.leaderRank(t, broker) > b.leaderRank(t, p.sample.leader)
		if g.share > 0 && !ranksWorse {
			rack := &out.racks[b.rackOf[broker]]
			rack.gauges = append(rack.gauges, g)
			rack.poured = append(rack.poured, 0)
		}
	}
	out.racks = slices.DeleteFunc(out.racks, func(r rackBasin) bool { return len(r.gauges) == 0 })
	return out
}

// levelBasins refills one basin after the other, until the loads settle (coordinate descent).
func levelBasins(basins []*basin) {
	const maxSweeps = 20
	const settled = 0.001 // of a share
	for range maxSweeps {
		change := 0.0
		for _, b := range basins {
			change += b.refill()
		}
		if change < settled {
			return
		}
	}
}

// refill distributes the basin's load again, to the brokers with the least load for their share.
// It returns the largest change, as a fraction of a share.
func (b *basin) refill() (change float64) {
	level := findLevel(b.total, func(level float64) (sum float64) {
		for i := range b.racks {
			sum += b.racks[i].boundedIntake(level)
		}
		return sum
	})
	for i := range b.racks {
		rack := &b.racks[i]
		rackLevel := findLevel(rack.boundedIntake(level), rack.intake)
		for j, g := range rack.gauges {
			added := rack.brokerIntake(j, rackLevel) - rack.poured[j]
			rack.poured[j] += added
			g.reachable += added
			change = max(change, math.Abs(added)/g.share)
		}
	}
	return change
}

// brokerIntake returns how much of the basin fills a broker up to level times its share.
func (r *rackBasin) brokerIntake(i int, level float64) float64 {
	others := r.gauges[i].reachable - r.poured[i]
	return min(max(0, level*r.gauges[i].share-others), r.perBroker)
}

// intake is the sum of brokerIntake over the rack.
func (r *rackBasin) intake(level float64) (sum float64) {
	for i := range r.gauges {
		sum += r.brokerIntake(i, level)
	}
	return sum
}

// boundedIntake is intake within the rack's bounds.
func (r *rackBasin) boundedIntake(level float64) float64 {
	return min(max(r.intake(level), r.bounds.low), r.bounds.high)
}

// findLevel returns the level at which a rising function reaches amount, by bisection.
func findLevel(amount float64, intake func(level float64) float64) float64 {
	const steps = 40
	levels := band{low: 0, high: 1 << 16}
	for range steps {
		middle := (levels.low + levels.high) / 2
		if intake(middle) < amount {
			levels.low = middle
		} else {
			levels.high = middle
		}
	}
	return levels.high
}
