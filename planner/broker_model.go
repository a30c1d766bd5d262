package planner

import (
	"ballast/config"
	"ballast/config/diag"
	"ballast/state"
)

// brokerModel is what the snapshot and the configuration say about one broker.
type brokerModel struct {
	state.Broker        // as in the snapshot, with the declared rack if that has none
	index        int16  // into Topology.Brokers
	rackIndex    int16  // into racks; len(racks) without one
	site         string // "" if its rack is in no site
	drains       bool   // all replicas must leave it
	dead         bool   // it never comes back, so it drains even undeclared topics
	noLeaders    bool   // it leads nothing
	cordons      *bool  // true: apply cordons it; false: apply removes its cordon
	weight       int64
	disk         int64       // its declared capacity in bytes, or 0
	source       diag.Source // where its block is

	logDirBlocks config.LogDirs
	emptiedDirs  []string                  // paths that blocks empty, also blocks outside of the scope
	overflow     map[*state.Partition]bool // see findOverflow

	// A block outside of the scope takes nothing away from the broker, but still keeps new load off it.
	noNewReplicas bool // it gets no new replicas
	noNewLeaders  bool // it gets no new leaders
}

// declare adds what the broker's block says.
func (b *brokerModel) declare(d *config.Broker) {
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
func (b *brokerModel) acceptsLeaders() bool { return !b.noLeaders && !b.noNewLeaders }

// canLead reports whether the broker can and should lead a partition that it has, or gets.
func (b *brokerModel) canLead(p *state.Partition) bool {
	return b.acceptsLeaders() && b.ReplicaState(p).CanLead()
}

// isDown reports whether a broker does not run, and is expected back.
func (b *brokerModel) isDown() bool { return !b.Alive && !b.drains }

// isRestarting reports whether a broker is down, and can be waited for.
func (b *brokerModel) isRestarting() bool { return b.isDown() && !b.noNewReplicas && !b.Unregistered }

// staysUnregistered reports whether a broker keeps its replicas although it is not registered.
func (b *brokerModel) staysUnregistered() bool { return b.Unregistered && !b.drains }

// hasUnknownRack reports whether a broker does not run, and neither Kafka nor the configuration has its rack.
func (b *brokerModel) hasUnknownRack() bool { return !b.Alive && b.Rack == "" }
