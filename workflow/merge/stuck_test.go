package merge

import (
	"slices"
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/plans"
)

func TestWhichTopicsADrainLeavesInPlace(t *testing.T) {
	drain, elsewhere := plans.BrokerKey(1, plans.FieldDrain, ""), plans.BrokerKey(3, plans.FieldDead, "")
	failsUnlessUnmoved := func(_ *config.Desired, scope plans.Scope) *plans.Plan {
		if slices.Contains(scope.Unmoved, "a") {
			return &plans.Plan{Scope: scope}
		}
		return &plans.Plan{Scope: scope, Errored: true, Diagnostics: []diag.Diagnostic{errorAt("topic.a", "Too few brokers")}}
	}
	for name, test := range map[string]struct {
		keys  []plans.Key
		stays bool
	}{
		"a drain":                         {[]plans.Key{drain}, true},
		"the balance":                     {[]plans.Key{plans.BalanceKey}, true},
		"a drain and a config":            {[]plans.Key{drain, segmentKey}, true},
		"a drain and a factor of its own": {[]plans.Key{drain, factorKey}, false},
		"the repair of another broker":    {[]plans.Key{elsewhere}, false},
		"a config":                        {[]plans.Key{segmentKey, plans.ThrottleKey}, false},
	} {
		p := skippingStuckTopics(failsUnlessUnmoved, cluster(""))(nil, plans.OnlyKeys(test.keys))
		expectEqual(t, name+": errored", p.Errored, !test.stays)
		expectEqual(t, name+": warns", p.Diagnostics[0].Code == "topic_cannot_move" && p.Diagnostics[0].Detail == "Too few brokers.", test.stays)
	}
}

func TestADrainSkipsOnlyExistingTopicsWithErrors(t *testing.T) {
	warning := diag.Diagnostic{Severity: diag.SeverityWarning, Address: "topic.a"}
	for d, want := range map[*diag.Diagnostic][]string{
		new(errorAt("topic.a", "No")): {"a"}, new(errorAt("topic.new", "No")): nil, new(errorAt("a", "No")): nil, &warning: nil,
	} {
		alwaysReports := func(_ *config.Desired, scope plans.Scope) *plans.Plan {
			return &plans.Plan{Scope: scope, Diagnostics: []diag.Diagnostic{*d}}
		}
		p := skippingStuckTopics(alwaysReports, cluster(""))(nil, plans.OnlyKeys([]plans.Key{plans.BalanceKey}))
		expectEqual(t, d.Address, p.Scope.Unmoved, want)
	}
}

func TestTheFactorOfOneTopicLeavesNoOtherInPlace(t *testing.T) {
	scope := plans.OnlyKeys([]plans.Key{plans.TopicKey("b", plans.FieldReplicationFactor, "")})
	expectEqual(t, "unmoved", skippingStuckTopics(plannerRefusing("topic.a", ""), cluster(""))(nil, scope).Scope.Unmoved, nil)
}
