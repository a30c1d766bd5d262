package planner

import (
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// oldPasswords holds back the logins whose change would bring back a password that has ended.
func oldPasswords(c *clusterModel, p *plans.Plan, _ *state.Snapshot) (holds []plans.Hold) {
	for _, login := range lists.Filter(p.Values, plans.ValueChange.IsLogin) {
		if why := p.RefuseOldPassword(&login, c.snapshot); why != nil {
			h := plans.Hold{Until: plans.UntilEdit, Why: *why}
			for _, v := range login.Values {
				h.Add(plans.ValueKey(login.Entity, v.Name), "it would bring back an old password")
			}
			holds = append(holds, h)
		}
	}
	return holds
}
