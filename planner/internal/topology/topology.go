package topology

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/state"
)

// Topology is the brokers and racks of a cluster. Package placement knows both by their index in
// these lists.
type Topology struct {
	Brokers []Broker // sorted by id: those in the snapshot, and those that only replica lists name
	Racks   []string // sorted

	byID state.ByBroker[*Broker]
}

// New returns the brokers and racks of a snapshot, with what the configuration declares for them.
func New(d *config.Desired, s *state.Snapshot) *Topology {
	t := &Topology{Brokers: knownBrokers(s)}
	for i := range t.Brokers {
		t.Brokers[i].Index = int16(i)
		t.byID.Set(t.Brokers[i].ID, &t.Brokers[i])
	}
	for i := range d.Brokers {
		if b := t.byID.Get(d.Brokers[i].ID); b != nil {
			b.declare(&d.Brokers[i])
		}
	}
	t.Racks = knownRacks(d, t.Brokers)
	for i := range t.Brokers {
		t.Brokers[i].RackIndex = t.rackIndex(t.Brokers[i].Rack)
	}
	return t
}

// knownBrokers returns the brokers that are registered or have a replica, by id.
func knownBrokers(s *state.Snapshot) []Broker {
	known := map[state.BrokerID]Broker{}
	for _, b := range s.Brokers {
		known[b.ID] = Broker{Broker: b, Weight: 1}
	}
	for _, p := range s.Partitions {
		for _, id := range p.Replicas {
			if _, ok := known[id]; !ok {
				known[id] = Broker{Broker: state.Broker{ID: id, Unregistered: true}, Weight: 1}
			}
		}
	}
	return slices.SortedFunc(maps.Values(known), func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
}

// knownRacks returns the racks that brokers are in or that a per_rack names, sorted.
func knownRacks(d *config.Desired, brokers []Broker) []string {
	racks := slices.Collect(maps.Keys(d.Defaults.Replicas.PerRack))
	for i := range d.Topics {
		racks = slices.AppendSeq(racks, maps.Keys(d.Topics[i].Replicas.PerRack))
	}
	for i := range d.Patterns {
		racks = slices.AppendSeq(racks, maps.Keys(d.Patterns[i].Settings.Replicas.PerRack))
	}
	for i := range brokers {
		racks = append(racks, brokers[i].Rack)
	}
	slices.Sort(racks)
	return slices.DeleteFunc(slices.Compact(racks), func(rack string) bool { return rack == "" })
}

// Broker returns a broker by id. For an unknown id, that is a broker that is down and not registered.
func (t *Topology) Broker(id state.BrokerID) *Broker {
	if b := t.byID.Get(id); b != nil {
		return b
	}
	return &Broker{Broker: state.Broker{ID: id, Unregistered: true}}
}

// Has reports whether a broker is registered or has a replica.
func (t *Topology) Has(id state.BrokerID) bool { return t.byID.Get(id) != nil }

// rackIndex returns a rack's index in racks, or len(racks).
func (t *Topology) rackIndex(rack string) int16 {
	if i, ok := slices.BinarySearch(t.Racks, rack); ok {
		return int16(i)
	}
	return int16(len(t.Racks))
}

// Where returns the indexes of the brokers for which a condition holds.
func (t *Topology) Where(holds func(b *Broker) bool) []int16 {
	out := []int16{}
	for i := range t.Brokers {
		if holds(&t.Brokers[i]) {
			out = append(out, int16(i))
		}
	}
	return out
}

// IDs returns the ids of brokers by their indexes.
func (t *Topology) IDs(indexes []int16) []state.BrokerID {
	out := make([]state.BrokerID, len(indexes))
	for i, at := range indexes {
		out[i] = t.Brokers[at].ID
	}
	return out
}

// Indexes is the reverse of ids. All brokers must be known.
func (t *Topology) Indexes(ids []state.BrokerID) []int16 {
	out := make([]int16, len(ids))
	for i, id := range ids {
		out[i] = t.Broker(id).Index
	}
	return out
}

// Alive returns the brokers of a list that are alive, in its order.
func (t *Topology) Alive(list []state.BrokerID) []state.BrokerID {
	out := make([]state.BrokerID, 0, len(list))
	for _, id := range list {
		if t.Broker(id).Alive {
			out = append(out, id)
		}
	}
	return out
}

// FirstAlive returns the first live broker of a list, or else the first.
func (t *Topology) FirstAlive(list []state.BrokerID) state.BrokerID {
	for _, id := range list {
		if t.Broker(id).Alive {
			return id
		}
	}
	if len(list) == 0 {
		return state.NoLeader
	}
	return list[0]
}

// UsedRacks returns the racks that brokers are in.
func (t *Topology) UsedRacks() []string {
	return slices.DeleteFunc(slices.Clone(t.Racks), func(rack string) bool {
		return !slices.ContainsFunc(t.Brokers, func(b Broker) bool { return b.Rack == rack })
	})
}

// Rackless returns the ids of the given brokers that have no rack.
func (t *Topology) Rackless(indexes []int16) []state.BrokerID {
	return t.IDs(slices.DeleteFunc(slices.Clone(indexes), func(at int16) bool { return t.Brokers[at].Rack != "" }))
}

// CountRacks counts brokers by rack. One more entry at the end is for those without one.
func (t *Topology) CountRacks(indexes []int16) []int16 {
	out := make([]int16, len(t.Racks)+1)
	for _, at := range indexes {
		out[t.Brokers[at].RackIndex]++
	}
	return out
}

// Online returns those of a partition's replicas in a list that can be in sync: their broker is
// alive, and their log dir has not failed.
func (t *Topology) Online(p *state.Partition, list []state.BrokerID) []state.BrokerID {
	return slices.DeleteFunc(slices.Clone(list), func(id state.BrokerID) bool { return !t.Broker(id).ReplicaState(p).Online() })
}

// CountOnline returns the length of what [Topology.Online] returns.
func (t *Topology) CountOnline(p *state.Partition, list []state.BrokerID) (n int) {
	for _, id := range list {
		if t.Broker(id).ReplicaState(p).Online() {
			n++
		}
	}
	return n
}

// ByRack counts brokers for a message: `rack "r1": 2, rack "r2": 0`.
func (t *Topology) ByRack(indexes []int16) string {
	var parts []string
	counts := t.CountRacks(indexes)
	for i, rack := range t.Racks {
		parts = append(parts, fmt.Sprintf("rack %q: %d", rack, counts[i]))
	}
	if n := counts[len(t.Racks)]; n > 0 || len(parts) == 0 {
		parts = append(parts, fmt.Sprintf("without a rack: %d", n))
	}
	return strings.Join(parts, ", ")
}

// NamesUnregistered reports whether a list has a broker that is not registered. Kafka refuses to
// assign such a list, even if the replica is already there.
func (t *Topology) NamesUnregistered(list []state.BrokerID) bool {
	return slices.ContainsFunc(list, func(id state.BrokerID) bool { return t.Broker(id).Unregistered })
}

// ListBrokers returns a sentence that names the registered brokers.
func ListBrokers(topo *Topology) string {
	return "The cluster has brokers " + phrase.List("%d", topo.IDs(topo.Where(func(b *Broker) bool { return !b.Unregistered }))) + "."
}

// FutureBrokers returns the blocks of brokers that the cluster does not have yet. A block that
// drains its broker or declares it dead is for one that has left.
func FutureBrokers(d *config.Desired, s *state.Snapshot) []config.Broker {
	return slices.DeleteFunc(slices.Clone(d.Brokers), func(b config.Broker) bool {
		hasReplicas := func(t state.Topic) bool { return t.HasReplicasOn(b.ID) }
		return b.Drain || b.Dead || s.Broker(b.ID) != nil || slices.ContainsFunc(s.Topics, hasReplicas)
	})
}
