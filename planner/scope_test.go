package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

func TestEachCopyIsChargedToItsFirstCause(t *testing.T) {
	d := drain(desired(declaredTopic("a", 1, 3)), 1)
	s := cluster(4, 0, topic("a", on(1, 2)))
	for _, scope := range []plans.Scope{plans.Only("topic.a"), plans.Only("broker.1"), plans.Only("broker.1", "topic.a")} {
		requests := planner.Make(d, s, planner.Options{Scope: scope}).Work()
		for _, address := range scope.Addresses {
			if r := requests[address]; r == nil || r.Copies != 1 || r.Bytes != 100 {
				t.Errorf("within %v, %s asks for %+v, want 1 copy of 100 bytes", scope.Addresses, address, r)
			}
		}
	}
}

// A plan for some topics names the pending work that it leaves out, such as drains and deletions.
func TestAPartialPlanSaysWhatItLeavesOut(t *testing.T) {
	d := desired(declaredTopic("alpha", 1, 1), declaredTopic("beta", 1, 1))
	d.Brokers = []config.Broker{{ID: 1, Drain: true, Weight: 1}}
	d.Absent = []config.AbsentTopic{{Name: "gone", MaxBytes: 1e9}}
	d.Policies = []config.Policy{{Name: "small"}}
	s := cluster(3, 0, topic("alpha", on(1)), topic("beta", on(1)), topic("gone", on(2)))
	p := planner.Make(d, s, planner.Options{Targets: []string{"topic.alpha"}})
	noErrors(t, p)
	detail := diagnostic(t, p, "partial_plan").Detail
	for _, want := range []string{`Not deleted: "gone".`, "This plan does not drain broker 1.", "Your policy blocks are checked only against this part of the plan."} {
		if !strings.Contains(detail, want) {
			t.Errorf("it does not say %q:\n%s", want, detail)
		}
	}
	unchanged(t, p, "alpha")
}

func TestAPartialPlanThatDependsOnNothingSaysOnlyThatItIsOne(t *testing.T) {
	d := desired(declaredTopic("alpha", 1, 2), declaredTopic("beta", 1, 1))
	p := planner.Make(d, cluster(3, 0, topic("alpha", on(1)), topic("beta", on(2))), planner.Options{Targets: []string{"topic.alpha"}})
	if got := diagnostic(t, p, "partial_plan").Detail; strings.Contains(got, "\n") {
		t.Errorf("it says more:\n%s", got)
	}
}

func TestLeadersStayOffABrokerOutsideOfTheScope(t *testing.T) {
	d := loadHCL(t, "broker \"1\" { leaders = false }\nbroker \"2\" { leaders = false }\n")
	s := cluster(3, 0, topic("a", slices.Repeat([][]state.BrokerID{on(1, 2, 3)}, 6)...))
	p := planner.Make(d, s, planner.Options{Scope: plans.Only("broker.1")})
	if a := change(t, p, "a").Assignments[0]; a.LeaderAfter != 3 || len(p.Diagnostics) > 0 {
		t.Errorf("broker %d leads, with %v; want broker 3 and no diagnostics", a.LeaderAfter, codes(p))
	}
}

func TestAPlanWarnsIfAPinOutsideOfItsScopeKeepsADeadReplica(t *testing.T) {
	a := declaredTopic("a", 1, 3)
	a.Replicas.Pin = map[int32][]state.BrokerID{0: on(2, 3, 4)}
	s := cluster(4, 0, topic("a", on(2, 1)))
	s.Broker(1).Alive = false
	s.Topic("a").Partitions[0].ISR = on(2)
	d := declareBroker(desired(a), config.Broker{ID: 1, Dead: true})
	p := planner.Make(d, s, planner.Options{Scope: plans.Only("broker.1")})
	if got := diagnostic(t, p, "drain_incomplete").Detail; !strings.Contains(got, "-target topic.a") {
		t.Errorf("got %+v, want %q in it", got, "-target topic.a")
	}
}

func TestADrainDoesNotRemoveReplicasForAPinOutsideOfItsScope(t *testing.T) {
	a := declaredTopic("a", 1, 1)
	a.Replicas.Pin = map[int32][]state.BrokerID{0: on(2)}
	p := planner.Make(drain(desired(a), 1), cluster(4, 0, topic("a", on(1, 2, 3))), planner.Options{Scope: plans.Only("broker.1")})
	unchanged(t, p, "a")
	diagnostic(t, p, "drain_incomplete")
}

