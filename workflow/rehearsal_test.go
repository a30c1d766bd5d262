package workflow

import (
	"context"
	"testing"

	"ballast/apply"
	"ballast/state"
	"ballast/workflow/merge"
)

func executeNothing(context.Context, apply.Options) (apply.Result, error) { return apply.Result{}, nil }

// rehearse starts a rehearsal from a snapshot, and plans the configuration of the workspace.
func rehearse(t *testing.T, ws *workspace, snap *state.Snapshot, request ApplyRequest) (planned Planned, err error) {
	t.Helper()
	useSnapshot(t, ws, snap)
	ws.Options.Sandbox, ws.Options.Snapshot = ws.Options.Snapshot, ""
	request.Execute = executeNothing
	request.Show = func(shown Planned, _ merge.Notes) error {
		planned = shown
		return nil
	}
	_, err = Apply(t.Context(), ws.Options, request)
	return planned, err
}

func TestARehearsalRefusesTheSnapshotOfAnotherLabel(t *testing.T) {
	for label, fails := range map[string]bool{"prod": false, "dev": true} {
		ws, snap := workspaceOf(t, prodBlock+devBlock), snapshotOf()
		ws.Options.Config.Cluster, snap.ClusterName = "prod", label
		if _, err := rehearse(t, ws, snap, ApplyRequest{}); (err != nil) != fails {
			t.Errorf("of %s: got %v, want an error: %t", label, err, fails)
		}
	}
}

func TestARehearsalPlansWithTheRatesOfItsSnapshot(t *testing.T) {
	snap := snapshotOf("a")
	snap.Topics[0].Partitions[0].WriteRate = state.KnownRate(1e6)
	planned, err := rehearse(t, workspaceOf(t, prodBlock), snap, ApplyRequest{})
	must(t, err)
	if got := planned.Snapshot.Topics[0].Partitions[0].WriteRate; got != state.KnownRate(1e6) {
		t.Errorf("got %+v, want %v", got, state.KnownRate(1e6))
	}
}

func TestARehearsalSaysWhichSpeedsItAssumes(t *testing.T) {
	for want, request := range map[string]ApplyRequest{
		"(set with -link).\nIt runs as fast as possible.":           {},
		"links of 5.0 MB/s.\nIt runs 2 times as fast as real time.": {Link: 5e6, Speed: 2},
	} {
		ws := workspaceOf(t, prodBlock)
		reporter := record(ws)
		_, err := rehearse(t, ws, snapshotOf(), request)
		must(t, err)
		expectText(t, "the notice", reporter.shown, want)
	}
}
