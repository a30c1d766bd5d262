package planner

import (
	"ballast/config/diag"
	"ballast/findings"
	"ballast/plans"
	"ballast/state"
)

// addFindings warns of what the plan makes worse, and of what is broken in its scope. A finding about
// a topic that changes is one of its risks, too, so that policies see it.
func addFindings(c *clusterModel, p *plans.Plan, after *state.Snapshot, r *diagnostics) {
	changes := map[plans.Address]*plans.Change{}
	for i := range p.Changes {
		changes[plans.TopicAddress(p.Changes[i].Topic)] = &p.Changes[i]
	}
	// Every broker matters to a plan that chooses some.
	choosesBrokers := p.Summary.TopicsCreate+p.Summary.PartitionsAdded+p.Summary.ReplicasAdded > 0
	effect := findings.Change{
		Live:    c.snapshot,
		Without: newReplay(c.snapshot, c.topology).snapshot(),
		With:    withAccess(after, p.Access),
		InScope: func(a plans.Address) bool {
			return p.Scope.Has(a) || changes[a] != nil || (choosesBrokers && a.IsBroker())
		},
	}
	for _, f := range findings.Compare(c.declared, effect) {
		r.list = append(r.list, f.Warning())
		if change := changes[f.Address]; change != nil {
			change.Risks = append(change.Risks, plans.Risk{Code: f.Code, Severity: diag.SeverityWarning, Message: f.Summary + ". " + f.Detail})
		}
	}
}

// withAccess returns a snapshot with some changes of its ACLs. If it has none, they stay unknown.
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
