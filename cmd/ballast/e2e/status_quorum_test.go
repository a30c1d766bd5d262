package e2e

import (
	"path/filepath"
	"testing"

	"ballast/state"
	"ballast/state/sandbox"
)

func TestCommandsNameTheVotesOfRetiredBrokers(t *testing.T) {
	t.Parallel()
	// Node 9 was stopped and unregistered.
	voters := func(o *sandbox.Options) { o.Snapshot.Voters = []state.Voter{{ID: 1}, {ID: 4}, {ID: 9}} }
	onRemote(t, scene{before: voters, hcl: `broker "4" { drain = true }`}, func(r *remote) {
		r.expect(exitChanges, "check", "only 2 of its 3 voters", "node 9")
		r.expect(exitDone, "status", "only 2 of its 3 voters", "remove-controller")
		r.expect(exitDone, "plan", "Broker 4 keeps its vote")
		file := filepath.Join(r.dir, "snapshot.json")
		r.expect(exitDone, "snapshot -out "+file)
		r.expect(exitDone, "plan -snapshot "+file, "Broker 4 keeps its vote")
	})
}
