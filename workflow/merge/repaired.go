package merge

import (
	"cmp"
	"maps"
	"slices"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

// A merge can repair a team, a topic or a principal that has errors in every applied commit. There is no old
// declaration to compare it with, so the job only creates its missing topics. Any other difference from the cluster
// could be a fix by hand. It is a conflict, both for the job and for a live review.

// repairedPart is a team, a topic or a principal that is valid in the head, but in no version of the base.
type repairedPart struct {
	address plans.Address
	// differing has the part's blocks that differ from the cluster, or that cannot be compared with it.
	differing []plans.Address
}

func findRepairedParts(base, head *declarations, live *state.Snapshot) []repairedPart {
	repaired := base.unknownIn(head.versions.latest())
	if len(repaired) == 0 {
		return nil
	}
	options := planner.Options{Scope: plans.Only(repaired...)}
	for _, team := range head.Teams {
		if slices.Contains(repaired, plans.TeamAddress(team.Name)) {
			options.Targets = append(options.Targets, team.Address())
		}
	}
	scope, _ := planner.ScopeOf(&head.Desired, live, options) // An error only means that a folder is empty now.
	p := planner.Make(&head.Desired, live, planner.Options{Scope: scope, OnlyEdits: true})
	differs := addressesWithErrors(p)
	for e := range p.Edits() {
		maps.Copy(differs, lists.Set(e.Causes))
	}
	const wholePlan plans.Address = ""
	byPart := map[plans.Address][]plans.Address{}
	for _, block := range scope.Addresses {
		if (differs[block] || differs[wholePlan]) && !isOfMissingTopic(plans.Key{Address: block}, live) {
			team := plans.TeamAddress(block.Team(&head.Desired))
			byPart[block], byPart[team] = append(byPart[block], block), append(byPart[team], block)
		}
	}
	return lists.Map(repaired, func(a plans.Address) repairedPart { return repairedPart{a, byPart[a]} })
}

// note returns the job's note about the part. It fails the job only if the part differs from the cluster.
func (part repairedPart) note() Note {
	const reason = "it has errors in all applied commits, so this run only creates its missing topics, and revokes nothing"
	n := Note{Key: plans.Key{Address: part.address}, Label: Repaired, Reason: reason}
	if len(part.differing) > 0 {
		n.Label, n.Own = Conflict, true
	}
	return n
}

// checkRepairedParts adds an error to a live review for each repaired part that its job would report as a conflict.
// If an earlier merge has repaired the part, the error lasts until a job has seen that merge.
func (r *reviewer) checkRepairedParts(pr *PullRequest, changes []*change) {
	if !pr.knowsAppliedCommits() || len(pr.Base) == 0 {
		return // The job may know an applied commit in which the parts are valid. warnOfBase covers this case.
	}
	before := r.base
	if pr.IsBehind {
		before = cmp.Or(r.applied(), r.base)
	}
	isOwnRepair, hasError := lists.Set(r.base.unknownIn(pr.Head)), addressesWithErrors(r.plan)
	isEdited := lists.Set(lists.Map(changes, func(c *change) plans.Address {
		if c.Field == plans.FieldACL { // Its key names the principal without the team.
			return plans.AccessAddress(r.head.GranteeOf(c.acl()))
		}
		return c.Address
	}))
	for _, part := range findRepairedParts(before, r.head, cmp.Or(pr.observed, r.live)) {
		blocks := lists.Filter(part.differing, func(block plans.Address) bool {
			return !hasError[block] && (isOwnRepair[part.address] || isEdited[block])
		})
		if len(blocks) == 0 {
			continue
		}
		d := diag.Diagnostic{Severity: diag.SeverityError, Code: CodeConflict}
		if isOwnRepair[part.address] {
			targets := lists.Map(blocks, func(block plans.Address) string { return plans.SafeTarget(string(block)) })
			d.Summary = "The cluster differs from the repaired files of " + part.address.Words()
			d.Detail = "First merge a repair that declares what the cluster has. After its job, update this pull request."
			d.Remedies = []diag.Remedy{{
				Purpose: "To apply the repaired files from this branch",
				Command: phrase.ApplyCommand.With(phrase.TargetFlags(targets)...),
			}}
		} else {
			d.Summary = "No job has applied an earlier merge that repairs " + part.address.Words()
			d.Detail = awaitEarlierJob
		}
		r.plan.Diagnostics = append(r.plan.Diagnostics, d)
	}
}
