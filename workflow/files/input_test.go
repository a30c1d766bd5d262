package files

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAnUnreadableTargetIsNotReportedAsMissing(t *testing.T) {
	link := filepath.Join(t.TempDir(), "prod")
	if _, err := HCLFiles(link); err == nil || !strings.Contains(err.Error(), "not found") {
		t.Errorf("a missing target gives the error %v, want \"not found\"", err)
	}
	if err := os.Symlink(link, link); err != nil {
		t.Skip(err)
	}
	if _, err := HCLFiles(link); err == nil || !strings.Contains(err.Error(), "Cannot read") {
		t.Errorf("a link to itself gives the error %v, want \"Cannot read\"", err)
	}
}

func TestAnUnreadableDirectoryIsNotReportedAsEmpty(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "prod")
	if err := os.Mkdir(dir, 0); err != nil {
		t.Fatal(err)
	}
	if _, err := os.ReadDir(dir); err == nil {
		t.Skip("this user can read every directory")
	}
	if _, err := HCLFiles(dir); err == nil || !strings.Contains(err.Error(), "Cannot read") {
		t.Errorf("an unreadable directory gives the error %v, want \"Cannot read\"", err)
	}
}
