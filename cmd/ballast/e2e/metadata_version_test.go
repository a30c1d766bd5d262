package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// beforeUpgrade gives a cluster the metadata.version of Kafka 3.9, and a min ISR of 2 in the brokers' files.
func beforeUpgrade(o *sandbox.Options) {
	o.Snapshot.MetadataVersion = 21
	for i := range o.Snapshot.Brokers {
		o.Snapshot.Brokers[i].StaticMinISR = 2
	}
}

func upgrading(r *remote) { r.Upgrade(state.VersionWithHostRanges) }

// prints runs a command, and checks its exit code and a part of its output, regardless of line breaks.
func (r *remote) prints(exit int, command, want string) {
	r.Helper()
	o := r.exitsWith(exit, command)
	assert.Contains(r, unwrapped(o.out+o.errOut), want, command)
}

func TestAPlanUsesOnlyWhatTheMetadataVersionAllows(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: beforeUpgrade}, func(r *remote) {
		merging(hcltext.DrainOf3)(r)
		r.succeed("apply -changed")
		r.succeed(noChanges)
		r.declareIn("", hcltext.ReaderInRange)
		r.prints(exitError, "plan", "ranges of hosts")
		upgrading(r)
		r.succeed(applyAll)
		assert.True(r, r.Snapshot().Broker(3).Cordoned, "after the upgrade, broker 3 has no cordon")
	})
}

func TestEveryCommandNoticesALoweredMinISR(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: beforeUpgrade}, func(r *remote) {
		upgrading(r)
		for _, command := range []string{noChanges, "status", "drift", "import"} {
			r.prints(exitDone, command, hcltext.BrokersHave2)
		}
		text := read(filepath.Join(r.dir, ".output", "broker-defaults.hcl"))
		assert.NotContains(r, text, state.MinISRConfig, "the import declares the lowered value")
		r.declareIn("", "broker_defaults {}")
		r.prints(exitDone, noChanges, `config = { "min.insync.replicas" = 2 }`)
		r.prints(exitChanges, "drift", `config = { "min.insync.replicas" = 2 }`)
		r.declareIn("broker_defaults", `config = { "min.insync.replicas" = 1 }`)
		for _, command := range []string{noChanges, "status", "drift"} {
			o := r.succeed(command)
			assert.NotContains(r, o.String(), "configured", command)
		}
	})
}

func TestAMergeRestoresALoweredMinISR(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		merged string
		down   []state.BrokerID
		want   string
	}{
		"the brokers' value": {merged: hcltext.DefaultMinISROf2, want: "2"},
		"another value":      {merged: strings.Replace(hcltext.DefaultMinISROf2, "2", "3", 1), want: "1"},
		"writes would fail":  {merged: hcltext.DefaultMinISROf2, down: given.On(4), want: "1"},
	} {
		t.Run(name, func(t *testing.T) {
			prepare := func(o *sandbox.Options) {
				beforeUpgrade(o)
				withTopic("heir", given.On(1, 4))(o)
				o.Snapshot.Topic("heir").Config = map[string]state.ConfigValue{}
			}
			onRemote(t, scene{before: prepare}, func(r *remote) {
				r.declareIn("", `
					broker_defaults {}
					apply { gate_timeout = "1m" }`)
				r.perform(steps(merging(test.merged), upgrading, stopping(test.down...)))
				o := r.run("apply -changed")
				got := r.Snapshot().Topic("heir").Config[state.MinISRConfig].Value
				assert.Equal(r, test.want, got, "%s", o)
				if got == "2" {
					assert.Equal(r, exitDone, o.code)
				}
			})
		})
	}
}

func TestNoAdviceKeepsALoweredMinISR(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: beforeUpgrade}, func(r *remote) {
		r.declareIn("", "broker_defaults {}")
		r.perform(steps(merging(strings.Replace(hcltext.DefaultMinISROf2, "2", "3", 1)), upgrading))
		review := r.exitsWith(exitError, "plan -base HEAD~").String()
		assert.Contains(r, unwrapped(review), `= "2"`)
		assert.NotContains(r, review, "To undo")
		o := r.exitsWith(exitChanges, "drift")
		assert.NotContains(r, o.String(), "import -update", "drift advises keeping the value")
		r.declareIn("", hcltext.DefaultMinISROf2)
		committing(r)
		r.succeed("plan -base HEAD~2")
	})
}

func TestAJobDoesNotAdviseKeepingALoweredMinISR(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: beforeUpgrade}, func(r *remote) {
		r.declareIn("", "broker_defaults {}")
		r.perform(steps(merging(strings.Replace(hcltext.DefaultMinISROf2, "2", "3", 1)), upgrading))
		const overwrite = "apply -target broker_defaults:min.insync.replicas"
		out := strings.Join(strings.Fields(r.exitsWith(exitPartWay, "apply -changed").String()), " ")
		assert.Contains(r, out, "configured with 2")
		assert.Contains(r, out, overwrite)
		assert.NotContains(r, out, "Declare the live")
		r.succeed(overwrite + " -auto-approve")
		r.succeed(noChanges)
	})
}

func TestADefaultThatKafka4HasRemoved(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: withConfig("orders", "message.downconversion.enable", "true")}, func(r *remote) {
		r.declareIn("", hcltext.RemovedDefault)
		r.prints(exitDone, "plan", "log.message.downconversion.enable = false, which Kafka 4 does not accept")
	})
	onRemote(t, scene{}, func(r *remote) {
		r.declareIn("", hcltext.RemovedDefault)
		r.prints(exitError, applyAll, `Unknown config "log.message.downconversion.enable"`)
	})
}

func TestALoweredMinISRNamesTheOneBrokerThatHasMore(t *testing.T) {
	t.Parallel()
	onlyBroker2 := func(o *sandbox.Options) {
		o.Snapshot.MetadataVersion, o.Snapshot.Brokers[1].StaticMinISR = 21, 2
	}
	onRemote(t, scene{before: onlyBroker2}, func(r *remote) {
		upgrading(r)
		r.prints(exitDone, "status -full", "is 1, but broker 2 is configured with 2")
	})
}
