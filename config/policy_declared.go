package config

import (
	"slices"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/internal/budget"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/state"
)

// This file evaluates policies without a cluster. Each value that the files do not state is unknown, and so
// is a condition that depends on such a value.

// CheckDeclared returns the failures of policies that follow from the files alone.
func (d *Desired) CheckDeclared() (failures []diag.Diagnostic) {
	unknown := unknownPolicyValues()
	budgets := PolicyBudgets{}
	for i := range d.Policies {
		p := &d.Policies[i]
		if p.OfPlan {
			continue
		}
		for j := range d.Topics {
			t := &d.Topics[j]
			if !p.Applies(t.Name) {
				continue
			}
			in := PolicyInput{Topic: PolicyTopic{Name: t.Name, Team: d.TeamOf(t.Name)}}
			// The policy reads its variables from in.declared. in.Topic selects the topic to report and the team's budget.
			in.declared = map[string]cty.Value{
				"topic":  p.declaredTopic(t, in.Topic.Team, unknown["topic"].Type()),
				"change": unknown["change"],
				"plan":   unknown["plan"],
			}
			failures = append(failures, p.certainFailures(budgets, in)...)
		}
	}
	return failures
}

// certainFailures evaluates a policy whose input is partly unknown. It returns only the diagnostics that would also
// occur with the real values.
//
// Evaluate returns a violation if the condition is false, and an evaluation error if an expression fails. A condition
// whose result is unknown is not a violation.
func (p *Policy) certainFailures(budgets PolicyBudgets, in PolicyInput) []diag.Diagnostic {
	failures := p.Evaluate(budgets, in)
	isViolation := func(d diag.Diagnostic) bool { return d.Code == "policy" }
	if slices.ContainsFunc(failures, isViolation) {
		// The condition was evaluated, so any evaluation error is from error_message. Drop such errors, because the
		// message can read an inherited config, which only the cluster knows.
		return lists.Filter(failures, isViolation)
	}
	if p.conditionReadsUnknown(in.declared) {
		return nil // An evaluation error might not occur with the real values.
	}
	return failures
}

// conditionReadsUnknown reports whether the condition reads a value that is unknown or missing in the variables.
func (p *Policy) conditionReadsUnknown(variables map[string]cty.Value) bool {
	ctx := &hcl.EvalContext{Variables: variables}
	return slices.ContainsFunc(p.reads, func(r policyRead) bool {
		v, _ := r.path.TraverseAbs(ctx) // If TraverseAbs fails, it returns an unknown value.
		return !v.IsWhollyKnown()
	})
}

// unknownPolicyValues returns the variables of a policy, with their types but without values.
func unknownPolicyValues() map[string]cty.Value {
	values := PolicyInput{}.variables()
	for name, v := range values {
		values[name] = cty.UnknownVal(v.Type())
	}
	return values
}

// declaredTopic returns the variable "topic". The attributes that the files do not state are unknown.
func (p *Policy) declaredTopic(t *Topic, team string, topicType cty.Type) cty.Value {
	values := map[string]cty.Value{}
	for name, attributeType := range topicType.AttributeTypes() {
		values[name] = cty.UnknownVal(attributeType)
	}
	values["name"] = cty.StringVal(t.Name)
	values["team"] = cty.StringVal(team)
	values["keyed"] = cty.BoolVal(t.Keyed)
	values["config"] = p.declaredConfig(t)
	for name, n := range map[string]int{
		"partitions":          t.Partitions,
		"replication_factor":  t.ReplicationFactor,
		"min_insync_replicas": topicconfig.IntValue(t.Config[state.MinISRConfig]),
	} {
		if isStated := n > 0; isStated {
			values[name] = cty.NumberIntVal(int64(n))
		}
	}
	return cty.ObjectVal(values)
}

// declaredConfig returns topic.config as far as the files tell.
//
// The real map also has the keys that the topic inherits, which only the cluster knows. The result leaves those keys
// out, except that each key that the condition reads gets an unknown value. So topic.config["retention.ms"] is unknown
// for a topic that inherits its retention, and does not fail for lack of the key.
//
// Such an incomplete map would mislead a condition that reads the whole map, or that tests whether an unstated key
// exists, as contains(keys(topic.config), "retention.ms") does. For those conditions, the whole map is unknown.
func (p *Policy) declaredConfig(t *Topic) cty.Value {
	unknown := cty.UnknownVal(cty.Map(cty.String))
	values := map[string]cty.Value{}
	for _, r := range p.reads {
		names := namesIn(r.path) // For example: topic, config, retention.ms
		readsWholeMap := slices.Equal(names, []string{"topic"}) || slices.Equal(names, []string{"topic", "config"})
		if readsWholeMap {
			return unknown
		}
		readsOneKey := len(names) >= 3 && names[0] == "topic" && names[1] == "config"
		if !readsOneKey {
			continue
		}
		key := names[2]
		if r.asksForKey && t.Config[key] == "" {
			return unknown
		}
		values[key] = cty.UnknownVal(cty.String)
	}
	for key, value := range t.Config {
		values[key] = cty.StringVal(value) // A stated value replaces an unknown one.
	}
	if len(values) == 0 { // cty.MapVal panics on an empty map.
		return unknown
	}
	return cty.MapVal(values)
}

// namesIn returns the steps of a reference: "topic", "config" and "a" for topic.config["a"].
func namesIn(path hcl.Traversal) []string {
	return append([]string{path.RootName()}, stepNames(path[1:])...)
}

// stepNames returns the name of each attribute or key in steps. A list index such as [0] has the name "".
func stepNames(steps hcl.Traversal) (names []string) {
	for _, step := range steps {
		switch step := step.(type) {
		case hcl.TraverseAttr:
			names = append(names, step.Name)
		case hcl.TraverseIndex:
			names = append(names, budget.TextOf(step.Key))
		}
	}
	return names
}
