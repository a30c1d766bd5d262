package placement

import "slices"

// The kinds of failures.
const (
	brokerFails = iota
	rackFails
	siteFails
	failureKinds
)

// failoverBroker is a broker as the search for an order of followers sees it.
type failoverBroker struct {
	weight float64 // its share of the load compared with others
	// failures has the failure of each kind that takes the broker down, as an index of
	// failoverLoads.failures. It has none for a rack or a site that the broker does not have.
	failures [failureKinds]int32
	alive    bool
	usable   bool // it is alive, and does not drain
	leads    bool // it should get its share of leaders
}

// loadsAfterFailures returns the loads after each failure, for NetworkOut or LeaderCount. lists has the
// replica lists by slot.
func (m *model) loadsAfterFailures(measure Measure, lists []int16) *failoverLoads {
	f := &failoverLoads{
		rank:     func(slot int32, b int16) int32 { return m.successorRank(m.partitionAt(slot), b) },
		baseline: make([]float64, len(m.Brokers)),
	}
	var first [failureKinds]int32
	for kind, n := range [failureKinds]int{len(m.Brokers), m.Racks, len(m.Sites)} {
		first[kind] = int32(len(f.failures))
		for range n {
			f.failures = append(f.failures, failure{kind: kind, added: make([]float64, len(m.Brokers))})
		}
	}
	for i, b := range m.Brokers {
		failures := [failureKinds]int32{int32(i), none, none}
		if b.Rack != none {
			failures[rackFails] = first[rackFails] + int32(b.Rack)
		}
		if site := int(m.siteOf[i]) - m.rackCount; site < len(m.Sites) {
			failures[siteFails] = first[siteFails] + int32(site)
		}
		f.brokers = append(f.brokers, failoverBroker{
			weight: m.weight(int16(i)), failures: failures, alive: b.Alive, usable: b.Alive && !b.Drains, leads: !b.NoLeaders,
		})
	}
	for i := range m.partitions {
		p := m.partitions[i].forFailover(measure, lists)
		f.add(&p, 1)
	}
	for i := range f.failures {
		f.failures[i].even = f.evenLoadAfter(i)
	}
	f.meanPartition = float64(len(m.usable)) / float64(max(1, len(m.partitions)))
	return f
}

// failoverPartition is a replica list with its traffic. To count leaders instead, set read to 1 and
// write to 0.
type failoverPartition struct {
	list        []int16 // the preferred leader, then the followers, which searches reorder in place
	offline     []int16 // the replicas on a failed disk
	read, write float64 // the bytes per second of consumers and of producers
	id          int32
}

// load returns what the leader sends, for a number of live replicas.
func (p *failoverPartition) load(replicas int) float64 { return networkOut(p.read, p.write, replicas) }

// failoverLoads has the load of each broker after the failure of any one broker, rack or site.
type failoverLoads struct {
	brokers       []failoverBroker
	rank          func(id int32, broker int16) int32 // see successorRank; no search makes a successor's rank worse
	baseline      []float64                          // the load of each broker without a failure
	failures      []failure                          // the failure of each broker, then of each rack, then of each site
	meanPartition float64                            // the load of an average partition, as a fraction of a broker's
	tried, best   []int16                            // buffers for takeBestOrder
}

// failure is the loss of one broker, rack or site.
type failure struct {
	kind  int
	added []float64 // how the load of each broker changes
	even  float64   // the load per unit of weight, if the other brokers shared it evenly
}

// evenLoadAfter returns the load per unit of weight, if the brokers that survive a failure shared it evenly.
func (f *failoverLoads) evenLoadAfter(failure int) float64 {
	var load, weight float64
	for b, broker := range f.brokers {
		load += f.baseline[b] + f.failures[failure].added[b]
		if broker.usable && broker.leads && !slices.Contains(broker.failures[:], int32(failure)) {
			weight += broker.weight
		}
	}
	return max(1, load) / max(1, weight)
}

// failureOf returns the failure of one kind that takes a broker down, or nil if there is none.
func (f *failoverLoads) failureOf(b int16, kind int) *failure {
	if i := f.brokers[b].failures[kind]; i != none {
		return &f.failures[i]
	}
	return nil
}

// failTogether reports whether two brokers are in the same rack, or in the same site.
func (f *failoverLoads) failTogether(a, b int16, kind int) bool {
	failure := f.brokers[a].failures[kind]
	return failure != none && failure == f.brokers[b].failures[kind]
}

