package planner

import (
	"cmp"
	"slices"
	"sync"

	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// clusterModel is what a plan is made from: the configuration, the snapshot, and the brokers
// with what both say about them. No stage changes it. Its methods say which brokers a topic
// can use; the stages are functions.
type clusterModel struct {
	*topology
	config    *config.Desired
	declared  *config.Desired // config, with what is outside of the scope
	snapshot  *state.Snapshot
	scope     plans.Scope // config has no drains and no balance outside of it
	configs   configResolver
	shownKeys func() []string // the snapshot's ShownConfigKeys, computed once
}

// newClusterModel returns the input of a plan without a limited scope.
func newClusterModel(d *config.Desired, s *state.Snapshot) *clusterModel {
	return &clusterModel{
		topology:  newTopology(d, s),
		config:    d,
		declared:  d,
		snapshot:  s,
		configs:   newConfigResolver(s),
		shownKeys: sync.OnceValue(s.ShownConfigKeys),
	}
}

// allows reports whether a topic's racks, brokers and class include a broker. An undeclared
// topic (nil) allows all.
func (c *clusterModel) allows(want *config.Topic, b *brokerModel) bool {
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

// ineligibility is why a topic cannot have new replicas on a broker. It fits after "the broker is".
type ineligibility string

// The obstacles.
const (
	usable         ineligibility = ""
	notRegistered  ineligibility = "not registered"
	dead           ineligibility = "dead"
	down           ineligibility = "down"
	closedByLogDir ineligibility = "closed by a log_dir block"
	draining       ineligibility = "draining"
	cordoned       ineligibility = "cordoned"
	notAllowed     ineligibility = "outside of the topic's racks, brokers or class"
)

// whyIneligible returns why a topic cannot have new replicas on a broker, or Usable.
func (c *clusterModel) whyIneligible(want *config.Topic, b *brokerModel) ineligibility {
	switch {
	case b.Unregistered:
		return notRegistered
	case b.dead:
		return dead
	case !b.Alive:
		return down
	case b.noNewReplicas && len(b.emptiedDirs) > 0:
		return closedByLogDir
	case b.drains || b.noNewReplicas:
		return draining
	case b.Cordoned:
		return cordoned
	case !c.allows(want, b):
		return notAllowed
	}
	return usable
}

// eligible returns the indexes of the brokers that a topic can have new replicas on.
func (c *clusterModel) eligible(want *config.Topic) []int16 {
	return c.brokersWhere(func(b *brokerModel) bool { return c.whyIneligible(want, b) == usable })
}

// declaredFactor returns the replication factor in a topic's declaration, or 0. Want has it only if
// the scope has that key.
func (c *clusterModel) declaredFactor(t *topicModel) int {
	return cmp.Or(c.declared.Topic(t.name), t.want).ReplicationFactor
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
