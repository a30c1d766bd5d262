package e2e

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// withUnusedB is withOpenClients, with a topic "b" that nobody uses.
func withUnusedB(o *sandbox.Options) {
	withTopic("b", given.On(1, 2, 3))(o)
	withSizes("b", 0)(o)
	withOpenClients(o)
}

func TestASavedFirstACLIsStaleOnceItsTopicHasAClient(t *testing.T) {
	t.Parallel()
	const auditReadsB = `principal "User:audit" { reads = ["b"] }` + "\n"
	const mayCloseB = `ignore_warning "first_acl" { topics = ["b"] }`
	joining := running(exitDone, "reset-offsets -group ledger -topic b -to earliest -auto-approve")
	forgetting := func(r *remote) { writing("main.hcl", remoteConfig)(r) }
	for name, test := range map[string]struct {
		files   string
		since   []remoteAction
		isStale bool
	}{
		"no client has come":             {auditReadsB, nil, false},
		"a group has come":               {auditReadsB, steps(joining), true},
		"the files accept it":            {auditReadsB + mayCloseB, steps(joining), false},
		"only the plan accepts it":       {auditReadsB + mayCloseB, steps(joining, forgetting), false},
		"the plan accepts another topic": {auditReadsB + mayCloseA, steps(joining, forgetting), true},
		"the files no longer accept it":  {auditReadsB + mayCloseB, steps(joining, replacing(mayCloseB, "")), true},
	} {
		t.Run(name, func(t *testing.T) {
			onRemote(t, scene{before: withUnusedB}, func(r *remote) {
				saved := filepath.Join(r.TempDir(), "saved.plan")
				writing("main.hcl", remoteConfig+test.files)(r)
				r.succeed("plan -target principal.* -out " + saved)
				r.perform(test.since)
				if test.isStale {
					r.expect(exitError, applyAll+" "+saved+" -config", "must now wait", locksOut, "-out "+saved)
					assert.Empty(r, r.Snapshot().ACLs())
					return
				}
				r.succeed(applyAll + " " + saved + " -config")
				assert.NotEmpty(r, r.Snapshot().ACLs())
				r.succeed(applyAll + " " + saved + " -config")
			})
		})
	}
}

func TestASavedDefaultForUncleanElectionsIsStaleOnceACopyRuns(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: withTopic("legacy", given.On(1, 2))}, func(r *remote) {
		saved := filepath.Join(r.TempDir(), "saved.plan")
		r.declareIn("", `broker_defaults { config = { "unclean.leader.election.enable" = true } }`)
		r.succeed("plan -target broker_defaults -out " + saved)
		r.StallMove("legacy", 0)
		require.NoError(r, r.ForeignReassignment("legacy", 0, 1, 2, 3))
		r.expect(exitError, applyAll+" "+saved+" -config", "must now wait", state.UncleanElection, "legacy-0")
	})
}
