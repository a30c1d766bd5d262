package planner_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

func TestEachCopyIsChargedToItsFirstCause(t *testing.T) {
	d := drain(desired(declaredTopic("a", 1, 3)), 1)
	s := given.Cluster(4, 0, topic("a", given.On(1, 2)))
	for name, scope := range map[string]plans.Scope{
		"the topic":  plans.Only("topic.a"),
		"the broker": plans.Only("broker.1"),
		"both":       plans.Only("broker.1", "topic.a"),
	} {
		t.Run(name, func(t *testing.T) {
			requests := planner.Make(d, s, planner.Options{Scope: scope}).Work()
			for _, address := range scope.Addresses {
				r := requests[address]
				require.NotNil(t, r, "%s", address)
				assert.Equal(t, 1, r.Copies, "%s", address)
				assert.Equal(t, int64(100), r.Bytes, "%s", address)
			}
		})
	}
}

// A plan for some topics names the pending work that it leaves out, such as drains and deletions.
func TestAPartialPlanSaysWhatItLeavesOut(t *testing.T) {
	d := desired(declaredTopic("alpha", 1, 1), declaredTopic("beta", 1, 1))
	d.Brokers = []config.Broker{{ID: 1, Drain: true, Weight: 1}}
	d.Absent = []config.AbsentTopic{{Name: "gone", MaxBytes: 1e9}}
	d.Policies = []config.Policy{{Name: "small"}}
	s := given.Cluster(3, 0, topic("alpha", given.On(1)), topic("beta", given.On(1)), topic("gone", given.On(2)))
	p := planner.Make(d, s, planner.Options{Targets: []string{"topic.alpha"}})
	noErrors(t, p)
	detail := diagnostic(t, p, "partial_plan").Detail
	for _, want := range []string{
		`Not deleted: "gone".`,
		"This plan does not drain broker 1.",
		"Your policy blocks are checked only against this part of the plan.",
	} {
		assert.Contains(t, detail, want)
	}
	unchanged(t, p, "alpha")
}

func TestAPartialPlanNamesADrainOnlyIfTheBrokerMustBeEmptied(t *testing.T) {
	deadDir := config.LogDirs{{Path: "/a", Dead: true}}
	for name, test := range map[string]struct {
		block       config.Broker
		isUndrained bool
	}{
		"a dead log dir": {block: config.Broker{ID: 2, LogDirs: deadDir}},
		"and a drain":    {block: config.Broker{ID: 2, LogDirs: deadDir, Drain: true}, isUndrained: true},
		"and a drain of the other log dir": {
			block: config.Broker{ID: 2, LogDirs: append(deadDir, config.LogDir{Path: "/b", Drain: true})}, isUndrained: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := withLogDirs(given.Cluster(3, 0, topic("alpha", given.On(1)), topic("beta", given.On(2))), 2, 900, 900)
			s.Broker(2).LogDirs[0].Offline = true
			d := declareBroker(desired(declaredTopic("alpha", 1, 1), declaredTopic("beta", 1, 1)), test.block)
			detail := diagnostic(t, planner.Make(d, s, planner.Options{Targets: []string{"topic.alpha"}}), "partial_plan").Detail
			assert.Equal(t, test.isUndrained, strings.Contains(detail, "does not drain broker 2"), detail)
		})
	}
}

func TestAPartialPlanThatDependsOnNothingSaysOnlyThatItIsOne(t *testing.T) {
	d := desired(declaredTopic("alpha", 1, 2), declaredTopic("beta", 1, 1))
	s := given.Cluster(3, 0, topic("alpha", given.On(1)), topic("beta", given.On(2)))
	p := planner.Make(d, s, planner.Options{Targets: []string{"topic.alpha"}})
	assert.NotContains(t, diagnostic(t, p, "partial_plan").Detail, "\n")
}

func TestLeadersStayOffABrokerOutsideOfTheScope(t *testing.T) {
	d := loadHCL(t, `
		broker "1" { leaders = false }
		broker "2" { leaders = false }
	`)
	s := given.Cluster(3, 0, topic("a", slices.Repeat([][]state.BrokerID{given.On(1, 2, 3)}, 6)...))
	p := planner.Make(d, s, planner.Options{Scope: plans.Only("broker.1")})
	assert.Equal(t, state.BrokerID(3), change(t, p, "a").Assignments[0].LeaderAfter)
	assert.Empty(t, p.Diagnostics)
}

func TestAPlanWarnsIfAPinOutsideOfItsScopeKeepsADeadReplica(t *testing.T) {
	a := declaredTopic("a", 1, 3)
	a.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(2, 3, 4)}
	s := given.Cluster(4, 0, topic("a", given.On(2, 1)))
	s.Broker(1).Alive = false
	s.Topic("a").Partitions[0].ISR = given.On(2)
	d := declareBroker(desired(a), config.Broker{ID: 1, Dead: true})
	p := planner.Make(d, s, planner.Options{Scope: plans.Only("broker.1")})
	assert.Contains(t, diagnostic(t, p, "drain_incomplete").Detail, "-target topic.a")
}

