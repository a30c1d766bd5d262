package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

// randomACLs returns ACLs of every kind, but none that makes a principal an admin.
var randomACLs = e2etest.RandomACLs

// emptyPrincipals removes the contents of all principal blocks below a directory.
var emptyPrincipals = e2etest.EmptyPrincipals

func TestEveryACLIsImportedAndGoesWithItsBlock(t *testing.T) {
	slow.Test(t, "runs many commands")
	t.Parallel()
	for seed, n := range []int{5, 40, 600} {
		t.Run(fmt.Sprintf("%d ACLs", n), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 0))
			start := func(acls []state.ACL) *sandbox.Sandbox {
				snap := emptyCluster(1)
				snap.Access = &state.Access{Authorizer: true, ACLs: acls}
				return startChecked(t, sandbox.Options{Snapshot: snap})
			}
			dir := t.TempDir()
			run := func(box *sandbox.Sandbox, args ...string) {
				t.Helper()
				code, out, errOut := ballast(append(args, "-bootstrap", box.Bootstrap()[0], dir)...)
				require.Equal(t, exitDone, code, "%s\n%.2000s\n%.2000s", args, out, errOut)
				require.NotContains(t, errOut, "Not imported", "%s", args)
			}
			err := os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(`team "orders" { topics = ["orders.*"] }`), 0o644)
			require.NoError(t, err)
			acls := randomACLs(r, n)
			box := start(acls)
			run(box, "import")
			run(box, "plan", "-detailed-exitcode")

			// After changes by hand, -update makes the plan empty again.
			changed := start(state.SortedACLs(acls[:len(acls)/2], randomACLs(r, n/2)))
			run(changed, "import", "-update")
			run(changed, "plan", "-detailed-exitcode")

			// The same files create the imported ACLs on the first cluster. With empty blocks, they revoke all
			// ACLs.
			run(box, "apply", "-auto-approve")
			run(box, "plan", "-detailed-exitcode")
			emptyPrincipals(t, dir)
			run(box, "apply", "-auto-approve")
			assert.Empty(t, box.Snapshot().ACLs())
		})
	}
}
