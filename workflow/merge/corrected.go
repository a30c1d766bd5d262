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

// A merge can correct a team, a topic or a principal that has errors in every applied commit. There is no old
// declaration to compare it with, so the job only creates its missing topics. Any other difference from the cluster
// could be a fix by hand. It is a conflict, both for the job and for a live review.

// correctedPart is a team, a topic or a principal that is valid in the head, but in no version of the base.
type correctedPart struct {
	address plans.Address
	// differing has the part's blocks that differ from the cluster, or that cannot be compared with it.
	differing []plans.Address
}

func findCorrectedParts(base, head *declarations, live *state.Snapshot) []correctedPart {
	corrected := base.unknownIn(head.versions.latest())
	if len(corrected) == 0 {
		return nil
	}
	declared, _ := planner.ScopeOf(&head.Desired, live, planner.Options{Targets: []string{"*"}}) // It can match nothing.
	blocks := lists.Map(corrected, func(part plans.Address) []plans.Address {
		return blocksOfPart(part, declared.Addresses, base, head)
	})
	scope := plans.Only(slices.Concat(blocks...)...)
	p := planner.Make(&head.Desired, live, planner.Options{Scope: scope, OnlyEdits: true})
	differs := addressesWithErrors(p)
	for e := range p.Edits() {
		maps.Copy(differs, lists.Set(e.Causes))
	}
	const wholePlan plans.Address = ""
	isDiffering := func(block plans.Address) bool {
		return (differs[block] || differs[wholePlan]) && !isOfMissingTopic(plans.Key{Address: block}, live)
	}
	var parts []correctedPart
	for i, address := range corrected {
		parts = append(parts, correctedPart{address, lists.Filter(blocks[i], isDiffering)})
	}
	return parts
}

// blocksOfPart returns those of the head's declared addresses that belong to a corrected part of the base. The same
// merge can rename the part's team, or give its topics to another owner.
func blocksOfPart(part plans.Address, declared []plans.Address, base, head *declarations) []plans.Address {
	team, err := base.Team(part.Team(&base.Desired))
	if _, isTopic := part.Topic(); isTopic || err != nil {
		return []plans.Address{part} // This address has no team's name in it.
	}
	isSuccessor := map[string]bool{}
	for _, other := range head.Teams {
		isSuccessor[other.Name] = isRelated(&other, team)
	}
	corrected, isOnePrincipal := part.Grantee()
	return lists.Filter(declared, func(block plans.Address) bool {
		if topic, isTopic := block.Topic(); isTopic {
			return !isOnePrincipal && team.OwnsTopic(topic) && base.versions.ofTopic(topic) == nil
		}
		grantee, isGrantee := block.Grantee()
		return isGrantee && isSuccessor[grantee.Team] && (!isOnePrincipal || grantee.Principal == corrected.Principal)
	})
}

// note returns the job's note about the part. It fails the job only if the part differs from the cluster.
func (part correctedPart) note() Note {
	const reason = "it has errors in all applied commits, so this run only creates its missing topics, and revokes nothing"
	n := Note{Address: part.address, Label: Corrected, Reason: reason}
	if len(part.differing) > 0 {
		n.Label, n.Own = Conflict, true
	}
	return n
}

// checkCorrectedParts adds an error to a live review for each corrected part that its job would report as a conflict.
// If an earlier merge has corrected the part, the error lasts until a job has seen that merge.
func (r *reviewer) checkCorrectedParts(pr *PullRequest, changes []*change) {
	if !pr.knowsAppliedCommits() || len(pr.Base) == 0 {
		return // The job may know an applied commit in which the parts are valid. warnOfBase covers this case.
	}
	before := r.base
	if pr.IsBehind {
		before = cmp.Or(r.applied(), r.base)
	}
	isOwnCorrection, hasError := lists.Set(r.base.unknownIn(pr.Head)), addressesWithErrors(r.plan)
	isEdited := lists.Set(lists.Map(changes, func(c *change) plans.Address {
		if c.Field == plans.FieldACL { // Its key names the principal without the team.
			return plans.AccessAddress(r.head.GranteeOf(c.acl()))
		}
		return c.Address
	}))
	for _, part := range findCorrectedParts(before, r.head, cmp.Or(pr.observed, r.live)) {
		blocks := lists.Filter(part.differing, func(block plans.Address) bool {
			return !hasError[block] && (isOwnCorrection[part.address] || isEdited[block])
		})
		if len(blocks) == 0 {
			continue
		}
		d := diag.Diagnostic{Severity: diag.SeverityError, Code: CodeConflict}
		if isOwnCorrection[part.address] {
			targets := lists.Map(blocks, plans.Address.Target)
			d.Summary = "The cluster differs from the corrected files of " + part.address.Describe()
			d.Detail = "First merge a correction that declares what the cluster has. After its job, update this pull request."
			d.Remedies = []diag.Remedy{{
				Purpose: "To apply the corrected files from this branch",
				Command: phrase.ApplyCommand.With(phrase.TargetFlags(targets)...),
			}}
		} else {
			d.Summary = "No job has applied an earlier merge that corrects " + part.address.Describe()
			d.Detail = awaitEarlierJob
		}
		r.plan.Diagnostics = append(r.plan.Diagnostics, d)
	}
}
