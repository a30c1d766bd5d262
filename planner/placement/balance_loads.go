package placement

import (
	"math"
	"slices"

	"ballast/internal/lists"
)

// This file computes the load of each broker, and the share that the broker should have. It also
// computes the reachable load, which is as close to that share as the rules of the topics allow.
//
// A constraint holds these numbers for one broker and one measure. Its share is in the unit of the measure, such as
// 100 GB. Its fraction is the same share relative to the total load, such as 0.25. Its band is the range of load that
// the search aims for, such as 93 to 107 GB.

const measureCount = 5

// loads has a number for each Measure.
type loads [measureCount]float64

func (l loads) sum() (sum float64) {
	for _, x := range l {
		sum += x
	}
	return sum
}

// importance weights the measures against each other if they cannot all be even. Bytes and traffic
// matter more than counts.
var importance = loads{DiskUse: 1, NetworkIn: 1, ReplicaCount: 0.1, NetworkOut: 1, LeaderCount: 0.1}

func (m Measure) isCount() bool   { return m == ReplicaCount || m == LeaderCount }
func (m Measure) isTraffic() bool { return m == NetworkIn || m == NetworkOut }

// isOfLeader reports whether only leaders add to the measure. That is true of NetworkOut and LeaderCount.
func (m Measure) isOfLeader() bool { return m == NetworkOut || m == LeaderCount }

// loadWith returns the load that a partition with the given number of replicas puts on its leader's
// broker. A follower has the same load, but without NetworkOut and LeaderCount.
func (p *Partition) loadWith(replicas int) loads {
	return loads{
		DiskUse:      float64(p.bytes()),
		NetworkIn:    float64(p.WriteRate),
		ReplicaCount: 1,
		NetworkOut:   networkOut(float64(p.ReadRate), float64(p.WriteRate), replicas),
		LeaderCount:  1,
	}
}

// networkOut returns the bytes per second that a leader sends to its consumers and followers.
// The argument replicas includes the leader.
func networkOut(read, write float64, replicas int) float64 { return read + write*float64(replicas-1) }

// LoadOn returns the load that the partition puts on a broker if it has the given replica list. The
// unit is that of the measure. Unknown sizes and rates count as 0.
func (p *Partition) LoadOn(broker int16, list []int16, m Measure) int64 {
	if !has(list, broker) {
		return 0
	}
	if m.isOfLeader() && list[0] != broker {
		return 0
	}
	return int64(p.loadWith(len(list))[m])
}

// addLoad adds the load of a partition to the entries of its brokers in byBroker. A replica on a
// failed disk adds no DiskUse, since it takes no space on the broker's working disks.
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

// setShares sets the load and the share of each constraint.
func (b *balancer) setShares() {
	for _, m := range b.Balance.Measures {
		b.setFractions(m)
	}
	b.capHeavyPartitions()
	total := b.totalLoad()
	for broker := range b.constraints {
		for m := range b.constraints[broker] {
			c := &b.constraints[broker][m]
			c.share = c.fraction * total[m]
		}
	}
}

// setFractions divides a measure among the usable brokers. DiskUse is divided by capacity if any
// capacity is known, and a broker of unknown capacity then gets no share. Everything else is
// divided by weight.
func (b *balancer) setFractions(m Measure) {
	hasCapacity := func(broker int16) bool { return b.disks[broker].capacity() > 0 }
	byCapacity := m == DiskUse && slices.ContainsFunc(b.usable, hasCapacity)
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
	sum = max(1, sum) // The sum is 0 if no broker may lead. Avoid dividing by 0.
	for _, broker := range b.usable {
		b.constraints[broker][m].fraction = weight(broker) / sum
	}
}

