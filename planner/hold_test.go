package planner_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

func keyOfT(field plans.Field, item string) plans.Key { return plans.TopicKey("t", field, item) }

// editedKeys returns the names of the keys that a plan edits, such as "partitions" and "replicas/1". It omits leaders.
func editedKeys(p *plans.Plan) (names []string) {
	for e := range p.Edits() {
		if e.Field != plans.FieldLeaders {
			names = append(names, strings.TrimSuffix(string(e.Field)+"/"+e.Item, "/"))
		}
	}
	return names
}

func unmetFields(p *plans.Plan) []plans.Field {
	return lists.Map(p.Unmet, func(u plans.Unmet) plans.Field { return u.Field })
}

func TestAGuardCanHoldAnyKeyOfATopic(t *testing.T) {
	const retention, minISR = "config/retention.ms", "config/min.insync.replicas"
	s := given.Cluster(4, 0, topic("t", given.On(1, 2), given.On(2, 3)))
	block := declaredTopic("t", 3, 3, state.RetentionMs, "-1", state.MinISRConfig, "3")
	block.Replicas.Pin = map[int32][]state.BrokerID{2: given.On(4, 3, 2)}
	for name, test := range map[string]struct {
		held plans.Key
		want []string
	}{
		"partitions": {
			keyOfT(plans.FieldPartitions, ""), []string{"replication_factor", minISR, retention, "replicas/0", "replicas/1"},
		},
		"the factor":    {keyOfT(plans.FieldReplicationFactor, ""), []string{retention}},
		"placement":     {keyOfT(plans.FieldReplicas, ""), []string{retention}},
		"leaders":       {keyOfT(plans.FieldLeaders, ""), []string{retention}},
		"one partition": {keyOfT(plans.FieldReplicas, "1"), []string{"replication_factor", retention, "replicas/0"}},
		"the block":     {keyOfT("", ""), nil},
	} {
		t.Run(name, func(t *testing.T) {
			p := planner.MakeHolding(desired(block), s, planner.Options{}, test.held)
			noErrors(t, p)
			assert.ElementsMatch(t, test.want, editedKeys(p))
			assert.Contains(t, unmetFields(p), test.held.Field)
		})
	}
}

func TestANewTopicWaitsWithAnyOfItsKeys(t *testing.T) {
	keys := []plans.Key{keyOfT(plans.FieldExists, ""), keyOfT(plans.FieldPartitions, ""), plans.ConfigKey("t", minISRKey)}
	d := desired(declaredTopic("t", 1, 3, minISRKey, "2"))
	p := planner.MakeHolding(d, given.Cluster(3, 0), planner.Options{Scope: plans.OnlyKeys(keys)}, keys[2])
	noErrors(t, p)
	assert.Empty(t, p.Changes)
	assert.ElementsMatch(t, keys, lists.Map(p.Unmet, func(u plans.Unmet) plans.Key { return u.Key }))
}

func TestAHoldOfATopicStopsNoDrain(t *testing.T) {
	for _, held := range []plans.Key{keyOfT(plans.FieldReplicationFactor, ""), keyOfT(plans.FieldReplicas, "0")} {
		t.Run(held.Name(), func(t *testing.T) {
			block := declaredTopic("t", 1, 3)
			block.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(3, 4, 5)}
			s := given.Cluster(5, 0, topic("t", given.On(1, 2)))
			p := planner.MakeHolding(drain(desired(block), 1), s, planner.Options{}, held)
			noErrors(t, p)
			after := change(t, p, "t").Assignments[0].After
			assert.Len(t, after, 2)
			assert.Contains(t, after, state.BrokerID(2))
			assert.NotContains(t, after, state.BrokerID(1))
		})
	}
}

func TestAGuardCanHoldADrainOrTheBalance(t *testing.T) {
	s := given.Cluster(3, 0, given.SizedTopic("t", 1e10, given.On(1), given.On(1), given.On(1)))
	for key, d := range map[plans.Key]*config.Desired{
		plans.BrokerKey(1, plans.FieldDrain, ""): drain(desired(declaredTopic("t", 3, 1)), 1),
		plans.BalanceKey:                         balanced(desired(declaredTopic("t", 3, 1)), config.ByDisk),
	} {
		p := planner.MakeHolding(d, s, planner.Options{}, key)
		noErrors(t, p)
		assert.NotEmpty(t, p.Unguarded.Changes, key)
		assert.Empty(t, p.Changes, key)
	}
}

