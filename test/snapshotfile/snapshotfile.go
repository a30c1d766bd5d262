// Package snapshotfile reads and writes the snapshots of tests.
package snapshotfile

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"ballast/state"
)

// Read returns the snapshot in a file. It ends the test if the file is missing or invalid.
func Read(t testing.TB, path string) *state.Snapshot {
	t.Helper()
	snapshot, _, err := state.ReadFile(path)
	require.NoError(t, err)
	return snapshot
}

// Write replaces a file with a snapshot. It ends the test if that fails.
func Write(t testing.TB, path string, snapshot *state.Snapshot) {
	t.Helper()
	require.NoError(t, state.ReplaceFile(path, 0o644, func(w io.Writer) error { return state.Encode(w, snapshot) }))
}