// capHeavyPartitions sets loadCap, which is the most load that the search counts for one partition. It also computes
// the load of each constraint with that cap.
//
// If one partition by itself exceeds the highest band of any broker, no placement can bring its broker within the
// band. So the search counts such a partition as if it almost filled the band. The partition then gets a broker of its
// own, and the other brokers share the remaining load.
//
// A cap lowers the total load, which lowers the shares, which lowers the cap again. So the computation repeats. For
// example, three equal brokers have one replica of 300 GB, and 60 GB of small ones. With a tolerance of 10%, the cap
// falls to 127 GB, then to 66 GB, and ends near 33 GB.
func (b *balancer) capHeavyPartitions() {
	const maxRepeats = 30
	// A new cap must reduce the heaviest partition to less than this fraction. Otherwise, the cap has converged.
	const converged = 0.999
	for m := range b.loadCap {
		b.loadCap[m] = math.Inf(1)
	}
	// heaviest starts as the real load of the heaviest partition. Once a measure has a cap, heaviest equals that cap.
	heaviest := b.recomputeLoads()
	for range maxRepeats {
		total := b.totalLoad()
		lowered := false
		for _, m := range b.Balance.Measures {
			if m.isCount() {
				continue
			}
			if newCap := b.capForTotal(m, total[m]); newCap < heaviest[m]*converged {
				b.loadCap[m] = newCap
				lowered = true
			}
		}
		if !lowered {
			return
		}
		heaviest = b.recomputeLoads()
	}
}

// capForTotal returns the load that almost fills the highest band of any broker, if the cluster has the given total
// load. With a share of 100 GB and a tolerance of 10%, that is 106 GB. The narrowest band ends at 107 GB (see
// narrowWidths).
func (b *balancer) capForTotal(m Measure, total float64) (highest float64) {
	const toleranceUsed = 0.6
	for _, broker := range b.usable {
		share := b.constraints[broker][m].fraction * total
		tolerated := max(b.Balance.Tolerance*share, b.negligible(broker, m))
		highest = max(highest, share+toleranceUsed*tolerated)
	}
	return highest
}

// isCapped reports whether capHeavyPartitions has found a partition that is too heavy in a measure.
func (b *balancer) isCapped(m Measure) bool { return !math.IsInf(b.loadCap[m], 1) }

// cappedLoad returns the load of a partition as the search counts it.
func (b *balancer) cappedLoad(p *partition) loads {
	load := p.loadWith(len(p.brokers))
	for m := range load {
		load[m] = min(load[m], b.loadCap[m])
	}
	return load
}

// recomputeLoads sets the load of each constraint, and returns the highest load of one partition. Each partition
// counts with its cappedLoad.
func (b *balancer) recomputeLoads() (heaviest loads) {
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
			b.constraints[broker][m].load = load[m]
		}
	}
	return heaviest
}

// totalLoad returns the sum of the loads of all usable brokers.
func (b *balancer) totalLoad() (total loads) {
	for _, broker := range b.usable {
		for m := range total {
			total[m] += b.constraints[broker][m].load
		}
	}
	return total
}

// loadPool combines the partitions that have the same rules, so that the reachable loads can be
// computed per pool instead of per partition.
type loadPool struct {
	// sample is any one of the partitions. It stands for all of them, because they have the same eligible brokers, the
	// same bounds and the same number of replicas, and because their leaders have the same leaderRank.
	sample *partition
	// load is the sum over one replica of each partition.
	load loads
}

// setReachableShares sets the immovable and the reachable load of each constraint. Rules can make
// equal shares impossible. For example, a small rack carries more per broker, some topics are
// restricted to some brokers, and undeclared topics do not move. Without the reachable load, the
// search would copy data in pursuit of a share that it cannot reach.
func (b *balancer) setReachableShares() {
	immovable := make([]loads, len(b.Brokers))
	for i := range b.partitions {
		if p := &b.partitions[i]; !p.canBalance() {
			p.addLoad(immovable, b.cappedLoad(p), p.brokers, p.leader)
		}
	}
	pools := b.pools()
	for _, m := range b.Balance.Measures {
		brokers := make([]waterFillBroker, len(b.Brokers))
		for broker := range brokers {
			brokers[broker] = waterFillBroker{share: b.constraints[broker][m].share, load: immovable[broker][m]}
		}
		var roots []waterFillNode
		for _, pool := range pools {
			roots = append(roots, b.waterFillTree(pool, m, brokers))
		}
		waterFill(roots) // The trees point into brokers, so this adds the load of the pools to that slice.
		for broker, filled := range brokers {
			c := &b.constraints[broker][m]
			c.immovable, c.reachable = immovable[broker][m], filled.load
		}
	}
}

