package repository

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

func TestTheOneFileWorkflowsAreShort(t *testing.T) {
	const maxLines, maxColumns = 48, 120
	for _, file := range []string{"github.yml", "gitlab.yml"} {
		text, err := os.ReadFile("../../examples/one-file/" + file)
		if err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(strings.TrimSpace(string(text)), "\n")
		if len(lines) > maxLines {
			t.Errorf("%s has %d lines, want at most %d", file, len(lines), maxLines)
		}
		if i := slices.IndexFunc(lines, func(line string) bool { return len(line) > maxColumns }); i >= 0 {
			t.Errorf("%s has a line of over %d columns:\n%s", file, maxColumns, lines[i])
		}
	}
}

func TestTheAlertsFire(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is not installed")
	}
	if out, err := exec.Command("promtool", "test", "rules", "../../examples/repository/monitoring/alerts_test.yml").CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}
