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
func hold(open journal.OpenChange, cause journal.Cause, reason string) journal.OpenChange {
	return journal.OpenChange{
		Key: open.Key, Cause: cause, Reason: reason,
		Since: open.Since, SinceDir: open.SinceDir, SinceTree: open.SinceTree, Opened: open.Opened, TopicID: open.TopicID,
	}
}

// holdConflict holds a pending change that this run has found to conflict. It leaves other changes as they are.
func (c *change) holdConflict() {
	if !c.IsPending() {
		return
	}
	c.OpenChange = hold(c.OpenChange, journal.CauseConflict, c.conflict)
	// Most conflicts stay open in the journal until somebody resolves them. These are only reported, and then dropped:
	//   - The old declaration has errors in every version, so git cannot show that the key has changed at all.
	//   - The value's block was removed, as with a quota. The live value stays, and ballast no longer manages it.
	c.isReportedOnce = c.oldVersion == nil || c.isRemovedWithBlock()
}

func splitPending(changes []*change) (pending, held []*change) {
	isHeld := func(c *change) bool { return !c.IsPending() }
	return lists.Filter(changes, (*change).IsPending), lists.Filter(changes, isHeld)
}

// staysHeld is the verdict of a held change that remains open, whether it conflicts, was cancelled or was skipped.
const staysHeld = conflicts

// recheck sets the verdict of each held change to done or staysHeld. A change stays held if its declaration
// or its live value cannot be read. The pending changes must already have their verdicts.
//
// A job with nothing to apply skips the recheck. Its notes may thus still list a conflict that was resolved by hand.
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
		case head.source(c.Key, c.before) == nil: // Its declaration cannot be read.
			c.verdict = staysHeld
		case c.Field == plans.FieldAbsent: // This is an absent_principal block.
			if keepsAccess(c.Key, head, covered, m.Live) {
				c.verdict = staysHeld
			} else {
				c.verdict = done
			}
		case rejudged.verdict == done:
			c.verdict = done
		case c.isRemovedWithBlock(): // The block is gone, and no job retries the removal. The live value stays.
			c.verdict = done
		case c.revokes() && head.isACLOfAbsentPrincipal(c.Key):
			c.verdict = done // The change of the absent_principal block takes over: it covers all of the principal's ACLs.
		case !c.CanConflict(): // The key has no live value to compare with.
			c.verdict = staysHeld // recheckRules can still close the change.
			rules = append(rules, c)
		default:
			c.verdict = staysHeld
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
	w := workOf(p)
	hasError := addressesWithErrors(p)
	const wholePlan plans.Address = ""
	for _, c := range rules {
		needsWork := w.causesEdits[c.Address] || w.unfinished[c.Key] != ""
		isUncertain := hasError[c.Address] || hasError[wholePlan]
		if !needsWork && !isUncertain {
			c.verdict = done
		}
	}
}

// coveredKeys marks the keys that a run takes care of. The run applies or reports each change that is not done yet.
func coveredKeys(changes []*change) map[plans.Key]bool {
	covered := map[plans.Key]bool{}
	for _, c := range changes {
		covered[c.Key] = c.verdict != done
	}
	return covered
}
