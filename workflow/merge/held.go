package merge

import (
	"cmp"

	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/planner"
	"ballast/planner/plans"
)

// An open change that is not pending is held: it conflicts, was cancelled or was skipped. No job writes it.
// This file closes a held change once the cluster agrees with git.

// hold returns the record of a change that no job tries again. The record has no expected values, so the
// change cannot overwrite anything.
func hold(k journal.OpenChange, cause journal.Cause, reason string) journal.OpenChange {
	return journal.OpenChange{
		Key: k.Key, Cause: cause, Reason: reason,
		Since: k.Since, SinceDir: k.SinceDir, SinceTree: k.SinceTree, Opened: k.Opened, TopicID: k.TopicID,
	}
}

// holdConflict holds a pending change that this run has found to conflict. It leaves other changes as they are.
func (c *change) holdConflict() {
	if c.IsPending() {
		c.OpenChange = hold(c.OpenChange, journal.CauseConflict, c.conflict)
		// The journal does not keep two kinds of conflict, because they could stay open forever.
		lacksOldValue := c.oldVersion == nil // No later job could confirm from git that the key has changed.
		isNoLongerManaged := c.isRemovedWithBlock()
		c.isReportedOnce = lacksOldValue || isNoLongerManaged
	}
}

func splitPending(changes []*change) (pending, held []*change) {
	isHeld := func(c *change) bool { return !c.IsPending() }
	return lists.Filter(changes, (*change).IsPending), lists.Filter(changes, isHeld)
}

// recheck sets the verdict of each held change to done or conflicts. A change stays open if its declaration
// or its live value cannot be read. The pending changes must already have their verdicts.
//
// A job with nothing to apply does not recheck, so it can list a conflict that somebody has resolved by hand.
func (m *Merge) recheck(held, pending []*change, head *declarations) {
	if m.IsIdle {
		return
	}
	covered := coveredKeys(pending)
	var rules []*change
	for _, c := range held {
		rejudged := *c // judge modifies the change, so it gets a copy.
		rejudged.judge(head, m.Live)
		switch {
		case head.source(c.Key, c.before) == nil: // Its declaration cannot be read, so it stays open.
			c.verdict = conflicts
		case c.Field == plans.FieldAbsent: // This is an absent_principal block.
			if keepsAccess(c.Key, head, covered, m.Live) {
				c.verdict = conflicts
			} else {
				c.verdict = done
			}
		case rejudged.verdict == done:
			c.verdict = done
		case c.isRemovedWithBlock(): // The value is no longer managed.
			c.verdict = done
		case c.revokes() && head.isACLOfAbsentPrincipal(c.Key): // The absent_principal block has a change of its own.
			c.verdict = done
		case !c.CanConflict(): // The key has no live value to compare with.
			c.verdict = conflicts // recheckRules can still close the change.
			rules = append(rules, c)
		default:
			c.verdict = conflicts
			if c.Cause == journal.CauseConflict {
				c.Reason = cmp.Or(rejudged.conflict, c.Reason) // The note should show the current live value.
			}
		}
	}
	m.recheckRules(rules, head)
}

// recheckRules is recheck for drains and placement rules. They have no single live value, so only a plan shows
// whether the cluster follows them.
func (m *Merge) recheckRules(rules []*change, head *declarations) {
	if len(rules) == 0 {
		return
	}
	scope := plans.OnlyKeys(lists.Map(rules, func(c *change) plans.Key { return c.Key }))
	p := planner.Make(desiredFor(rules, &head.Desired), m.Live, planner.Options{Scope: scope, OnlyEdits: true})
	w, hasError := workOf(p), addressesWithErrors(p)
	for _, c := range rules {
		needsWork := w.causesEdits[c.Address] || w.unfinished[c.Key] != ""
		const wholePlan plans.Address = ""
		isUncertain := hasError[c.Address] || hasError[wholePlan]
		if !needsWork && !isUncertain {
			c.verdict = done
		}
	}
}

// coveredKeys marks the keys that a run applies or reports, which are those of all changes that are not done.
func coveredKeys(changes []*change) map[plans.Key]bool {
	covered := map[plans.Key]bool{}
	for _, c := range changes {
		covered[c.Key] = c.verdict != done
	}
	return covered
}
