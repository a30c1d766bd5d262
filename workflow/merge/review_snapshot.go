package merge

import (
	"ballast/internal/lists"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

// CatchUp returns the snapshot as a job for the merges between LastApplied and Base would leave it. A snapshot is
// usually some merges old, and a review that ignored them would miss losses and predict conflicts that never come.
// The last applied commit must be an ancestor of the base, and makePlan must plan from Live.
//
// Only topics, configs, plain values and ACLs catch up. Drains and balancing can take days, so they do not count as
// done. Neither does a change that the job would leave pending, or that conflicts.
func (pr *PullRequest) CatchUp(makePlan Planner) *state.Snapshot {
	applied := pr.appliedDeclarations()
	if applied == nil || len(pr.Base) == 0 {
		return pr.Live
	}
	base := declare(pr.Base)
	changes := lists.Filter((&Merge{Live: pr.Live}).newChanges(applied, base), func(c *change) bool {
		return c.CanConflict() || c.Field == plans.FieldAbsent
	})
	if len(changes) == 0 {
		return pr.Live
	}
	p := planChanges(changes, applied, base, pr.Live, makePlan)
	if p.Errored {
		return pr.Live
	}
	return planner.After(&base.Desired, pr.Live, p)
}
