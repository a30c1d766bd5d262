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
	return failure == int(b) || (failure != none && failure == f.failureOf(b, rackFails))
}

func (f *Loads) inOneRack(a, b int16) bool {
	return f.brokers[a].Rack == f.brokers[b].Rack && f.brokers[a].Rack != none
}

// leaderAfter returns who leads a list after a failure, or with none before any, and with how
// much load. Replicas that lag are expected to catch up. The leader is none if no replica is left.
func (f *Loads) leaderAfter(failure int, p *Partition, list []int16) (leader int16, load float64) {
	leader = none
	left := 0
	for _, b := range list {
		if f.brokers[b].Alive && !f.hits(failure, b) && !slices.Contains(p.Offline, b) {
			if left++; left == 1 {
				leader = b
			}
		}
	}
	return leader, p.load(left)
}

// add adds the load of a partition, or with a sign of -1 removes it.
func (f *Loads) add(p *Partition, sign float64) {
	list := p.List
	leader, load := f.leaderAfter(none, p, list)
	if leader == none {
		return
	}
	f.usual[leader] += sign * load
	for i, b := range list {
		for kind := range 2 {
			failure := f.failureOf(b, kind)
			if failure == none || f.hitsAny(failure, list[:i]) {
				continue
			}
			added := f.failures[failure].added
			added[leader] -= sign * load
			if heir, load := f.leaderAfter(failure, p, list); heir != none {
				added[heir] += sign * load
			}
		}
	}
}

func (f *Loads) hitsAny(failure int, list []int16) bool {
	for _, b := range list {
		if f.hits(failure, b) {
			return true
		}
	}
	return false
}

// heirs are the brokers that take a partition over from its preferred leader, by kind of failure.
type heirs struct {
	brokers [2]int16 // none if no replica is left, or the leader has no rack
	loads   [2]float64
}

func (f *Loads) heirsOf(p *Partition, list []int16) heirs {
	h := heirs{brokers: [2]int16{none, none}}
	for kind := range h.brokers {
		if failure := f.failureOf(list[0], kind); failure != none {
			h.brokers[kind], h.loads[kind] = f.leaderAfter(failure, p, list)
		}
	}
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
