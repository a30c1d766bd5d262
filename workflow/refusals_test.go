package workflow

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/config/diag"
	"ballast/planner/plans"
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
		"nothing is in the way":  {"a", []state.BrokerID{2}, false},
		"a broker is down":       {"a", []state.BrokerID{3}, true},
		"a broker is cordoned":   {"a", []state.BrokerID{4}, true},
		"a broker is not listed": {"a", []state.BrokerID{5}, true},
		"the topic is new":       {"b", []state.BrokerID{1, 2}, false},
	} {
		change := &plans.Change{Topic: test.topic, Assignments: []plans.Assignment{{Partition: 1, After: test.replicas}}}
		if got := isRefusalTemporary(snap, change); got != test.want {
			t.Errorf("%s: got %t, want %v", name, got, test.want)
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
		ws, snap := workspaceIn(t, t.TempDir()), snapshotOf("a")
		useCluster(t, ws, snap).InjectFault(sandbox.Fault{Key: kmsg.CreatePartitions.Int16(), Code: test.refusal.Code})
		must(t, ws.connect(t.Context()))
		p := &plans.Plan{Changes: []plans.Change{{
			Topic: "a", Action: plans.Update, Partitions: &plans.BeforeAfter{Before: 1, After: 2},
			Assignments: []plans.Assignment{{Partition: 1, After: []state.BrokerID{test.broker}}},
		}}}
		if got, err := (observation{snapshot: snap, client: ws.Client}).refusalsOf(t.Context(), p); err != nil || (got["a"] != nil) != test.want {
			t.Errorf("%s: got %q, %v, want a refusal: %t", name, got, err, test.want)
		}
	}
}

func TestAnyPartitionCanBeTheModelForNewOnes(t *testing.T) {
	for name, test := range map[string]struct {
		other  int
		factor string
		want   string
	}{
		"partition 0 gets the factor": {0, "replication_factor = 2", ""},
		"partition 2 gets the factor": {2, "replication_factor = 2", ""},
		"partition 2 stays as it is":  {2, "", plans.MixedFactorsAdvice},
	} {
		snap, topic := sandbox.Empty(3, 1), snapshotOf("a").Topics[0]
		topic.Partitions = nil
		for id := range 4 {
			list := []state.BrokerID{1, 2}
			if id == test.other {
				list = list[:1]
			}
			topic.Partitions = append(topic.Partitions, state.Partition{ID: int32(id), Replicas: list, ISR: list, Leader: 1})
		}
		snap.Topics = append(snap.Topics, topic)
		ws := workspaceOf(t, "topic \"a\" {\n partitions = 5\n"+test.factor+"\n}")
		useCluster(t, ws, snap).InjectFault(sandbox.Fault{Key: kmsg.CreatePartitions.Int16(), Code: kerr.InvalidReplicaAssignment.Code})
		errs := errorsOf(Plan(t.Context(), ws.Options).Plan)
		if (len(errs) == 0) != (test.want == "") || (len(errs) > 0 && !strings.Contains(errs[0].Detail, test.want)) {
			t.Errorf("%s: got %+v, want %q", name, errs, test.want)
		}
	}
}

func TestAQuotaThatTheBrokersRefuseFailsAPlan(t *testing.T) {
	ws := workspaceOf(t, `quota "User:app" { request_percentage = 5 }`)
	box := useCluster(t, ws, snapshotOf())
	if p := Plan(t.Context(), ws.Options).Plan; p.Errored {
		t.Fatalf("without a refusal: got %+v", p.Diagnostics)
	}
	box.InjectFault(sandbox.Fault{Key: kmsg.AlterClientQuotas.Int16(), Code: kerr.PolicyViolation.Code})
	if errs := errorsOf(Plan(t.Context(), ws.Options).Plan); len(errs) != 1 || errs[0].Code != plans.ValueRefused {
		t.Errorf("got %+v, want length = 1 and errs[0].Code = %v", errs, plans.ValueRefused)
	}
}

func TestASecondTrialWithoutAnAnswerDoesNotCountAsAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ws := workspaceOf(t, `topic "a" { partitions = 2 }`)
		box, key := useCluster(t, ws, snapshotOf("a")), kmsg.CreatePartitions.Int16()
		defer ws.close()
		isFirst := func(r kmsg.Request) bool { return len(r.(*kmsg.CreatePartitionsRequest).Topics[0].Assignment) > 0 }
		isSecond := func(r kmsg.Request) bool { return !isFirst(r) }
		box.InjectFault(sandbox.Fault{Key: key, Only: isFirst, Code: kerr.PolicyViolation.Code})
		box.InjectFault(sandbox.Fault{Key: key, Only: isSecond, Delay: time.Hour})
		errs := errorsOf(Plan(t.Context(), ws.Options).Plan)
		if len(errs) != 1 || !strings.Contains(errs[0].Detail, "Correct the topic's block") {
			t.Errorf("got %+v, want one refusal with the general advice", errs)
		}
	})
}

