package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/snapshotfile"
)

const (
	fetchers      = "num.replica.fetchers"
	dropsDefaults = "ignore all broker defaults"
)

func (r *remote) declareFetchers(count int) {
	r.declareIn("broker_defaults", fmt.Sprintf("config = { %q = %d }", fetchers, count))
}

func TestTwoStepsDoNotReachAnUnsafeThreadCount(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{hcl: "broker_defaults {}"}, func(r *remote) {
		r.declareFetchers(2)
		r.succeed(applyAll)
		r.declareFetchers(4)
		snapshot := r.saveSnapshot()
		for _, command := range []string{applyAll, "plan -snapshot " + snapshot} {
			r.prints(exitError, command, dropsDefaults)
		}

		// A snapshot without the brokers' own counts gives a plan, which apply then checks.
		saved := snapshotfile.Read(r, snapshot)
		for i := range saved.Brokers {
			saved.Brokers[i].ThreadPools = nil
		}
		var text strings.Builder
		require.NoError(r, state.Encode(&text, saved))
		writing("old.json", text.String())(r)
		plan := filepath.Join(r.TempDir(), "saved.plan")
		r.prints(exitDone, "plan -out "+plan+" -snapshot "+filepath.Join(r.dir, "old.json"), "is unknown")
		r.prints(exitError, "apply "+plan+" -config", dropsDefaults)
	})
}

func TestAnUnsafeThreadCountIsReportedAndCanBeUndone(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{hcl: "broker_defaults {}"}, func(r *remote) {
		r.setConfig(state.BrokerResource, "", fetchers, "8")
		r.declareFetchers(8)
		for _, command := range []string{"status", "drift", "check"} {
			r.prints(exitDone, command, dropsDefaults)
		}
		const restart = "check -without-broker 3"
		r.prints(exitChanges, restart+" -snapshot "+r.saveSnapshot(), dropsDefaults)

		// Brokers that have restarted refuse the first step.
		accept := r.InjectFault(sandbox.Fault{
			Key: kmsg.IncrementalAlterConfigs.Int16(), Brokers: given.On(1, 2, 3), Code: kerr.InvalidRequest.Code,
		})
		for _, count := range []int{4, 2} {
			r.prints(exitChanges, restart, fmt.Sprintf("set it to %d", count))
			r.declareFetchers(count)
			r.succeed(applyAll)
			accept()
		}
		r.succeed(restart)
	})
}
