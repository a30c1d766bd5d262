package workflow

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
		t.Run(label, func(t *testing.T) {
			ws, snap := workspaceOf(t, prodBlock+devBlock), snapshotOf()
			ws.Options.Config.Cluster, snap.ClusterName = "prod", label
			_, err := rehearse(t, ws, snap, ApplyRequest{})
			assert.Equal(t, fails, err != nil, "%v", err)
		})
	}
}

func TestARehearsalPlansWithTheRatesOfItsSnapshot(t *testing.T) {
	snap := snapshotOf("a")
	snap.Topics[0].Partitions[0].WriteRate = state.KnownRate(1e6)
	planned, err := rehearse(t, workspaceOf(t, prodBlock), snap, ApplyRequest{})
	require.NoError(t, err)
	assert.Equal(t, state.KnownRate(1e6), planned.Snapshot.Topics[0].Partitions[0].WriteRate)
}

func TestARehearsalSaysWhichSpeedsItAssumes(t *testing.T) {
	for want, request := range map[string]ApplyRequest{
		"(set with -link).\nIt runs as fast as possible.":           {},
		"links of 5.0 MB/s.\nIt runs 2 times as fast as real time.": {Link: 5e6, Speed: 2},
	} {
		t.Run(want, func(t *testing.T) {
			ws := workspaceOf(t, prodBlock)
			reporter := record(ws)
			_, err := rehearse(t, ws, snapshotOf(), request)
			require.NoError(t, err)
			assert.Contains(t, reporter.shown, want)
		})
	}
}
