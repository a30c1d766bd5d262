package failover

import (
	"iter"
	"slices"
)

// none stands for no broker, no rack or no failure.
const none = -1

// The kinds of failures.
const (
	brokerFails = iota
	rackFails
)

// Broker is one broker. Lists know it by its index.
type Broker struct {
	Weight float64 // its share compared with others
	Rack   int16   // -1 if it has none
	Alive  bool
	Usable bool // it is alive, and does not drain
	Leads  bool // it should get its share of leaders
}

// Partition is a replica list with its load. A Read of 1 and no Write count leaders.
type Partition struct {
	List        []int16 // the preferred leader first; searches reorder the others in place
	Offline     []int16 // replicas on a failed disk
	Read, Write float64 // bytes per second of consumers and producers
	ID          int32
}

// load returns what the leader sends with so many live replicas.
func (p *Partition) load(replicas int) float64 { return p.Read + p.Write*float64(replicas-1) }

// Loads has the load of each broker after the failure of any one broker or rack.
type Loads struct {
	brokers       []Broker
	rank          func(id int32, broker int16) int32
	usual         []float64 // by broker: its load without a failure
	failures      []failure // by broker, then by rack
	meanPartition float64   // the load of a partition, as a part of a broker's
	tried, best   []int16   // memory for takeBestOrder
}

// failure is the loss of one broker or rack.
type failure struct {
	added []float64 // by broker: how its load changes
	even  float64   // the load per unit of weight, if the other brokers shared it evenly
}

// New returns the loads of a cluster with so many racks. rank returns how well a follower of the
// partition with an ID suits to take over, 0 best. No change makes that worse.
func New(brokers []Broker, racks int, partitions iter.Seq[Partition], rank func(id int32, broker int16) int32) *Loads {
	f := &Loads{brokers: brokers, rank: rank, usual: make([]float64, len(brokers)), failures: make([]failure, len(brokers)+racks)}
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
		if brokers[b].Usable {
			f.meanPartition++
		}
	}
	f.meanPartition /= float64(max(1, count))
	return f
}

// evenLoadAfter returns the load per unit of weight, if the brokers that survive a failure shared it evenly.
func (f *Loads) evenLoadAfter(failure int) float64 {
	var load, weight float64
	for b, broker := range f.brokers {
		load += f.usual[b] + f.failures[failure].added[b]
		if broker.Usable && broker.Leads && !f.hits(failure, int16(b)) {
			weight += broker.Weight
		}
	}
	return max(1, load) / max(1, weight)
}

// failureOf returns the index of the failure of a broker, or of its rack. That is none for the rack
// of a broker without one.
func (f *Loads) failureOf(b int16, kind int) int {
	switch {
	case kind == brokerFails:
		return int(b)
	case f.brokers[b].Rack == none:
		return none
	}
	return len(f.brokers) + int(f.brokers[b].Rack)
}

// hits reports whether a failure takes a broker down.
func (f *Loads) hits(failure int, b int16) bool {
	return failure == int(b) || failure == f.failureOf(b, rackFails)
}

func (f *Loads) inOneRack(a, b int16) bool {
	return f.brokers[a].Rack == f.brokers[b].Rack && f.brokers[a].Rack != none
}

// isOnline reports whether a replica works before any failure. Replicas that lag are expected to catch up.
func (f *Loads) isOnline(p *Partition, b int16) bool {
	return f.brokers[b].Alive && !slices.Contains(p.Offline, b)
}

// add adds the load of a partition, or with a sign of -1 removes it.
func (f *Loads) add(p *Partition, sign float64) {
	online := make([]int16, 0, 8)
	for _, b := range p.List {
		if f.isOnline(p, b) {
			online = append(online, b)
		}
	}
	if len(online) == 0 {
		return
	}
	leader := online[0]
	load := p.load(len(online))
	f.usual[leader] += sign * load
	heirs := f.heirsOf(p, online)
	for kind, heir := range heirs.brokers {
		if failure := f.failureOf(leader, kind); failure != none {
			f.failures[failure].added[leader] -= sign * load
			if heir != none {
				f.failures[failure].added[heir] += sign * heirs.loads[kind]
			}
		}
	}
	if p.Write == 0 {
		return
	}
	for _, b := range online[1:] { // the leader sends less without a follower
		f.failures[b].added[leader] -= sign * p.Write
		if rack := f.failureOf(b, rackFails); rack != none && !f.inOneRack(leader, b) {
			f.failures[rack].added[leader] -= sign * p.Write
		}
	}
}

