package drift

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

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
		{reason: plans.ReasonPin, before: ids{1, 2}, after: ids{1, 3}, want: "is on [1 2], but your files say [1 3]"},
		{reason: plans.ReasonRack, before: ids{1, 2, 4}, after: ids{1, 3, 4}, want: `has 2 replicas in rack "r1" ([1 2 4])`},
		{
			reason: plans.ReasonSite, before: ids{1, 2, 3}, after: ids{1, 4, 3}, want: `has 3 replicas in site "east" ([1 2 3])`,
		},
		{reason: plans.ReasonRack, before: ids{1, 3}, after: ids{1, 4}, want: "is on [1 3], which breaks its replicas rules"},
		{
			reason: plans.ReasonBrokerSet,
			before: ids{1, 2},
			after:  ids{1, 3},
			want:   "is on [1 2], which breaks its replicas rules",
		},
		{
			reason: plans.ReasonReplicationFactor,
			before: ids{1},
			after:  ids{1, 3},
			want:   "has 1 replica ([1]), but your files say 2",
		},
		{
			reason: plans.ReasonLeader, before: ids{1, 3}, after: ids{3, 1}, want: "is on [1 3], which breaks its leaders rules",
		},
		{
			reason: plans.ReasonBalance,
			before: ids{1, 3},
			after:  ids{2, 3},
			want:   `is on [1 3], so the topic is not spread evenly (replicas.balance = "topic")`,
		},
	} {
		t.Run(fmt.Sprintf("reason=%v,before=%v,after=%v", test.reason, test.before, test.after), func(t *testing.T) {
			a := &plans.Assignment{Before: test.before, After: test.after, Reasons: []plans.Reason{test.reason}}
			assert.Equal(t, test.want, moves.describe(a))
		})
	}
}
