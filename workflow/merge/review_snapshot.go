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
// CatchUp applies only changes of topics, configs, plain values and ACLs. It skips drains and balancing,
// which can take days. It also skips changes that conflict, or that a job would leave pending.
func (pr *PullRequest) CatchUp(makePlan Planner) *state.Snapshot {
	applied := pr.appliedDeclarations()
	if applied == nil || len(pr.Base) == 0 {
		return pr.Live
	}
	base := declare(pr.Base)
	changes := lists.Filter((&Merge{Live: pr.Live}).newChanges(applied, base), func(c *change) bool {
		hasLiveValue := c.CanConflict() // Only a value in the cluster can conflict. Drains and balancing have none.
		return hasLiveValue || c.Field == plans.FieldAbsent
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

// ReviewAfterJob is like Review, for the cluster that CatchUp has returned. The planner afterJob plans from
// that cluster, and beforeJob from Live.
//
// CatchUp assumes that a job has applied the earlier merges, but that job may not have run yet. One job would then
// apply them together with the pull request. So an error becomes a warning if it occurs only after the earlier job.
// For example, a pull request can take back an increase of partitions, as long as no job has applied the increase.
func (pr *PullRequest) ReviewAfterJob(assumed *state.Snapshot, afterJob, beforeJob Planner) *plans.Plan {
	after := *pr
	after.Live = assumed
	p := after.Review(afterJob)
	if !p.Errored {
		return p
	}
	uncertain := pr.uncertainErrors(p, beforeJob)
	if len(uncertain) == 0 {
		return p
	}
	// A plan without errors can be saved and applied, so leave out the steps whose errors become warnings.
	after.unplanned = lists.Set(lists.Map(uncertain, addressOf))
	p = after.Review(afterJob)
	// The review checks consent even for changes that it does not plan, so those errors are back. Remove them.
	p.Diagnostics = slices.DeleteFunc(p.Diagnostics, func(d diag.Diagnostic) bool {
		return diag.IsError(d) && d.Code == "data_loss" && after.unplanned[addressOf(d)]
	})
	for _, d := range uncertain {
		d.Severity, d.Code = diag.SeverityWarning, "may_stay_pending"
		d.Detail = "That holds only if the job for an earlier merge has run since the snapshot. " +
			"This change then stays pending. " + d.Detail
		p.Diagnostics = append(p.Diagnostics, d)
	}
	p.Errored = diag.HasErrors(p.Diagnostics)
	return p
}

// uncertainErrors returns the errors of the review p that occur only if the job for the earlier merges has already
// run. To find them, it makes a second review, in which one job applies the earlier merges and the pull request. If a
// block has errors in that review too, its errors are certain.
//
// A block that deletes records must still have consent, so its errors also count as certain. That does not apply
// to a change back to the last applied value, such as a retention that goes from 1 day to 7 days and back to 1 day.
func (pr *PullRequest) uncertainErrors(p *plans.Plan, beforeJob Planner) []diag.Diagnostic {
	applied := pr.appliedDeclarations()
	if applied == nil {
		return nil
	}
	withEarlierMerges := *pr
	withEarlierMerges.Base = applied.versions
	isCertain := addressesWithErrors(withEarlierMerges.Review(beforeJob))
	head := declare(Versions{pr.Head})
	for _, k := range p.Review.Keys {
		deletesRecords := k.Loss != ""
		if deletesRecords && differs(k.Key, applied, head) {
			isCertain[k.Address] = true
		}
	}
	return lists.Filter(p.Diagnostics, func(d diag.Diagnostic) bool {
		return diag.IsError(d) && d.Address != "" && !isCertain[addressOf(d)]
	})
}
