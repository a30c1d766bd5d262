package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
	"ballast/test/snapshotfile"
)

// The import of 200 live topics is formatted, and its plan has no changes.
func TestAnImportHasNoChanges(t *testing.T) {
	slow.Test(t, "runs many commands")
	t.Parallel()
	for _, racks := range []int{3, 0} {
		box := startChecked(t, sandbox.Options{Snapshot: e2etest.IrregularCluster(9, racks, 12), Speed: 1000})
		e2etest.ImportsToNoChanges(t, ballast, box.Bootstrap())
		e2etest.ImportsToNoChanges(t, ballast, box.Bootstrap(), "-separator", ".")
	}
}

func TestImportTakesTopicsOfApplicationsOnlyWithInternal(t *testing.T) {
	file := snapshotOfSingleReplicas(t, "orders", "_schemas")
	for internal, want := range map[string]string{
		"-internal=false": "Imported 1 topic", "-internal": "Imported 2 topics",
	} {
		t.Run(internal, func(t *testing.T) {
			code, _, errOut := ballast("import", "-snapshot", file, internal, t.TempDir())
			assert.Equal(t, exitDone, code)
			assert.Contains(t, errOut, want)
		})
	}
}

func TestImportDoesNotPromiseAnEmptyPlanIfSomethingDiffers(t *testing.T) {
	dir := t.TempDir()
	const missing = `
		topic "missing" {
			partitions = 1
			replication_factor = 1
		}
	`
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(missing), 0o644))
	code, _, errOut := ballast("import", "-snapshot", snapshotOfSingleReplicas(t, "orders"), dir)
	assert.Equal(t, exitDone, code)
	assert.Contains(t, errOut, "which shows the remaining differences")
}

// snapshotOfSingleReplicas writes a snapshot of three brokers and returns its path. Each topic has
// one replica, on broker 1.
func snapshotOfSingleReplicas(t *testing.T, topics ...string) string {
	t.Helper()
	s := sandbox.Empty(3, 3)
	s.ClusterID, s.TakenAt = "lab-0000000000000000A", time.Now()
	for _, name := range slices.Sorted(slices.Values(topics)) {
		s.Topics = append(s.Topics, given.WithDefaults(given.Topic(name, given.On(1)), state.MinISRConfig, "1"))
	}
	file := filepath.Join(t.TempDir(), "snapshot.json")
	snapshotfile.Write(t, file, s)
	return file
}
