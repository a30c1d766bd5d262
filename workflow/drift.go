package workflow

import (
	"context"
	"slices"
	"strings"
	"time"

	"ballast/apply/journal"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/merge"
	"ballast/workflow/report/drift"
)

// Drift compares the cluster, or the snapshot file, with the configuration, and returns the report of
// `ballast drift`. If either cannot be read, the report has only the errors, and the result compared is
// false.
func Drift(ctx context.Context, o Options) (r *drift.Report, compared bool) {
	ws := newWorkspace(o)
	defer ws.Close()
	p, seen := planTargets(ctx, ws, extraReads{acls: true})
	declared := ws.Loaded.Desired
	if seen.snapshot != nil {
		d := drift.Comparable(declared, seen.snapshot)
		if d != declared {
			p = seen.plan(ctx, d, plans.Scope{})
		}
		attributeErrors(ctx, seen, d, p)
	}
	unfinished, runs := ws.unfinishedPlan(ctx, seen.snapshot)
	r = drift.Make(ws.Options.Tool, p, seen.snapshot, declared)
	r.MarkPending(pendingKeys(ctx, ws, seen.snapshot, p.Scope), time.Now())
	if seen.snapshot == nil {
		return r, false
	}
	if ws.Journal != nil {
		r.Pause = ws.Journal.PauseAt(time.Now())
	}
	r.AddOwners(declared, seen.snapshot, ws.Options.Targets)
	if runs {
		r.MarkInProgress(unfinished)
	} else if unfinished != nil {
		r.SuggestResume(unfinished)
	}
	return r, true
}

// pendingKeys returns the merged changes within scope that are not applied yet. It returns none if the journal
// was not read.
func pendingKeys(ctx context.Context, ws *workspace, snap *state.Snapshot, scope plans.Scope) []journal.PendingChange {
	if ws.Journal == nil || snap == nil || snap.IsUnread(state.PartJournal) {
		return nil
	}
	// The error is ignored, because the journal was just read successfully.
	cursor, _ := ws.readCursor(ctx)
	return slices.DeleteFunc(merge.Pending(cursor.Pending, ws.Loaded.Desired, snap, time.Now()), func(key journal.PendingChange) bool {
		isInTeam := func(a plans.Address) bool { return strings.HasSuffix(string(a), "."+string(key.Address)) }
		return !scope.Has(key.Address) && !slices.ContainsFunc(scope.Addresses, isInTeam)
	})
}
