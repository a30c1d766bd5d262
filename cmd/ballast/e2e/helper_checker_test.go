package e2e

import (
	"os"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state/sandbox"
	"ballast/test/checker"
	"ballast/test/checker/harness"
)

// checkersVariable names the environment variable that holds the directory of the checkers. A checker
// (test/checker) watches one embedded cluster, and reports any broken safety promise. Every ballast
// process that a test starts finds the checker of its cluster in that directory.
const checkersVariable = "BALLAST_TEST_CHECKERS"

func checkers() harness.Directory { return harness.Directory(os.Getenv(checkersVariable)) }

// withCheckers runs the tests with a directory for their checkers.
type withCheckers struct{ *testing.M }

func (m withCheckers) Run() int {
	dir, err := os.MkdirTemp("", "checkers")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	os.Setenv(checkersVariable, dir)
	tested.Execute = checkers().Run
	return m.M.Run()
}

// buildOnce builds the program into the directory of the checkers, which is removed after the tests.
var buildOnce = sync.OnceValues(func() (string, error) { return e2etest.Build(string(checkers())) })

// builtProgram returns the path of the program as users run it, without a checker.
func builtProgram(t *testing.T) string {
	t.Helper()
	program, err := buildOnce()
	require.NoError(t, err)
	return program
}

// checkedMain replaces main in the processes that tests start. It connects every apply and every rehearsal to
// a checker.
func checkedMain() {
	if checkers() == "" {
		panic("pass " + checkersVariable + " on to the processes of a test")
	}
	tested.Execute = checkers().Run
	tested.StartCluster = func(o sandbox.Options) (*sandbox.Sandbox, error) {
		c, err := checker.Start(o, func(v checker.Violation) { panic(v) })
		if err == nil {
			err = checkers().Serve(c)
		}
		return c.Sandbox, err
	}
	tested.Main()
}

// startChecked runs an embedded cluster until the test ends. The test fails if the cluster's checker sees a
// broken safety promise.
func startChecked(t testing.TB, o sandbox.Options) *sandbox.Sandbox {
	t.Helper()
	c, err := checker.Start(o, func(v checker.Violation) { t.Error(v) })
	require.NoError(t, err)
	t.Cleanup(func() { c.Sandbox.Close() })
	require.NoError(t, checkers().Serve(c))
	return c.Sandbox
}
