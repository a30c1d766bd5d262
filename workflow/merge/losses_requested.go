package merge

import (
	"slices"

	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// A merge asks for a loss of records if it adds the consent, or changes a declared value to the one that the consent
// names. The planner holds back any other loss: see plans.WhyUnrequested. An open change remembers whether a merge has
// asked for it, so that later jobs neither lose a request nor invent one.

// noteRequests sets the field Request of each pending change that can delete records.
func (m *Merge) noteRequests(changes []*change, base, head *declarations) {
	for _, c := range changes {
		if !c.IsPending() || (!c.setsLimit() && !c.deletesTopic()) {
			continue
		}
		switch {
		case c.isRequestedBy(base, head, m.Live) && !m.cannotAskSince(base.source(c.Key, c.target).Commit):
			c.Request = journal.Requested
		case c.Request != "":
		case !c.isFromThisRun && c.oldVersion != nil && c.isRequestedBy(declare(Versions{c.oldVersion}), head, m.Live):
			c.Request = journal.Requested // The journal is older than that field.
		default:
			c.Request = journal.NotRequested
		}
	}
}

// cannotAskSince reports whether the commits between a base commit and the head can be older than this job's merge.
func (m *Merge) cannotAskSince(commit string) bool {
	return m.IsCatchingUp || m.Skipped.lacksCluster || slices.Contains(m.Cursor.Unasked, commit)
}

// isRequestedBy reports whether the difference between two configurations asks for the loss of a change. Nothing does
// if the first configuration is empty or unreadable, because each consent would then seem new.
func (c *change) isRequestedBy(before, after *declarations, live *state.Snapshot) bool {
	if source := before.source(c.Key, c.target); source == nil || source.IsEmpty() {
		return false
	}
	if c.deletesTopic() {
		return widensConsent(topicOf(c.Key), before, after)
	}
	old, given := before.consentAt(c.Address), after.consentAt(c.Address)
	from, to := before.value(c.Key).explicit.Text(), c.target.explicit.Text()
	if from != nil && to != nil && differs(c.Key, before, after) && given.Allows(c.Item, to) {
		return true
	}
	if given.Any {
		return !old.Any
	}
	// A default that was set by hand needs an exact value, which can thus replace true together with the change.
	replacesTrue := old.Any && differs(c.Key, before, after)
	for name := range after.neededConsent(c, live).Values {
		if given.Names(name) && (replacesTrue || !old.Allows(name, given.Values[name])) {
			return true
		}
	}
	return false
}

// widensConsent reports whether a topic's absent_topic block is new, or allows more than in an earlier configuration.
func widensConsent(topic string, before, after *declarations) bool {
	for key := range after.topicValues(topic) {
		if differs(key, before, after) && !newChange(journal.OpenChange{Key: key}, before, after).reducesConsent() {
			return true
		}
	}
	return false
}

// whyUnrequested returns the rule for the losses of a plan that applies some units.
func whyUnrequested(units []*unit) plans.WhyUnrequested {
	isRequested := map[plans.Key]bool{}
	for _, u := range units {
		for _, c := range u.changes {
			isRequested[c.Key] = c.Request == journal.Requested
		}
	}
	return func(loss *plans.Edit) string {
		if isRequested[loss.Key] {
			return ""
		}
		return "No merge has asked for that: its consent is older than the change, or came with a first job or -since. " +
			"To ask with a merge, remove the consent in one pull request, and add it again in another."
	}
}

// noteRequestOfPlan marks a review whose plan has losses, which its pull request then asks for. A first job would hold
// them back. They stay in the plan, because a cluster without jobs gets its changes from saved reviews.
func (r *reviewer) noteRequestOfPlan(pr *PullRequest) {
	losses := r.plan.Losses()
	r.plan.Review.AsksForLosses = len(losses) > 0
	if len(losses) > 0 && r.awaitsFirstJob(pr) && r.plan.CanApply() {
		r.warn("", "may_stay_pending", "The cluster's first job will not delete "+plans.DescribeLosses(losses),
			"A first job asks for no loss. It prints the command that does.")
	}
}

// deferRevocations makes the revocations wait that go with a deletion which nobody has asked for. It reports whether it
// has deferred any.
func deferRevocations(changes []*change, head *declarations) (deferred bool) {
	isHeld := func(c *change) bool {
		return c.deletesTopic() && c.hold != nil && c.hold.Why.Code == plans.UnrequestedLoss
	}
	heldByTopic := lists.ByKey(lists.Filter(changes, isHeld), func(c *change) string { return topicOf(c.Key) })
	for _, c := range changes {
		if c.verdict != writes || !c.revokes() || head.isACLOfAbsentPrincipal(c.Key) || !plans.GoesWithTopic(c.acl()) {
			continue
		}
		held := heldByTopic[c.acl().Name]
		if i := slices.IndexFunc(held, func(deletion *change) bool { return deletion.Since == c.Since }); i >= 0 {
			c.wait("it waits for the deletion of " + held[i].Describe())
			deferred = true
		}
	}
	return deferred
}

// parkRepeatedLosses makes a conflict of each change that would delete records a second time. For example, a job gets
// an older -since, or a person has applied the commit first. Somebody has restored the value or the topic since.
func (m *Merge) parkRepeatedLosses(changes []*change) {
	earlier := m.Losses.ByKey()
	for _, c := range changes {
		old, exists := earlier[c.Key]
		if !exists || !c.IsPending() || !c.Same(old.Written, c.target.explicit) {
			continue
		}
		t := m.Live.Topic(topicOf(c.Key))
		if (c.deletesTopic() && t != nil && !old.IsSameDeletion(t.ID)) || c.wouldDeleteRecords(m.Live) {
			c.OpenChange = c.Parked(journal.CauseConflict, "an earlier run has applied it, and somebody has undone that")
		}
	}
}
