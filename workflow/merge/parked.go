package merge

import (
	"cmp"

	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/planner"
	"ballast/planner/plans"
)

// An open change that is not pending is parked: it conflicts, was cancelled or was skipped. No job writes it.
// This file marks a conflicting change as parked, and closes a parked change once the cluster agrees with git.

// parkConflict parks a pending change that this run has found to conflict. It leaves other changes as they are.
func (c *change) parkConflict() {
	if !c.IsPending() {
		return
	}
	c.OpenChange = c.Parked(journal.CauseConflict, c.conflict)
	c.ConflictsWithCluster = c.ConflictsWithCluster && !c.breaksPolicy
	// A conflict usually stays in the journal until somebody resolves it. In two cases it is reported once and dropped:
	//   - The old declaration has errors in every version, so git cannot show that the key has changed at all.
	//   - The value's block was removed, as with a quota. The live value stays, and ballast no longer manages it.
	c.isReportedOnce = c.oldVersion == nil || c.isRemovedWithBlock()
}

func splitPending(changes []*change) (pending, parked []*change) {
	isParked := func(c *change) bool { return !c.IsPending() }
	return lists.Filter(changes, (*change).IsPending), lists.Filter(changes, isParked)
}

// staysParked is the verdict of a parked change that remains open, whether it conflicts, was cancelled or was skipped.
// It equals the verdict conflicts, because a run does the same in both cases: it reports the change and writes nothing.
const staysParked = conflicts

// recheck sets the verdict of each parked change to done or staysParked. The pending changes must already have their
// verdicts.
//
// An idle job skips the recheck. Its notes may thus still list a conflict that was resolved by hand.
func (m *Merge) recheck(parked, pending []*change, base, head *declarations) {
	if m.IsIdle {
		return
	}
	covered := coveredKeys(pending)
	var rules []*change // These are the changes of drains and placement rules.
	for _, c := range parked {
		if hasBrokenDeclaration := head.source(c.Key, c.before) == nil; hasBrokenDeclaration {
			c.verdict = staysParked
			continue
		}
		if c.Field == plans.FieldAbsent {
			m.recheckAbsentPrincipal(c, head, covered)
			continue
		}
		rechecked := *c // evaluate modifies the change, so it gets a copy.
		rechecked.evaluate(head, m.Live)
		switch {
		case rechecked.verdict == done, c.isObsolete(head):
			c.verdict = done
		case c.CanConflict(): // The live value still differs, or cannot be read.
			c.verdict = staysParked
			if c.Cause == journal.CauseConflict && !c.isRefusedDeletion() {
				c.Reason = cmp.Or(rechecked.conflict, c.Reason) // The note should show the current live value.
			}
		default: // The key has no live value to compare with.
			c.verdict = staysParked // recheckRules can still close the change.
			rules = append(rules, c)
		}
	}
	m.recheckRules(rules, head)
	// Somebody may have applied a cancelled rule by hand. New commits can ask for more edits of the same block, such as
	// other leaders, but those edits have their own changes.
	if hasNewCommits := m.Cursor.Commit != m.Head.Commit; hasNewCommits {
		m.recheckRules(lists.Filter(rules, func(c *change) bool {
			return c.verdict != done && c.Cause == journal.CauseCancelled && base.source(c.Key, c.before) != nil
		}), base)
	}
}

// recheckAbsentPrincipal is recheck for an absent_principal block. The change stays parked while the principal keeps
// access that this run neither removes nor reports. evaluate cannot decide that, because it does not look at what
// access is left.
func (m *Merge) recheckAbsentPrincipal(c *change, head *declarations, covered map[plans.Key]bool) {
	if keepsAccess(c.Key, head, covered, m.Live) {
		c.verdict = staysParked
	} else {
		c.verdict = done
	}
}

// isObsolete reports whether a parked change can be closed whatever its live value is. There are two such changes:
//   - The removal of a value whose whole block is gone, such as a quota. Ballast no longer manages that value.
//   - The revocation of an ACL whose principal is now declared absent. The absent_principal block has its own change,
//     which stands for all of the principal's ACLs.
func (c *change) isObsolete(head *declarations) bool {
	return c.isRemovedWithBlock() || (c.revokes() && head.isACLOfAbsentPrincipal(c.Key))
}

// recheckRules is recheck for drains and placement rules. They have no single live value, so only a plan shows
// whether the cluster follows them. A plan traces an edit only to a block, so the edit keeps all rules of that
// block parked.
func (m *Merge) recheckRules(rules []*change, declared *declarations) {
	if len(rules) == 0 {
		return
	}
	scope := plans.OnlyKeys(lists.Map(rules, func(c *change) plans.Key { return c.Key }))
	p := planner.Make(desiredFor(rules, &declared.Desired), m.Live, planner.Options{Scope: scope, OnlyEdits: true})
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

// coveredKeys marks the keys that this run writes or reports, so that they need no second report. The key of a done
// change is not covered: the run says nothing about that key, even if an undeclared value stays in the cluster.
func coveredKeys(changes []*change) map[plans.Key]bool {
	covered := map[plans.Key]bool{}
	for _, c := range changes {
		covered[c.Key] = c.verdict != done
	}
	return covered
}
