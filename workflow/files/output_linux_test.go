package files

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestARewrittenFileKeepsGroupWrite(t *testing.T) {
	defer syscall.Umask(syscall.Umask(0o022))
	file := filepath.Join(t.TempDir(), "main.hcl")
	require.NoError(t, Create(file, nil))
	require.NoError(t, os.Chmod(file, 0o664))
	require.NoError(t, Rewrite(file, []byte("\n")))
	info, err := os.Stat(file)
	require.NoError(t, err)
	assert.Equal(t, os.FileMode(0o664), info.Mode())
}

func TestAFileThatDoesNotFitIsNotCreated(t *testing.T) {
	const space = 1 << 20
	file := filepath.Join(t.TempDir(), "main.hcl")
	var usual syscall.Rlimit
	require.NoError(t, syscall.Getrlimit(syscall.RLIMIT_FSIZE, &usual))
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &syscall.Rlimit{Cur: space, Max: usual.Max}))
	err := Create(file, make([]byte, 2*space))
	require.NoError(t, syscall.Setrlimit(syscall.RLIMIT_FSIZE, &usual))
	require.Error(t, err)
	assert.NoFileExists(t, file)
}
