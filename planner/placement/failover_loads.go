package placement

import "slices"

// This file computes the load that each broker would carry after any one broker, rack or site
// fails. The search in failover_search.go uses it to compare orders of followers.

// These are the kinds of failures. failureKinds is their number.
const (
	brokerFails = iota
	rackFails
	siteFails
	failureKinds
)

// failoverBroker is a broker as the search for an order of followers sees it.
type failoverBroker struct {
	// weight is the broker's share of the load, relative to other brokers.
	weight float64
	// downIn has, for each kind, the failure that takes the broker down, as an index into
	// failoverLoads.failures. The entry is none if the broker has no rack or no site.
	downIn [failureKinds]int32
	alive  bool
	// usable means that the broker is alive and does not drain.
	usable bool
	// mayLead means that the broker should get its share of leaders.
	mayLead bool
}

// siteIndex returns the index in m.Sites of a broker's site. It returns false if the broker is in no site.
func (m *model) siteIndex(broker int) (int, bool) {
	// Domains are numbered with all racks first, then m.Sites, and then one extra site for the brokers in no site.
	firstSiteDomain := m.rackCount
	index := int(m.siteOf[broker]) - firstSiteDomain
	return index, index < len(m.Sites)
}

// loadsAfterFailures returns the loads after each failure. The measure must be NetworkOut or LeaderCount.
// The argument lists has the replica lists of all partitions, indexed by slot.
func (m *model) loadsAfterFailures(measure Measure, lists []int16) *failoverLoads {
	f := &failoverLoads{
		rank:     func(slot int32, b int16) int32 { return m.successorRank(m.partitionAt(slot), b) },
		baseline: make([]float64, len(m.Brokers)),
	}
	counts := [failureKinds]int{brokerFails: len(m.Brokers), rackFails: m.Racks, siteFails: len(m.Sites)}
	// first has the index in f.failures at which each kind begins.
	var first [failureKinds]int32
	for kind, n := range counts {
		first[kind] = int32(len(f.failures))
		for range n {
			f.failures = append(f.failures, failure{kind: kind, change: make([]float64, len(m.Brokers))})
		}
	}
	for i, b := range m.Brokers {
		downIn := [failureKinds]int32{brokerFails: first[brokerFails] + int32(i), rackFails: none, siteFails: none}
		if b.Rack != none {
			downIn[rackFails] = first[rackFails] + int32(b.Rack)
		}
		if site, hasSite := m.siteIndex(i); hasSite {
			downIn[siteFails] = first[siteFails] + int32(site)
		}
		f.brokers = append(f.brokers, failoverBroker{
			weight:  m.weight(int16(i)),
			downIn:  downIn,
			alive:   b.Alive,
			usable:  b.Alive && !b.Drains,
			mayLead: !b.NoLeaders,
		})
	}
	for i := range m.partitions {
		p := m.partitions[i].forFailover(measure, lists)
		f.add(&p, 1)
	}
	for i := range f.failures {
		f.failures[i].even = f.evenLoadAfter(i)
	}
	// If 4 brokers share 100 partitions, each leads 25. So an average partition is 1/25 = 4/100 of a broker's load.
	f.meanPartition = float64(len(m.usable)) / float64(max(1, len(m.partitions)))
	return f
}

// failoverPartition is a replica list with its traffic. To count leaders instead of traffic, set the field
// read to 1 and the field write to 0.
type failoverPartition struct {
	// list has the preferred leader, and then the followers. Searches reorder the followers in place.
	list []int16
	// offline lists the replicas on a failed disk.
	offline []int16
	// read and write are the bytes per second that consumers read and producers write.
	read, write float64
	// id is the partition's first slot.
	id int32
}

// load returns how much the leader sends if the partition has the given number of live replicas.
func (p *failoverPartition) load(replicas int) float64 { return networkOut(p.read, p.write, replicas) }

// failoverLoads has the load of each broker after the failure of any one broker, rack or site.
type failoverLoads struct {
	brokers []failoverBroker
	// rank returns the successorRank of a partition's replica. A search never chooses a successor
	// with a worse rank than the present one.
	rank func(firstSlot int32, broker int16) int32
	// baseline has the load of each broker if nothing fails.
	baseline []float64
	// failures has the failure of each broker, then of each rack, and then of each site.
	failures []failure
	// meanPartition is the load of an average partition, as a fraction of an average broker's load.
	meanPartition float64
	// These are buffers for withSecond and bestOtherOrder.
	tried, best []int16
}

