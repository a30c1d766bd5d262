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

// layers lists the packages of the module with the ones that they may import.
// docs/architecture.md has a picture of it.
var layers = map[string]string{
	"cmd/ballast":                 "cmd/ballast/internal cmd/ballast/internal/connect cmd/ballast/internal/flow config config/importer config/hclfile config/habits plans planner planner/kafkaplacer planner/consumer planner/sizing apply apply/event apply/journal apply/temporary state state/sandbox status merge merge/git",
	"cmd/ballast/internal":        "cmd/ballast/internal config config/hclfile findings plans planner planner/kafkaplacer planner/consumer planner/sizing planner/placement planner/schedule apply apply/event apply/journal apply/temporary apply/throttle state status merge merge/git",
	"config":                      "config/hclfile config/internal config/internal/budget config/habits config/policyvars state",
	"config/importer":             "config config/hclfile state",
	"planner":                     "planner/internal planner/internal/replay planner/internal/space planner/internal/model planner/internal/topology planner/internal/report findings plans planner/logdirs planner/placement config state",
	"findings":                    "plans config state",
	"plans":                       "planner/schedule config state",
	"internal/phrase":             "",
	"planner/placement":           "planner/placement/internal",
	"planner/placement/internal":  "planner/placement/internal",
	"planner/logdirs":             "state",
	"planner/schedule":            "",
	"planner/kafkaplacer":         "state",
	"planner/consumer":            "state",
	"planner/sizing":              "state planner/placement",
	"apply":                       "apply/kinds apply/moves apply/settings apply/disks apply/health apply/step apply/session apply/event apply/journal apply/temporary apply/throttle config plans state status",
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
	"internal/diskspace":          "",
	"internal/rackspread":         "",
	"internal/lists":              "",
	"status":                      "apply/journal apply/temporary apply/throttle config findings plans state",
	"merge":                       "apply/journal config plans state",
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
	"internal/parallel":           "",
	"internal/wait":               "",
	"state/clustertest":           "state",
	"state/clustertest/realkafka": "state",

	// The parts of config do not import it.
	"config/hclfile":         "config/internal config/internal/budget",
	"config/internal":        "config/internal config/internal/budget state",
	"config/internal/budget": "",
	"config/habits":          "",
	"config/policyvars":      "",
	"config/topicconfig":     "state",
	"config/specialtopics":   "",
	"config/units":           "",
	"config/diag":            "",

	// The stages of the planner share the packages that follow them here, and do not import each other.
	"planner/internal":          "planner/internal/space planner/internal/model planner/internal/topology planner/internal/report findings plans planner/placement planner/schedule config config/policyvars state",
	"planner/internal/replay":   "planner/internal/model planner/internal/topology plans state",
	"planner/internal/space":    "planner/internal/model planner/internal/topology planner/placement planner/schedule state",
	"planner/internal/model":    "planner/internal/topology planner/internal/report plans planner/placement config state",
	"planner/internal/topology": "config state",
	"planner/internal/report":   "plans config state",

	// Of the packages below cmd/ballast/internal, only these two reach a cluster.
	"cmd/ballast/internal/flow":    "cmd/ballast/internal cmd/ballast/internal/connect apply apply/event apply/journal apply/temporary config planner plans state state/kafka state/sandbox merge merge/git",
	"cmd/ballast/internal/connect": "cmd/ballast/internal config state/kafka state/kafka/connection state/kafka/credentials",
}

// everywhere lists the packages that all others may import.
const everywhere = "internal/phrase internal/lists internal/parallel internal/wildcard internal/diskspace internal/rackspread config/diag config/units config/topicconfig config/specialtopics"

// libraries lists packages and modules that only a few packages may import. A name that
// ends in a slash stands for all packages below it. The planner gets the time and all other input as arguments.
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
				continue // only the names of Kafka's errors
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
	parent, _, isInternal := strings.Cut(name, "/internal/")
	if _, listed := layers[name]; !listed && isInternal {
		return parent + "/internal"
	}
	return name
}

// docs/architecture.md names only files that exist, and functions and types that are in
// the files named with them.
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
	path := regexp.MustCompile("`((?:apply|cmd|config|docs|internal|merge|planner|plans|state|status)/[a-z_/.]+)`")
	for _, m := range path.FindAllStringSubmatch(string(doc), -1) {
		if _, err := os.Stat(filepath.Join("../..", m[1])); err != nil {
			t.Error(err)
		}
	}
}
