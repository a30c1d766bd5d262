package files

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnUnreadableTargetIsNotReportedAsMissing(t *testing.T) {
	link := filepath.Join(t.TempDir(), "prod")
	_, err := HCLFiles(link)
	require.ErrorContains(t, err, "not found")
	if err := os.Symlink(link, link); err != nil {
		t.Skip(err)
	}
	_, err = HCLFiles(link)
	require.ErrorContains(t, err, "Cannot read")
}

func TestAnUnreadableDirectoryIsNotReportedAsEmpty(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "prod")
	require.NoError(t, os.Mkdir(dir, 0))
	if _, err := os.ReadDir(dir); err == nil {
		t.Skip("this user can read every directory")
	}
	_, err := HCLFiles(dir)
	require.ErrorContains(t, err, "Cannot read")
}
