package planner

import (
	"ballast/config"
	"ballast/state"
)

// EligibleBroker is a broker that a topic can have replicas on.
type EligibleBroker struct {
	ID state.BrokerID
	// Rack and Site are "" if the broker has none.
	Rack string
	Site string
	// Weight is the broker's share of the load, relative to other brokers. An ordinary broker has 1.
	Weight int
}

// Eligible returns the brokers that a topic can have new replicas on, sorted by id.
func Eligible(d *config.Desired, s *state.Snapshot, t *config.Topic) []EligibleBroker {
	c := newClusterModel(d, s)
	out := []EligibleBroker{}
	for _, index := range c.eligible(t) {
		b := &c.brokers[index]
		out = append(out, EligibleBroker{ID: b.ID, Rack: b.Rack, Site: b.site, Weight: int(b.weight)})
	}
	return out
}
