package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/state"
)

// topology is the brokers and racks of a cluster. Package placement knows both by their index in
// these lists.
type topology struct {
	brokers []broker                 // sorted by id: those in the snapshot, and those that only replica lists name
	indexOf map[state.BrokerID]int16 // into brokers
	racks   []string                 // sorted
}

// broker is what the snapshot and the configuration say about one broker.
type broker struct {
	state.Broker       // as in the snapshot, with the declared rack if that has none
	rackIndex    int16 // into racks; len(racks) without one
	drains       bool  // all replicas must leave it
	dead         bool  // it never comes back, so it drains even undeclared topics
	noLeaders    bool  // it leads nothing
	cordons      *bool // true: apply cordons it; false: apply removes its cordon
	weight       int64
	disk         int64         // its declared capacity in bytes, or 0
	source       config.Source // of its block

	logDirBlocks config.LogDirs
	emptiedDirs  []string                  // paths that blocks empty, also blocks outside of the scope
	overflow     map[*state.Partition]bool // see findOverflow

	// A block outside of the scope takes nothing away from the broker, but still keeps new load off it.
	closed       bool // it gets no new replicas
	noNewLeaders bool // it gets no new leaders
}

func newTopology(d *config.Desired, s *state.Snapshot) *topology {
	t := &topology{brokers: knownBrokers(s), indexOf: map[state.BrokerID]int16{}}
	for i := range t.brokers {
		t.indexOf[t.brokers[i].ID] = int16(i)
	}
	for i := range d.Brokers {
		if at, known := t.indexOf[d.Brokers[i].ID]; known {
			t.brokers[at].declare(&d.Brokers[i])
		}
	}
	t.racks = knownRacks(d, t.brokers)
	for i := range t.brokers {
		t.brokers[i].rackIndex = t.rackIndex(t.brokers[i].Rack)
	}
	return t
}

// knownBrokers returns the brokers that are registered or have a replica, by id.
func knownBrokers(s *state.Snapshot) []broker {
	known := map[state.BrokerID]broker{}
	for _, b := range s.Brokers {
		known[b.ID] = broker{Broker: b, weight: 1}
	}
	for _, p := range s.Partitions {
		for _, id := range p.Replicas {
			if _, ok := known[id]; !ok {
				known[id] = broker{Broker: state.Broker{ID: id, Unregistered: true}, weight: 1}
			}
		}
	}
	return slices.SortedFunc(maps.Values(known), func(a, b broker) int { return cmp.Compare(a.ID, b.ID) })
}

// knownRacks returns the racks that brokers are in or that a per_rack names, sorted.
func knownRacks(d *config.Desired, brokers []broker) []string {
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

// declare adds what the broker's block says.
func (b *broker) declare(d *config.Broker) {
	b.source = d.Source
	b.dead = d.Dead && !b.Alive
	b.drains = d.Drain || b.dead
	b.noLeaders = d.NoLeaders
	b.weight = int64(max(1, d.Weight))
	_, supportsCordon := b.Config[state.CordonConfig]
	cordonDiffers := (d.Drain && !b.Cordoned) || (d.Undrain && b.Cordoned)
	if supportsCordon && b.Alive && cordonDiffers {
		b.cordons = &d.Drain
	}
	if b.cordons != nil && d.Undrain {
		b.uncordon()
	}
	b.disk = d.Disk
	b.logDirBlocks = d.LogDirs
	b.closeLogDirs(d.LogDirs)
	if b.Rack == "" {
		b.Rack = d.Rack // metadata has no rack of a broker that is down
	}
}

// acceptsLeaders reports whether no block, in or outside of the scope, has leaders = false for the broker.
func (b *broker) acceptsLeaders() bool { return !b.noLeaders && !b.noNewLeaders }

// canLead reports whether the broker can and should lead a partition that it has, or gets.
func (b *broker) canLead(p *state.Partition) bool {
	return b.acceptsLeaders() && b.ReplicaState(p).CanLead()
}

// broker returns a broker by id. For an unknown id, that is a broker that is down and not registered.
func (t *topology) broker(id state.BrokerID) *broker {
	if i, ok := t.indexOf[id]; ok {
		return &t.brokers[i]
	}
	return &broker{Broker: state.Broker{ID: id, Unregistered: true}}
}

// rackIndex returns a rack's index in racks, or len(racks).
func (t *topology) rackIndex(rack string) int16 {
	if i, ok := slices.BinarySearch(t.racks, rack); ok {
		return int16(i)
	}
	return int16(len(t.racks))
}

// where returns the indexes of the brokers for which a condition holds.
func (t *topology) where(holds func(b *broker) bool) []int16 {
	out := []int16{}
	for i := range t.brokers {
		if holds(&t.brokers[i]) {
			out = append(out, int16(i))
		}
	}
	return out
}

// ids returns the ids of brokers by their indexes.
func (t *topology) ids(indexes []int16) []state.BrokerID {
	out := make([]state.BrokerID, len(indexes))
	for i, at := range indexes {
		out[i] = t.brokers[at].ID
	}
	return out
}

// indexes is the reverse of ids. All brokers must be known.
func (t *topology) indexes(ids []state.BrokerID) []int16 {
	out := make([]int16, len(ids))
	for i, id := range ids {
		out[i] = t.indexOf[id]
	}
	return out
}

// alive returns the brokers of a list that are alive, in its order.
func (t *topology) alive(list []state.BrokerID) []state.BrokerID {
	out := make([]state.BrokerID, 0, len(list))
	for _, id := range list {
		if t.broker(id).Alive {
			out = append(out, id)
		}
	}
	return out
}

// firstAlive returns the first live broker of a list, or else the first.
func (t *topology) firstAlive(list []state.BrokerID) state.BrokerID {
	for _, id := range list {
		if t.broker(id).Alive {
			return id
		}
	}
	if len(list) == 0 {
		return state.NoLeader
	}
	return list[0]
}

// usedRacks returns the racks that brokers are in.
func (t *topology) usedRacks() []string {
	return slices.DeleteFunc(slices.Clone(t.racks), func(rack string) bool {
		return !slices.ContainsFunc(t.brokers, func(b broker) bool { return b.Rack == rack })
	})
}

// rackless returns the ids of the given brokers that have no rack.
func (t *topology) rackless(indexes []int16) []state.BrokerID {
	return t.ids(slices.DeleteFunc(slices.Clone(indexes), func(at int16) bool { return t.brokers[at].Rack != "" }))
}

// countRacks counts brokers by rack. One more entry at the end is for those without one.
func (t *topology) countRacks(indexes []int16) []int16 {
	out := make([]int16, len(t.racks)+1)
	for _, at := range indexes {
		out[t.brokers[at].rackIndex]++
	}
	return out
}

// online returns those of a partition's replicas in a list that can be in sync: their broker is
// alive, and their log dir has not failed.
func (t *topology) online(p *state.Partition, list []state.BrokerID) []state.BrokerID {
	return slices.DeleteFunc(slices.Clone(list), func(id state.BrokerID) bool { return !t.broker(id).ReplicaState(p).Online() })
}

// byRack counts brokers for a message: `rack "r1": 2, rack "r2": 0`.
func (t *topology) byRack(indexes []int16) string {
	var parts []string
	counts := t.countRacks(indexes)
	for i, rack := range t.racks {
		parts = append(parts, fmt.Sprintf("rack %q: %d", rack, counts[i]))
	}
	if n := counts[len(t.racks)]; n > 0 || len(parts) == 0 {
		parts = append(parts, fmt.Sprintf("without a rack: %d", n))
	}
	return strings.Join(parts, ", ")
}
