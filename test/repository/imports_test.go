package repository

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// layers lists the top folders. Outside of tests, a package imports only from its own folder and from later
// ones. docs/architecture.md has a diagram.
var layers = []string{
	"test", "cmd", "docs", "workflow", "calculators", "apply", "planner", "config", "state", "internal",
}

// onlyImports restricts the packages that must know less than their layer allows. The checker must not share
// the product's rules, and the solvers must not depend on the language or on the plan document.
var onlyImports = map[string]string{
	"test/checker":      "state state/sandbox",
	"planner/placement": "planner/logdirs planner/schedule state",
	"planner/logdirs":   "state",
	"planner/schedule":  "planner/logdirs state",
	"state/sandbox":     "state",
}

// libraries maps a library to the only packages that are allowed to import it. A package name that ends in a
// slash stands for all packages below it.
var libraries = map[string]string{
	"github.com/segmentio/kafka-go": "state/kafka state/kafka/connection",
	"github.com/twmb/franz-go":      "state/kafka state/kafka/connection state/sandbox test/realkafka test/checker",
	"github.com/hashicorp/hcl/v2":   "config config/ workflow/importer",
	"github.com/zclconf/go-cty":     "config config/ workflow/importer",
	"github.com/urfave/cli/v2":      "cmd/ballast/internal/command",
	"ballast/state/kafka":           "state/ workflow test/",
	"ballast/state/sandbox":         "cmd/ballast/internal/command workflow test/",
	"flag":                          "cmd/ballast/internal/command test/property",
}

func TestImports(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("go", "list", "-f", "{{.ImportPath}} {{join .Imports \" \"}}", "ballast/...").Output()
	require.NoError(t, err)
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		from := strings.TrimPrefix(fields[0], "ballast/")
		if strings.HasPrefix(from, "cmd/ballast/e2e/internal/") {
			from = "test/" + from // Only tests import these packages.
		}
		assert.GreaterOrEqual(t, layer(from), 0, "package %s is in none of the folders %v", from, layers)
		for _, imported := range fields[1:] {
			assert.Empty(t, importProblem(from, imported), "%s imports %s", from, imported)
		}
	}
}

// importProblem says why a package must not import another one, or returns "".
func importProblem(from, imported string) string {
	if to, isOurs := strings.CutPrefix(imported, "ballast/"); isOurs && !strings.HasPrefix(to, "internal/") {
		if layer(to) < layer(from) {
			return "imports go only in this direction: " + strings.Join(layers, " > ")
		}
		if allowed, isRestricted := onlyImports[from]; isRestricted && !slices.Contains(strings.Fields(allowed), to) {
			return "it can only import " + allowed
		}
	}
	if imported == "github.com/twmb/franz-go/pkg/kerr" {
		return "" // It only names Kafka's errors.
	}
	isUser := func(user string) bool {
		return user == from || (strings.HasSuffix(user, "/") && strings.HasPrefix(from, user))
	}
	for library, users := range libraries {
		if strings.HasPrefix(imported+"/", library+"/") && !slices.ContainsFunc(strings.Fields(users), isUser) {
			return "only these packages can: " + users
		}
	}
	isPure := strings.HasPrefix(from, "planner") || from == "workflow/merge"
	if isPure && slices.Contains([]string{"os", "net", "math/rand", "math/rand/v2"}, imported) {
		return "it must work without files, network and randomness"
	}
	return ""
}

// layer returns the position of a package's top folder in layers, or -1.
func layer(name string) int {
	top, _, _ := strings.Cut(name, "/")
	return slices.Index(layers, top)
}

// Every path in docs/architecture.md must exist, and every function or type must be in the file named with
// it.
func TestArchitectureIsTrue(t *testing.T) {
	doc, err := os.ReadFile("../../docs/architecture.md")
	require.NoError(t, err)
	name := regexp.MustCompile("`([A-Za-z]+)` in `([a-z_/]+\\.go)`")
	for _, m := range name.FindAllStringSubmatch(string(doc), -1) {
		text, _ := os.ReadFile(filepath.Join("../..", m[2]))
		assert.Contains(t, string(text), m[1], m[2])
	}
	path := regexp.MustCompile("`((?:apply|calculators|cmd|config|docs|internal|planner|state|test|workflow)/[a-z_/.]+)`")
	for _, m := range path.FindAllStringSubmatch(string(doc), -1) {
		_, err := os.Stat(filepath.Join("../..", m[1]))
		require.NoError(t, err)
	}
}
