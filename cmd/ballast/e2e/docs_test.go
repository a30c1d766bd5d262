package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"
)

// pages returns the text of all Markdown pages, by file.
func pages(t *testing.T) map[string]string {
	t.Helper()
	texts := map[string]string{}
	for _, pattern := range []string{
		"../../../*.md", "../../../docs/*.md", "../../../docs/*/*.md", "../../../examples/*/*.md",
	} {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			texts[file] = string(text)
		}
	}
	return texts
}

func TestDocsUseFlagsThatExist(t *testing.T) {
	commandLine := regexp.MustCompile("(?:ballast |`)([a-z]+)( +-[^`\n|#&;]*)")
	flag := regexp.MustCompile(` -([a-z][a-z-]+)`)
	app := tested.NewApp()
	for file, text := range pages(t) {
		for _, line := range commandLine.FindAllStringSubmatch(text, -1) {
			command := app.Command(line[1])
			for _, name := range flag.FindAllStringSubmatch(line[2], -1) {
				if command != nil {
					assert.True(t, slices.ContainsFunc(command.Flags, func(f cli.Flag) bool {
						return slices.Contains(f.Names(), name[1])
					}), "%s: %s has no flag -%s", file, command.Name, name[1])
				}
			}
		}
	}
}

func TestDocsLinkToWhatExists(t *testing.T) {
	link := regexp.MustCompile(`\]\(([^):#]*)#?([^):]*)\)`)
	all := pages(t)
	for file, text := range all {
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			target := file
			if m[1] != "" {
				target = filepath.Join(filepath.Dir(file), m[1])
			}
			_, err := os.Stat(target)
			require.NoError(t, err, file)
			if m[2] != "" {
				assert.Contains(t, anchors(all[target]), m[2], file)
			}
		}
	}
}

// anchors returns the names that GitHub gives the headings of a page.
func anchors(page string) (names []string) {
	punctuation := regexp.MustCompile(`[^\w -]`)
	for _, heading := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(page, -1) {
		names = append(names, strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(heading[1]), ""), " ", "-"))
	}
	return names
}
