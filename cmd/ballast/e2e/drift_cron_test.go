package e2e

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state/sandbox"
)

func TestCronWatchesTheLatestMerge(t *testing.T) {
	t.Parallel()
	box := startChecked(t, sandbox.Options{Snapshot: sandbox.Empty(3, 1), Speed: 1})
	cluster := fmt.Sprintf(`cluster "prod" { bootstrap = [%q] }`, box.Bootstrap()[0])
	f := newForge(t, nil, map[string]string{"kafka/cluster.hcl": cluster})
	script, err := filepath.Abs("../../../examples/cron/ballast-drift")
	require.NoError(t, err)
	script = "'" + script + "'"
	metrics := filepath.Join(t.TempDir(), "ballast.prom")
	env := map[string]string{"BALLAST_REPOSITORY_URL": f.repo, "BALLAST_METRICS_FILE": metrics}
	run := func(want int, script string) string {
		t.Helper()
		out, code := f.shell(f.repo, script, env)
		require.Equal(t, want, code, out)
		return out
	}
	run(exitDone, script)
	f.commit("Add a topic", map[string]string{"kafka/main.hcl": topicC})
	assert.Contains(t, run(exitChanges, script), "ballast apply -target topic.c kafka\n", "it works in any checkout")
	run(exitDone, "ballast apply -auto-approve kafka")
	run(exitDone, script)
	assert.Contains(t, read(metrics), `ballast_drift{cluster="prod"} 0`)

	for _, url := range []string{"", t.TempDir()} {
		env["BALLAST_REPOSITORY_URL"] = url
		run(exitError, script)
	}
}
