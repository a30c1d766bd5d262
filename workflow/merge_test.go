package workflow

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
	planned, m := planMerge(r.Context(), ws,
		mergeOptions{Lock: func(ctx context.Context, _ string) (*journal.State, error) {
			require.NoError(r.T, ws.Journal.Lock(ctx, Holder("apply")))
			require.NoError(r.T, ws.saveCursor(ctx, "prod", cursor))
			return ws.Journal.Read(ctx)
		}})
	require.False(r, planned.Plan.Errored, "%+v", planned.Plan.Diagnostics)
	return planned, m
}

func TestAMergeRecordsTheFirstCommitOfItsRepositoryOnce(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	first, head := r.commit(nil), r.commit(configs{"kafka": prodBlock})
	for recorded, want := range map[string]string{"": first, head: head} {
		_, m := r.planMerge(snapshotOf(), journal.Cursor{Commit: head, FirstCommit: recorded})
		require.NoError(t, m.saveCursor(t.Context()))
		c, err := m.ws.readCursor(t.Context())
		require.NoError(t, err, "after %q", recorded)
		assert.Equal(t, want, c.FirstCommit, "after %q", recorded)
	}
}

func TestAMergeReadsWhatOnlyItsPendingChangesNeed(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	since := r.commit(configs{"kafka": prodBlock + `quota "User:app" { request_percentage = 5 }`})
	head := r.commit(configs{"kafka": prodBlock})
	removal := journal.OpenChange{
		Key:      plans.ValueKey(state.Entity{Block: state.Quotas.Block, Name: "User:app"}, "request_percentage"),
		Since:    since,
		SinceDir: "kafka",
	}
	for _, pending := range [][]journal.OpenChange{nil, {removal}} {
		planned, _ := r.planMerge(snapshotOf(), journal.Cursor{Commit: head, Open: pending})
		snap, want := planned.Snapshot, pending != nil
		assert.Equal(t, want, snap.Access != nil, "with %d pending changes: %+v", len(pending), snap.Access)
		assert.Equal(t, want, snap.Values[state.Quotas.Block] != nil, "with %d pending changes: %+v",
			len(pending), snap.Values)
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
			assert.Equal(t, want, planned.Snapshot.Topics[0].Partitions[0].WriteRate.Known,
				"the %s, with a changed balance: %v", name, want)
		}
	}
}

func TestAMergeAndItsReviewCountWhatTheyLeaveAlone(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	const old = prodBlock + `
		topic "a" { partitions = 2 }
		topic "b" { partitions = -1 }
	`
	base := r.commit(configs{"kafka": old})
	r.commit(configs{"kafka": old + newTopic})
	ws := r.workspace()
	useSnapshot(t, ws, snapshotOf("a"))
	merged, _ := r.planMerge(snapshotOf("a"), journal.Cursor{Commit: base})
	for name, p := range map[string]*plans.Plan{
		"merge": merged.Plan, "review": Review(t.Context(), ws.Options, base).Plan,
	} {
		t.Run(name, func(t *testing.T) {
			require.False(t, p.Errored, "%+v", p.Diagnostics)
			assert.Equal(t, plans.OutsideScope{Drifted: 1, Errors: 1}, p.OutsideScope)
		})
	}
}

func TestAMergeAndItsReviewReadWhatOnlyTheBaseDeclares(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	with := r.commit(configs{"kafka": prodBlock + `
		quota "User:app" { request_percentage = 5 }
		principal "User:app" {}`})
	without := r.commit(configs{"kafka": prodBlock})
	for base, want := range map[string]bool{with: true, without: false} {
		ws := r.workspace()
		useCluster(t, ws, snapshotOf())
		merged, _ := r.planMerge(snapshotOf(), journal.Cursor{Commit: base})
		for name, snap := range map[string]*state.Snapshot{
			"merge": merged.Snapshot, "review": Review(t.Context(), ws.Options, base).Snapshot,
		} {
			assert.Equal(t, want, snap.Access != nil, name)
			assert.Equal(t, want, snap.Values[state.Quotas.Block] != nil, name)
		}
	}
}

func TestAMergeDoesNotRepeatARequestThatWasSentLongAgo(t *testing.T) {
	t.Parallel()
	r := newRepository(t)
	since := r.commit(configs{"kafka": prodBlock + `topic "a" {}`})
	head := r.commit(configs{"kafka": prodBlock + `topic "a" { config = { "segment.ms" = "1d" } }`})
	key := journal.OpenChange{
		Key:      plans.TopicKey("a", plans.FieldConfig, "segment.ms"),
		Since:    since,
		SinceDir: "kafka",
		Expected: []plans.ExplicitValue{plans.Absent},
	}
	for _, sent := range [][]journal.Sent{nil, {{At: time.Now().Add(-time.Hour)}}} {
		key.Sent = sent
		planned, m := r.planMerge(snapshotOf("a"), journal.Cursor{Commit: head, Open: []journal.OpenChange{key}})
		assert.Len(t, m.Notes.With(merge.Conflict), len(sent), "after %+v", sent)
		assert.Equal(t, sent != nil, planned.Plan.Empty(), "after %+v", sent)
	}
}

func TestDriftThatWouldFailAPolicyIsNoErrorOutsideOfAMerge(t *testing.T) {
	ws := workspaceOf(t, teamsWithPolicy+`topic "a" { partitions = 9 }`)
	require.NoError(t, ws.loadValid())
	p := driftPlan(ws.Loaded, snapshotOf("a"))
	require.False(t, p.Errored, "%+v", p.Diagnostics)
	assert.Len(t, p.Changes, 1)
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
		"its own waits": {
			merge.Notes{{Key: key, Label: merge.Pending, Own: true}},
			apply.Result{Finished: true},
			continues,
		},
		"its own conflicts": {
			merge.Notes{{Key: key, Label: merge.Conflict, Own: true, Target: "topic.a"}},
			apply.Result{Finished: true},
			"overwrite it: ballast apply -target topic.a",
		},
		"the run has stopped": {result: apply.Result{Exit: apply.ExitStopped}, want: continues},
	} {
		t.Run(name, func(t *testing.T) {
			err := (&mergeRun{Notes: test.notes, ws: workspaceIn(t, ".")}).unappliedError(test.result)
			expectRefusal(t, err, test.want)
			if err != nil {
				assert.Equal(t, test.want == continues, strings.Contains(diag.Text("", diag.RemediesOf(err)), continues), "%v", err)
			}
		})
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
	require.NoError(t, err)
	_, err = readSkipped(t.Context(), m.history, journal.Open(preemptedLog{}, "id"), base)
	expectRefusal(t, err, "has given its lock to pause")
}
