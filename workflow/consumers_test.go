package workflow

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config/diag"
	"ballast/planner/plans"
)

func TestAPredictionForConsumersShowsThatItsPlanHasErrors(t *testing.T) {
	for hcl, fails := range map[string]bool{`topic "a" {}`: false, `topic "a" { replication_factor = 2 }`: true} {
		t.Run(hcl, func(t *testing.T) {
			ws := workspaceOf(t, hcl)
			useCluster(t, ws, snapshotOf("a"))
			reporter := record(ws)
			p, _, err := planForConsumers(t.Context(), ws, "")
			require.NoError(t, err)
			require.Equal(t, fails, p.Errored)
			require.Equal(t, fails, reporter.shown != "")

			var text bytes.Buffer
			require.NoError(t, plans.Encode(&text, p))
			file := filepath.Join(t.TempDir(), "plan.json")
			require.NoError(t, os.WriteFile(file, text.Bytes(), 0o644))
			ws = workspaceIn(t, t.TempDir())
			useCluster(t, ws, snapshotOf("a"))
			reporter = record(ws)
			_, _, err = planForConsumers(t.Context(), ws, file)
			require.NoError(t, err)
			assert.Equal(t, fails, strings.Contains(reporter.shown, "the plan has errors"))
		})
	}
}

func TestConsumersNeedNoConfigurationOnlyIfTheFlagsNameTheCluster(t *testing.T) {
	ws := workspaceIn(t, t.TempDir())
	useCluster(t, ws, snapshotOf("a"))
	p, snap, err := planForConsumers(t.Context(), ws, "")
	require.NoError(t, err)
	assert.Nil(t, p)
	assert.NotNil(t, snap.Topic("a"))
	ws = workspaceIn(t, t.TempDir())
	reporter := record(ws)
	_, _, err = planForConsumers(t.Context(), ws, "")
	require.ErrorIs(t, err, diag.ErrShown, "without the flags")
	require.ErrorAs(t, err, new(*diag.Failure), "without the flags")
	assert.NotEmpty(t, reporter.shown, "without the flags")
}
