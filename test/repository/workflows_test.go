package repository

import (
	"os"
	"os/exec"
	"path/filepath"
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

func gitHubWorkflows(t *testing.T) map[string]string {
	files, _ := filepath.Glob("../../examples/repository/.github/workflows/*.yml")
	require.NotEmpty(t, files)
	texts := map[string]string{}
	for _, file := range append(files, "../../examples/one-file/github.yml", "../../action.yml") {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		texts[filepath.Base(file)] = string(text)
	}
	return texts
}

// GitHub Enterprise Server and Gitea can refuse anchors.
func TestNoGitHubWorkflowHasAnchors(t *testing.T) {
	for name, text := range gitHubWorkflows(t) {
		assert.NotRegexp(t, `(?m)(:|^ *-) [&*]\w`, text, name)
	}
}

// After an edit, two jobs report the same required check. GitHub can count the cancelled one.
func TestNoReviewIsCancelled(t *testing.T) {
	assert.NotContains(t, gitHubWorkflows(t)["review.yml"], "cancel-in-progress")
}

func TestAReleaseJoinsItsImagesAndIsNotDenied(t *testing.T) {
	read := func(file string) string {
		text, err := os.ReadFile("../../" + file)
		require.NoError(t, err)
		return string(text)
	}
	for _, flags := range regexp.MustCompile(`build_flag_templates:.*`).FindAllString(read(".goreleaser.yaml"), -1) {
		assert.Contains(t, flags, "--provenance=false")
	}
	removal := regexp.MustCompile(`.*has no release.*`).FindString(read(".github/prepare-release.sh"))
	documents, _ := filepath.Glob("../../*.md")
	for _, file := range documents {
		if name := filepath.Base(file); strings.Contains(read(name), "has no release") {
			assert.Contains(t, removal, name)
		}
	}
}
