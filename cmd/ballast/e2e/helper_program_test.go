package e2e

import (
	"ballast/cmd/ballast/internal/command"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// Scripts depend on these exit codes, so the tests do not take them from the program.
const (
	exitDone    = 0
	exitError   = 1
	exitChanges = 2
	exitPartWay = 3
)

// tested is the program under test. TestMain connects it to the checkers.
var tested = command.NewProgram()

var version = tested.NewApp().Version

// emptyCluster returns a cluster with an authorizer and without topics.
func emptyCluster(brokers int) *state.Snapshot {
	return given.WithACLs(sandbox.Empty(brokers, 0))
}
