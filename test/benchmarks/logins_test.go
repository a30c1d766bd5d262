package benchmarks

import (
	"crypto/pbkdf2"
	"crypto/sha512"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply"
	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/workflow"
)

// BenchmarkLogins compares a whole apply of 1,000 new logins with hashing their passwords on all cores.
func BenchmarkLogins(b *testing.B) {
	const count, mostTimesHashing = 1000, 2
	for b.Loop() {
		box, err := sandbox.Start(sandbox.Options{Snapshot: sandbox.Empty(3, 1), Speed: 1})
		require.NoError(b, err)
		b.Cleanup(func() { box.Close() })
		hcl, passwords := fmt.Appendf(nil, "cluster \"lab\" { bootstrap = [%q] }\n", box.Bootstrap()[0]), map[string]string{}
		for i := range count {
			hcl = fmt.Appendf(hcl, "scram_credential \"User:app%d\" { password_version = 1 }\n", i)
			passwords[fmt.Sprintf("app%d.1", i)] = fmt.Sprint("password ", i)
		}
		o := workflow.Options{Dir: b.TempDir(), ScramPasswords: filepath.Join(b.TempDir(), "passwords.json")}
		file, _ := json.Marshal(passwords)
		require.NoError(b, os.WriteFile(o.ScramPasswords, file, 0o600))
		require.NoError(b, os.WriteFile(filepath.Join(o.Dir, "main.hcl"), hcl, 0o644))

		began := time.Now()
		lists.InParallel(count, runtime.GOMAXPROCS(0), func(int) {
			_, _ = pbkdf2.Key(sha512.New, "password", []byte("salt"), int(state.IterationsOf("1")), sha512.Size)
		})
		hashing := time.Since(began)
		applied, err := workflow.Apply(b.Context(), o, workflow.ApplyRequest{AutoApprove: true})
		ratio := float64(time.Since(began)-hashing) / float64(hashing)

		require.NoError(b, err)
		require.Equal(b, apply.ExitDone, applied.Exit)
		require.Len(b, box.Snapshot().Entities(state.ScramCredentials), count)
		b.ReportMetric(ratio, "times-hashing")
		assert.LessOrEqual(b, ratio, float64(mostTimesHashing))
	}
}
