package workflow

import (
	"context"
	"strings"
	"testing"
	"time"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/merge"
)

const balanceByNetwork = "balance { by = [\"network\"] }\n"

// planMerge plans the merge of the repository's head into a cluster whose journal has the given cursor.
func (r *repository) planMerge(snap *state.Snapshot, cursor journal.Cursor) (Planned, *mergeRun) {
	r.Helper()
	ws := r.workspace()
	ws.Options.LocalJournal = r.TempDir()
	useCluster(r.T, ws, snap)
	cursor.Cluster, cursor.Dir = "prod", "kafka"
	planned, m := planMerge(r.Context(), ws, mergeOptions{Lock: func(ctx context.Context, _ string) (*journal.State, error) {
		must(r.T, ws.Journal.Lock(ctx, Holder("apply")))
		must(r.T, ws.saveCursor(ctx, "prod", cursor))
		return ws.Journal.Read(ctx)
	}})
	if planned.Plan.Errored {
		r.Fatalf("got %+v, want planned.Plan.Errored = false", planned.Plan.Diagnostics)
	}
	return planned, m
}

func TestAMergeRecordsTheFirstCommitOfItsRepositoryOnce(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	first, head := r.commit(nil), r.commit(configs{"kafka": prodBlock})
	for recorded, want := range map[string]string{"": first, head: head} {
		_, m := r.planMerge(snapshotOf(), journal.Cursor{Commit: head, FirstCommit: recorded})
		must(t, m.saveCursor(t.Context()))
		if c, err := m.ws.readCursor(t.Context()); err != nil || c.FirstCommit != want {
			t.Errorf("after %q: got %+v, %v, want the first commit %q", recorded, c, err, want)
		}
	}
}

