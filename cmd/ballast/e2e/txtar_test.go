package e2e

import (
	"bytes"
	"flag"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

// lockSessionVariable lengthens the lock's session, such as to 30s, so that slow processes keep the lock.
const lockSessionVariable = "BALLAST_TEST_LOCK_SESSION"

// awaitsRequestsVariable makes a job wait for the pull request of its commit, as it does for users.
const awaitsRequestsVariable = "BALLAST_TEST_AWAITS_REQUESTS"

func TestMain(m *testing.M) {
	// Tests start ballast by running the test binary again. This variable makes that process act as ballast.
	const isBallast = "BALLAST_TEST_IS_MAIN"
	tested.SampleInterval = 0
	tested.ForgeLockWait = time.Minute
	if os.Getenv(awaitsRequestsVariable) == "" {
		tested.ForgeRequestWait = 0
	}
	tested.UsesWatchdog = false
	if text := os.Getenv(lockSessionVariable); text != "" {
		var err error
		if tested.LockSession, err = time.ParseDuration(text); err != nil {
			panic(err)
		}
	}
	isFuzzWorker := slices.Contains(os.Args, "-test.fuzzworker")
	if os.Getenv(isBallast) != "" && !isFuzzWorker {
		checkedMain()
		return
	}
	os.Setenv(isBallast, "1")
	// Collecting garbage less often saves a tenth of the time, here and in the processes that tests start.
	debug.SetGCPercent(400)
	os.Setenv("GOGC", "400")
	// The user's settings for git, such as signed commits, must not reach the tests.
	os.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	os.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	// Most tests spend their time waiting, so more of them run at once than there are processors.
	flag.Set("test.parallel", "12")
	testscript.Main(withCheckers{m}, map[string]func(){"ballast": checkedMain})
}

// TestStories runs the testscript files in testdata, each of which reads like a page of the manual.
// The scripts can use these additional commands:
//
//   - `cluster FILE` starts an embedded cluster from a snapshot, and sets BALLAST_BOOTSTRAP to its addresses.
//   - `join GROUP ASSIGNOR TOPICS N` adds N real consumers to a group on that cluster.
//   - `shop DIR…` writes a large snapshot and its configuration (see writeShop).
//   - `commit BASE DIR` makes DIR a repository with the files of BASE at HEAD~1, and its own at HEAD.
//   - `slow REASON` marks the story as slow (see slow.Test).
func TestStories(t *testing.T) {
	t.Parallel()
	testscript.Run(t, testscript.Params{
		ContinueOnError:     true,
		Dir:                 "testdata",
		RequireExplicitExec: true,
		UpdateScripts:       os.Getenv("UPDATE_STORIES") != "",
		Setup: func(e *testscript.Env) error {
			e.Values["test"] = e.T()
			e.Setenv(checkersVariable, string(checkers()))
			e.Setenv(lockSessionVariable, os.Getenv(lockSessionVariable))
			e.Setenv("GOGC", os.Getenv("GOGC"))
			e.Setenv("NO_COLOR", "1")
			e.Setenv("EXAMPLES", absolute(t, "../../../examples"))
			return nil
		},
		Cmds: map[string]func(ts *testscript.TestScript, neg bool, args []string){
			"cluster": startCluster,
			"shop":    writeShop,
			"join":    joinGroup,
			"slow": func(ts *testscript.TestScript, _ bool, reason []string) {
				slow.Test(ts.Value("test").(testing.TB), strings.Join(reason, " "))
			},
			"commit": func(ts *testscript.TestScript, _ bool, dirs []string) {
				commitOver(t, ts.MkAbs(dirs[0]), ts.MkAbs(dirs[1]))
			},
		},
	})
}

// commitOver makes dir a repository with two commits. The first has the files of base, and the second has
// those of dir.
func commitOver(t *testing.T, base, dir string) {
	b := &branch{T: t, root: dir}
	b.git("init", "--quiet", "--template=")
	for _, files := range []string{base, dir} {
		b.git("--work-tree="+files, "add", "--all", ":/", ":(top,exclude).ballast")
		b.git("commit", "--quiet", "--allow-empty", "--message=change")
	}
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	wd, err := os.Getwd()
	require.NoError(t, err)
	return wd + "/" + path
}

// startCluster implements the script command `cluster FILE`.
func startCluster(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: cluster FILE")
	}
	snap, _, err := state.ReadFile(ts.MkAbs(args[0]))
	ts.Check(err)
	box := startChecked(ts.Value("test").(testing.TB), sandbox.Options{Snapshot: snap, Speed: 1000})
	ts.Setenv("BALLAST_BOOTSTRAP", strings.Join(box.Bootstrap(), ","))
}

// inProcess lets one command run at a time, because urfave/cli writes to its global help flag.
var inProcess sync.Mutex

// ballast runs a command line and returns its exit code and output. Most commands run in this process, which
// is much cheaper than starting one. apply gets its own process, because it would hold inProcess for too
// long.
func ballast(args ...string) (code int, out, errOut string) {
	if args[0] == "apply" {
		return e2etest.ProcessOf(os.Args[0])(args...)
	}
	var stdout, stderr bytes.Buffer
	inProcess.Lock()
	defer inProcess.Unlock()
	code = tested.Run(append([]string{"ballast"}, args...), strings.NewReader(""), &stdout, &stderr)
	return code, stdout.String(), stderr.String()
}