// isOnline reports whether a replica works before any failure. Replicas that lag are expected to catch up.
func (f *failoverLoads) isOnline(p *failoverPartition, b int16) bool {
	return f.brokers[b].alive && !slices.Contains(p.offline, b)
}

// add adds the load of a partition, or with a sign of -1 removes it.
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
	load := p.load(len(online))
	f.baseline[leader] += sign * load
	successors := f.successorsOf(p, online)
	for kind, successor := range successors.brokers {
		if failure := f.failureOf(leader, kind); failure != nil {
			failure.added[leader] -= sign * load
			if successor != none {
				failure.added[successor] += sign * successors.loads[kind]
			}
		}
	}
	if p.write == 0 {
		return
	}
	for _, b := range online[1:] { // The leader sends less without a follower.
		for kind := range failureKinds {
			if failure := f.failureOf(b, kind); failure != nil && !f.failTogether(leader, b, kind) {
				failure.added[leader] -= sign * p.write
			}
		}
	}
}

// successors has the broker that takes a partition over from its preferred leader, and the load that
// it gets, for each kind of failure.
type successors struct {
	brokers [failureKinds]int16 // none if no replica is left, or the leader has no rack or site
	loads   [failureKinds]float64
}

func (f *failoverLoads) successorsOf(p *failoverPartition, list []int16) successors {
	next := successors{brokers: [failureKinds]int16{none, none, none}}
	ofLeader := &f.brokers[list[0]].failures
	var left [failureKinds]int
	for _, b := range slices.Backward(list[1:]) {
		if !f.isOnline(p, b) {
			continue
		}
		for kind, failure := range ofLeader {
			if failure != none && failure != f.brokers[b].failures[kind] {
				next.brokers[kind] = b
				left[kind]++
			}
		}
	}
	for kind, replicas := range left {
		next.loads[kind] = p.load(replicas)
	}
	return next
}

func (s successors) replace(from, to int16) successors {
	for kind, b := range s.brokers {
		if b == from {
			s.brokers[kind] = to
		}
	}
	return s
}

// relativeLoadAfter returns a broker's load after a failure as a multiple of its even share. It adds
// more to the load first.
func (f *failoverLoads) relativeLoadAfter(failure *failure, b int16, more float64) float64 {
	return (f.baseline[b] + failure.added[b] + more) / (failure.even * f.brokers[b].weight)
}

// penalty returns the relative load to the power of 12, so that the busiest brokers count most.
func (f *failoverLoads) penalty(failure *failure, b int16, more float64) float64 {
	level := f.relativeLoadAfter(failure, b, more)
	cube := level * level * level
	return cube * cube * cube * cube * f.brokers[b].weight
}

// penaltyChange returns how the penalties change if a partition of a leader gets other successors.
func (f *failoverLoads) penaltyChange(leader int16, present, next successors) (sum float64) {
	for kind, from := range present.brokers {
		if to := next.brokers[kind]; to != from {
			failure, load := f.failureOf(leader, kind), present.loads[kind]
			sum += f.penalty(failure, from, -load) - f.penalty(failure, from, 0) + f.penalty(failure, to, load) - f.penalty(failure, to, 0)
		}
	}
	return sum
}

// replaceSuccessors gives a partition of a leader other successors.
func (f *failoverLoads) replaceSuccessors(leader int16, present, next successors) {
	for kind, from := range present.brokers {
		if to := next.brokers[kind]; to != from {
			added := f.failureOf(leader, kind).added
			added[from] -= present.loads[kind]
			added[to] += present.loads[kind]
		}
	}
}

// overloads reports whether a successor of a partition ends above a multiple of its even share.
func (f *failoverLoads) overloads(p *failoverPartition, level float64) bool {
	for kind, b := range f.successorsOf(p, p.list).brokers {
		if b != none && f.relativeLoadAfter(f.failureOf(p.list[0], kind), b, 0) > level {
			return true
		}
	}
	return false
}

// failoverPeak is the highest relative load of any broker after any failure of one kind.
type failoverPeak struct {
	relativeLoad float64 // its load, as a multiple of its even share
	share        float64 // that share
}

// peaks returns the peak after each kind of failure.
func (f *failoverLoads) peaks() (highest [failureKinds]failoverPeak) {
	for i := range f.failures {
		failure := &f.failures[i]
		for b, broker := range f.brokers {
			if load := f.relativeLoadAfter(failure, int16(b), 0); broker.usable && load > highest[failure.kind].relativeLoad {
				highest[failure.kind] = failoverPeak{relativeLoad: load, share: failure.even * broker.weight}
			}
		}
	}
	return highest
}