// failure is the loss of one broker, rack or site.
type failure struct {
	kind int
	// change has each broker's load after the failure, minus its baseline. It is negative if the broker loses load.
	change []float64
	// even is the load per unit of weight if the surviving brokers shared the load evenly.
	even float64
}

// evenLoadAfter returns the load per unit of weight, if the brokers that survive a failure shared it evenly.
// Brokers that drain or may not lead should carry none of the load, so their weight does not count.
func (f *failoverLoads) evenLoadAfter(failureIndex int) float64 {
	var load, weight float64
	for b, broker := range f.brokers {
		load += f.baseline[b] + f.failures[failureIndex].change[b]
		survives := broker.usable && !slices.Contains(broker.downIn[:], int32(failureIndex))
		if survives && broker.mayLead {
			weight += broker.weight
		}
	}
	return max(1, load) / max(1, weight) // Neither may be 0, since relativeLoadAfter divides by the result.
}

// failureOf returns the failure of one kind that takes a broker down, or nil if there is none.
func (f *failoverLoads) failureOf(b int16, kind int) *failure {
	if i := f.brokers[b].downIn[kind]; i != none {
		return &f.failures[i]
	}
	return nil
}

// failTogether reports whether one failure of the given kind takes down both brokers.
func (f *failoverLoads) failTogether(a, b int16, kind int) bool {
	failureIndex := f.brokers[a].downIn[kind]
	return failureIndex != none && failureIndex == f.brokers[b].downIn[kind]
}

// isOnline reports whether a replica works as long as nothing else fails. A replica that lags
// counts as online, since it is expected to catch up.
func (f *failoverLoads) isOnline(p *failoverPartition, b int16) bool {
	return f.brokers[b].alive && !slices.Contains(p.offline, b)
}

// add adds the load of a partition to the baseline and to each failure. If sign is -1, it removes
// the load.
func (f *failoverLoads) add(p *failoverPartition, sign float64) {
	online := make([]int16, 0, 8)
	for _, b := range p.list {
		if f.isOnline(p, b) {
			online = append(online, b)
		}
	}
	if len(online) == 0 {
		return
	}
	leader := online[0]
	f.baseline[leader] += sign * p.load(len(online))
	f.addLeaderFailures(p, online, sign)
	f.addFollowerFailures(p, online, sign)
}

// addLeaderFailures is the part of add for the failures that take down the leader, online[0]. The leader loses the
// partition's load, and its successor takes over.
func (f *failoverLoads) addLeaderFailures(p *failoverPartition, online []int16, sign float64) {
	leader, load := online[0], p.load(len(online))
	next := f.successorsOf(p, online)
	for kind, successor := range next.brokers {
		failure := f.failureOf(leader, kind)
		if failure == nil {
			continue
		}
		failure.change[leader] -= sign * load
		if successor != none {
			failure.change[successor] += sign * next.loads[kind]
		}
	}
}

// addFollowerFailures is the part of add for the failures that take down a follower, but spare the leader, online[0].
// The leader no longer sends the partition's writes to that follower.
func (f *failoverLoads) addFollowerFailures(p *failoverPartition, online []int16, sign float64) {
	if p.write == 0 {
		return
	}
	leader := online[0]
	for _, follower := range online[1:] {
		for kind := range failureKinds {
			if failure := f.failureOf(follower, kind); failure != nil && !f.failTogether(leader, follower, kind) {
				failure.change[leader] -= sign * p.write
			}
		}
	}
}

// successors has, for each kind of failure, the broker that takes over a partition from its
// preferred leader, and the load that it then carries.
type successors struct {
	// An entry of brokers is none if no replica survives, or if the leader has no rack or site.
	brokers [failureKinds]int16
	// An entry of loads has no meaning if its broker is none.
	loads [failureKinds]float64
}

