package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
	"ballast/test/snapshotfile"
)

// leadersOf returns the leader of each partition.
var leadersOf = e2etest.LeadersOf

func TestRollingRestart(t *testing.T) {
	slow.Test(t, "runs many commands")
	t.Parallel()
	snap := snapshotfile.Read(t, "../../../examples/quickstart/snapshot.json")
	box := startChecked(t, sandbox.Options{Snapshot: snap, Speed: 1})
	bootstrap := box.Bootstrap()
	before := leadersOf(t, bootstrap)
	program, err := os.Executable()
	require.NoError(t, err)
	exit, out := e2etest.RollingRestart(t, program, bootstrap, "2m", func(id state.BrokerID) error {
		if err := box.StopBroker(id); err != nil {
			return err
		}
		return box.RestartBroker(id)
	})
	require.Equal(t, exitDone, exit, out)
	require.Equal(t, 4, strings.Count(out, "Safe to restart"))
	require.Equal(t, before, leadersOf(t, bootstrap))

	require.NoError(t, box.KillBroker(6))
	e2etest.RefusesToRestart(t, program, bootstrap, "Broker 6 (does not respond|is down)")
	_, document, _ := ballast("check", "-json", "-without-rack", "r1", "-bootstrap", bootstrap[0])
	checkSchema(t, schemaOf(t, "check"), "check", document)
}

func TestCheckAcceptsTheOutageOnlyOfTheNamedTopics(t *testing.T) {
	file := snapshotOfSingleReplicas(t, "tmp-1")
	for glob, want := range map[string]int{"tmp-*": exitDone, "orders": exitChanges} {
		t.Run(glob, func(t *testing.T) {
			code, out, errOut := ballast("check", "-snapshot", file, "-without-broker", "1", "-accept", glob)
			assert.Equal(t, want, code, "%s\n%s", out, errOut)
		})
	}
}
