package planner_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

func drawPlan(t *rapid.T) (*config.Desired, *state.Snapshot, *plans.Plan) {
	s := drawCluster(t)
	d := drawDesired(t, s)
	return d, s, planner.Make(d, s, planner.Options{})
}

func TestPlansDoWhatTheirConfigurationAsksFor(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s, p := drawPlan(t)
		if what := planner.Undeclared(d, p); !p.Errored {
			require.Empty(t, what)
		}
		// This configuration stands for that of somebody who forges a plan in the journal.
		other := drawDesired(t, s)
		forged := planner.Make(other, s, planner.Options{})
		for _, c := range forged.Changes {
			isDeclared := slices.ContainsFunc(d.Topics, func(x config.Topic) bool { return x.Name == c.Topic })
			if c.Action == plans.Create && !isDeclared {
				require.NotEmpty(t, planner.Undeclared(d, forged), "topic %q would be created", c.Topic)
			}
		}
	})
}

func TestWhatAConfigurationDoesNotAskForIsNamed(t *testing.T) {
	s := given.Cluster(3, 0, topic("t", given.On(1, 2)))
	declared := desired(declaredTopic("t", 1, 2))
	for expected, other := range map[string]*config.Desired{
		``:                                declared,
		`changes segment.ms of topic "t"`: desired(declaredTopic("t", 1, 2, "segment.ms", "5")),
		`adds partitions to topic "t"`:    desired(declaredTopic("t", 2, 2)),
		`changes the number of replicas of topic "t"`: desired(declaredTopic("t", 1, 1)),
		`changes topic "u"`:                           desired(declaredTopic("t", 1, 2), declaredTopic("u", 1, 1)),
	} {
		t.Run(expected, func(t *testing.T) {
			assert.Equal(t, expected, planner.Undeclared(declared, planOf(other, s)))
		})
	}
}

// Somebody with write access to the journal forges a plan that moves a topic from brokers 1 and 2
// to brokers 1 and 3.
func TestForgedMovesMustFollowTheRules(t *testing.T) {
	s := given.ClusterInRacks("a b a b", topic("t", given.On(1, 2)))
	forged := desired(declaredTopic("t", 1, 2))
	forged.Topics[0].Replicas = config.Replicas{Brokers: given.On(1, 3), RackSpread: config.SpreadNone}
	p := planOf(forged, s)
	change(t, p, "t")
	for name, c := range map[string]struct {
		rules    config.Replicas
		drains   []state.BrokerID
		expected string
	}{
		"no rules":             {config.Replicas{}, nil, ``},
		"the same brokers":     {config.Replicas{Brokers: given.On(1, 2, 3)}, nil, ``},
		"other brokers":        {config.Replicas{Brokers: given.On(1, 2, 4)}, nil, `uses broker 3 for topic "t"`},
		"other racks":          {config.Replicas{Racks: []string{"b"}}, nil, `uses broker 3 for topic "t"`},
		"one replica per rack": {config.Replicas{RackSpread: config.SpreadDistinct}, nil, `uses broker 3 for topic "t"`},
		"fewer replicas in a": {
			config.Replicas{PerRack: map[string]int{"a": 1, "b": 1}},
			nil,
			`uses broker 3 for topic "t"`,
		},
		"a pin": {
			config.Replicas{Pin: map[int32][]state.BrokerID{0: given.On(1, 2)}},
			nil,
			`does not follow the pins of topic "t"`,
		},
		"a broker being drained": {config.Replicas{}, given.On(3), `uses broker 3 for topic "t"`},
	} {
		t.Run(name, func(t *testing.T) {
			d := drain(desired(declaredTopic("t", 1, 2)), c.drains...)
			d.Topics[0].Replicas = c.rules
			assert.Equal(t, c.expected, planner.Undeclared(d, p))
		})
	}
}

func TestCordonsMustBeDeclared(t *testing.T) {
	s, yes := given.Cluster(2, 0, topic("t", given.On(1))), true
	p := planOf(desired(declaredTopic("t", 1, 1)), s)
	p.Brokers[1].Cordons = &yes
	assert.Equal(t, "changes the cordon of broker 2", planner.Undeclared(desired(declaredTopic("t", 1, 1)), p))
	assert.Empty(t, planner.Undeclared(drain(desired(declaredTopic("t", 1, 1)), 2), p))
}

func TestALogDirBlockAllowsMovesOnlyIfItEmptiesItsLogDir(t *testing.T) {
	d := drain(desired(), 1)
	d.Unmanaged.Replicas = config.UnmanagedDrain
	p := planOf(d, given.Cluster(3, 0, topic("t", given.On(1, 2))))
	p.Brokers = nil // Evaluate only the moves, and not the cordon of the drained broker.
	for drains, want := range map[bool]string{true: "", false: `moves replicas of topic "t"`} {
		t.Run(fmt.Sprintf("drains=%v", drains), func(t *testing.T) {
			d.Brokers = []config.Broker{{ID: 1, LogDirs: config.LogDirs{{Path: "/a", Drain: drains}}}}
			assert.Equal(t, want, planner.Undeclared(d, p))
		})
	}
}

func TestUndeclaredTopicsOnlyLeaveBrokersThatDrain(t *testing.T) {
	d := drain(desired(), 1)
	d.Unmanaged.Replicas = config.UnmanagedDrain
	p := planOf(d, given.Cluster(3, 0, topic("t", given.On(1, 2))))
	change(t, p, "t")
	assert.Empty(t, planner.Undeclared(d, p))
	assert.Equal(t, `moves replicas of topic "t"`, planner.Undeclared(desired(), p))
}

func TestAForgedPlanWithoutBrokersIsUndeclared(t *testing.T) {
	d := desired(declaredTopic("a", 1, 1))
	p := planOf(d, given.Cluster(1, 0))
	p.Assumptions.Brokers = nil
	assert.Contains(t, planner.Undeclared(d, p), "uses broker 1")
}

func TestBrokersWithoutARackAreNotDistinct(t *testing.T) {
	p := planOf(desired(declaredTopic("t", 1, 2)), given.Cluster(2, 0, topic("t", given.On(1))))
	d := desired(declaredTopic("t", 1, 2))
	d.Topics[0].Replicas.RackSpread = config.SpreadDistinct
	assert.Equal(t, `uses broker 2 for topic "t"`, planner.Undeclared(d, p))
}
