package planner

import (
	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/internal/model"
	"ballast/planner/internal/policies"
	"ballast/planner/internal/replay"
	"ballast/plans"
	"ballast/state"
)

// CheckPolicies evaluates a configuration's policies on a saved plan, which may have been made
// with another configuration. Make already evaluates them for its own plan.
func CheckPolicies(d *config.Desired, p *plans.Plan, s *state.Snapshot) []diag.Diagnostic {
	c := model.NewCluster(d, s)
	replayed := replay.New(c.Snapshot, c.Topology)
	for i := range p.Steps {
		replayed.Apply(&p.Steps[i]) // a problem only means that the step is already done
	}
	// Make exempts undeclared topics. A plan from elsewhere gets no exemption, since d may have
	// nothing but policies.
	isOwnPlan := p.Config.Digest == d.Digest && Undeclared(d, p) == ""
	var topics []*model.Topic
	for i := range p.Changes {
		change := &p.Changes[i]
		want := d.Topic(change.Topic)
		isExempt := isOwnPlan && want == nil && change.Action == plans.Update
		if !isExempt {
			topics = append(topics, &model.Topic{Name: change.Topic, Live: s.Topic(change.Topic), Want: want, Change: change})
		}
	}
	return policies.Evaluate(c, topics, p, replayed.Snapshot())
}
