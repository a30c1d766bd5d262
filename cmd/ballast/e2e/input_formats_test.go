package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/test/given"
)

func TestLineEndingsMeanNothingAndAreKept(t *testing.T) {
	const files = `topic "a" {
  partitions = 1
}

principal "User:app" {
  writes = split("\n", trimspace(file("names.txt")))
}
`
	b := newBranch(t, "")
	b.write("names.txt", "a\nb\n")
	b.write("main.hcl", files)
	b.apply(exitDone, "")
	b.ballast(exitDone, "", "fmt")

	onWindows := strings.ReplaceAll(files, "\n", "\r\n")
	b.write("names.txt", "a\r\nb\r\n")
	b.write("main.hcl", onWindows)
	b.ballast(exitDone, "", "fmt", "-check")
	b.ballast(exitDone, "", "plan", "-detailed-exitcode")
	for command, edited := range map[string]string{"fmt": "=1", "import -update": "= 5"} {
		b.write("main.hcl", strings.Replace(onWindows, "= 1", edited, 1))
		b.ballast(exitDone, "", strings.Fields(command)...)
		assert.Equal(t, onWindows, b.read("main.hcl"), command)
	}
}

func TestDocumentsAreReadInEachEncoding(t *testing.T) {
	b := newBranch(t, topicC)
	b.ballast(exitDone, "", "snapshot", "-out", b.snapshotFile())
	plan := b.ballast(exitDone, "", "plan", "-json", "-snapshot", b.snapshotFile())
	documents := map[string]string{
		"show":               plan[:strings.Index(plan, "\n")+1],
		"topics -snapshot":   read(b.snapshotFile()),
		"reassignment -pins": `{"partitions": [{"topic": "a", "partition": 0, "replicas": [1]}]}`,
		"fmt -check":         "topic \"a\" {}\n",
	}
	file := filepath.Join(t.TempDir(), "input")
	for command, text := range documents {
		outputs := map[string]bool{}
		for name := range given.Encodings {
			content := given.Encoded(name, strings.ReplaceAll(text, "\n", "\r\n"))
			require.NoError(t, os.WriteFile(file, []byte(content), 0o600))
			code, out, errOut := ballast(append(strings.Fields(command), file)...)
			require.Equal(t, exitDone, code, "%s in %s: %s", command, name, errOut)
			outputs[ages.ReplaceAllString(out, "")] = true
		}
		assert.Len(t, outputs, 1, command)
	}
}

// ages matches how old a snapshot is.
var ages = regexp.MustCompile(`(?m)^.*(ago|just now).*$`)

func TestADocumentWithAKeyTwiceIsRefused(t *testing.T) {
	b := newBranch(t, topicA)
	b.ballast(exitDone, "", "snapshot", "-out", b.snapshotFile())
	file := filepath.Join(t.TempDir(), "input")
	for command, text := range map[string]string{
		"topics -snapshot":   `{"topics": [],` + read(b.snapshotFile())[1:],
		"reassignment -pins": `{"partitions": [], "partitions": [{"topic": "a", "partition": 0, "replicas": [1]}]}`,
	} {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		code, _, errOut := ballast(append(strings.Fields(command), file)...)
		assert.Equal(t, exitError, code, command)
		assert.Regexp(t, `s" is at line 1, column \d+, and again at line`, unwrapped(errOut), command)
	}
}

func TestFmtRefusesALoneCR(t *testing.T) {
	b := newRepository(t)
	b.write("main.hcl", "# Topics\rtopic \"a\" {}\r")
	b.ballast(exitError, "CR alone", "fmt")
}

func TestBootstrapAddressesMeanTheSameEverywhere(t *testing.T) {
	b := newBranch(t, topicA)
	for scheme, want := range map[string]struct {
		code int
		says string
	}{
		"PLAINTEXT": {exitDone, "No changes"}, "SSL": {exitError, "asks for TLS"}, "SASL_SSL": {exitError, "asks for TLS"},
	} {
		list := scheme + "://" + strings.Join(b.box.Bootstrap(), ",")
		b.write("cluster.hcl", `cluster "lab" {}`)
		b.ballast(want.code, want.says, "plan", "-bootstrap", list)
		b.write("cluster.hcl", fmt.Sprintf(`cluster "lab" { bootstrap = [%q] }`, list))
		b.ballast(want.code, want.says, "plan")
		b.write("client.properties", "bootstrap.servers="+list)
		b.write("cluster.hcl", `cluster "lab" { properties_file = "client.properties" }`)
		b.ballast(want.code, want.says, "plan")
	}
	b.write("cluster.hcl", "cluster \"lab\" {\ntls {}\n}")
	b.ballast(exitError, "TLS", "plan", "-bootstrap", "PLAINTEXT://"+b.box.Bootstrap()[0])
}

func TestAFileInPlaceOfItsDirectoryGetsAdvice(t *testing.T) {
	b := newBranch(t, topicA)
	b.dir = filepath.Join(b.dir, "main.hcl")
	for _, command := range []string{"validate", "plan", "plan -base HEAD", "apply -auto-approve", "apply -changed", "drift"} {
		assert.Contains(t, unwrapped(b.ballast(exitError, "", strings.Fields(command)...)), "Pass the directory", command)
	}
}

func TestNoDocumentedWarningIsCalledUnknown(t *testing.T) {
	b := newRepository(t)
	page := read("../../../docs/reference/warnings.md")
	for _, row := range regexp.MustCompile("(?m)^\\| `(\\w+)`").FindAllStringSubmatch(page, -1) {
		b.write(row[1]+".hcl", fmt.Sprintf("ignore_warning %q {}", row[1]))
	}
	assert.NotContains(t, b.ballast(exitError, "cannot be turned off", "validate", "-json"), "Unknown warning")
}