func TestADrainDoesNotRemoveReplicasForAPinOutsideOfItsScope(t *testing.T) {
	a := declaredTopic("a", 1, 1)
	a.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(2)}
	s := given.Cluster(4, 0, topic("a", given.On(1, 2, 3)))
	p := planner.Make(drain(desired(a), 1), s, planner.Options{Scope: plans.Only("broker.1")})
	unchanged(t, p, "a")
	diagnostic(t, p, "drain_incomplete")
}

func TestADrainFollowsAPinOutsideOfItsScopeOnlyToReplaceItsBroker(t *testing.T) {
	drainWith := func(pin []state.BrokerID) *plans.Plan {
		a := declaredTopic("a", 1, 3)
		a.Replicas.Pin = map[int32][]state.BrokerID{0: pin}
		return planner.Make(drain(desired(a), 3), given.Cluster(6, 0, topic("a", given.On(2, 3, 4))),
			planner.Options{Scope: plans.Only("broker.3")})
	}
	assert.Equal(t, given.On(2, 6, 4), change(t, drainWith(given.On(2, 6, 4)), "a").Assignments[0].After)
	for name, pin := range map[string][]state.BrokerID{
		"another replica moves":   given.On(2, 5, 6),
		"another broker leads":    given.On(4, 6, 2),
		"a broker does not exist": given.On(2, 99, 4),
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
	a.Leaders = config.Leaders{Brokers: given.On(1), Required: true}
	s := given.Cluster(3, 0, topic("a", given.On(2, 3), given.On(1, 2)))
	p := planner.Make(drain(desired(a), 1), s, planner.Options{Scope: plans.Only("broker.1")})
	mentions(t, diagnostic(t, p, "leaders_no_replica"), "moves a-1 away", "No broker there can take a replica")

	// Broker 4 could lead a-0, but it shares a rack with the replica that stays.
	a = declaredTopic("a", 1, 2)
	a.Leaders = config.Leaders{Brokers: given.On(1, 4), Required: true}
	s = given.Cluster(4, 3, topic("a", given.On(1, 2)))
	s.Broker(4).Rack = s.Broker(2).Rack
	p = planner.Make(drain(desired(a), 1), s, planner.Options{Scope: plans.Only("broker.1")})
	mentions(t, diagnostic(t, p, "leaders_no_replica"), "moves a-0 away", "-target topic.a")
}

func TestADrainNamesOnlyPartitionsThatLoseARequiredLeader(t *testing.T) {
	drains := plans.BrokerKey(1, plans.FieldDrain, "")
	for name, test := range map[string]struct {
		leaders config.Leaders
		keys    []plans.Key
		want    string
	}{
		"it is lost":           {leaders: config.Leaders{Brokers: given.On(1), Required: true}, want: "leaders_no_replica"},
		"it is only preferred": {leaders: config.Leaders{Brokers: given.On(1)}},
		"another one stays":    {leaders: config.Leaders{Brokers: given.On(1, 2), Required: true}},
		"there was none":       {leaders: config.Leaders{Brokers: given.On(4), Required: true}},
		"a config changes, too": {
			leaders: config.Leaders{Brokers: given.On(1), Required: true},
			keys:    []plans.Key{plans.TopicKey("a", plans.FieldConfig, "flush.ms")},
			want:    "leaders_no_replica",
		},
	} {
		t.Run(name, func(t *testing.T) {
			a := declaredTopic("a", 1, 2, "flush.ms", "5")
			a.Leaders = test.leaders
			s := given.Cluster(4, 0, topic("a", given.On(1, 2)))
			s.Broker(4).Cordoned = true
			p := merged(drain(desired(a), 1), s, append(test.keys, drains)...)
			noErrors(t, p)
			assert.Equal(t, test.want, codesAmong(p, "leaders_no_replica"))
		})
	}
}

func TestADiagnosticHasTheAddressOfItsBlock(t *testing.T) {
	d := desired(declaredTopic("a", 1, 9))
	d.Brokers = []config.Broker{{ID: 1, Dead: true, Weight: 1}}
	var addresses []string
	for _, d := range planOf(d, given.Cluster(3, 0)).Diagnostics {
		if d.Severity == diag.SeverityError {
			addresses = append(addresses, d.Address)
		}
	}
	assert.ElementsMatch(t, []string{"broker.1", "topic.a"}, addresses)
}

func TestAMergeChangesOnlyTheConfigsAndFactorsOfItsKeys(t *testing.T) {
	s := given.Cluster(2, 0,
		given.WithOverrides(topic("t", given.On(1), given.On(1)), "flush.ms", "5", "segment.ms", "60000"))
	d := desired(declaredTopic("t", 2, 2))
	p := merged(d, s, plans.TopicKey("t", plans.FieldConfig, "flush.ms"),
		plans.TopicKey("t", plans.FieldReplicationFactor, "1"))
	c := change(t, p, "t")
	require.Len(t, c.Config, 1)
	assert.Equal(t, "flush.ms", c.Config[0].Name)
	require.Len(t, c.Assignments, 1)
	assert.Equal(t, int32(1), c.Assignments[0].Partition)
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
		"a pin names the broker": {pin: map[int32][]state.BrokerID{0: given.On(1)}, moves: 1, blamesPin: true},
		"a pin names another":    {pin: map[int32][]state.BrokerID{0: given.On(2)}, moves: 2},
	} {
		t.Run(name, func(t *testing.T) {
			w := declaredTopic("t", 2, 1)
			w.Replicas.Pin = test.pin
			scope := plans.OnlyKeys([]plans.Key{key})
			scope.Unmoved = test.unmoved
			s := given.Cluster(2, 0, topic("t", given.On(1), given.On(1)))
			p := planner.Make(drain(desired(w), 1), s, planner.Options{Scope: scope})
			isPending := len(p.Unmet) > 0
			noErrors(t, p)
			assert.Equal(t, test.moves, p.Summary.ReplicasAdded)
			assert.Equal(t, test.moves < 2, isPending)
			assert.Equal(t, test.blamesPin, reports(p, "pin_outside_scope"), "%v", codes(p))
		})
	}
}