func TestADrainFollowsAPinOutsideOfItsScopeOnlyToReplaceItsBroker(t *testing.T) {
	drainWith := func(pin []state.BrokerID) *plans.Plan {
		a := declaredTopic("a", 1, 3)
		a.Replicas.Pin = map[int32][]state.BrokerID{0: pin}
		return planner.Make(drain(desired(a), 3), cluster(6, 0, topic("a", on(2, 3, 4))), planner.Options{Scope: plans.Only("broker.3")})
	}
	if got := change(t, drainWith(on(2, 6, 4)), "a").Assignments[0].After; !slices.Equal(got, on(2, 6, 4)) {
		t.Errorf("it moves to %v", got)
	}
	for name, pin := range map[string][]state.BrokerID{
		"another replica moves":   on(2, 5, 6),
		"another broker leads":    on(4, 6, 2),
		"a broker does not exist": on(2, 99, 4),
	} {
		t.Run(name, func(t *testing.T) {
			p := drainWith(pin)
			unchanged(t, p, "a")
			diagnostic(t, p, "pin_outside_scope")
		})
	}
}

func TestADrainWarnsIfItTakesAwayARequiredLeader(t *testing.T) {
	a := declaredTopic("a", 2, 2)
	a.Leaders = config.Leaders{Brokers: on(1), Required: true}
	p := planner.Make(drain(desired(a), 1), cluster(3, 0, topic("a", on(2, 3), on(1, 2))), planner.Options{Scope: plans.Only("broker.1")})
	mentions(t, diagnostic(t, p, "leaders_no_replica"), "moves a-1 away", "-target topic.a")
}

func TestADrainNamesOnlyPartitionsThatLoseARequiredLeader(t *testing.T) {
	drains := plans.BrokerKey(1, plans.FieldDrain, "")
	for name, test := range map[string]struct {
		leaders config.Leaders
		keys    []plans.Key
		want    string
	}{
		"it is lost":           {leaders: config.Leaders{Brokers: on(1), Required: true}, want: "leaders_no_replica"},
		"it is only preferred": {leaders: config.Leaders{Brokers: on(1)}},
		"another one stays":    {leaders: config.Leaders{Brokers: on(1, 2), Required: true}},
		"there was none":       {leaders: config.Leaders{Brokers: on(4), Required: true}},
		"a config changes, too": {
			leaders: config.Leaders{Brokers: on(1), Required: true},
			keys:    []plans.Key{plans.TopicKey("a", plans.FieldConfig, "flush.ms")},
			want:    "leaders_no_replica",
		},
	} {
		a := declaredTopic("a", 1, 2, "flush.ms", "5")
		a.Leaders = test.leaders
		s := cluster(4, 0, topic("a", on(1, 2)))
		s.Broker(4).Cordoned = true
		if p := merged(drain(desired(a), 1), s, append(test.keys, drains)...); p.Errored || codesAmong(p, "leaders_no_replica") != test.want {
			t.Errorf("%s: got %v, want no errors and codesAmong(p, leaders_no_replica) = %v", name, codes(p), test.want)
		}
	}
}

func TestADiagnosticHasTheAddressOfItsBlock(t *testing.T) {
	d := desired(declaredTopic("a", 1, 9))
	d.Brokers = []config.Broker{{ID: 1, Dead: true, Weight: 1}}
	var addresses []string
	for _, d := range planOf(d, cluster(3, 0)).Diagnostics {
		if d.Severity == diag.SeverityError {
			addresses = append(addresses, d.Address)
		}
	}
	if got := fmt.Sprint(slices.Sorted(slices.Values(addresses))); got != "[broker.1 topic.a]" {
		t.Errorf("the errors are about %s", got)
	}
}

func TestAMergeChangesOnlyTheConfigsAndFactorsOfItsKeys(t *testing.T) {
	s := cluster(2, 0, withOverrides(topic("t", on(1), on(1)), "flush.ms", "5", "segment.ms", "60000"))
	p := merged(desired(declaredTopic("t", 2, 2)), s, plans.TopicKey("t", plans.FieldConfig, "flush.ms"), plans.TopicKey("t", plans.FieldReplicationFactor, "1"))
	c := change(t, p, "t")
	if len(c.Config) != 1 || c.Config[0].Name != "flush.ms" || len(c.Assignments) != 1 || c.Assignments[0].Partition != 1 {
		t.Errorf("got %+v, want len(Config) = 1, Config[0].Name = %q, len(Assignments) = 1 and Assignments[0].Partition = 1",
			c, "flush.ms")
	}
}

