package workflow

import (
	"testing"

	"ballast/plans"
	"ballast/state"
)

func TestWhenNewPartitionsOnlyHaveToWait(t *testing.T) {
	snap := snapshotOf("a")
	snap.Brokers = append(snap.Brokers, state.Broker{ID: 2, Alive: true}, state.Broker{ID: 3}, state.Broker{ID: 4, Alive: true, Cordoned: true})
	for name, test := range map[string]struct {
		topic    string
		replicas []state.BrokerID
		want     bool
	}{
		"nothing is in the way":         {"a", []state.BrokerID{2}, false},
		"a broker is down":              {"a", []state.BrokerID{3}, true},
		"a broker is cordoned":          {"a", []state.BrokerID{4}, true},
		"a broker is not listed":        {"a", []state.BrokerID{5}, true},
		"partition 0 has fewer of them": {"a", []state.BrokerID{1, 2}, true},
		"the topic is new":              {"b", []state.BrokerID{1, 2}, false},
	} {
		change := &plans.Change{Topic: test.topic, Assignments: []plans.Assignment{{Partition: 1, After: test.replicas}}}
		if got := mustWait(snap, change); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
