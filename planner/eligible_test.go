package planner_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/planner"
	"ballast/test/given"
)

func TestEligibleBrokersAreAliveStayAndAreAllowed(t *testing.T) {
	s := given.Cluster(6, 2) // racks a, b in turn
	s.Brokers[0].Alive = false
	d := drain(desired(), 2)
	d.Brokers = append(d.Brokers, config.Broker{ID: 3, Weight: 2})
	all := []planner.EligibleBroker{
		{ID: 3, Rack: "a", Weight: 2},
		{ID: 4, Rack: "b", Weight: 1},
		{ID: 5, Rack: "a", Weight: 1},
		{ID: 6, Rack: "b", Weight: 1},
	}
	assert.Equal(t, all, planner.Eligible(d, s, &config.Topic{Name: "t"}))
	only := &config.Topic{Name: "t", Replicas: config.Replicas{Racks: []string{"b"}}}
	assert.Equal(t, []planner.EligibleBroker{all[1], all[3]}, planner.Eligible(d, s, only))
}
