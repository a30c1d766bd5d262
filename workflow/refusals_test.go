package workflow

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/plans"
	"ballast/state"
	"ballast/state/sandbox"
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

func TestWhichRefusalsOfNewPartitionsFailAPlan(t *testing.T) {
	for name, test := range map[string]struct {
		refusal *kerr.Error
		broker  state.BrokerID
		want    bool
	}{
		"an invalid assignment":     {kerr.InvalidReplicaAssignment, 1, true},
		"one with a missing broker": {kerr.InvalidReplicaAssignment, 2, false},
		"a policy beside that":      {kerr.PolicyViolation, 2, true},
	} {
		ws, snap := newWorkspace(t, t.TempDir()), snapshotOf("a")
		useCluster(t, ws, snap).InjectFault(sandbox.Fault{Key: kmsg.CreatePartitions.Int16(), Code: test.refusal.Code})
		must(t, ws.Connect(t.Context()))
		p := &plans.Plan{Changes: []plans.Change{{
			Topic: "a", Action: plans.Update, Partitions: &plans.BeforeAfter{Before: 1, After: 2},
			Assignments: []plans.Assignment{{Partition: 1, After: []state.BrokerID{test.broker}}},
		}}}
		if got, err := (observation{snapshot: snap, client: ws.Client}).refusalsOf(t.Context(), p); err != nil || (got["a"] != "") != test.want {
			t.Errorf("%s: got %q, %v", name, got, err)
		}
	}
}

func TestAQuotaThatTheBrokersRefuseFailsAPlan(t *testing.T) {
	ws := workspaceOf(t, `quota "User:app" { request_percentage = 5 }`)
	box := useCluster(t, ws, snapshotOf())
	if p := Plan(t.Context(), ws).Plan; p.Errored {
		t.Fatalf("without a refusal: got %+v", p.Diagnostics)
	}
	box.InjectFault(sandbox.Fault{Key: kmsg.AlterClientQuotas.Int16(), Code: kerr.PolicyViolation.Code})
	if errs := errorsOf(Plan(t.Context(), ws).Plan); len(errs) != 1 || errs[0].Code != plans.ValueRefused {
		t.Errorf("got %+v", errs)
	}
}
