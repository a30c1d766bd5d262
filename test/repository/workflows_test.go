package repository

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestTheOneFileWorkflowsAreShort(t *testing.T) {
	const maxLines, maxColumns = 54, 120
	for _, file := range []string{"github.yml", "gitlab.yml"} {
		t.Run(file, func(t *testing.T) {
			text, err := os.ReadFile("../../examples/one-file/" + file)
			require.NoError(t, err)
			lines := strings.Split(strings.TrimSpace(string(text)), "\n")
			assert.LessOrEqual(t, len(lines), maxLines)
			assert.Negative(t, slices.IndexFunc(lines, func(line string) bool { return len(line) > maxColumns }))
		})
	}
}

func TestTheAlertsFire(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("promtool is not installed")
	}
	out, err := exec.Command("promtool", "test", "rules",
		"../../examples/repository/monitoring/alerts_test.yml").CombinedOutput()
	require.NoError(t, err, "%s", out)
}
