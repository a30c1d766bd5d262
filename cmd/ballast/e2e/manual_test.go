package e2e

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/test/slow"
)

// TestManual follows the tutorial, each guide, and each other page that has a console block.
func TestManual(t *testing.T) {
	t.Parallel()
	all := pages(t)
	require.Contains(t, all, "../../../docs/tutorial.md")
	for file, page := range all {
		name := strings.TrimPrefix(file, "../../../")
		isTutorial := name == "docs/tutorial.md"
		if !isTutorial && !strings.HasPrefix(name, "docs/guides/") && !regexp.MustCompile("(?m)^ *```console$").MatchString(page) {
			continue
		}
		t.Run(name, func(t *testing.T) {
			if !isTutorial {
				slow.Test(t, "runs many commands")
			}
			t.Parallel()
			assert.NoError(t, followPage(t, page))
		})
	}
}

func TestManualHasAShortPageForEverydayChanges(t *testing.T) {
	visible := regexp.MustCompile(`(?s)<!--.*?-->`).ReplaceAllString(read("../../../docs/guides/everyday.md"), "")
	assert.LessOrEqual(t, len(strings.Fields(visible)), 700)
}

func TestManualRunnerComparesOutput(t *testing.T) {
	const output = "12:00:01  Batch 1: moving 3 partitions\n\n  copies  600 MB at 2.5 MB/s, which takes\n  4m0s\nDone.\n"
	for shown, isRight := range map[string]bool{
		"09:30:00 Batch 1: moving 3 partitions\n…":             true,
		"… Batch 1: …\nDone.":                                  true,
		"…\ncopies 600 MB at 9 MB/s, which takes 7s\nDone.\n…": true,
		"…\ncopies 700 MB at …":                                false,
		"…\ncopies 600 MB at 8 MB/s…":                          false,
		"… takes 8s\nDone.":                                    false,
		"… Batch 2: …":                                         false,
		"… Batch 1: moving 3 partition\n…":                     false,
		"… Batch 1: moving 3 partitions":                       false,
		"Done.":                                                false,
		"…\none.":                                              false,
		"…\nDone.\nDone.":                                      false,
		"…\nDone.\n… Batch 1…":                                 false,
	} {
		c := shownCommand{output: shown, varying: []string{"9 MB/s", "7s"}}
		assert.Equal(t, isRight, c.shows(output), shown)
	}
}

func TestManualRunnerFindsMistakes(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ page, says string }{
		"wrong output":           {"1. Step\n   ```console\n   $ echo one\n   two\n   ```", "but the output is\none"},
		"wrong hidden output":    {"<!-- test:\n$ echo one\ntwo\n-->", "but the output is\none"},
		"a failure":              {"```console\n$ false\n```", "exits with 1, not 0"},
		"no failure":             {"```console\n$ true  # exits with 2\n```", "exits with 0, not 2"},
		"output without command": {"```console\none\n```", "before the first command"},
		"an untested block":      {"```text\none\n```", "cannot be tested"},
		"a second skipped block": {"<!-- test: skip needs TLS -->\n```sh\n```\n```sh\n```", "line 4: "},
		"skip without a reason":  {"<!-- test: skip -->", "unknown instruction"},
		"a misspelt comment":     {"<!-- tset: ctrl-c -->", "a comment must be"},
		"an open block":          {"```console\n$ true", "does not end"},
		"a missing result":       {"```hcl\n# a.hcl\nunmanaged {}\n```\n```hcl\nbalance {}\n```", "no file has"},
		"a diff without a match": {"```diff\n# a.hcl\n-one\n```", "a.hcl does not have"},
		"an untried diff":        {"```diff\n# a.hcl\n+one\n```\n## Next", "no command has tried"},
		"an early end":           {"<!-- test: background two -->\n```console\n$ echo one\n```", "ended before"},
		"no block for a cluster": {"<!-- test: scene setup -->\n<!-- test: cluster prod.json -->", "has no block"},
	} {
		t.Run(name, func(t *testing.T) { assert.ErrorContains(t, followPage(t, test.page), test.says) })
	}
}

func TestManualRunnerGivesCommandsNoAddress(t *testing.T) {
	t.Parallel()
	const (
		scene  = "<!-- test: scene topics -->\n<!-- test: cluster prod.json -->\n"
		status = "```console\n$ ballast status prod\n```"
	)
	t.Run("the directory has the address", func(t *testing.T) {
		assert.NoError(t, followPage(t, scene+status))
	})
	t.Run("a command omits the directory", func(t *testing.T) {
		assert.ErrorContains(t, followPage(t, scene+"```console\n$ ballast status\n```"), "exits with 1, not 0")
	})
	t.Run("an example overwrites the address", func(t *testing.T) {
		const example = "```hcl\n# prod/cluster.hcl\ncluster \"prod\" {}\n```\n"
		assert.ErrorContains(t, followPage(t, scene+example+status), "exits with 1, not 0")
	})
}