func TestADrainStaysPendingWhileAMergeCannotMoveAllReplicas(t *testing.T) {
	key := plans.BrokerKey(1, plans.FieldDrain, "")
	for name, test := range map[string]struct {
		pin       map[int32][]state.BrokerID
		unmoved   []string
		moves     int
		blamesPin bool
	}{
		"all can move":           {moves: 2},
		"the topic must stay":    {unmoved: []string{"t"}},
		"a pin names the broker": {pin: map[int32][]state.BrokerID{0: on(1)}, moves: 1, blamesPin: true},
		"a pin names another":    {pin: map[int32][]state.BrokerID{0: on(2)}, moves: 2},
	} {
		w := declaredTopic("t", 2, 1)
		w.Replicas.Pin = test.pin
		scope := plans.OnlyKeys([]plans.Key{key})
		scope.Unmoved = test.unmoved
		p := planner.Make(drain(desired(w), 1), cluster(2, 0, topic("t", on(1), on(1))), planner.Options{Scope: scope})
		if isPending := len(p.Unmet) > 0; p.Errored || p.Summary.ReplicasAdded != test.moves || isPending != (test.moves < 2) {
			t.Errorf("%s: %d moves, pending %v; %v; want %d moves without errors, and pending unless both replicas move",
				name, p.Summary.ReplicasAdded, p.Unmet, codes(p), test.moves)
		}
		if reports(p, "pin_outside_scope") != test.blamesPin {
			t.Errorf("%s: got %v, want reports(p, pin_outside_scope) = %v", name, codes(p), test.blamesPin)
		}
	}
}

// Unlike a merge, a plan with -target can fail, so that the pin is corrected first.
func TestATargetedDrainFailsOnAPinToItsBroker(t *testing.T) {
	w := declaredTopic("t", 1, 1)
	w.Replicas.Pin = map[int32][]state.BrokerID{0: on(1)}
	diagnostic(t, planner.Make(drain(desired(w), 1), cluster(2, 0, topic("t", on(1))), planner.Options{Targets: []string{"broker.1"}}), "infeasible_pin")
}

func TestATargetWithATypoOrWithoutItsKindGetsASuggestion(t *testing.T) {
	d := drain(desired(declaredTopic("orders", 1, 1)), 1)
	d.Teams = []config.Team{{Name: "shop", Topics: []string{"shop.*"}}}
	for target, want := range map[string]string{
		"orders": "topic.orders", "1": "broker.1", "ordrs": "topic.orders", "topic.ordrs": "topic.orders", "tem.shop": "team.shop",
	} {
		mentions(t, diagnostic(t, planner.Make(d, cluster(2, 0), planner.Options{Targets: []string{target}}), "target_unknown"), "Did you mean "+want+"?")
	}
}

func TestAMergeCreatesWholeTopicsAndFollowsChangedRules(t *testing.T) {
	moved := declaredTopic("t", 1, 1)
	moved.Replicas.Brokers = on(2)
	d := desired(declaredTopic("new", 3, 2, "flush.ms", "5"), moved)
	p := merged(d, cluster(2, 0, topic("t", on(1))), plans.TopicKey("new", plans.FieldExists, ""), plans.TopicKey("t", plans.FieldReplicas, ""))
	if c := change(t, p, "new"); len(c.Assignments) != 3 || len(c.Config) != 1 {
		t.Errorf("got %+v, want len(Assignments) = 3 and len(Config) = 1", c)
	}
	if after := change(t, p, "t").Assignments[0].After; !slices.Equal(after, on(2)) {
		t.Errorf("t-0 ends on %v", after)
	}
}

func TestAMergeOfTheReplicasBlockEvensOutTheTopic(t *testing.T) {
	w := declaredTopic("t", 2, 1)
	w.Replicas.Balance = config.BalanceTopic
	for field, copies := range map[plans.Field]int{plans.FieldReplicas: 1, plans.FieldLeaders: 0} {
		if p := merged(desired(w), cluster(2, 0, topic("t", on(1), on(1))), plans.TopicKey("t", field, "")); p.Summary.ReplicasAdded != copies {
			t.Errorf("%s: %d copies; %v", field, p.Summary.ReplicasAdded, codes(p))
		}
	}
}

func TestTargetsMatchPlainValuesAndTeamsWithErrors(t *testing.T) {
	d := loadHCL(t, defaultsBlock(`"max.connections" = 9`, false)+`quota "User:a" { producer_byte_rate = 5000 }`)
	d.Teams = []config.Team{{Name: "broken", Topics: []string{"b.*"}, Broken: true}, {Name: "sound", Topics: []string{"s.*"}}}
	for target, want := range map[string]string{
		"quota.*":         "[quota.User:a]",
		"broker_defaults": "[broker_defaults]",
		"*":               "[broker_defaults quota.User:a team.broken]",
	} {
		scope, errs := planner.ScopeOf(d, cluster(1, 0), planner.Options{Targets: []string{target}})
		if got := fmt.Sprint(scope.Addresses); got != want || len(errs) > 0 {
			t.Errorf("%s matches %s with the errors %v, want %s and none", target, got, errs, want)
		}
	}
}
