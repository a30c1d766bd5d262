package planner

import (
	"slices"
	"sync"

	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// cluster is what a plan is made from: the configuration, the snapshot, and the brokers
// with what both say about them. No stage changes it. Its methods say which brokers a topic
// can use; the stages are functions.
type cluster struct {
	*topology
	config    *config.Desired
	declared  *config.Desired // config, with what is outside of the scope
	snapshot  *state.Snapshot
	scope     plans.Scope // config has no drains and no balance outside of it
	configs   configResolver
	shownKeys func() []string // the snapshot's ShownConfigKeys, computed once
}

func newCluster(d *config.Desired, s *state.Snapshot) *cluster {
	return &cluster{
		topology:  newTopology(d, s),
		config:    d,
		declared:  d,
		snapshot:  s,
		configs:   configResolver{inheritance: state.NewInheritance(s)},
		shownKeys: sync.OnceValue(s.ShownConfigKeys),
	}
}

// allows reports whether a topic's racks, brokers and class include a broker. An undeclared
// topic (nil) allows all.
func (c *cluster) allows(want *config.Topic, b *broker) bool {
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
	class := classOf(c.config, want)
	return class != nil && (slices.Contains(class.Brokers, b.ID) || slices.Contains(class.Racks, b.Rack))
}

// unusable says why a topic cannot have new replicas on a broker: it is "dead", for
// instance. "" means that it can.
func (c *cluster) unusable(want *config.Topic, b *broker) string {
	switch {
	case b.Unregistered:
		return "not registered"
	case b.dead:
		return "dead"
	case !b.Alive:
		return "down"
	case b.closed && len(b.emptiedDirs) > 0:
		return "closed by a log_dir block"
	case b.drains || b.closed:
		return "draining"
	case b.Cordoned:
		return "cordoned"
	case !c.allows(want, b):
		return "outside of the topic's racks, brokers or class"
	}
	return ""
}

// eligible returns the indexes of the brokers that a topic can have new replicas on.
func (c *cluster) eligible(want *config.Topic) []int16 {
	return c.where(func(b *broker) bool { return c.unusable(want, b) == "" })
}

// EligibleBroker is a broker that a topic can have replicas on.
type EligibleBroker struct {
	ID     state.BrokerID
	Rack   string // "" if it has none
	Weight int    // 1 is an even share
}

// Eligible returns the brokers that a topic can have new replicas on, sorted by id.
func Eligible(d *config.Desired, s *state.Snapshot, t *config.Topic) []EligibleBroker {
	c := newCluster(d, s)
	out := []EligibleBroker{}
	for _, at := range c.eligible(t) {
		b := &c.brokers[at]
		out = append(out, EligibleBroker{ID: b.ID, Rack: b.Rack, Weight: int(b.weight)})
	}
	return out
}

// classOf returns the broker class that a topic names, or nil.
func classOf(d *config.Desired, want *config.Topic) *config.BrokerClass {
	for i := range d.Classes {
		if want != nil && d.Classes[i].Name == want.Replicas.Class {
			return &d.Classes[i]
		}
	}
	return nil
}