// A cordon is no declaration, so the planner has no way to leave it out.
func TestAPlanThatEditsAHeldKeyIsRefused(t *testing.T) {
	s := given.Cluster(3, 0, topic("t", given.On(1)))
	s.Broker(1).Config = map[string]state.ConfigValue{state.CordonConfig: {Source: state.SourceDefault}}
	d := drain(desired(declaredTopic("t", 1, 1)), 1)
	p := planner.MakeHolding(d, s, planner.Options{}, plans.BrokerKey(1, plans.FieldCordon, ""))
	assert.False(t, p.CanApply())
	assert.Contains(t, diagnostic(t, p, "internal_proof").Summary, "broker 1: cordon, which must wait")
}

func TestThePlannerCanLeaveOutAnyEditOfATopic(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s := drawEverything(t)
		var held []plans.Key
		for e := range planOf(d, s).Edits() {
			if e.Change != nil && !e.IsSettingForDrain() && rapid.IntRange(0, 3).Draw(t, "holds") == 0 {
				held = append(held, e.Key)
			}
		}
		p := planner.MakeHolding(d, s, planner.Options{}, held...)
		expectVerified(t, p)
		for e := range p.Edits() {
			require.False(t, !e.CanMove() && slices.Contains(held, e.Key), "the plan edits %s", e.Describe())
		}
	})
}

// waitCause makes the factor of topic "t" wait, and ends that wait.
type waitCause struct{ begin, end func(*state.Snapshot) }

func withUncleanElections(value string) func(*state.Snapshot) {
	return func(s *state.Snapshot) {
		*s.Topic("t") = given.WithDefaults(*s.Topic("t"), state.UncleanElection, value)
		withBrokerDefaults(s, settings{state.UncleanElection: value}, nil)
	}
}

var waitCauses = map[string]waitCause{
	"unclean elections": {withUncleanElections("true"), withUncleanElections("false")},
	"a restart":         {func(s *state.Snapshot) { given.Down(s, 3) }, func(s *state.Snapshot) { bringBack(s, 3) }},
	"an unknown rack": {
		func(s *state.Snapshot) { given.Down(s, 3); s.Broker(3).Rack = "" },
		func(s *state.Snapshot) { bringBack(s, 3); s.Broker(3).Rack = "c" },
	},
	"a lagging replica": {
		func(s *state.Snapshot) { s.Topic("t").Partitions[0].ISR = given.On(1) },
		func(s *state.Snapshot) { bringBack(s, 2) },
	},
	"no source": {
		func(s *state.Snapshot) {
			p := &s.Topic("t").Partitions[1]
			p.Leader, p.Offline = state.NoLeader, p.Replicas
		},
		func(s *state.Snapshot) { bringBack(s, 2) },
	},
	"a cordon": {
		func(s *state.Snapshot) { s.Broker(1).Cordoned = true }, func(s *state.Snapshot) { s.Broker(1).Cordoned = false },
	},
}

// secondEdits each change a block whose factor changes too, and return the keys that they edit.
var secondEdits = map[string]func(*config.Topic) []plans.Key{
	"partitions": func(b *config.Topic) []plans.Key {
		b.Partitions = 6
		return []plans.Key{keyOfT(plans.FieldPartitions, "")}
	},
	"pinned partitions": func(b *config.Topic) []plans.Key {
		b.Partitions, b.Replicas.Pin = 6, map[int32][]state.BrokerID{5: given.On(2, 3, 4)[:b.ReplicationFactor]}
		return []plans.Key{keyOfT(plans.FieldPartitions, ""), keyOfT(plans.FieldReplicas, "")}
	},
	"the min ISR": func(b *config.Topic) []plans.Key {
		b.Config[minISRKey] = "2"
		return []plans.Key{plans.ConfigKey("t", minISRKey)}
	},
	"the retention": func(b *config.Topic) []plans.Key {
		b.Config[state.RetentionMs] = "-1"
		return []plans.Key{plans.ConfigKey("t", state.RetentionMs)}
	},
}

func waysOutOf(p *plans.Plan) (ways []string) {
	for _, d := range p.Diagnostics {
		for _, r := range d.Remedies {
			ways = append(ways, r.Purpose+r.Declare)
		}
	}
	return ways
}

