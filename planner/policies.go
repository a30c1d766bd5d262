package planner

import (
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// CheckPolicies evaluates a configuration's policies on a saved plan, which may have been made with another
// configuration. It returns their diagnostics. Make already evaluates the policies for its own plan.
func CheckPolicies(d *config.Desired, p *plans.Plan, s *state.Snapshot) []diag.Diagnostic {
	c := newClusterModel(d, s)
	// The digest alone does not prove that the plan was made from d, so d must also ask for all of the plan's changes.
	isOwnPlan := p.Config.Digest == d.Digest && Undeclared(d, p) == ""
	var topics []*topicModel
	isChanged := map[string]bool{}
	for i := range p.Changes {
		change := &p.Changes[i]
		isChanged[change.Topic] = true
		want := d.Topic(change.Topic)
		// Make does not check the update of an undeclared topic. That exemption holds only for a plan made from d.
		// Otherwise, a configuration with only policies and no topics would exempt every update.
		isExempt := isOwnPlan && want == nil && change.Action == plans.Update
		if !isExempt {
			topics = append(topics, &topicModel{name: change.Topic, live: s.Topic(change.Topic), want: want, change: change})
		}
	}
	for i := range d.Topics {
		want := &d.Topics[i]
		inheritsNewDefaults := p.InheritedChange(want.Name) != nil
		if inheritsNewDefaults && !isChanged[want.Name] && s.Topic(want.Name) != nil {
			topics = append(topics, &topicModel{name: want.Name, live: s.Topic(want.Name), want: want})
		}
	}
	after := replayAfterMovesInFlight(c.snapshot, c.topology).snapshotAfter(p)
	return evaluatePolicies(c, topics, p, p.FindingsForPolicies(), after)
}

// PolicyCheck names a policy and a declared topic.
type PolicyCheck struct{ Policy, Topic string }

// FailuresAsDeclared simulates applying the declarations of the checks' topics, and then evaluates each check.
// A check that passes has no diagnostics. A check is skipped if:
//   - its topic does not exist after the simulation, or is not declared
//   - its policy is not in d, or does not apply to the topic
func FailuresAsDeclared(d *config.Desired, s *state.Snapshot, checks []PolicyCheck) map[PolicyCheck][]diag.Diagnostic {
	if len(checks) == 0 {
		return nil
	}
	addresses := lists.Map(checks, func(check PolicyCheck) plans.Address { return plans.TopicAddress(check.Topic) })
	addresses = append(addresses, plans.Address(state.BrokerDefaults.Block))
	p := Make(d, s, Options{OnlyEdits: true, Scope: plans.Only(addresses...)})
	p.Steps = plans.Order(p)
	c := newClusterModel(d, s)
	after := replayAfterMovesInFlight(c.snapshot, c.topology).snapshotAfter(p)
	failures := map[PolicyCheck][]diag.Diagnostic{}
	for _, check := range checks {
		t := &topicModel{name: check.Topic, live: after.Topic(check.Topic), want: d.Topic(check.Topic)}
		if t.live == nil || t.want == nil {
			continue
		}
		if policy := d.Policy(check.Policy); policy != nil && policy.Applies(t.name) {
			failures[check] = policy.Evaluate(unchangedInput(c, t))
		}
	}
	return failures
}
