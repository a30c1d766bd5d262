package workflow

import (
	"context"
	"testing"

	"ballast/apply/journal"
	"ballast/plans"
	"ballast/state"
)

const balanceByNetwork = "balance { by = [\"network\"] }\n"

// planMerge plans the merge of the repository's head into a cluster whose journal has the given cursor.
func (r *repository) planMerge(snap *state.Snapshot, cursor journal.Cursor) (Planned, *Merge) {
	r.Helper()
	ws := r.workspace()
	ws.Options.LocalJournal = r.TempDir()
	useCluster(r.T, ws, snap)
	cursor.Cluster, cursor.Dir = "prod", "kafka"
	planned, m := PlanMerge(r.Context(), ws, MergeOptions{Lock: func(ctx context.Context, _ string) (*journal.State, error) {
		must(r.T, ws.Journal.Lock(ctx, Holder("apply")))
		must(r.T, ws.saveCursor(ctx, "prod", cursor))
		return ws.Journal.Read(ctx)
	}})
	if planned.Plan.Errored {
		r.Fatalf("got %+v", planned.Plan.Diagnostics)
	}
	return planned, m
}

func TestAMergeRecordsTheFirstCommitOfItsRepositoryOnce(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	first, head := r.commit(nil), r.commit(configs{"kafka": prodBlock})
	for recorded, want := range map[string]string{"": first, head: head} {
		_, m := r.planMerge(snapshotOf(), journal.Cursor{Commit: head, FirstCommit: recorded})
		must(t, m.SaveCursor(t.Context()))
		if c, err := m.ws.readCursor(t.Context()); err != nil || c.FirstCommit != want {
			t.Errorf("after %q: got %+v, %v", recorded, c, err)
		}
	}
}

func TestAMergeReadsWhatOnlyItsPendingChangesNeed(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	since := r.commit(configs{"kafka": prodBlock + `quota "User:app" { request_percentage = 5 }`})
	head := r.commit(configs{"kafka": prodBlock})
	removal := journal.PendingChange{Key: plans.ValueKey(state.Entity{Block: state.Quotas.Block, Name: "User:app"}, "request_percentage"), Since: since}
	for _, pending := range [][]journal.PendingChange{nil, {removal}} {
		planned, _ := r.planMerge(snapshotOf(), journal.Cursor{Commit: head, Pending: pending})
		if snap, want := planned.Snapshot, pending != nil; (snap.Access != nil) != want || (snap.Values[state.Quotas.Block] != nil) != want {
			t.Errorf("with %d pending changes: got %+v, %+v", len(pending), snap.Access, snap.Values)
		}
	}
}

func TestOnlyAChangeOfTheBalanceMakesAMergeOrItsReviewMeasureTraffic(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	without, with := r.commit(configs{"kafka": prodBlock}), r.commit(configs{"kafka": prodBlock + balanceByNetwork})
	for base, want := range map[string]bool{without: true, with: false} {
		ws := r.workspace()
		useCluster(t, ws, snapshotOf("a"))
		merged, _ := r.planMerge(snapshotOf("a"), journal.Cursor{Commit: base})
		for name, planned := range map[string]Planned{"merge": merged, "review": Review(t.Context(), ws, base)} {
			if got := planned.Snapshot.Topics[0].Partitions[0].WriteRate.Known; got != want {
				t.Errorf("the %s measures: %t, want %t", name, got, want)
			}
		}
	}
}

func TestAMergeAndItsReviewCountWhatTheyLeaveAlone(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	head := r.commit(configs{"kafka": prodBlock + "topic \"a\" { partitions = 2 }\ntopic \"b\" { partitions = -1 }"})
	ws := r.workspace()
	useSnapshot(t, ws, snapshotOf("a"))
	merged, _ := r.planMerge(snapshotOf("a"), journal.Cursor{Commit: head})
	for name, p := range map[string]*plans.Plan{"merge": merged.Plan, "review": Review(t.Context(), ws, head).Plan} {
		if p.Errored || p.Outside != (plans.Outside{Drifted: 1, Errors: 1}) {
			t.Errorf("the %s: got %+v, %+v", name, p.Outside, p.Diagnostics)
		}
	}
}