func TestARefusalSaysWhetherOnlyTheChoiceOfBrokersIsRefused(t *testing.T) {
	const grows, isNew = `topic "a" { partitions = 2 }`, "topic \"b\" {\n partitions = 1\n replication_factor = 1\n}"
	const onlyBrokers, block = "They accept it without a choice of brokers", "Correct the topic's block"
	for name, test := range map[string]struct {
		hcl     string
		key     kmsg.Key
		refuses func(kmsg.Request) bool
		want    string
	}{
		"a new topic": {isNew, kmsg.CreateTopics, nil, block},
		"its brokers": {isNew, kmsg.CreateTopics, func(r kmsg.Request) bool {
			return len(r.(*kmsg.CreateTopicsRequest).Topics[0].ReplicaAssignment) > 0
		}, onlyBrokers},
		"a number of partitions": {grows, kmsg.CreatePartitions, func(r kmsg.Request) bool {
			return r.(*kmsg.CreatePartitionsRequest).Topics[0].Count == 2
		}, block},
		"their brokers": {grows, kmsg.CreatePartitions, func(r kmsg.Request) bool {
			return len(r.(*kmsg.CreatePartitionsRequest).Topics[0].Assignment) > 0
		}, onlyBrokers},
	} {
		ws := workspaceOf(t, test.hcl)
		useCluster(t, ws, snapshotOf("a")).InjectFault(sandbox.Fault{Key: test.key.Int16(), Only: test.refuses, Code: kerr.PolicyViolation.Code})
		if errs := errorsOf(Plan(t.Context(), ws.Options).Plan); len(errs) != 1 || !strings.Contains(errs[0].Detail, test.want) {
			t.Errorf("%s: got %+v, want length = 1 and %q in errs[0].Detail", name, errs, test.want)
		}
	}
}

func TestAPolicyThatThrowsFailsThePlan(t *testing.T) {
	const isNew = "topic \"b\" {\n partitions = 1\n replication_factor = 1\n}"
	lacksFactor := func(r kmsg.Request) bool { return r.(*kmsg.CreateTopicsRequest).Topics[0].ReplicationFactor < 0 }
	for name, test := range map[string]struct {
		hcl    string
		key    kmsg.Key
		throws func(kmsg.Request) bool
		want   string
	}{
		"without a factor": {isNew, kmsg.CreateTopics, lacksFactor, "the policy sees null"},
		"for any topic":    {isNew, kmsg.CreateTopics, nil, "create.topic.policy"},
		"for a config":     {`topic "a" { config = { "segment.ms" = 60000 } }`, kmsg.IncrementalAlterConfigs, nil, "alter.config.policy"},
	} {
		ws := workspaceOf(t, test.hcl)
		fault := sandbox.Fault{Key: test.key.Int16(), Only: test.throws, Code: kerr.UnknownServerError.Code}
		useCluster(t, ws, snapshotOf("a")).InjectFault(fault)
		if errs := errorsOf(Plan(t.Context(), ws.Options).Plan); len(errs) != 1 || !strings.Contains(errs[0].Detail, test.want) {
			t.Errorf("%s: got %+v, want one error with %q", name, errs, test.want)
		}
	}
}

func TestAPlanWarnsOfAValidationWithoutAnAnswer(t *testing.T) {
	for key, want := range map[kmsg.Key]bool{kmsg.AlterClientQuotas: true, kmsg.CreatePartitions: true, kmsg.CreateTopics: false} {
		synctest.Test(t, func(t *testing.T) {
			ws := workspaceOf(t, "quota \"User:app\" { request_percentage = 5 }\ntopic \"a\" { partitions = 2 }")
			useCluster(t, ws, snapshotOf("a")).InjectFault(sandbox.Fault{Key: key.Int16(), Delay: time.Hour})
			defer ws.close()
			p := Plan(t.Context(), ws.Options).Plan
			isUnanswered := func(d diag.Diagnostic) bool { return strings.Contains(d.Summary, "which changes the brokers accept") }
			if p.Errored || slices.ContainsFunc(p.Diagnostics, isUnanswered) != want {
				t.Errorf("%s: got %+v, want no errors, and a warning of the missing answer: %t", key.Name(), p.Diagnostics, want)
			}
		})
	}
}