// successorsOf returns the successors that a partition has if its replicas are in the order of the given
// list. It takes list[0] as the leader.
//
// Take [1 2 3], where brokers 1 and 2 share a rack. If only broker 1 fails, the successor is broker 2, which then sends
// to the consumers and to broker 3. If the rack fails, the successor is broker 3, which sends only to the consumers.
func (f *failoverLoads) successorsOf(p *failoverPartition, list []int16) successors {
	next := successors{brokers: [failureKinds]int16{none, none, none}}
	leaderFailures := &f.brokers[list[0]].downIn
	var survivors [failureKinds]int
	// The loop runs backwards, so the first survivor of the list overwrites all later ones.
	for _, b := range slices.Backward(list[1:]) {
		if !f.isOnline(p, b) {
			continue
		}
		for kind, failureIndex := range leaderFailures {
			survivesFailure := failureIndex != none && failureIndex != f.brokers[b].downIn[kind]
			if survivesFailure {
				next.brokers[kind] = b
				survivors[kind]++
			}
		}
	}
	for kind, replicas := range survivors {
		next.loads[kind] = p.load(replicas)
	}
	return next
}

// replace returns a copy in which one broker takes the place of another, with the same loads.
func (s successors) replace(from, to int16) successors {
	replaced := s
	for kind, b := range s.brokers {
		if b == from {
			replaced.brokers[kind] = to
		}
	}
	return replaced
}

// relativeLoadAfter returns a broker's load after a failure, as a multiple of its even share. It first adds
// extraLoad, which can be negative, to the broker's load.
func (f *failoverLoads) relativeLoadAfter(failure *failure, b int16, extraLoad float64) float64 {
	return (f.baseline[b] + failure.change[b] + extraLoad) / (failure.even * f.brokers[b].weight)
}

// penalty returns relativeLoadAfter to the power of 12, times the broker's weight. With so high a
// power, lowering the sum of penalties mostly means lowering the load of the busiest brokers.
func (f *failoverLoads) penalty(failure *failure, b int16, extraLoad float64) float64 {
	relativeLoad := f.relativeLoadAfter(failure, b, extraLoad)
	cube := relativeLoad * relativeLoad * relativeLoad
	return cube * cube * cube * cube * f.brokers[b].weight
}

// penaltyChange returns how the sum of penalties changes if a partition with the given leader switches from
// the successors in present to those in next.
//
// Reordering followers does not change how many replicas survive a failure. So:
//   - The new successor takes over the same load as the present one.
//   - If the two successors differ, neither is none.
func (f *failoverLoads) penaltyChange(leader int16, present, next successors) (sum float64) {
	for kind, from := range present.brokers {
		if to := next.brokers[kind]; to != from {
			failure, load := f.failureOf(leader, kind), present.loads[kind]
			sum += f.penalty(failure, from, -load) - f.penalty(failure, from, 0) +
				f.penalty(failure, to, load) - f.penalty(failure, to, 0)
		}
	}
	return sum
}

// replaceSuccessors moves the load of a partition with the given leader from its present successors to the new ones.
func (f *failoverLoads) replaceSuccessors(leader int16, present, next successors) {
	for kind, from := range present.brokers {
		if to := next.brokers[kind]; to != from {
			change := f.failureOf(leader, kind).change
			change[from] -= present.loads[kind]
			change[to] += present.loads[kind]
		}
	}
}

// overloads reports whether a failure of the partition's leader leaves its successor with more than the
// given multiple of its even share.
func (f *failoverLoads) overloads(p *failoverPartition, limit float64) bool {
	for kind, b := range f.successorsOf(p, p.list).brokers {
		if b != none && f.relativeLoadAfter(f.failureOf(p.list[0], kind), b, 0) > limit {
			return true
		}
	}
	return false
}

// failoverPeak is the highest relative load of any broker after any failure of one kind.
type failoverPeak struct {
	// relativeLoad is that broker's load, as a multiple of share.
	relativeLoad float64
	// share is the load that the broker would have if the load were even.
	share float64
}

// peaks returns the peak after each kind of failure. A broker that has failed has no load, so it is never the peak.
func (f *failoverLoads) peaks() (highest [failureKinds]failoverPeak) {
	for i := range f.failures {
		failure := &f.failures[i]
		for b, broker := range f.brokers {
			load := f.relativeLoadAfter(failure, int16(b), 0)
			if broker.usable && load > highest[failure.kind].relativeLoad {
				highest[failure.kind] = failoverPeak{relativeLoad: load, share: failure.even * broker.weight}
			}
		}
	}
	return highest
}
