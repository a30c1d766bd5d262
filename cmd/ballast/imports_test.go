package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// layers maps each package of the module to the packages that it is allowed to import. docs/architecture.md
// has a diagram of the layers.
var layers = map[string]string{
	"cmd/ballast":                 "cmd/ballast/internal workflow internal/files report calculators config config/importer config/hclfile config/habits plans planner apply apply/event apply/journal apply/temporary state state/sandbox",
	"cmd/ballast/internal":        "cmd/ballast/internal report calculators config findings plans planner planner/schedule apply apply/event apply/journal apply/temporary state merge",
	"workflow":                    "report config/importer internal/files apply apply/event apply/journal apply/temporary config findings planner plans state state/kafka state/kafka/connection state/kafka/credentials state/sandbox merge merge/git",
	"report":                      "apply/journal apply/temporary apply/throttle config findings plans state",
	"calculators":                 "calculators config config/hclfile plans planner planner/placement state",
	"internal/files":              "config/hclfile plans state",
	"internal/benchmarks":         "",
	"config":                      "config/hclfile config/internal config/habits state",
	"config/importer":             "internal/files findings planner plans config config/hclfile config/internal state",
	"planner":                     "findings plans planner/logdirs planner/placement planner/schedule config state",
	"findings":                    "plans planner/placement planner/schedule config state",
	"plans":                       "planner/schedule config state",
	"internal/phrase":             "",
	"planner/placement":           "state",
	"planner/logdirs":             "state",
	"planner/schedule":            "state",
	"apply":                       "apply/kinds apply/moves apply/settings apply/disks apply/health apply/step apply/session apply/event apply/journal apply/temporary apply/throttle config plans state report",
	"apply/kinds":                 "apply/settings apply/disks apply/health apply/step apply/session apply/event apply/journal apply/temporary config plans state",
	"apply/moves":                 "apply/delay apply/throttle apply/settings apply/disks apply/health apply/step apply/session apply/event apply/journal apply/temporary config plans planner/schedule state",
	"apply/internal/fixture":      "apply/settings apply/disks apply/health apply/step apply/session apply/event apply/journal apply/temporary config plans state",
	"apply/settings":              "apply/health apply/step apply/session apply/event apply/journal apply/temporary config plans state",
	"apply/disks":                 "apply/step apply/session apply/event apply/journal plans state",
	"apply/health":                "apply/step apply/session apply/event apply/journal apply/temporary config plans state",
	"apply/step":                  "apply/session apply/event apply/journal apply/temporary config plans state",
	"apply/session":               "apply/delay apply/event apply/journal apply/temporary config plans state",
	"apply/event":                 "apply/throttle plans state",
	"internal/wildcard":           "",
	"internal/lists":              "",
	"merge":                       "apply/journal config findings plans state",
	"merge/git":                   "merge config config/hclfile",
	"apply/journal":               "apply/temporary apply/throttle plans state",
	"apply/throttle":              "apply/delay apply/temporary planner/schedule state",
	"apply/delay":                 "state",
	"apply/temporary":             "state",
	"state":                       "",
	"state/kafka":                 "state/kafka/connection state",
	"state/kafka/credentials":     "state/kafka state/kafka/connection",
	"state/kafka/connection":      "state",
	"state/sandbox":               "state",
	"internal/checker":            "state state/sandbox",
	"internal/checker/harness":    "internal/checker apply apply/event plans state",
	"internal/busytest":           "",
	"internal/runtests":           "",
	"internal/wait":               "",
	"state/clustertest":           "state",
	"state/clustertest/realkafka": "state",

	// The following sub-packages of config do not import config itself.
	"config/hclfile":       "config/internal",
	"config/internal":      "state",
	"config/habits":        "",
	"config/topicconfig":   "state",
	"config/specialtopics": "",
	"config/units":         "",
	"config/diag":          "",
}

// everywhere lists the packages that all others may import.
const everywhere = "internal/phrase internal/lists internal/wildcard config/diag config/units config/topicconfig config/specialtopics"

// libraries maps a library to the only packages that are allowed to import it. A package name that ends in a
// slash stands for all packages below it.
var libraries = map[string]string{
	"github.com/segmentio/kafka-go": "state/kafka state/kafka/connection",
	"github.com/twmb/franz-go":      "state/kafka state/kafka/connection state/sandbox state/clustertest/realkafka internal/checker",
	"github.com/hashicorp/hcl/v2":   "config config/",
	"github.com/zclconf/go-cty":     "config config/",
	"github.com/urfave/cli/v2":      "cmd/ballast",
	"flag":                          "cmd/ballast",
}

func TestImports(t *testing.T) {
	t.Parallel()
	out, err := exec.Command("go", "list", "-f", "{{.ImportPath}} {{join .Imports \" \"}}", "ballast/...").Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		fields := strings.Fields(line)
		from := layer(fields[0])
		allowed, known := layers[from]
		if !known {
			t.Errorf("package %s is missing in layers", from)
		}
		for _, imported := range fields[1:] {
			if strings.HasPrefix(imported, "ballast/") && !slices.Contains(strings.Fields(allowed+" "+everywhere), layer(imported)) {
				t.Errorf("%s imports %s", from, imported)
			}
			if imported == "github.com/twmb/franz-go/pkg/kerr" {
				// Any package can import kerr, which only names Kafka's errors.
				continue
			}
			for library, users := range libraries {
				isUser := func(user string) bool {
					return user == from || (strings.HasSuffix(user, "/") && strings.HasPrefix(from, user))
				}
				if (imported == library || strings.HasPrefix(imported, library+"/")) && !slices.ContainsFunc(strings.Fields(users), isUser) {
					t.Errorf("%s imports %s", from, imported)
				}
			}
			if (strings.HasPrefix(from, "plan") || from == "merge") && slices.Contains([]string{"os", "net", "math/rand", "math/rand/v2"}, imported) {
				t.Errorf("%s imports %s", from, imported)
			}
		}
	}
}

// layer returns a package's name in layers.
func layer(importPath string) string {
	name := strings.TrimPrefix(importPath, "ballast/")
	if top, _, _ := strings.Cut(name, "/"); top == "report" || top == "calculators" {
		return top
	}
	parent, _, isInternal := strings.Cut(name, "/internal/")
	if _, listed := layers[name]; !listed && isInternal {
		return parent + "/internal"
	}
	return name
}

// Every path in docs/architecture.md must exist, and every function or type must be in the file named with
// it.
func TestArchitectureIsTrue(t *testing.T) {
	doc, err := os.ReadFile("../../docs/architecture.md")
	if err != nil {
		t.Fatal(err)
	}
	name := regexp.MustCompile("`([A-Za-z]+)` in `([a-z_/]+\\.go)`")
	for _, m := range name.FindAllStringSubmatch(string(doc), -1) {
		if text, _ := os.ReadFile(filepath.Join("../..", m[2])); !strings.Contains(string(text), m[1]) {
			t.Errorf("%s is not in %s", m[1], m[2])
		}
	}
	path := regexp.MustCompile("`((?:apply|calculators|cmd|config|docs|internal|merge|planner|plans|report|state|workflow)/[a-z_/.]+)`")
	for _, m := range path.FindAllStringSubmatch(string(doc), -1) {
		if _, err := os.Stat(filepath.Join("../..", m[1])); err != nil {
			t.Error(err)
		}
	}
}
