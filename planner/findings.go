package planner

import (
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

// This file connects the planner with package findings, which has the warnings about a cluster or a change.

// compareFindings returns the findings about what the plan does and makes worse, and about what is broken in
// its scope. The argument after is the cluster once the plan is applied.
func compareFindings(c *clusterModel, p *plans.Plan, after *state.Snapshot) []findings.Finding {
	changes := changesByAddress(p)
	// Every broker matters to a plan that chooses brokers for new replicas.
	choosesBrokers := p.Summary.TopicsCreate+p.Summary.PartitionsAdded+p.Summary.ReplicasAdded > 0
	found := findings.Compare(c.declared, findings.Change{
		Live:    c.snapshot,
		Without: newReplay(c.snapshot, c.topology).snapshot(),
		With:    withAccess(after, p.Access),
		Plan:    p,
		InScope: func(a plans.Address) bool {
			return p.Scope.Has(a) || changes[a] != nil || (choosesBrokers && a.IsBroker())
		},
	})
	return append(found, findings.UnreadForPlan(c.declared, c.snapshot, p)...)
}

func changesByAddress(p *plans.Plan) map[plans.Address]*plans.Change {
	changes := make(map[plans.Address]*plans.Change, len(p.Changes))
	for i := range p.Changes {
		changes[plans.TopicAddress(p.Changes[i].Topic)] = &p.Changes[i]
	}
	return changes
}

// addFindings adds findings to the warnings. A finding about a topic that the plan changes also becomes a
// risk of that change, so that policies see it.
func (r *diagnostics) addFindings(p *plans.Plan, found []findings.Finding) {
	changes := changesByAddress(p)
	for _, f := range found {
		if f.Kind != findings.Consequence {
			r.list = append(r.list, f.Warning())
		}
		if change := changes[plans.TopicAddress(f.Topic())]; change != nil {
			change.Risks = append(change.Risks, f.Risk())
		}
	}
}

// ignoreWarnings hides the warnings that the configuration turns off. Their codes stay in the plan, for policies.
func ignoreWarnings(ignored config.IgnoredWarnings, p *plans.Plan, r *diagnostics) {
	byTopic := map[string][]string{}
	r.list = slices.DeleteFunc(r.list, func(d diag.Diagnostic) bool {
		isIgnored := d.Severity == diag.SeverityWarning && ignored.Has(d.Code, d.Topic)
		if isIgnored {
			p.IgnoredWarnings = append(p.IgnoredWarnings, d.Code)
		}
		if isIgnored && p.InheritedChange(d.Topic) != nil {
			byTopic[d.Topic] = lists.SortedUnique(append(byTopic[d.Topic], d.Code))
			p.IgnoredByTopic = byTopic
		}
		return isIgnored
	})
	p.IgnoredWarnings = lists.SortedUnique(p.IgnoredWarnings)
	for _, change := range p.Changes {
		for i := range change.Risks {
			change.Risks[i].Ignored = ignored.Has(change.Risks[i].Code, change.Topic)
		}
	}
}

// riskCodesOf returns the codes of all warnings of a plan about the cluster or its changes, sorted.
func riskCodesOf(p *plans.Plan, diagnostics []diag.Diagnostic) []string {
	codes := lists.Set(p.IgnoredWarnings)
	for i := range diagnostics {
		codes[diagnostics[i].Code] = true
	}
	for i := range p.Changes {
		for _, risk := range p.Changes[i].Risks {
			codes[risk.Code] = true
		}
	}
	return lists.Filter(diag.WarningCodes(), func(code string) bool { return codes[code] })
}

// withAccess returns a snapshot whose ACLs have the given changes applied. If the snapshot's ACLs are
// unknown, they stay unknown.
func withAccess(s *state.Snapshot, changes []plans.AccessChange) *state.Snapshot {
	if s.Access == nil || len(changes) == 0 {
		return s
	}
	grants, revocations := plans.ChangedACLs(changes)
	out, access := *s, *s.Access
	access.ACLs = state.SortedACLs(state.ACLsWithout(access.ACLs, revocations), grants)
	out.Access = &access
	return &out
}
