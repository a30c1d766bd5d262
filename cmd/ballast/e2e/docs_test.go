package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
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

// iamPolicies returns what each policy in the guide to MSK allows, such as "ReadData on topic ballast-journal".
func iamPolicies(t *testing.T) (policies [][]string) {
	t.Helper()
	arn := regexp.MustCompile(`^arn:aws:kafka:REGION:ACCOUNT:(cluster|topic|group)/NAME/UUID/?(.*)$`)
	blocks := regexp.MustCompile("(?s)```json\n(.*?)```")
	for _, block := range blocks.FindAllStringSubmatch(read("../../../docs/guides/msk.md"), -1) {
		var policy struct {
			Statement []struct {
				Action   []string
				Resource string
			}
		}
		require.NoError(t, json.Unmarshal([]byte(block[1]), &policy))
		var allowed []string
		for _, s := range policy.Statement {
			resource := arn.FindStringSubmatch(s.Resource)
			require.NotNil(t, resource, s.Resource)
			for _, action := range s.Action {
				allowed = append(allowed, strings.TrimPrefix(action, "kafka-cluster:")+" on "+resource[1]+" "+resource[2])
			}
		}
		policies = append(policies, allowed)
	}
	return policies
}

func TestDocsAllowEachPermissionInAnIAMPolicy(t *testing.T) {
	policies := iamPolicies(t)
	require.Len(t, policies, 2)
	reader, writer := policies[0], slices.Concat(policies...)
	permissions := e2etest.DocumentedPermissions(t)
	require.NotEmpty(t, permissions)
	for _, row := range permissions {
		permission := state.Permission{Operation: state.Operation(row.Operation)}
		switch row.Kind {
		case "topic":
			permission.Topic = row.Name
		case "group":
			permission.Group = row.Name
		}
		allowed := writer
		if row.Command == "plan" || row.Operation == "Read" && row.Kind == "topic" {
			allowed = reader
		}
		advice := permission.GrantCommand(state.IAMIdentity)
		actions := regexp.MustCompile(`kafka-cluster:(\w+)`).FindAllStringSubmatch(advice, -1)
		require.NotEmpty(t, actions, advice)
		for _, action := range actions {
			onKind := action[1] + " on " + row.Kind + " "
			assert.True(t, slices.Contains(allowed, onKind+row.Name) || slices.Contains(allowed, onKind+"*"),
				"no policy has %s for %s", action[1], row)
		}
	}
}
