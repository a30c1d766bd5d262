package e2etest

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/jsonschema-go/jsonschema"
	"github.com/stretchr/testify/require"
)

// ReadDoc returns a file in the folder docs, such as "guides/access.md". It works from any folder of the module.
func ReadDoc(t *testing.T, name string) string {
	t.Helper()
	root, err := os.Getwd()
	require.NoError(t, err)
	for {
		if _, err := os.Stat(filepath.Join(root, "go.mod")); err == nil {
			break
		}
		require.NotEqual(t, root, filepath.Dir(root), "the test runs outside of the module")
		root = filepath.Dir(root)
	}
	text, err := os.ReadFile(filepath.Join(root, "docs", name))
	require.NoError(t, err)
	return string(text)
}

// FileOfTheGuideToCI returns the example that begins with the name of a file. It is in docs/ci.md, or in the guide that
// this page names for an open cluster.
func FileOfTheGuideToCI(t *testing.T, name string) string {
	guides := ReadDoc(t, "ci.md") + ReadDoc(t, "guides/turn-on-acls.md")
	return regexp.MustCompile("(?s)# kafka/" + name + "(.*?)```").FindStringSubmatch(guides)[1]
}

// Permission is a row of the table of permissions in docs/guides/connect.md.
type Permission struct {
	Command, Operation, Kind, Name string
}

func (p Permission) String() string {
	return fmt.Sprintf("%s on %s %s for %s", p.Operation, p.Kind, p.Name, p.Command)
}

// DocumentedPermissions returns the rows of that table.
func DocumentedPermissions(t *testing.T) (permissions []Permission) {
	row := regexp.MustCompile(`(?m)^\| (plan|apply|journal) \| (\w+) \| (topic|group|cluster)(?: (\S+))? \|`)
	for _, m := range row.FindAllStringSubmatch(ReadDoc(t, "guides/connect.md"), -1) {
		permissions = append(permissions, Permission{m[1], m[2], m[3], m[4]})
	}
	return permissions
}

var hclExample = regexp.MustCompile("(?s)```hcl\n(.*?)```")

// GuideBlock returns the example of the guide for access that contains a text.
func GuideBlock(t *testing.T, text string) string {
	examples := hclExample.FindAllStringSubmatch(ReadDoc(t, "guides/access.md"), -1)
	i := slices.IndexFunc(examples, func(m []string) bool { return strings.Contains(m[1], text) })
	require.GreaterOrEqual(t, i, 0, "the guide has no example with %s", text)
	return examples[i][1]
}

// SchemaOf returns the JSON schema of a kind of document, such as "plan".
func SchemaOf(t *testing.T, name string) *jsonschema.Resolved {
	t.Helper()
	var s jsonschema.Schema
	require.NoError(t, json.Unmarshal([]byte(ReadDoc(t, "schemas/"+name+".schema.json")), &s), name)
	resolved, err := s.Resolve(nil)
	require.NoError(t, err, name)
	return resolved
}

// CheckSchema checks that a document matches its schema.
func CheckSchema(t *testing.T, s *jsonschema.Resolved, what, document string) {
	t.Helper()
	var doc any
	err := json.Unmarshal([]byte(document), &doc)
	if err == nil {
		err = s.Validate(doc)
	}
	require.NoError(t, err, what)
}
