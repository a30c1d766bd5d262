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
