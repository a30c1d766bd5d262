package merge

import (
	"cmp"
	"slices"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

// This file builds the cursors that a job saves: one before its run, and one for each way in which the run can end.
//
// An open change is merged, but the cluster does not have it yet. It is pending if later jobs retry it, and held if
// they do not. Started means that the cursor's plan includes the change, and Partial that it applies only a part.

// maxEarlier limits the length of journal.Cursor.Earlier. A force push seldom drops more merges than this.
const maxEarlier = 10

// nextCursor returns a cursor with the head as its last applied commit. It has no open changes yet.
func (m *Merge) nextCursor(head *declarations) journal.Cursor {
	c := withoutOpen(m.Cursor)
	if c.Commit != m.Head.Commit && c.Commit != "" {
		kept := c.Earlier[:min(len(c.Earlier), maxEarlier-1)]
		c.Earlier = slices.Concat([]string{c.Commit}, kept)
	}
	c.Commit, c.Dir = m.Head.Commit, m.Head.Dir
	c.Cluster = head.Cluster.Name
	c.Behind = head.fallbackCommits()
	c.Stale = false
	c.Trees = map[string]string{m.Head.Commit: m.Head.Tree}
	for v := range head.used {
		c.Trees[v.Commit] = v.Tree
	}
	return c
}

// withoutOpen returns a cursor without its open changes, and without the plan that they refer to.
func withoutOpen(c journal.Cursor) journal.Cursor {
	c.Open, c.Plan = nil, ""
	return c
}

// Done returns the cursor to save after its plan was applied completely. Only the changes that the plan
// left out, or applied in part, stay pending.
func Done(c journal.Cursor) journal.Cursor {
	after := withoutOpen(c)
	for _, open := range c.Open {
		if open.Partial {
			after.Open = append(after.Open, leftPending(open, open.Reason))
		} else if !open.Started {
			// The plan did not include this change, so it is kept as it is. In particular, Copying stays set,
			// because the copies of an earlier run can still be in progress.
			after.Open = append(after.Open, open)
		}
	}
	return after
}

// Reopen takes the result of Done, and reopens the changes that failed the final check. The argument planned has the
// open changes from before the run, and remainder has the edits that failed the check.
//   - A change that somebody has reverted becomes a conflict, so no job repeats it.
//   - A change that could not be verified stays pending. The next job compares it with the cluster again.
//   - A change that still has work left stays pending too.
func Reopen(c journal.Cursor, planned []journal.OpenChange, remainder []plans.Unmet) journal.Cursor {
	reverted := lists.Filter(remainder, func(u plans.Unmet) bool { return u.State == plans.Conflict })
	unverified := lists.Filter(remainder, func(u plans.Unmet) bool { return u.State == plans.Unverified })
	waiting := lists.Filter(remainder, func(u plans.Unmet) bool { return u.State == plans.Waiting })
	for _, open := range planned {
		if !open.Started || open.Key == plans.BalanceKey {
			continue
		}
		canComeFromChange := func(u plans.Unmet) bool { return canCauseEdit(open.Key, u) }
		hasSameKey := func(u plans.Unmet) bool { return u.Key == open.Key }
		whyReverted, isReverted := firstReason(reverted, canComeFromChange)
		whyUnverified, isUnverified := firstReason(unverified, canComeFromChange)
		whyWaiting, isWaiting := firstReason(waiting, hasSameKey)
		switch {
		case isReverted && open.Field == plans.FieldDead:
			// Nobody wants a replica on a dead broker or disk. So this is no conflict, and the next job moves it again.
			open = leftPending(open, whyReverted)
		case isReverted:
			open = hold(open, journal.CauseConflict, whyReverted)
			c.Stale = true // The next job then checks the open changes, even if none is pending.
		case isUnverified:
			open = leftPending(open, whyUnverified)
		case isWaiting && !open.Partial:
			// The plan was meant to finish the change, but more work has come up, such as new replicas on a draining broker.
			open = leftPending(open, whyWaiting)
		default:
			continue
		}
		others := lists.Filter(c.Open, func(other journal.OpenChange) bool { return other.Key != open.Key })
		c.Open = append(others, open)
	}
	return c
}

// firstReason returns the reason of the first unmet edit that matches, and reports whether there is such an edit.
func firstReason(unmet []plans.Unmet, matches func(plans.Unmet) bool) (reason string, found bool) {
	if i := slices.IndexFunc(unmet, matches); i >= 0 {
		return unmet[i].Reason, true
	}
	return "", false
}

// canCauseEdit reports whether the change of a key can have caused the unmet edit u.
func canCauseEdit(key plans.Key, u plans.Unmet) bool {
	if key == u.Key {
		return true
	}
	if !slices.Contains(u.Causes, key.Address) {
		return false
	}
	if key.Field == plans.FieldAbsent {
		return true // An absent principal removes ACLs and quotas, which have their own keys.
	}
	// A change such as a drain moves partitions, which also have their own keys.
	isPlacementEdit := u.CanMove() || u.Address.IsBroker()
	return key.CanMove() && isPlacementEdit
}

// leftPending returns the record of a change that stays pending, with the given reason. Its plan and all of
// its copies must have ended.
func leftPending(open journal.OpenChange, reason string) journal.OpenChange {
	open = withoutPlanState(open)
	open.Reason, open.Copying = reason, false
	return open
}

// Stopped returns the cursor to save after its run has ended early. The plan's unfinished changes get the
// given reason. They still refer to the plan, so that -resume can complete them. The argument failed has the
// parts that the run gave up on.
func Stopped(c journal.Cursor, reason string, failed ...apply.Left) journal.Cursor {
	c.Open = slices.Clone(c.Open)
	for i := range c.Open {
		if open := &c.Open[i]; open.Started && !open.Partial {
			open.Reason = reason
			open.Refused = slices.ContainsFunc(failed, func(part apply.Left) bool { return canCausePart(*open, part) })
		}
	}
	return c
}

// Postponed returns the cursor to save after a run that has applied its plan except for the given parts, which
// gates have postponed. A job reports a postponed change by failing. isReported is true if each change that is
// postponed now has already made an earlier job fail.
func Postponed(c journal.Cursor, parts []apply.Left) (after journal.Cursor, isReported bool) {
	var postponed, others []journal.OpenChange
	reportedEarlier := 0
	for _, open := range c.Open {
		i := slices.IndexFunc(parts, func(part apply.Left) bool { return canCausePart(open, part) })
		hasPostponedPart, hasUnfinishedRequests := i >= 0, len(open.Awaits) > 0
		mustWait := open.Started && (hasPostponedPart || hasUnfinishedRequests)
		if !mustWait {
			others = append(others, open)
			continue
		}
		if open.Postponed {
			reportedEarlier++
		}
		open.Postponed = true
		open.Reason = "its run has postponed it"
		if hasPostponedPart {
			open.Reason += ", because " + parts[i].Why
		}
		postponed = append(postponed, open)
	}
	isReported = len(postponed) > 0 && reportedEarlier == len(postponed)
	after = c // The cursor keeps its plan, which `apply -resume` can still finish.
	// The run has applied all that it planned for the other changes, so Done decides which of them stay open.
	othersStillOpen := Done(journal.Cursor{Open: others}).Open
	after.Open = slices.Concat(postponed, othersStillOpen)
	return after, isReported
}

// canCausePart reports whether a change can have caused a part of a plan. The change of a broker or of the balance
// can cause any part that is about partitions or log dirs.
func canCausePart(open journal.OpenChange, part apply.Left) bool {
	isMove := len(part.Partitions) > 0 || part.Address.IsBroker()
	isTopicChange := topicOf(open.Key) != ""
	canCauseAnyMove := open.CanMove() && !isTopicChange
	return open.Address == part.Address || (isMove && canCauseAnyMove)
}

// Cancelled returns the cursor to save after `ballast cancel`, and the keys of the changes that it has cancelled.
// A change that was copying replicas is held: it stays open, but no job restarts it. There are two exceptions:
//   - A change of the balance is closed. The load is never exactly even, so it would stay open forever.
//   - The repair of a dead broker or disk is not cancelled. It stays pending, since its replicas are still lost.
func Cancelled(c journal.Cursor) (after journal.Cursor, cancelled []plans.Key) {
	after = withoutOpen(c)
	for _, open := range c.Open {
		if open.Copying && open.Field != plans.FieldDead {
			cancelled = append(cancelled, open.Key)
			open = hold(open, journal.CauseCancelled, "somebody has cancelled its copies")
		} else if open.Started || open.Copying {
			open = leftPending(open, cmp.Or(open.Reason, "its run was cancelled"))
		}
		isHeldBalance := open.Key == plans.BalanceKey && !open.IsPending()
		if !isHeldBalance {
			after.Open = append(after.Open, open)
		}
	}
	return after, cancelled
}
