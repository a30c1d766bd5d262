package realkafka

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMavenFillsAnEmptyCache(t *testing.T) {
	Require(t)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	dir, err := Jars(t.Context(), DefaultVersion)
	require.NoError(t, err)
	require.FileExists(t, filepath.Join(dir, "kafka-tools-"+DefaultVersion+".jar"))
	left, err := filepath.Glob(filepath.Join(filepath.Dir(dir), "*.tmp*"))
	require.NoError(t, err)
	require.Empty(t, left, "half-filled directories are left")
}
