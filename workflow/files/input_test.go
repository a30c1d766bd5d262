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
