package placement

import (
	"math"
	"slices"

	"ballast/planner/placement/internal/waterfill"
)

const measureCount = 5

// loads has a number for each Measure.
type loads [measureCount]float64

func (l loads) sum() (sum float64) {
	for _, x := range l {
		sum += x
	}
	return sum
}

// importance weighs the measures if they cannot all be even. Bytes
// and traffic matter more than counts.
var importance = loads{DiskUse: 1, NetworkIn: 1, ReplicaCount: 0.1, NetworkOut: 1, LeaderCount: 0.1}

func (m Measure) isCount() bool    { return m == ReplicaCount || m == LeaderCount }
func (m Measure) isTraffic() bool  { return m == NetworkIn || m == NetworkOut }
func (m Measure) isOfLeader() bool { return m >= NetworkOut }

// loadWith returns what a partition with so many replicas puts on its leader's broker. A follower
// has the same, without the leader's measures.
func (p *Partition) loadWith(replicas int) loads {
	return loads{
		DiskUse:      float64(p.bytes()),
		NetworkIn:    float64(p.WriteRate),
		ReplicaCount: 1,
		NetworkOut:   p.networkOut(replicas),
		LeaderCount:  1,
	}
}

// networkOut returns the bytes per second that the leader sends, with so many live replicas.
func (p *Partition) networkOut(replicas int) float64 {
	return float64(p.ReadRate) + float64(p.WriteRate)*float64(replicas-1)
}

// LoadOn returns what the partition puts on a broker if it has this replica list. The unit is that
// of the measure. Unknown sizes and rates count as 0.
func (p *Partition) LoadOn(broker int16, list []int16, m Measure) int64 {
	if !has(list, broker) || (m.isOfLeader() && list[0] != broker) {
		return 0
	}
	return int64(p.loadWith(len(list))[m])
}

// addLoad adds the load of a partition to that of some brokers. A replica on a failed disk
// takes no space from the others.
func (p *Partition) addLoad(byBroker []loads, load loads, brokers []int16, leader int16) {
	for _, broker := range brokers {
		for m := range Measure(measureCount) {
			carries := broker == leader || !m.isOfLeader()
			onFailedDisk := m == DiskUse && has(p.Offline, broker)
			if carries && !onFailedDisk {
				byBroker[broker][m] += load[m]
			}
		}
	}
}

// setShares sets the load and the share of each gauge.
func (b *balancer) setShares() {
	for _, m := range b.Balance.Measures {
		b.setFractions(m)
	}
	b.capHeavyPartitions()
	total := b.totalLoad()
	for broker := range b.gauges {
		for m := range b.gauges[broker] {
			g := &b.gauges[broker][m]
			g.share = g.fraction * total[m]
		}
	}
}

// setFractions divides a measure among the usable brokers: bytes by capacity if capacities
// are known, and everything else by weight.
func (b *balancer) setFractions(m Measure) {
	byCapacity := m == DiskUse && slices.ContainsFunc(b.usable, func(broker int16) bool { return b.disks[broker].capacity() > 0 })
	weight := func(broker int16) float64 {
		switch {
		case byCapacity:
			return b.disks[broker].capacity()
		case m.isOfLeader() && b.Brokers[broker].NoLeaders:
			return 0
		}
		return b.weight(broker)
	}
	sum := 0.0
	for _, broker := range b.usable {
		sum += weight(broker)
	}
	for _, broker := range b.usable {
		b.gauges[broker][m].fraction = weight(broker) / max(1, sum)
	}
}

