package main

import (
	"os"
	"testing"

	"ballast/internal/checker"
	"ballast/internal/checker/harness"
	"ballast/state/sandbox"
)

// Every embedded cluster of these tests has a checker, and so has every rehearsal. The
// processes of ballast find it in the directory that this variable names.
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
	executePlan = checkers().Run
	return m.M.Run()
}

// checkedMain is the program as tests run it.
func checkedMain() {
	if checkers() == "" {
		panic("pass " + checkersVariable + " on to the processes of a test")
	}
	executePlan = checkers().Run
	startRehearsalCluster = func(o sandbox.Options) (*sandbox.Sandbox, error) {
		c, err := checker.Start(o, func(v checker.Violation) { panic(v) })
		if err == nil {
			err = checkers().Serve(c)
		}
		return c.Sandbox, err
	}
	main()
}

// startChecked runs an embedded cluster until the test ends. A broken promise fails the test.
func startChecked(t testing.TB, o sandbox.Options) *sandbox.Sandbox {
	t.Helper()
	c, err := checker.Start(o, func(v checker.Violation) { t.Error(v) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Sandbox.Close() })
	if err := checkers().Serve(c); err != nil {
		t.Fatal(err)
	}
	return c.Sandbox
}
