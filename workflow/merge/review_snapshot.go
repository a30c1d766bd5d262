package merge

import (
	"slices"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

// CatchUp returns the snapshot as it would be after applying the merges between LastApplied and Base. A
// snapshot usually lacks a few merges. A review that ignored them would miss losses and predict false
// conflicts. The last applied commit must be an ancestor of the base, and makePlan must plan from Live.
//
// CatchUp applies only changes of values that the cluster stores, such as configs, quotas and ACLs. It skips drains and
// balancing, which can take days. It also skips changes that conflict, or that a job would leave pending.
// If the plan for the merges has errors, CatchUp returns pr.Live.
func (pr *PullRequest) CatchUp(makePlan Planner) *state.Snapshot {
	applied := pr.appliedDeclarations()
	if applied == nil || len(pr.Base) == 0 {
		return pr.Live
	}
	base := declare(pr.Base)
	changes := lists.Filter((&Merge{Live: pr.Live}).newChanges(applied, base), func(c *change) bool {
		hasLiveValue := c.CanConflict() // Only a value in the cluster can conflict. Drains and balancing have none.
		// An absent_principal block has no live value itself, but it deletes ACLs and quotas.
		isAbsentPrincipal := c.Field == plans.FieldAbsent
		return hasLiveValue || isAbsentPrincipal
	})
	if len(changes) == 0 {
		return pr.Live
	}
	(&Merge{Live: pr.Live}).noteRequests(changes, applied, base)
	p := planChanges(changes, nil, applied, base, pr.Live, makePlan)
	if p.Errored {
		return pr.Live
	}
	return planner.After(&base.Desired, pr.Live, p)
}

// ReviewAfterJob is like Review, for the snapshot that CatchUp has returned. The earlier merges can reach the
// cluster in two ways:
//   - Separately: a job applies them before the pull request. planSeparately must plan from caughtUp.
//   - Together: one job applies them and the pull request. planTogether must plan from pr.Live.
//
// The result is the review of the case "separately". An error that occurs only in that case becomes a warning.
// For example, an earlier merge raises the partitions from 6 to 12, and the pull request goes back to 6. That fails
// separately, but works together.
func (pr *PullRequest) ReviewAfterJob(caughtUp *state.Snapshot, planSeparately, planTogether Planner) *plans.Plan {
	separately := *pr
	separately.Live, separately.observed = caughtUp, pr.Live
	p := separately.Review(planSeparately)
	if !p.Errored {
		return p
	}
	uncertain := pr.uncertainErrors(p, planTogether)
	if len(uncertain) == 0 {
		return p
	}
	// Review again without planning the blocks that have uncertain errors. Their steps must not be in the result,
	// because a plan that has only warnings can be saved and applied.
	separately.unplanned = lists.Set(lists.Map(uncertain, addressOf))
	p = separately.Review(planSeparately)
	// Review reports a loss of records without allow_data_loss even for an unplanned block. Drop those errors, because
	// the loop below adds them as warnings.
	p.Diagnostics = slices.DeleteFunc(p.Diagnostics, func(d diag.Diagnostic) bool {
		return diag.IsError(d) && d.Code == "data_loss" && separately.unplanned[addressOf(d)]
	})
	for _, d := range uncertain {
		d.Severity, d.Code = diag.SeverityWarning, "may_stay_pending"
		d.Detail = "That holds only if the job for an earlier merge runs first. " +
			"This change then stays pending. " + d.Detail
		p.Diagnostics = append(p.Diagnostics, d)
	}
	p.Errored = diag.HasErrors(p.Diagnostics)
	return p
}

// uncertainErrors returns the errors that ReviewAfterJob turns into warnings. p is the review of the case
// "separately". All errors of a block are certain, and stay errors, if one of these is true:
//   - The block also has an error in the case "together".
//   - The pull request deletes records by changing a key of the block, and does not just restore the key's last
//     applied value. This rule holds even if the case "together" has no error.
//
// For example, the last applied retention is 1 day, and an earlier merge raises it to 7 days. A pull request that
// goes back to 1 day deletes nothing in the case "together", so its error is uncertain. A pull request that sets
// 3 days keeps its error.
func (pr *PullRequest) uncertainErrors(p *plans.Plan, planTogether Planner) []diag.Diagnostic {
	applied := pr.appliedDeclarations()
	if applied == nil {
		return nil
	}
	together := *pr
	together.Base = applied.versions // The changes since the last applied commit include the earlier merges.
	together.IsBehind = false
	isCertain := addressesWithErrors(together.Review(planTogether))
	head := declare(Versions{pr.Head})
	for _, k := range p.Review.Keys {
		deletesRecords := k.Loss != ""
		if deletesRecords && differs(k.Key, applied, head) {
			isCertain[k.Address] = true
		}
	}
	return lists.Filter(p.Diagnostics, func(d diag.Diagnostic) bool {
		return diag.IsError(d) && d.Address != "" && d.Code != CodeConflict && !isCertain[addressOf(d)]
	})
}