// pools returns one loadPool for each set of rules. It includes only the partitions that the search can change.
func (b *balancer) pools() []loadPool {
	type rules struct {
		brokers *brokerSet
		// bounds is the address of the first bound, which is the same for all equal bounds (see
		// internBounds).
		bounds     *Bound
		replicas   int
		leaderRank int16
	}
	var pools []loadPool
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
			pools = append(pools, loadPool{sample: it.partition})
		}
		for m := range it.load {
			pools[at].load[m] += it.load[m]
		}
	}
	return pools
}

// waterFillTree returns the tree of the sites, racks and brokers that can carry one measure of a pool. The racks of
// the tree point to the elements of brokers.
func (b *balancer) waterFillTree(pool loadPool, m Measure, brokers []waterFillBroker) waterFillNode {
	// nodes is indexed by domain, like the bounds: first the racks, and then the sites.
	nodes := lists.Map(pool.sample.bounds, func(bound Bound) waterFillNode { return pool.domainNode(m, bound) })
	for _, broker := range pool.sample.topic.Eligible {
		if brokers[broker].share > 0 && b.canCarry(broker, pool, m) {
			nodes[b.rackOf[broker]].addBroker(&brokers[broker])
		}
	}
	// A site stores copies of its racks, so the racks must have their brokers by now.
	for rack := range int16(b.rackCount) {
		if !nodes[rack].isEmpty() {
			site := &nodes[b.domains.SiteOf(rack)]
			site.children = append(site.children, nodes[rack])
		}
	}
	sites := slices.DeleteFunc(nodes[b.rackCount:], waterFillNode.isEmpty)
	total := pool.total(m)
	if len(b.Sites) == 0 && len(sites) > 0 {
		// If no sites are declared, one implicit site holds all racks. Skip that level of the tree.
		return waterFillNode{minLoad: total, maxLoad: total, children: sites[0].children}
	}
	return waterFillNode{minLoad: total, maxLoad: total, children: sites}
}

// canCarry reports whether the search could give one measure of a pool to an eligible broker.
//
// The search never hands a partition to a less preferred leader (see followsLeaderPreference). For example, if a topic
// prefers leaders in rack a and has them there, the brokers of rack b can get its DiskUse, but not its NetworkOut.
func (b *balancer) canCarry(broker int16, pool loadPool, m Measure) bool {
	if !m.isOfLeader() {
		return true
	}
	t := pool.sample.topic
	currentRank := b.leaderRank(t, pool.sample.leader)
	return b.leaderRank(t, broker) <= currentRank // A lower rank is more preferred.
}

// domainNode returns the node of a rack or site, still without brokers or children. It turns the domain's bound from
// replicas into load. For example, if the partitions of the pool add up to 10 GB, and a rack must hold 1 to 2 replicas
// of each, the rack gets 10 to 20 GB.
func (pool loadPool) domainNode(m Measure, bound Bound) waterFillNode {
	if m.isOfLeader() {
		// A rack or site that must hold a replica of each partition does not have to lead any.
		bound.Min = 0
	}
	load := pool.load[m]
	return waterFillNode{minLoad: load * float64(bound.Min), maxLoad: load * float64(bound.Max), perBroker: load}
}

// total returns the load that all replicas of the pool put on the cluster.
func (pool loadPool) total(m Measure) float64 {
	if m.isOfLeader() {
		return pool.load[m] // Only one replica of each partition leads.
	}
	replicas := len(pool.sample.brokers)
	return pool.load[m] * float64(replicas)
}
