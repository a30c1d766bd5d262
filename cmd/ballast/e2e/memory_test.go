package e2e

import (
	"os"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// A command that delayed its first collection would be killed in a small container. A test cannot make one, but
// GOMEMLIMIT has the same effect on that delay. This limit is too high to cause a collection itself.
func TestASmallCommandCollectsItsGarbage(t *testing.T) {
	t.Parallel()
	b := newRepository(t)
	b.write("main.hcl", `locals { names = [for i in range(1000) : [for j in range(20) : "topic-${i}-${j}"]] }`+"\n"+
		topicWith("a", "partitions = length(local.names)"))
	cmd := exec.Command(os.Args[0], "validate", b.dir)
	cmd.Env = append(os.Environ(), "GOGC=", "GOMEMLIMIT=8GiB", "GODEBUG=gctrace=1")
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	assert.Contains(t, string(out), "\ngc 3 ", "the runtime numbers its collections")
}
