package planner_test

import (
	"strings"
	"testing"

	"ballast/config"
)

func TestCopiesForLeadersAreAdvisedOnlyIfABrokerCanTakeThem(t *testing.T) {
	for name, test := range map[string]struct {
		leaders   config.Leaders
		replicas  config.Replicas
		isAdvised bool
	}{
		"another broker":         {leaders: config.Leaders{Brokers: on(2)}, isAdvised: true},
		"an unknown broker":      {leaders: config.Leaders{Brokers: on(9)}},
		"an unknown rack":        {leaders: config.Leaders{Racks: []string{"typo"}}},
		"a draining broker":      {leaders: config.Leaders{Brokers: on(3)}},
		"a broker outside a set": {leaders: config.Leaders{Brokers: on(2)}, replicas: config.Replicas{Brokers: on(1)}},
	} {
		w := declaredTopic("t", 1, 1)
		w.Leaders, w.Replicas = test.leaders, test.replicas
		p := planOf(drain(desired(w), 3), cluster(3, 1, topic("t", on(1))))
		d := diagnostic(t, p, "leaders_no_replica")
		if (len(d.Remedies) > 0) != test.isAdvised || strings.Contains(d.Detail, "Correct") == test.isAdvised {
			t.Errorf("%s: got %+v, want advice to copy: %t", name, d, test.isAdvised)
		}
	}
}

func TestABrokerOfUnknownRackCanBeInThePlaceForLeaders(t *testing.T) {
	// Each broker has a rack of its own. Broker 3 is down, and only t-0 has a replica there.
	s := cluster(3, 3, topic("t", on(1, 3), on(1, 2)))
	w := declaredTopic("t", 2, 2)
	w.Leaders.Racks = []string{s.Broker(3).Rack}
	s.Broker(3).Alive, s.Broker(3).Rack = false, ""
	s.Topics[0].Partitions[0].ISR = on(1)

	p := planOf(desired(w), s)
	d := diagnostic(t, p, "leaders_no_replica")
	if strings.Contains(d.Detail, "t-0") || !strings.Contains(d.Detail, "t-1") || strings.Contains(d.Detail, "Correct") {
		t.Errorf("got %q, want only t-1, and no advice to correct the rack", d.Detail)
	}
	mentions(t, diagnostic(t, p, "rack_without_brokers"), "which no live broker has")

	w.Leaders = config.Leaders{Brokers: on(2)} // The rack does not matter for this preference.
	mentions(t, diagnostic(t, planOf(desired(w), s), "leaders_no_replica"), "t-0")
}