func TestAMergeReadsWhatOnlyItsPendingChangesNeed(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	since := r.commit(configs{"kafka": prodBlock + `quota "User:app" { request_percentage = 5 }`})
	head := r.commit(configs{"kafka": prodBlock})
	removal := journal.OpenChange{Key: plans.ValueKey(state.Entity{Block: state.Quotas.Block, Name: "User:app"}, "request_percentage"), Since: since, SinceDir: "kafka"}
	for _, pending := range [][]journal.OpenChange{nil, {removal}} {
		planned, _ := r.planMerge(snapshotOf(), journal.Cursor{Commit: head, Open: pending})
		if snap, want := planned.Snapshot, pending != nil; (snap.Access != nil) != want || (snap.Values[state.Quotas.Block] != nil) != want {
			t.Errorf("with %d pending changes: got %+v, %+v; want ACLs and quotas to be read: %t",
				len(pending), snap.Access, snap.Values, want)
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
		for name, planned := range map[string]Planned{"merge": merged, "review": Review(t.Context(), ws.Options, base)} {
			if got := planned.Snapshot.Topics[0].Partitions[0].WriteRate.Known; got != want {
				t.Errorf("the %s measures: %t, want %t", name, got, want)
			}
		}
	}
}

func TestAMergeAndItsReviewCountWhatTheyLeaveAlone(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	const old = prodBlock + "topic \"a\" { partitions = 2 }\ntopic \"b\" { partitions = -1 }\n"
	base := r.commit(configs{"kafka": old})
	r.commit(configs{"kafka": old + newTopic})
	ws := r.workspace()
	useSnapshot(t, ws, snapshotOf("a"))
	merged, _ := r.planMerge(snapshotOf("a"), journal.Cursor{Commit: base})
	for name, p := range map[string]*plans.Plan{"merge": merged.Plan, "review": Review(t.Context(), ws.Options, base).Plan} {
		if p.Errored || p.Outside != (plans.Outside{Drifted: 1, Errors: 1}) {
			t.Errorf("the %s: got %+v, %+v", name, p.Outside, p.Diagnostics)
		}
	}
}

func TestAMergeAndItsReviewReadWhatOnlyTheBaseDeclares(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	with := r.commit(configs{"kafka": prodBlock + "quota \"User:app\" { request_percentage = 5 }\nprincipal \"User:app\" {}"})
	without := r.commit(configs{"kafka": prodBlock})
	for base, want := range map[string]bool{with: true, without: false} {
		ws := r.workspace()
		useCluster(t, ws, snapshotOf())
		merged, _ := r.planMerge(snapshotOf(), journal.Cursor{Commit: base})
		for name, snap := range map[string]*state.Snapshot{"merge": merged.Snapshot, "review": Review(t.Context(), ws.Options, base).Snapshot} {
			if (snap.Access != nil) != want || (snap.Values[state.Quotas.Block] != nil) != want {
				t.Errorf("the %s has read %+v and %+v, want both: %t", name, snap.Access, snap.Values, want)
			}
		}
	}
}

func TestAMergeDoesNotRepeatARequestThatWasSentLongAgo(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	since := r.commit(configs{"kafka": prodBlock + `topic "a" {}`})
	head := r.commit(configs{"kafka": prodBlock + `topic "a" { config = { "segment.ms" = "1d" } }`})
	key := journal.OpenChange{Key: plans.TopicKey("a", plans.FieldConfig, "segment.ms"), Since: since, SinceDir: "kafka", Expected: []plans.OwnValue{plans.Absent}}
	for _, sent := range [][]journal.Sent{nil, {{At: time.Now().Add(-time.Hour)}}} {
		key.Sent = sent
		planned, m := r.planMerge(snapshotOf("a"), journal.Cursor{Commit: head, Open: []journal.OpenChange{key}})
		if len(m.Notes.With(merge.Conflict)) != len(sent) || planned.Plan.Empty() != (sent != nil) {
			t.Errorf("after %+v: got %+v, %+v", sent, m.Notes, planned.Plan.Changes)
		}
	}
}

func TestDriftThatWouldFailAPolicyIsNoErrorOutsideOfAMerge(t *testing.T) {
	ws := workspaceOf(t, teamsWithPolicy+`topic "a" { partitions = 9 }`)
	must(t, ws.loadValid())
	if p := driftPlan(ws.Loaded, snapshotOf("a")); p.Errored || len(p.Changes) != 1 {
		t.Errorf("got %+v, %+v, want no errors and len(Changes) = 1", p.Changes, p.Diagnostics)
	}
}

func TestWhatAMergeAdvisesForItsUnappliedChanges(t *testing.T) {
	const continues = "The next run continues with the pending changes: ballast apply -changed"
	key := plans.TopicKey("a", plans.FieldPartitions, "")
	for name, test := range map[string]struct {
		notes  merge.Notes
		result apply.Result
		want   string
	}{
		"all are applied":      {result: apply.Result{Finished: true}},
		"an earlier one waits": {merge.Notes{{Key: key, Label: merge.Pending}}, apply.Result{Finished: true}, ""},
		"its own waits":        {merge.Notes{{Key: key, Label: merge.Pending, Own: true}}, apply.Result{Finished: true}, continues},
		"its own conflicts":    {merge.Notes{{Key: key, Label: merge.Conflict, Own: true, Target: "topic.a"}}, apply.Result{Finished: true}, "overwrite it: ballast apply -target topic.a"},
		"the run has stopped":  {result: apply.Result{Exit: apply.ExitStopped}, want: continues},
	} {
		err := (&mergeRun{Notes: test.notes, ws: workspaceIn(t, ".")}).unappliedError(test.result)
		expectError(t, name, err, test.want)
		if err != nil && strings.Contains(diag.Text("", diag.RemediesOf(err)), continues) != (test.want == continues) {
			t.Errorf("%s: got %v, want only the advice %q", name, err, test.want)
		}
	}
}

// preemptedLog is a journal whose lock another command has asked for.
type preemptedLog struct{ journal.Log }

func (preemptedLog) OnPreempt(_ context.Context, stop func([]byte)) { stop([]byte(`{"verb":"pause"}`)) }

func TestAJobThatReadsSkippedCommitsGivesItsLockToAPause(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	applied := r.commit(configs{"kafka": prodBlock})
	r.commit(configs{"kafka": prodBlock + newTopic})
	r.commit(configs{"kafka": prodBlock})
	m := r.merge()
	m.cursor = journal.Cursor{Commit: applied, Dir: "kafka"}
	base, err := m.readBase(t.Context())
	must(t, err)
	_, err = readSkipped(t.Context(), m.history, journal.Open(preemptedLog{}, "id"), base)
	expectError(t, "the job", err, "has given its lock to pause")
}
