package placement

// The kinds of failures.
const (
	brokerFails = iota
	rackFails
)

// failover has the load of each broker after the failure of any one broker or rack.
type failover struct {
	*model
	measure       Measure   // NetworkOut or LeaderCount
	lists         []int16   // by slot: the replica lists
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

func newFailover(m *model, measure Measure, lists []int16) *failover {
	f := &failover{model: m, measure: measure, lists: lists, usual: make([]float64, len(m.Brokers))}
	f.failures = make([]failure, len(m.Brokers)+m.Racks)
	for i := range f.failures {
		f.failures[i].added = make([]float64, len(m.Brokers))
	}
	for i := range m.partitions {
		p := &m.partitions[i]
		f.add(p, p.in(lists), gets)
	}
	for i := range f.failures {
		var load, weight float64
		for b := range int16(len(m.Brokers)) {
			load += f.usual[b] + f.failures[i].added[b]
			if broker := &m.Brokers[b]; broker.Alive && !broker.Drains && !broker.NoLeaders && !f.hits(i, b) {
				weight += m.weight(b)
			}
		}
		f.failures[i].even = max(1, load) / max(1, weight)
	}
	f.meanPartition = float64(len(m.usable)) / float64(max(1, len(m.partitions)))
	return f
}

// failureOf returns the index of the failure of a broker, or of its rack. That is none for the rack
// of a broker without one.
func (f *failover) failureOf(b int16, kind int) int {
	switch {
	case kind == brokerFails:
		return int(b)
	case int(f.rackOf[b]) == f.Racks:
		return none
	}
	return len(f.Brokers) + int(f.rackOf[b])
}

// hits reports whether a failure takes a broker down.
func (f *failover) hits(failure int, b int16) bool {
	return failure == int(b) || failure == len(f.Brokers)+int(f.rackOf[b])
}

func (f *failover) inOneRack(a, b int16) bool {
	return f.rackOf[a] == f.rackOf[b] && int(f.rackOf[a]) != f.Racks
}

// loadOf returns the load of a partition's leader with so many live replicas.
func (f *failover) loadOf(p *partition, replicas int) float64 {
	if f.measure == LeaderCount {
		return 1
	}
	return p.networkOut(replicas)
}

// leaderAfter returns who leads a list after a failure, or with none before any, and with how
// much load. Replicas that lag are expected to catch up. The leader is none if no replica is left.
func (f *failover) leaderAfter(failure int, p *partition, list []int16) (leader int16, load float64) {
	leader = none
	left := 0
	for _, b := range list {
		if f.Brokers[b].Alive && !f.hits(failure, b) && !has(p.Offline, b) {
			if left++; left == 1 {
				leader = b
			}
		}
	}
	return leader, f.loadOf(p, left)
}

// add adds the load of a partition with a list, or removes it.
func (f *failover) add(p *partition, list []int16, sign float64) {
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

func (f *failover) hitsAny(failure int, list []int16) bool {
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

func (f *failover) heirsOf(p *partition, list []int16) heirs {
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
func (f *failover) levelAfter(failure *failure, b int16, more float64) float64 {
	return (f.usual[b] + failure.added[b] + more) / (failure.even * f.weight(b))
}

// penalty is the level to the power of 12, so that the busiest brokers count most.
func (f *failover) penalty(failure *failure, b int16, more float64) float64 {
	level := f.levelAfter(failure, b, more)
	cube := level * level * level
	return cube * cube * cube * cube * f.weight(b)
}

// price returns how the penalties change if a partition of a leader gets other heirs.
func (f *failover) price(leader int16, present, next heirs) (sum float64) {
	for kind, from := range present.brokers {
		if to := next.brokers[kind]; to != from {
			failure, load := &f.failures[f.failureOf(leader, kind)], present.loads[kind]
			sum += f.penalty(failure, from, -load) - f.penalty(failure, from, 0) + f.penalty(failure, to, load) - f.penalty(failure, to, 0)
		}
	}
	return sum
}

// handOver gives a partition of a leader other heirs.
func (f *failover) handOver(leader int16, present, next heirs) {
	for kind, from := range present.brokers {
		if to := next.brokers[kind]; to != from {
			added := f.failures[f.failureOf(leader, kind)].added
			added[from] -= present.loads[kind]
			added[to] += present.loads[kind]
		}
	}
}

// overloads reports whether an heir ends above a level.
func (f *failover) overloads(leader int16, h heirs, level float64) bool {
	for kind, b := range h.brokers {
		if b != none && f.levelAfter(&f.failures[f.failureOf(leader, kind)], b, 0) > level {
			return true
		}
	}
	return false
}

// peak is the highest level of any broker after any failure of one kind.
type peak struct {
	level float64
	even  float64 // the load for a level of 1
}

func (f *failover) peaks() (highest [2]peak) {
	for i := range f.failures {
		kind := brokerFails
		if i >= len(f.Brokers) {
			kind = rackFails
		}
		for _, b := range f.usable {
			if level := f.levelAfter(&f.failures[i], b, 0); level > highest[kind].level {
				highest[kind] = peak{level: level, even: f.failures[i].even * f.weight(b)}
			}
		}
	}
	return highest
}
