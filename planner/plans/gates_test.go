package plans

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
	"ballast/test/given"
)

func TestAPlanListsTheSyncGateOnlyIfAMoveMustPassIt(t *testing.T) {
	for _, test := range []struct {
		reason        Reason
		before, after []state.BrokerID
		isListed      bool
	}{
		{reason: ReasonDrain, before: given.On(1, 2), after: given.On(1, 3), isListed: true},
		{reason: ReasonLeader, before: given.On(1, 2), after: given.On(2, 1), isListed: true},
		{reason: ReasonReplicationFactor, before: given.On(1, 2), after: given.On(1), isListed: true},
		{reason: ReasonReplicationFactor, before: given.On(1, 2), after: given.On(1, 2, 3), isListed: false},
		{reason: ReasonDead, before: given.On(1, 2), after: given.On(1, 3), isListed: false},
		{reason: ReasonDead, before: given.On(1, 2, 3, 4), after: given.On(1, 2, 5), isListed: true},
		{reason: ReasonDead, before: given.On(1, 2, 8, 9), after: given.On(1, 2, 5), isListed: false},
		{reason: ReasonFailover, before: given.On(1, 2, 3), after: given.On(1, 3, 2), isListed: false},
	} {
		t.Run(fmt.Sprintf("reason=%v,before=%v,after=%v", test.reason, test.before, test.after), func(t *testing.T) {
			move := Assignment{Before: test.before, After: test.after, Reasons: []Reason{test.reason}}
			p := &Plan{Summary: Summary{ReplicasAdded: 1}, Changes: []Change{{Assignments: []Assignment{move}}}}
			p.Brokers = []Broker{{ID: 4, Dead: true}, {ID: 8, Dead: true}, {ID: 9, Dead: true}}
			gates := p.Gates()
			assert.Equal(t, test.isListed, slices.Contains(gates, GateInSync), "%v", gates)
		})
	}
}
