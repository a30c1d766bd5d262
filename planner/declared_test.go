package planner_test

import (
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"ballast/config"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

func drawPlan(t *rapid.T) (*config.Desired, *state.Snapshot, *plans.Plan) {
	s := drawCluster(t)
	d := drawDesired(t, s)
	return d, s, planner.Make(d, s, planner.Options{})
}

func TestPlansDoWhatTheirConfigurationAsksFor(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s, p := drawPlan(t)
		if what := planner.Undeclared(d, p); what != "" && !p.Errored {
			t.Fatalf("it %s", what)
		}
		// This configuration stands for that of somebody who forges a plan in the journal.
		other := drawDesired(t, s)
		forged := planner.Make(other, s, planner.Options{})
		for _, c := range forged.Changes {
			if c.Action == plans.Create && !slices.ContainsFunc(d.Topics, func(x config.Topic) bool { return x.Name == c.Topic }) && planner.Undeclared(d, forged) == "" {
				t.Fatalf("topic %q would be created", c.Topic)
			}
		}
	})
}

func TestWhatAConfigurationDoesNotAskForIsNamed(t *testing.T) {
	s := cluster(3, 0, topic("t", on(1, 2)))
	declared := desired(declaredTopic("t", 1, 2))
	for expected, other := range map[string]*config.Desired{
		``:                                declared,
		`changes segment.ms of topic "t"`: desired(declaredTopic("t", 1, 2, "segment.ms", "5")),
		`adds partitions to topic "t"`:    desired(declaredTopic("t", 2, 2)),
		`changes the number of replicas of topic "t"`: desired(declaredTopic("t", 1, 1)),
		`changes topic "u"`:                           desired(declaredTopic("t", 1, 2), declaredTopic("u", 1, 1)),
	} {
		if got := planner.Undeclared(declared, planOf(other, s)); got != expected {
			t.Errorf("%q, want %q", got, expected)
		}
	}
}

// Somebody with write access to the journal forges a plan that moves a topic from brokers 1 and 2
// to brokers 1 and 3.
func TestForgedMovesMustFollowTheRules(t *testing.T) {
	s := cluster(4, 0, topic("t", on(1, 2)))
	for i, rack := range []string{"a", "b", "a", "b"} {
		s.Brokers[i].Rack = rack
	}
	forged := desired(declaredTopic("t", 1, 2))
	forged.Topics[0].Replicas = config.Replicas{Brokers: on(1, 3), RackSpread: config.SpreadNone}
	p := planOf(forged, s)
	change(t, p, "t")
	for name, c := range map[string]struct {
		rules    config.Replicas
		drains   []state.BrokerID
		expected string
	}{
		"no rules":               {config.Replicas{}, nil, ``},
		"the same brokers":       {config.Replicas{Brokers: on(1, 2, 3)}, nil, ``},
		"other brokers":          {config.Replicas{Brokers: on(1, 2, 4)}, nil, `uses broker 3 for topic "t"`},
		"other racks":            {config.Replicas{Racks: []string{"b"}}, nil, `uses broker 3 for topic "t"`},
		"one replica per rack":   {config.Replicas{RackSpread: config.SpreadDistinct}, nil, `uses broker 3 for topic "t"`},
		"fewer replicas in a":    {config.Replicas{PerRack: map[string]int{"a": 1, "b": 1}}, nil, `uses broker 3 for topic "t"`},
		"a pin":                  {config.Replicas{Pin: map[int32][]state.BrokerID{0: on(1, 2)}}, nil, `does not follow the pins of topic "t"`},
		"a broker being drained": {config.Replicas{}, on(3), `uses broker 3 for topic "t"`},
	} {
		d := drain(desired(declaredTopic("t", 1, 2)), c.drains...)
		d.Topics[0].Replicas = c.rules
		if got := planner.Undeclared(d, p); got != c.expected {
			t.Errorf("%s: %q, want %q", name, got, c.expected)
		}
	}
}

func TestCordonsMustBeDeclared(t *testing.T) {
	s, yes := cluster(2, 0, topic("t", on(1))), true
	p := planOf(desired(declaredTopic("t", 1, 1)), s)
	p.Brokers[1].Cordons = &yes
	if got := planner.Undeclared(desired(declaredTopic("t", 1, 1)), p); got != "changes the cordon of broker 2" {
		t.Errorf("it %s", got)
	}
	if got := planner.Undeclared(drain(desired(declaredTopic("t", 1, 1)), 2), p); got != "" {
		t.Errorf("it %s", got)
	}
}

func TestALogDirBlockAllowsMovesOnlyIfItEmptiesItsLogDir(t *testing.T) {
	d := drain(desired(), 1)
	d.Unmanaged.Replicas = config.UnmanagedDrain
	p := planOf(d, cluster(3, 0, topic("t", on(1, 2))))
	p.Brokers = nil // Judge only the moves, and not the cordon of the drained broker.
	for drains, want := range map[bool]string{true: "", false: `moves replicas of topic "t"`} {
		d.Brokers = []config.Broker{{ID: 1, LogDirs: config.LogDirs{{Path: "/a", Drain: drains}}}}
		if got := planner.Undeclared(d, p); got != want {
			t.Errorf("drain = %t: got %q, want %q", drains, got, want)
		}
	}
}

func TestUndeclaredTopicsOnlyLeaveBrokersThatDrain(t *testing.T) {
	d := drain(desired(), 1)
	d.Unmanaged.Replicas = config.UnmanagedDrain
	p := planOf(d, cluster(3, 0, topic("t", on(1, 2))))
	change(t, p, "t")
	if got := planner.Undeclared(d, p); got != "" {
		t.Errorf("it %s", got)
	}
	if got := planner.Undeclared(desired(), p); got != `moves replicas of topic "t"` {
		t.Errorf("it %s", got)
	}
}

func TestAForgedPlanWithoutBrokersIsUndeclared(t *testing.T) {
	d := desired(declaredTopic("a", 1, 1))
	p := planOf(d, cluster(1, 0))
	p.Assumptions.Brokers = nil
	if got := planner.Undeclared(d, p); !strings.Contains(got, "uses broker 1") {
		t.Errorf("got %q, want %q in it", got, "uses broker 1")
	}
}

func TestBrokersWithoutARackAreNotDistinct(t *testing.T) {
	p := planOf(desired(declaredTopic("t", 1, 2)), cluster(2, 0, topic("t", on(1))))
	d := desired(declaredTopic("t", 1, 2))
	d.Topics[0].Replicas.RackSpread = config.SpreadDistinct
	if got, want := planner.Undeclared(d, p), `uses broker 2 for topic "t"`; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