// Unlike a merge, a plan with -target can fail, so that the pin is corrected first.
func TestATargetedDrainFailsOnAPinToItsBroker(t *testing.T) {
	w := declaredTopic("t", 1, 1)
	w.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(1)}
	s := given.Cluster(2, 0, topic("t", given.On(1)))
	diagnostic(t, planner.Make(drain(desired(w), 1), s, planner.Options{Targets: []string{"broker.1"}}), "infeasible_pin")
}

func TestATargetWithATypoOrWithoutItsKindGetsASuggestion(t *testing.T) {
	d := drain(desired(declaredTopic("orders", 1, 1)), 1)
	d.Teams = []config.Team{{Name: "shop", Topics: []string{"shop.*"}}}
	for target, want := range map[string]string{
		"orders": "topic.orders", "1": "broker.1", "ordrs": "topic.orders", "topic.ordrs": "topic.orders",
		"tem.shop": "team.shop",
	} {
		t.Run(target, func(t *testing.T) {
			p := planner.Make(d, given.Cluster(2, 0), planner.Options{Targets: []string{target}})
			mentions(t, diagnostic(t, p, "target_unknown"), "Did you mean "+want+"?")
		})
	}
}

func TestAMergeCreatesWholeTopicsAndFollowsChangedRules(t *testing.T) {
	moved := declaredTopic("t", 1, 1)
	moved.Replicas.Brokers = given.On(2)
	d := desired(declaredTopic("new", 3, 2, "flush.ms", "5"), moved)
	s := given.Cluster(2, 0, topic("t", given.On(1)))
	p := merged(d, s, plans.TopicKey("new", plans.FieldExists, ""), plans.TopicKey("t", plans.FieldReplicas, ""))
	c := change(t, p, "new")
	assert.Len(t, c.Assignments, 3)
	assert.Len(t, c.Config, 1)
	assert.Equal(t, given.On(2), change(t, p, "t").Assignments[0].After)
}

func TestAMergeOfTheReplicasBlockEvensOutTheTopic(t *testing.T) {
	w := declaredTopic("t", 2, 1)
	w.Replicas.Balance = config.BalanceTopic
	for field, copies := range map[plans.Field]int{plans.FieldReplicas: 1, plans.FieldLeaders: 0} {
		t.Run(string(field), func(t *testing.T) {
			p := merged(desired(w), given.Cluster(2, 0, topic("t", given.On(1), given.On(1))), plans.TopicKey("t", field, ""))
			assert.Equal(t, copies, p.Summary.ReplicasAdded)
		})
	}
}

func TestTargetsMatchPlainValuesAndTeamsWithErrors(t *testing.T) {
	d := loadHCL(t, defaultsBlock(`"max.connections" = 9`, false)+`quota "User:a" { producer_byte_rate = 5000 }`)
	d.Teams = []config.Team{
		{Name: "broken", Topics: []string{"b.*"}, Broken: true},
		{Name: "sound", Topics: []string{"s.*"}},
	}
	for target, want := range map[string][]plans.Address{
		"quota.*":         {"quota.User:a"},
		"broker_defaults": {"broker_defaults"},
		"*":               {"broker_defaults", "quota.User:a", "team.broken"},
	} {
		t.Run(target, func(t *testing.T) {
			scope, errs := planner.ScopeOf(d, given.Cluster(1, 0), planner.Options{Targets: []string{target}})
			assert.Equal(t, want, scope.Addresses)
			assert.Empty(t, errs)
		})
	}
}