// drawTopicToChange returns a cluster whose topic "t" has 2 or 3 replicas, and the other number. Only broker 3 is in
// rack c.
func drawTopicToChange(t *rapid.T) (s *state.Snapshot, newFactor int) {
	n := rapid.IntRange(2, 3).Draw(t, "factor")
	s = given.Cluster(rapid.IntRange(4, 5).Draw(t, "brokers"), 3,
		topic("t", given.On(1, 2, 3)[:n], given.On(2, 3, 1)[:n], given.On(3, 1, 2)[:n]))
	return s, 5 - n
}

func TestSeveralEditsOfATopicWaitAndEndLikeItsFactorAlone(t *testing.T) {
	for name, cause := range waitCauses {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			s, factor := drawTopicToChange(t)
			cause.begin(s)
			block, keys := declaredTopic("t", 3, factor), []plans.Key{keyOfT(plans.FieldReplicationFactor, "")}
			isMerge := rapid.Bool().Draw(t, "is a merge")
			plan := func() *plans.Plan {
				if isMerge {
					return merged(desired(block), s, keys...)
				}
				return planOf(desired(block), s)
			}
			alone := plan()
			edit := rapid.SampledFrom([]string{"partitions", "pinned partitions", "the min ISR", "the retention"})
			for _, name := range rapid.SliceOfNDistinct(edit, 1, 2, rapid.ID).Draw(t, "edits") {
				keys = append(keys, secondEdits[name](&block)...)
			}
			if s.Broker(3).Rack == "" && block.Replicas.Pin != nil { // No plan can check a pin without its brokers' racks.
				block.Replicas.Pin[5] = given.On(4, 2, 1)[:factor]
			}

			together := plan()
			noErrors(t, alone)
			noErrors(t, together)
			require.Subset(t, waysOutOf(together), waysOutOf(alone))
			if slices.Contains(unmetFields(alone), plans.FieldReplicationFactor) {
				require.Contains(t, unmetFields(together), plans.FieldReplicationFactor)
				require.NotContains(t, editedKeys(together), "partitions")
			}

			s = afterPlan(together, s)
			cause.end(s)
			s = afterPlan(plan(), s)
			last := plan()
			require.Empty(t, editedKeys(last))
			require.Empty(t, last.Unmet)
			require.Len(t, s.Topic("t").Partitions, block.Partitions)
			require.Equal(t, factor, s.Topic("t").ReplicationFactor())
		}))
	}
}

func TestNewPartitionsAloneGoOnDuringAnOutage(t *testing.T) {
	s := given.Cluster(3, 3, topic("t", given.On(1, 3), given.On(3, 2)))
	given.Down(s, 3)
	assert.Contains(t, editedKeys(planOf(desired(declaredTopic("t", 3, 2)), s)), "partitions")
}

func TestNewPartitionsWaitForTheBrokerThatTheirNewFactorNeeds(t *testing.T) {
	s := given.Cluster(3, 3, topic("t", given.On(1, 3)))
	given.Down(s, 3)
	p := planOf(desired(declaredTopic("t", 2, 3)), s)
	noErrors(t, p)
	assert.Equal(t, []string{"replication_factor", "replicas/0"}, editedKeys(p))
	assert.Contains(t, diagnostic(t, p, "may_stay_pending").Detail, "wait for broker 3")
}

func TestAnEarlierSavedPlanAcceptsALockoutOnlyIfItAcceptedAll(t *testing.T) {
	s := given.WithACLs(given.Cluster(1, 0, topic("a", given.On(1)), topic("b", given.On(1))))
	s.Access.Openness = state.OpennessSet
	s.Topic("b").Partitions[0].WriteRate = state.KnownRate(1000)
	grant := state.ACL{Principal: "User:audit", Host: "*", Operation: state.OpRead}
	grant.Resource = state.Resource{Kind: state.OnTopic, Name: "b"}
	p := &plans.Plan{
		Access:          []plans.AccessChange{{Grants: []state.ACL{grant}}},
		IgnoredWarnings: []diag.Code{plans.FirstACL},
	}
	assert.Empty(t, planner.HeldNow(&config.Desired{}, p, s))

	p.Diagnostics = []diag.Diagnostic{{Code: plans.FirstACL, Summary: `This plan adds the first ACL to topic "b"`}}
	assert.NotEmpty(t, planner.HeldNow(&config.Desired{}, p, s))
}
