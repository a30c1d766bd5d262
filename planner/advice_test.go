package planner_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/test/given"
)

func TestCopiesForLeadersAreAdvisedOnlyIfABrokerCanTakeThem(t *testing.T) {
	for name, test := range map[string]struct {
		leaders   config.Leaders
		replicas  config.Replicas
		isAdvised bool
	}{
		"another broker":    {leaders: config.Leaders{Brokers: given.On(2)}, isAdvised: true},
		"an unknown broker": {leaders: config.Leaders{Brokers: given.On(9)}},
		"an unknown rack":   {leaders: config.Leaders{Racks: []string{"typo"}}},
		"a draining broker": {leaders: config.Leaders{Brokers: given.On(3)}},
		"a broker outside a set": {
			leaders: config.Leaders{Brokers: given.On(2)}, replicas: config.Replicas{Brokers: given.On(1)},
		},
	} {
		t.Run(name, func(t *testing.T) {
			w := declaredTopic("t", 1, 1)
			w.Leaders, w.Replicas = test.leaders, test.replicas
			p := planOf(drain(desired(w), 3), given.Cluster(3, 1, topic("t", given.On(1))))
			d := diagnostic(t, p, "leaders_no_replica")
			assert.Equal(t, test.isAdvised, len(d.Remedies) > 0, "%+v", d)
			assert.Equal(t, !test.isAdvised, strings.Contains(d.Detail, "Correct"), "%+v", d)
		})
	}
}

func TestABrokerOfUnknownRackCanBeInThePlaceForLeaders(t *testing.T) {
	// Each broker has a rack of its own. Broker 3 is down, and only t-0 has a replica there.
	s := given.Cluster(3, 3, topic("t", given.On(1, 3), given.On(1, 2)))
	w := declaredTopic("t", 2, 2)
	w.Leaders.Racks = []string{s.Broker(3).Rack}
	s.Broker(3).Alive, s.Broker(3).Rack = false, ""
	s.Topics[0].Partitions[0].ISR = given.On(1)

	p := planOf(desired(w), s)
	d := diagnostic(t, p, "leaders_no_replica")
	assert.NotContains(t, d.Detail, "t-0")
	assert.Contains(t, d.Detail, "t-1")
	assert.NotContains(t, d.Detail, "Correct")
	mentions(t, diagnostic(t, p, "rack_without_brokers"), "which no live broker has")

	w.Leaders = config.Leaders{Brokers: given.On(2)} // The rack does not matter for this preference.
	mentions(t, diagnostic(t, planOf(desired(w), s), "leaders_no_replica"), "t-0")
}
