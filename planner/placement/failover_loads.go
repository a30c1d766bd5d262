package placement

import (
	"iter"
	"slices"
)

// The kinds of failures.
const (
	brokerFails = iota
	rackFails
)

// failoverBroker is a broker as the search for an order of followers sees it.
type failoverBroker struct {
	weight float64 // its share of the load compared with others
	rack   int16   // -1 if it has none
	alive  bool
	usable bool // it is alive, and does not drain
	leads  bool // it should get its share of leaders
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

// failoverLoads has the load of each broker after the failure of any one broker or rack.
type failoverLoads struct {
	brokers       []failoverBroker
	rank          func(id int32, broker int16) int32
	baseline      []float64 // the load of each broker without a failure
	failures      []failure // the failure of each broker, then that of each rack
	meanPartition float64   // the load of an average partition, as a fraction of a broker's
	tried, best   []int16   // buffers for takeBestOrder
}

// failure is the loss of one broker or rack.
type failure struct {
	added []float64 // how the load of each broker changes
	even  float64   // the load per unit of weight, if the other brokers shared it evenly
}

// newFailoverLoads returns the loads of a cluster with a number of racks. rank ranks a follower of a
// partition as its next leader, and 0 is the best. No search makes a successor's rank worse.
func newFailoverLoads(brokers []failoverBroker, racks int, partitions iter.Seq[failoverPartition], rank func(id int32, broker int16) int32) *failoverLoads {
	f := &failoverLoads{brokers: brokers, rank: rank, baseline: make([]float64, len(brokers)), failures: make([]failure, len(brokers)+racks)}
	for i := range f.failures {
		f.failures[i].added = make([]float64, len(brokers))
	}
	count := 0
	for p := range partitions {
		f.add(&p, 1)
		count++
	}
	for i := range f.failures {
		f.failures[i].even = f.evenLoadAfter(i)
	}
	for b := range brokers {
		if brokers[b].usable {
			f.meanPartition++
		}
	}
	f.meanPartition /= float64(max(1, count))
	return f
}

// evenLoadAfter returns the load per unit of weight, if the brokers that survive a failure shared it evenly.
func (f *failoverLoads) evenLoadAfter(failure int) float64 {
	var load, weight float64
	for b, broker := range f.brokers {
		load += f.baseline[b] + f.failures[failure].added[b]
		if broker.usable && broker.leads && !f.takesDown(failure, int16(b)) {
			weight += broker.weight
		}
	}
	return max(1, load) / max(1, weight)
}

// failureOf returns the index in failures of a broker's own failure, or of its rack's. It returns
// none if the broker has no rack.
func (f *failoverLoads) failureOf(b int16, kind int) int {
	switch {
	case kind == brokerFails:
		return int(b)
	case f.brokers[b].rack == none:
		return none
	}
	return len(f.brokers) + int(f.brokers[b].rack)
}

// takesDown reports whether a failure takes a broker down.
func (f *failoverLoads) takesDown(failure int, b int16) bool {
	return failure == int(b) || failure == f.failureOf(b, rackFails)
}

func (f *failoverLoads) inOneRack(a, b int16) bool {
	return f.brokers[a].rack == f.brokers[b].rack && f.brokers[a].rack != none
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
		if failure := f.failureOf(leader, kind); failure != none {
			f.failures[failure].added[leader] -= sign * load
			if successor != none {
				f.failures[failure].added[successor] += sign * successors.loads[kind]
			}
		}
	}
	if p.write == 0 {
		return
	}
	for _, b := range online[1:] { // The leader sends less without a follower.
		f.failures[b].added[leader] -= sign * p.write
		if rack := f.failureOf(b, rackFails); rack != none && !f.inOneRack(leader, b) {
			f.failures[rack].added[leader] -= sign * p.write
		}
	}
}

// successors has the broker that takes a partition over from its preferred leader, and the load that
// it gets, for each kind of failure.
type successors struct {
	brokers [2]int16 // none if no replica is left, or the leader has no rack
	loads   [2]float64
}

func (f *failoverLoads) successorsOf(p *failoverPartition, list []int16) successors {
	h := successors{brokers: [2]int16{none, none}}
	rack := f.brokers[list[0]].rack
	var left [2]int
	for _, b := range slices.Backward(list[1:]) {
		if !f.isOnline(p, b) {
			continue
		}
		h.brokers[brokerFails] = b
		left[brokerFails]++
		if rack != none && f.brokers[b].rack != rack {
			h.brokers[rackFails] = b
			left[rackFails]++
		}
	}
	h.loads = [2]float64{p.load(left[brokerFails]), p.load(left[rackFails])}
	return h
}

func (h successors) replace(from, to int16) successors {
	for kind, b := range h.brokers {
		if b == from {
			h.brokers[kind] = to
		}
	}
	return h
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
			failure, load := &f.failures[f.failureOf(leader, kind)], present.loads[kind]
			sum += f.penalty(failure, from, -load) - f.penalty(failure, from, 0) + f.penalty(failure, to, load) - f.penalty(failure, to, 0)
		}
	}
	return sum
}

// replaceSuccessors gives a partition of a leader other successors.
func (f *failoverLoads) replaceSuccessors(leader int16, present, next successors) {
	for kind, from := range present.brokers {
		if to := next.brokers[kind]; to != from {
			added := f.failures[f.failureOf(leader, kind)].added
			added[from] -= present.loads[kind]
			added[to] += present.loads[kind]
		}
	}
}

// overloads reports whether a successor of a partition ends above a multiple of its even share.
func (f *failoverLoads) overloads(p *failoverPartition, level float64) bool {
	for kind, b := range f.successorsOf(p, p.list).brokers {
		if b != none && f.relativeLoadAfter(&f.failures[f.failureOf(p.list[0], kind)], b, 0) > level {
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

// peaks returns the peak after the loss of a broker, and that after the loss of a rack.
func (f *failoverLoads) peaks() (highest [2]failoverPeak) {
	for i := range f.failures {
		kind := brokerFails
		if i >= len(f.brokers) {
			kind = rackFails
		}
		for b, broker := range f.brokers {
			if level := f.relativeLoadAfter(&f.failures[i], int16(b), 0); broker.usable && level > highest[kind].relativeLoad {
				highest[kind] = failoverPeak{relativeLoad: level, share: f.failures[i].even * broker.weight}
			}
		}
	}
	return highest
}
