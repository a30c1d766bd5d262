package merge

import (
	"cmp"
	"maps"
	"slices"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

// A live review knows all that the merge's job will know: git, the cluster and the journal. So it judges the changes
// with the job's own functions. If it passes, and nothing changes before the merge, the job meets no conflict.

// judgedChanges returns the changes of the pull request with their verdicts, sorted by key.
//
// If no job has seen some earlier merges, their job can run first, or one job can apply them together with the pull
// request. A live review finds the conflicts of both orders.
func (r *reviewer) judgedChanges(pr *PullRequest) []*change {
	var open []journal.OpenChange
	if pr.Cursor != nil {
		open = pr.Cursor.Open
	}
	together := map[plans.Key]string{}
	if pr.Cursor != nil && pr.IsBehind && len(pr.Base) > 0 && r.applied() != nil {
		for _, c := range pr.judgeJob(r.applied(), r.head, open, cmp.Or(pr.observed, r.live)) {
			together[c.Key] = c.conflict
		}
		leftPending := lists.Filter(pr.judgeJob(r.applied(), r.base, open, r.live), (*change).isDue)
		open = lists.Map(leftPending, func(c *change) journal.OpenChange { return c.OpenChange })
	}
	changes := lists.Filter(pr.judgeJob(r.base, r.head, open, r.live), func(c *change) bool { return c.isFromThisRun })

	awaitsFirstJob := pr.Cursor != nil && pr.Cursor.Commit == "" && !r.live.IsUnread(state.PartJournal)
	r.awaitsCreation = map[plans.Address]bool{}
	for _, c := range changes {
		name := topicOf(c.Key)
		editsMissingTopic := !r.isOfLiveTopic(c) && r.base.Topic(name) != nil && r.head.Topic(name) != nil
		switch {
		case editsMissingTopic && (c.verdict == writes || (c.verdict == conflicts && awaitsFirstJob)):
			c.verdict, c.conflict = writes, ""
			r.awaitsCreation[c.Address] = true
		case c.conflict == "" && together[c.Key] != "":
			c.conflict, c.needsEarlierJob = together[c.Key], true
		case c.conflict != "" && !c.isUnexpectedLoss && !c.isHarmfulAdoption && len(open) > 0:
			// The cluster can have the base's value, although the journal still has that value as pending.
			inBase := cmp.Or(c.before.own, plans.Absent)
			c.needsEarlierJob = c.Field == plans.FieldACL || c.Same(liveValue(c.Key, r.live), inBase)
		}
	}
	return changes
}

// judgeJob returns the new and the pending changes of a job from base to head, and finds their conflicts.
func (pr *PullRequest) judgeJob(base, head *declarations, open []journal.OpenChange, live *state.Snapshot) []*change {
	m := &Merge{Read: pr.Read, Live: live, Now: pr.Now}
	m.Cursor.Open = lists.Filter(open, journal.OpenChange.IsPending)
	changes, _, _ := m.collectChanges(base, head) // The caller discards the review if pr.Read has failed.
	judge(changes, head, live)
	refuseUnexpectedLosses(changes, base, head, live)
	refuseHarmfulAdoptions(changes, head, live)
	return changes
}

// leaveOutWaiting handles a plan that has errors only because brokers are down. The job leaves such changes pending
// until the brokers are back. So the plan is made again without those changes, and their errors become warnings.
func (r *reviewer) leaveOutWaiting(units []*unit, desired *config.Desired, makePlan Planner) {
	healthy := recovered(r.live, desired)
	down := state.Without(healthy.LiveBrokers(), r.live.LiveBrokers())
	errs := lists.Filter(r.plan.Diagnostics, diag.IsError)
	isRefusal := func(d diag.Diagnostic) bool { return d.Code == plans.RefusedByKafka || d.Code == plans.ValueRefused }
	if len(down) == 0 || slices.ContainsFunc(errs, isRefusal) {
		return
	}
	later := planner.Make(desired, healthy, planner.Options{Scope: scopeOf(units)})
	if later.Errored {
		return
	}
	mustWait := addressesWithErrors(r.plan)
	rest := makePlan(desired, scopeOf(lists.Filter(units, func(u *unit) bool { return !mustWait[u.address] })))
	if rest.Errored {
		return
	}
	for _, d := range errs {
		d.Severity, d.Code, d.LeftOut = diag.SeverityWarning, "may_stay_pending", ""
		d.Detail = "The change stays pending until the brokers are back. " + d.Detail
		rest.Diagnostics = append(rest.Diagnostics, d)
	}
	// The reviewer must still see what those changes do to clients and records.
	for _, d := range later.Diagnostics {
		if mustWait[addressOf(d)] {
			rest.Diagnostics = append(rest.Diagnostics, d)
		}
	}
	r.plan = rest
}

// warnOfPending warns of the changes that wait for an earlier merge, or for drift in another setting to end.
func (r *reviewer) warnOfPending() {
	for _, address := range slices.Sorted(maps.Keys(r.awaitsCreation)) {
		name, _ := address.Topic()
		r.warn(name, "may_stay_pending", "An earlier merge has not created "+address.Words()+" yet",
			"The job that creates the topic also applies this change.")
	}
	job := admission{desired: &r.head.Desired, live: r.live}
	for i := range r.plan.Changes {
		c := &r.plan.Changes[i]
		if why := job.whyLossIsRefused(c); why != "" && c.AllowDataLoss {
			r.warn(c.Topic, "may_stay_pending", "The merge cannot change "+plans.TopicAddress(c.Topic).Words()+" yet",
				"The change stays pending, because "+why+". Declare that value, too.")
		}
	}
}