// heirs are the brokers that take a partition over from its preferred leader, by kind of failure.
type heirs struct {
	brokers [2]int16 // none if no replica is left, or the leader has no rack
	loads   [2]float64
}

func (f *Loads) heirsOf(p *Partition, list []int16) heirs {
	h := heirs{brokers: [2]int16{none, none}}
	rack := f.brokers[list[0]].Rack
	var left [2]int
	for _, b := range slices.Backward(list[1:]) {
		if !f.isOnline(p, b) {
			continue
		}
		h.brokers[brokerFails] = b
		left[brokerFails]++
		if rack != none && f.brokers[b].Rack != rack {
			h.brokers[rackFails] = b
			left[rackFails]++
		}
	}
	h.loads = [2]float64{p.load(left[brokerFails]), p.load(left[rackFails])}
	return h
}

func (h heirs) replace(from, to int16) heirs {
	for kind, b := range h.brokers {
		if b == from {
			h.brokers[kind] = to
		}
	}
	return h
}

// levelAfter returns a broker's load after a failure, with some more, as a multiple of its even share.
func (f *Loads) levelAfter(failure *failure, b int16, more float64) float64 {
	return (f.usual[b] + failure.added[b] + more) / (failure.even * f.brokers[b].Weight)
}

// penalty is the level to the power of 12, so that the busiest brokers count most.
func (f *Loads) penalty(failure *failure, b int16, more float64) float64 {
	level := f.levelAfter(failure, b, more)
	cube := level * level * level
	return cube * cube * cube * cube * f.brokers[b].Weight
}

// price returns how the penalties change if a partition of a leader gets other heirs.
func (f *Loads) price(leader int16, present, next heirs) (sum float64) {
	for kind, from := range present.brokers {
		if to := next.brokers[kind]; to != from {
			failure, load := &f.failures[f.failureOf(leader, kind)], present.loads[kind]
			sum += f.penalty(failure, from, -load) - f.penalty(failure, from, 0) + f.penalty(failure, to, load) - f.penalty(failure, to, 0)
		}
	}
	return sum
}

// handOver gives a partition of a leader other heirs.
func (f *Loads) handOver(leader int16, present, next heirs) {
	for kind, from := range present.brokers {
		if to := next.brokers[kind]; to != from {
			added := f.failures[f.failureOf(leader, kind)].added
			added[from] -= present.loads[kind]
			added[to] += present.loads[kind]
		}
	}
}

// Overloads reports whether a broker that takes a partition over ends above a multiple of its even share.
func (f *Loads) Overloads(p *Partition, level float64) bool {
	for kind, b := range f.heirsOf(p, p.List).brokers {
		if b != none && f.levelAfter(&f.failures[f.failureOf(p.List[0], kind)], b, 0) > level {
			return true
		}
	}
	return false
}

// Peak is the highest level of any broker after any failure of one kind.
type Peak struct {
	Level float64 // its load, as a multiple of its even share
	Even  float64 // that share
}

// Peaks returns the peak after the loss of a broker, and that after the loss of a rack.
func (f *Loads) Peaks() (highest [2]Peak) {
	for i := range f.failures {
		kind := brokerFails
		if i >= len(f.brokers) {
			kind = rackFails
		}
		for b, broker := range f.brokers {
			if level := f.levelAfter(&f.failures[i], int16(b), 0); broker.Usable && level > highest[kind].Level {
				highest[kind] = Peak{Level: level, Even: f.failures[i].even * broker.Weight}
			}
		}
	}
	return highest
}
