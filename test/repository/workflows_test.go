package repository

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ballast/planner/plans"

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

func TestGitLabAcceptsEveryPrintedTarget(t *testing.T) {
	target := plans.Address(`principal.User:CN=a b,O="$é*"`).Target()
	ofTargets := regexp.MustCompile(`(?s)\btargets:.*?regex: '?(\^.*?\]\*\$)`)
	for _, file := range []string{"../../.gitlab/ballast.yml", "../../examples/one-file/gitlab.yml"} {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		assert.Regexp(t, ofTargets.FindStringSubmatch(string(text))[1], target, file)
	}
}
