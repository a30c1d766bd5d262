package model

import (
	"cmp"
	"slices"
	"sync"

	"ballast/config"
	"ballast/planner/internal/topology"
	"ballast/plans"
	"ballast/state"
)

// Cluster is what a plan is made from: the configuration, the snapshot, and the brokers
// with what both say about them. No stage changes it. Its methods say which brokers a topic
// can use; the stages are functions.
type Cluster struct {
	*topology.Topology
	Config    *config.Desired
	Declared  *config.Desired // config, with what is outside of the scope
	Snapshot  *state.Snapshot
	Scope     plans.Scope // config has no drains and no balance outside of it
	Configs   ConfigResolver
	ShownKeys func() []string // the snapshot's ShownConfigKeys, computed once
}

// NewCluster returns the input of a plan without a limited scope.
func NewCluster(d *config.Desired, s *state.Snapshot) *Cluster {
	return &Cluster{
		Topology:  topology.New(d, s),
		Config:    d,
		Declared:  d,
		Snapshot:  s,
		Configs:   NewConfigResolver(s),
		ShownKeys: sync.OnceValue(s.ShownConfigKeys),
	}
}

// Allows reports whether a topic's racks, brokers and class include a broker. An undeclared
// topic (nil) allows all.
func (c *Cluster) Allows(want *config.Topic, b *topology.Broker) bool {
	if want == nil {
		return true
	}
	rules := &want.Replicas
	if rules.Racks != nil && !slices.Contains(rules.Racks, b.Rack) {
		return false
	}
	if rules.Brokers != nil && !slices.Contains(rules.Brokers, b.ID) {
		return false
	}
	if rules.Class == "" {
		return true
	}
	class := ClassOf(c.Config, want)
	return class != nil && (slices.Contains(class.Brokers, b.ID) || slices.Contains(class.Racks, b.Rack))
}

// Obstacle is why a topic cannot have new replicas on a broker. It fits after "the broker is".
type Obstacle string

// The obstacles.
const (
	Usable         Obstacle = ""
	NotRegistered  Obstacle = "not registered"
	Dead           Obstacle = "dead"
	Down           Obstacle = "down"
	ClosedByLogDir Obstacle = "closed by a log_dir block"
	Draining       Obstacle = "draining"
	Cordoned       Obstacle = "cordoned"
	NotAllowed     Obstacle = "outside of the topic's racks, brokers or class"
)

// Obstacle returns why a topic cannot have new replicas on a broker, or Usable.
func (c *Cluster) Obstacle(want *config.Topic, b *topology.Broker) Obstacle {
	switch {
	case b.Unregistered:
		return NotRegistered
	case b.Dead:
		return Dead
	case !b.Alive:
		return Down
	case b.Closed && len(b.EmptiedDirs) > 0:
		return ClosedByLogDir
	case b.Drains || b.Closed:
		return Draining
	case b.Cordoned:
		return Cordoned
	case !c.Allows(want, b):
		return NotAllowed
	}
	return Usable
}

// Eligible returns the indexes of the brokers that a topic can have new replicas on.
func (c *Cluster) Eligible(want *config.Topic) []int16 {
	return c.Where(func(b *topology.Broker) bool { return c.Obstacle(want, b) == Usable })
}

// DeclaredFactor returns the replication factor in a topic's declaration, or 0. Want has it only if
// the scope has that key.
func (c *Cluster) DeclaredFactor(t *Topic) int {
	return cmp.Or(c.Declared.Topic(t.Name), t.Want).ReplicationFactor
}

// ClassOf returns the broker class that a topic names, or nil.
func ClassOf(d *config.Desired, want *config.Topic) *config.BrokerClass {
	for i := range d.Classes {
		if want != nil && d.Classes[i].Name == want.Replicas.Class {
			return &d.Classes[i]
		}
	}
	return nil
}
