package topology

import (
	"ballast/config"
	"ballast/state"
)

// Broker is what the snapshot and the configuration say about one broker.
type Broker struct {
	state.Broker       // as in the snapshot, with the declared rack if that has none
	Index        int16 // into Topology.Brokers
	RackIndex    int16 // into racks; len(racks) without one
	Drains       bool  // all replicas must leave it
	Dead         bool  // it never comes back, so it drains even undeclared topics
	NoLeaders    bool  // it leads nothing
	Cordons      *bool // true: apply cordons it; false: apply removes its cordon
	Weight       int64
	Disk         int64         // its declared capacity in bytes, or 0
	Source       config.Source // of its block

	LogDirBlocks config.LogDirs
	EmptiedDirs  []string                  // paths that blocks empty, also blocks outside of the scope
	Overflow     map[*state.Partition]bool // see findOverflow

	// A block outside of the scope takes nothing away from the broker, but still keeps new load off it.
	Closed       bool // it gets no new replicas
	NoNewLeaders bool // it gets no new leaders
}

// declare adds what the broker's block says.
func (b *Broker) declare(d *config.Broker) {
	b.Source = d.Source
	b.Dead = d.Dead && !b.Alive
	b.Drains = d.Drain || b.Dead
	b.NoLeaders = d.NoLeaders
	b.Weight = int64(max(1, d.Weight))
	_, supportsCordon := b.Config[state.CordonConfig]
	cordonDiffers := (d.Drain && !b.Cordoned) || (d.Undrain && b.Cordoned)
	if supportsCordon && b.Alive && cordonDiffers {
		b.Cordons = &d.Drain
	}
	if b.Cordons != nil && d.Undrain {
		b.uncordon()
	}
	b.Disk = d.Disk
	b.LogDirBlocks = d.LogDirs
	b.CloseLogDirs(d.LogDirs)
	if b.Rack == "" {
		b.Rack = d.Rack // metadata has no rack of a broker that is down
	}
}

// AcceptsLeaders reports whether no block, in or outside of the scope, has leaders = false for the broker.
func (b *Broker) AcceptsLeaders() bool { return !b.NoLeaders && !b.NoNewLeaders }

// CanLead reports whether the broker can and should lead a partition that it has, or gets.
func (b *Broker) CanLead(p *state.Partition) bool {
	return b.AcceptsLeaders() && b.ReplicaState(p).CanLead()
}

// IsDown reports whether a broker does not run, and is expected back.
func (b *Broker) IsDown() bool { return !b.Alive && !b.Drains }

// IsRestarting reports whether a broker is down, and can be waited for.
func (b *Broker) IsRestarting() bool { return b.IsDown() && !b.Closed && !b.Unregistered }

// IsAwaitedInVain reports whether a broker keeps its replicas although it is not registered.
func (b *Broker) IsAwaitedInVain() bool { return b.Unregistered && !b.Drains }

// HasUnknownRack reports whether a broker does not run, and neither Kafka nor the configuration has its rack.
func (b *Broker) HasUnknownRack() bool { return !b.Alive && b.Rack == "" }
