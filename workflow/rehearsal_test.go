package workflow

import (
	"context"
	"testing"

	"ballast/apply"
	"ballast/state"
	"ballast/state/sandbox"
)

// rehearse starts a rehearsal from a snapshot, and plans the configuration of the workspace.
func rehearse(t *testing.T, ws *Workspace, snap *state.Snapshot, request ApplyRequest) (*Apply, Planned) {
	t.Helper()
	useSnapshot(t, ws, snap)
	ws.Options.Sandbox, ws.Options.Snapshot = ws.Options.Snapshot, ""
	request.StartCluster = sandbox.Start
	request.Execute = func(context.Context, apply.Options) (apply.Result, error) { return apply.Result{}, nil }
	r := NewApply(ws, request)
	t.Cleanup(r.Close)
	must(t, r.StartRehearsal())
	planned := Plan(t.Context(), ws)
	r.UseNewPlan(planned.Plan)
	return r, planned
}

func TestARehearsalRefusesTheSnapshotOfAnotherLabel(t *testing.T) {
	for label, fails := range map[string]bool{"prod": false, "dev": true} {
		ws, snap := workspaceOf(t, prodBlock+devBlock), snapshotOf()
		ws.Options.Config.Cluster, snap.ClusterName = "prod", label
		if _, planned := rehearse(t, ws, snap, ApplyRequest{}); planned.Plan.Errored != fails {
			t.Errorf("of %s: got %+v", label, planned.Plan.Diagnostics)
		}
	}
}

func TestARehearsalPlansWithTheRatesOfItsSnapshot(t *testing.T) {
	snap := snapshotOf("a")
	snap.Topics[0].Partitions[0].WriteRate = state.KnownRate(1e6)
	_, planned := rehearse(t, workspaceOf(t, prodBlock), snap, ApplyRequest{})
	if got := planned.Snapshot.Topics[0].Partitions[0].WriteRate; got != state.KnownRate(1e6) {
		t.Errorf("got %+v", got)
	}
}

func TestARehearsalSaysWhichSpeedsItAssumes(t *testing.T) {
	for want, request := range map[string]ApplyRequest{
		"(set with -link).\nIt runs as fast as possible.":           {},
		"links of 5.0 MB/s.\nIt runs 2 times as fast as real time.": {Link: 5e6, Speed: 2},
	} {
		ws := workspaceOf(t, prodBlock)
		view := record(ws)
		r, _ := rehearse(t, ws, snapshotOf(), request)
		_, err := r.Run(t.Context(), apply.Options{})
		must(t, err)
		expectText(t, "the notice", view.shown, want)
	}
}
