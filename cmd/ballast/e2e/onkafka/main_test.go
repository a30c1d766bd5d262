package onkafka

import (
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/internal/phrase"
)

// Scripts depend on these exit codes, so the tests do not take them from the program.
const (
	exitDone    = 0
	exitError   = 1
	exitChanges = 2
	exitPartWay = 3
)

const localJournalBlock = "\njournal { backend = \"local\" }\n"

// programDir holds the built program until the tests end.
var programDir string

func TestMain(m *testing.M) {
	var err error
	if programDir, err = os.MkdirTemp("", "onkafka"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(programDir)
	// Collecting garbage less often saves time in the processes that tests start.
	os.Setenv("GOGC", "400")
	// The user's settings for git, such as signed commits, must not reach the tests.
	os.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	os.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	m.Run()
}

var buildOnce = sync.OnceValues(func() (string, error) { return e2etest.Build(programDir) })

// builtProgram returns the path of the program as users run it.
func builtProgram(t *testing.T) string {
	t.Helper()
	program, err := buildOnce()
	require.NoError(t, err)
	return program
}

// runner returns a function that runs the built program.
func runner(t *testing.T) e2etest.Runner { return e2etest.ProcessOf(builtProgram(t)) }

// askingFor returns the flags of a run that covers the whole configuration, and asks for some losses.
func askingFor(targets ...string) []string { return phrase.TargetFlags(append(targets, "*")) }

// applyAskingFor is the command line of such a run.
func applyAskingFor(targets ...string) string {
	return "apply -auto-approve " + strings.Join(askingFor(targets...), " ")
}

// read returns the text of a file without surrounding white space, or "" if the file cannot be read.
func read(file string) string {
	src, _ := os.ReadFile(file)
	return strings.TrimSpace(string(src))
}
