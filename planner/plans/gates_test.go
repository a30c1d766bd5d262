package plans

import (
	"slices"
	"testing"

	"ballast/state"
)

func TestAPlanListsTheSyncGateOnlyIfAMoveMustPassIt(t *testing.T) {
	type ids = []state.BrokerID
	for _, test := range []struct {
		reason        Reason
		before, after ids
		isListed      bool
	}{
		{ReasonDrain, ids{1, 2}, ids{1, 3}, true},
		{ReasonLeader, ids{1, 2}, ids{2, 1}, true},
		{ReasonReplicationFactor, ids{1, 2}, ids{1}, true},
		{ReasonReplicationFactor, ids{1, 2}, ids{1, 2, 3}, false},
		{ReasonDead, ids{1, 2}, ids{1, 3}, false},
		{ReasonDead, ids{1, 2, 3, 4}, ids{1, 2, 5}, true},
		{ReasonDead, ids{1, 2, 8, 9}, ids{1, 2, 5}, false},
		{ReasonFailover, ids{1, 2, 3}, ids{1, 3, 2}, false},
	} {
		move := Assignment{Before: test.before, After: test.after, Reasons: []Reason{test.reason}}
		p := &Plan{Summary: Summary{ReplicasAdded: 1}, Changes: []Change{{Assignments: []Assignment{move}}}}
		p.Brokers = []Broker{{ID: 4, Dead: true}, {ID: 8, Dead: true}, {ID: 9, Dead: true}}
		if gates := p.Gates(); slices.Contains(gates, GateInSync) != test.isListed {
			t.Errorf("%v -> %v (%s) has the gates %v, want %s: %t",
				test.before, test.after, test.reason, gates, GateInSync, test.isListed)
		}
	}
}
