package drift

import (
	"testing"

	"ballast/planner/plans"
	"ballast/state"
)

func TestDriftNamesTheBrokenRuleAndNotThePlannersChoice(t *testing.T) {
	type ids = []state.BrokerID
	moves := topicMoves{brokers: []plans.Broker{
		{ID: 1, Rack: "r1", Site: "east"}, {ID: 2, Rack: "r1", Site: "east"},
		{ID: 3, Rack: "r2", Site: "east"}, {ID: 4, Rack: "r3", Site: "west"},
	}}
	for _, test := range []struct {
		reason        plans.Reason
		before, after ids
		want          string
	}{
		{plans.ReasonPin, ids{1, 2}, ids{1, 3}, "is on [1 2], but your files say [1 3]"},
		{plans.ReasonRack, ids{1, 2, 4}, ids{1, 3, 4}, `has 2 replicas in rack "r1" ([1 2 4])`},
		{plans.ReasonSite, ids{1, 2, 3}, ids{1, 4, 3}, `has 3 replicas in site "east" ([1 2 3])`},
		{plans.ReasonRack, ids{1, 3}, ids{1, 4}, "is on [1 3], which breaks its replicas rules"},
		{plans.ReasonBrokerSet, ids{1, 2}, ids{1, 3}, "is on [1 2], which breaks its replicas rules"},
		{plans.ReasonReplicationFactor, ids{1}, ids{1, 3}, "has 1 replica ([1]), but your files say 2"},
		{plans.ReasonLeader, ids{1, 3}, ids{3, 1}, "is on [1 3], which breaks its leaders rules"},
		{plans.ReasonBalance, ids{1, 3}, ids{2, 3}, "is on [1 3], so the topic is not spread evenly"},
	} {
		a := &plans.Assignment{Before: test.before, After: test.after, Reasons: []plans.Reason{test.reason}}
		if got := moves.describe(a); got != test.want {
			t.Errorf("for the reason %s, got %q, want %q", test.reason, got, test.want)
		}
	}
}
