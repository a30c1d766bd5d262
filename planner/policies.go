package planner

import (
	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
)

// CheckPolicies evaluates a configuration's policies on a saved plan, which may have been made with another
// configuration. It returns their diagnostics. Make already evaluates the policies for its own plan.
func CheckPolicies(d *config.Desired, p *plans.Plan, s *state.Snapshot) []diag.Diagnostic {
	c := newClusterModel(d, s)
	replayed := newReplay(c.snapshot, c.topology)
	for i := range p.Steps {
		replayed.apply(&p.Steps[i]) // A problem only means that the step is already done.
	}
	// Make exempts undeclared topics from policies. A plan from another configuration gets no such exemption,
	// because d may consist of nothing but policies.
	isOwnPlan := p.Config.Digest == d.Digest && Undeclared(d, p) == ""
	var topics []*topicModel
	isChanged := map[string]bool{}
	for i := range p.Changes {
		change := &p.Changes[i]
		isChanged[change.Topic] = true
		want := d.Topic(change.Topic)
		isExempt := isOwnPlan && want == nil && change.Action == plans.Update
		if !isExempt {
			topics = append(topics, &topicModel{name: change.Topic, live: s.Topic(change.Topic), want: want, change: change})
		}
	}
	for i := range d.Topics {
		want := &d.Topics[i]
		if p.InheritedChange(want.Name) != nil && !isChanged[want.Name] && s.Topic(want.Name) != nil {
			topics = append(topics, &topicModel{name: want.Name, live: s.Topic(want.Name), want: want})
		}
	}
	return evaluatePolicies(c, topics, p, p.FindingsForPolicies(), withValues(replayed.snapshot(), p.Values))
}
