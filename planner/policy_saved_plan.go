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
	if len(waitingMinISRs(p)) > 0 && Undeclared(d, p) == "" {
		// Policies must see such a min ISR, but only the files have its value. The files also ask for all other changes
		// of the plan, so a new plan can stand in for it, unless that has failed before its policies.
		again := Make(d, s, Options{Scope: p.Scope})
		if violations := lists.Filter(again.Diagnostics, isPolicyViolation); !again.Errored || diag.HasErrors(violations) {
			return violations
		}
	}
	c := newClusterModel(d, s)
	topics := append(changedTopicsToCheck(d, p, s), topicsThatOnlyInherit(d, p, s)...)
	after := replayAfterMovesInFlight(c.snapshot, c.topology).snapshotAfter(p)
	return evaluatePolicies(c, topics, p, p.FindingsForPolicies(), after)
}

// changedTopicsToCheck returns the topics that a saved plan changes, and that the policies of d must check.
//
// A plan can update a topic that has no topic block, for example to drain a broker. Make does not check such an update,
// so it is exempt here too, but only if the plan was made from d. Otherwise a configuration with only policies and no
// topic blocks would exempt every update of every plan.
func changedTopicsToCheck(d *config.Desired, p *plans.Plan, s *state.Snapshot) (topics []*topicModel) {
	isOwnPlan := isMadeFrom(p, d)
	for i := range p.Changes {
		change := &p.Changes[i]
		want := d.Topic(change.Topic)
		updatesTopicWithoutBlock := want == nil && change.Action == plans.Update
		if isOwnPlan && updatesTopicWithoutBlock {
			continue
		}
		topics = append(topics, &topicModel{name: change.Topic, live: s.Topic(change.Topic), want: want, change: change})
	}
	return topics
}

// isMadeFrom reports whether a saved plan was made from a configuration. Anybody can write the right digest into a plan
// file. So the configuration must also ask for every change of the plan.
func isMadeFrom(p *plans.Plan, d *config.Desired) bool {
	if p.Config.Digest != d.Digest {
		return false
	}
	firstUnwantedChange := Undeclared(d, p)
	return firstUnwantedChange == ""
}

// topicsThatOnlyInherit returns the existing, declared topics that a plan changes only through new broker defaults. For
// example, a new log.retention.ms changes the retention of a topic that has no entry in p.Changes.
func topicsThatOnlyInherit(d *config.Desired, p *plans.Plan, s *state.Snapshot) (topics []*topicModel) {
	hasOwnChange := map[string]bool{}
	for i := range p.Changes {
		hasOwnChange[p.Changes[i].Topic] = true
	}
	for i := range d.Topics {
		want := &d.Topics[i]
		inheritsNewDefaults := p.InheritedChange(want.Name) != nil
		if inheritsNewDefaults && !hasOwnChange[want.Name] && s.Topic(want.Name) != nil {
			topics = append(topics, &topicModel{name: want.Name, live: s.Topic(want.Name), want: want})
		}
	}
	return topics
}

// PolicyCheck names a policy and a declared topic.
type PolicyCheck struct{ Policy, Topic string }

// FailuresAsDeclared simulates applying the declarations of the checks' topics, and then evaluates each check.
// A check that passes has no diagnostics. A check is skipped, and has no entry in the result, if:
//   - its topic does not exist after the simulation, or is not declared
//   - its policy is not in d, or does not apply to the topic
func FailuresAsDeclared(d *config.Desired, s *state.Snapshot, checks []PolicyCheck) map[PolicyCheck][]diag.Diagnostic {
	if len(checks) == 0 {
		return nil
	}
	p := planDeclarationsOf(d, s, checks)
	c := newClusterModel(d, s)
	after := replayAfterMovesInFlight(c.snapshot, c.topology).snapshotAfter(p)
	failures := map[PolicyCheck][]diag.Diagnostic{}
	for _, check := range checks {
		t := &topicModel{name: check.Topic, live: after.Topic(check.Topic), want: d.Topic(check.Topic)}
		if t.live == nil || t.want == nil {
			continue
		}
		if policy := d.Policy(check.Policy); policy != nil && policy.Applies(t.name) {
			evaluate := func(in factorInput) []diag.Diagnostic { return policy.Evaluate(c.policyBudgets, in.PolicyInput) }
			failures[check] = worstOf(inputsByFactor(c, unchangedInput(c, t), t.live, t.live), evaluate)
		}
	}
	return failures
}

// planDeclarationsOf returns a plan that brings the checks' topics to their declared state. The plan is only fit for a
// simulation. It includes the declared broker defaults, because the topics inherit configs from them.
func planDeclarationsOf(d *config.Desired, s *state.Snapshot, checks []PolicyCheck) *plans.Plan {
	addresses := lists.Map(checks, func(check PolicyCheck) plans.Address { return plans.TopicAddress(check.Topic) })
	addresses = append(addresses, plans.Address(state.BrokerDefaults.Block))
	p := Make(d, s, Options{OnlyEdits: true, Scope: plans.Only(addresses...)})
	p = p.IncludingDeferredMinISRs()
	p.Steps = plans.Order(p) // OnlyEdits leaves out the steps, but the simulation replays them.
	return p
}