// capHeavyPartitions sets maxLoad, and the load of each gauge under it. No placement helps
// a partition that exceeds a broker's share by itself. It counts as almost filling the band,
// so it gets a broker of its own, and the other brokers share the rest. That lowers the
// shares, so this is repeated until they settle.
func (b *balancer) capHeavyPartitions() {
	const maxRepeats = 30
	const converged = 0.999 // a cap that sinks less than this has settled
	const filled = 0.6      // of the tolerance; a little less than narrowAim
	for m := range b.maxLoad {
		b.maxLoad[m] = math.Inf(1)
	}
	heaviest := b.measureLoads()
	for range maxRepeats {
		total := b.totalLoad()
		lowered := false
		for _, m := range b.Balance.Measures {
			most := 0.0
			for _, broker := range b.usable {
				share := b.gauges[broker][m].fraction * total[m]
				most = max(most, share+filled*max(b.Balance.Tolerance*share, b.negligible(broker, m)))
			}
			if !m.isCount() && most < heaviest[m]*converged {
				b.maxLoad[m] = most
				lowered = true
			}
		}
		if !lowered {
			return
		}
		heaviest = b.measureLoads()
	}
}

// cappedLoad returns the load of a partition as the search counts it.
func (b *balancer) cappedLoad(p *partition) loads {
	load := p.loadWith(len(p.brokers))
	for m := range load {
		load[m] = min(load[m], b.maxLoad[m])
	}
	return load
}

// measureLoads sets the load of each gauge, and returns the highest load of one partition.
func (b *balancer) measureLoads() (heaviest loads) {
	byBroker := make([]loads, len(b.Brokers))
	for i := range b.partitions {
		p := &b.partitions[i]
		load := b.cappedLoad(p)
		p.addLoad(byBroker, load, p.brokers, p.leader)
		for m := range load {
			heaviest[m] = max(heaviest[m], load[m])
		}
	}
	for broker, load := range byBroker {
		for m := range load {
			b.gauges[broker][m].load = load[m]
		}
	}
	return heaviest
}

// totalLoad returns the load of all usable brokers.
func (b *balancer) totalLoad() (total loads) {
	for _, broker := range b.usable {
		for m := range total {
			total[m] += b.gauges[broker][m].load
		}
	}
	return total
}

// pool is the load of all partitions with the same rules.
type pool struct {
	sample *partition // any of them
	load   loads      // of one replica of each
}

// setReachableShares sets the immovable and the reachable load of each gauge. Rules can forbid
// equal shares: a small rack carries more per broker, a broker class has its own topics, and undeclared
// topics do not move. The search must not chase what it cannot reach.
func (b *balancer) setReachableShares() {
	immovable := make([]loads, len(b.Brokers))
	for i := range b.partitions {
		if p := &b.partitions[i]; !p.canBalance() {
			p.addLoad(immovable, b.cappedLoad(p), p.brokers, p.leader)
		}
	}
	pools := b.pools()
	for _, m := range b.Balance.Measures {
		vessels := make([]waterfill.Vessel, len(b.Brokers))
		for broker := range vessels {
			vessels[broker] = waterfill.Vessel{Share: b.gauges[broker][m].share, Load: immovable[broker][m]}
		}
		var basins []waterfill.Basin
		for _, p := range pools {
			basins = append(basins, b.newBasin(p, m, vessels))
		}
		waterfill.Fill(basins)
		for broker, v := range vessels {
			g := &b.gauges[broker][m]
			g.immovable, g.reachable = immovable[broker][m], v.Load
		}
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

// newBasin returns one measure of a pool, with the brokers that can carry it.
func (b *balancer) newBasin(p pool, m Measure, vessels []waterfill.Vessel) waterfill.Basin {
	t := p.sample.topic
	load := p.load[m]
	out := waterfill.Basin{Total: load * float64(len(p.sample.brokers))}
	for _, bound := range p.sample.bounds {
		if m.isOfLeader() {
			out.Total = load
			bound.Lo = 0
		}
		out.Racks = append(out.Racks, waterfill.Rack{Least: load * float64(bound.Lo), Most: load * float64(bound.Hi), PerBroker: load})
	}
	for _, broker := range t.Eligible {
		ranksWorse := m.isOfLeader() && b.leaderRank(t, broker) > b.leaderRank(t, p.sample.leader)
		if vessels[broker].Share > 0 && !ranksWorse {
			out.Racks[b.rackOf[broker]].Add(&vessels[broker])
		}
	}
	out.Racks = slices.DeleteFunc(out.Racks, waterfill.Rack.Empty)
	return out
}
