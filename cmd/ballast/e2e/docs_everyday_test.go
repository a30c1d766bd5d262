package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/test/slow"
)

var diffBlock = regexp.MustCompile("(?s)```diff\n(?:# kafka/(\\S+)\n)?(.*?)```")

// TestEverydayChanges merges each section of the guide as one pull request, after its review.
func TestEverydayChanges(t *testing.T) {
	slow.Test(t, "runs many jobs")
	page, err := os.ReadFile("../../../docs/guides/everyday.md")
	require.NoError(t, err)
	assert.LessOrEqual(t, len(strings.Fields(string(page))), 700)
	b := importTeams(t, func(*state.Snapshot) {})
	b.commit("")
	b.job(exitDone, "", "-since", "HEAD")
	reviewAndMerge := func(says string) {
		b.reviewOf(exitDone, says, "")
		assert.NotContains(t, b.job(exitDone, "Verified"), "Once all clusters", "no second pull request")
		b.ballast(exitDone, "No drift.", "drift")
	}
	reviewSays := map[string]string{
		"Add a topic":                "1 to create",
		"Add partitions":             "3 -> 6",
		"Keep records longer":        "7 days -> 30 days",
		"Keep records for less time": "deletes records older than 3 days",
		"Use your own topic":         `Write on topic "shop.orders"`,
		"Read another team's topic":  `Read on topic "pay.events"`,
		"Delete a topic":             "1 to delete",
	}
	file := ""
	for section := range strings.SplitSeq(string(page), "\n## ") {
		title, _, _ := strings.Cut(section, "\n")
		diffs := diffBlock.FindAllStringSubmatch(section, -1)
		for _, m := range diffs {
			if m[1] != "" {
				file = m[1]
			}
			b.patch(file, m[2])
		}
		if diffs != nil {
			require.Contains(t, reviewSays, title)
			reviewAndMerge(reviewSays[title])
			delete(reviewSays, title)
		}
	}
	assert.Empty(t, reviewSays)
	assert.Nil(t, b.box.Snapshot().Topic("shop.orders"))

	b.git("revert", "--no-commit", "HEAD")
	reviewAndMerge("1 to create")
	b.checkConfig("shop.orders", state.RetentionMs, "259200000")
}

// patch replaces the lines of a diff that begin with "-" by those that begin with "+", or appends the latter.
func (b *branch) patch(file, diff string) {
	lines := map[byte]string{}
	for line := range strings.Lines(diff) {
		lines[line[0]] += line[1:]
	}
	text, _ := os.ReadFile(filepath.Join(b.dir, file)) // The file can be new.
	if lines['-'] == "" {
		b.write(file, string(text)+lines['+'])
		return
	}
	require.Contains(b, string(text), lines['-'])
	b.write(file, strings.Replace(string(text), lines['-'], lines['+'], 1))
}
