package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"ballast/state"
	"ballast/state/sandbox"
)

const (
	drainOf3       = "broker \"3\" { drain = true }\n"
	defaultOf2     = `broker_defaults { config = { "min.insync.replicas" = 2 } }`
	removedDefault = `broker_defaults { config = { "log.message.downconversion.enable" = false } }`
	readerInRange  = `principal "User:audit" {
  allow {
    resources  = ["topic:orders"]
    operations = ["Describe"]
    hosts      = ["192.0.2.0/24"]
  }
}
`
	brokersHave2 = "min.insync.replicas is 1, but the brokers are configured with 2"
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
	if o := r.exitsWith(exit, command); !strings.Contains(strings.Join(strings.Fields(o.out+o.errOut), " "), want) {
		r.Errorf("%s does not say %q:\n%s", command, want, o)
	}
}

func TestAPlanUsesOnlyWhatTheMetadataVersionAllows(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: beforeUpgrade}, func(r *remote) {
		merging(drainOf3)(r)
		r.succeed("apply -changed")
		r.succeed(noChanges)
		r.declareIn("", readerInRange)
		r.prints(exitError, "plan", "ranges of hosts")
		upgrading(r)
		r.succeed(applyAll)
		if !r.Snapshot().Broker(3).Cordoned {
			r.Error("after the upgrade, broker 3 has no cordon")
		}
	})
}

func TestEveryCommandNoticesALoweredMinISR(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: beforeUpgrade}, func(r *remote) {
		upgrading(r)
		for _, command := range []string{noChanges, "status", "drift", "import"} {
			r.prints(exitDone, command, brokersHave2)
		}
		if text := read(filepath.Join(r.dir, ".output", "broker-defaults.hcl")); strings.Contains(text, state.MinISRConfig) {
			r.Errorf("the import declares the lowered value:\n%s", text)
		}
		r.declareIn("", "broker_defaults {}")
		r.prints(exitDone, noChanges, `config = { "min.insync.replicas" = 2 }`)
		r.prints(exitChanges, "drift", `config = { "min.insync.replicas" = 2 }`)
		r.declareIn("broker_defaults", `config = { "min.insync.replicas" = 1 }`)
		for _, command := range []string{noChanges, "status", "drift"} {
			if o := r.succeed(command); strings.Contains(o.String(), "configured") {
				r.Errorf("%s warns of a declared default:\n%s", command, o)
			}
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
		"the brokers' value": {merged: defaultOf2, want: "2"},
		"another value":      {merged: strings.Replace(defaultOf2, "2", "3", 1), want: "1"},
		"writes would fail":  {merged: defaultOf2, down: on{4}, want: "1"},
	} {
		t.Run(name, func(t *testing.T) {
			prepare := func(o *sandbox.Options) {
				beforeUpgrade(o)
				withTopic("heir", on{1, 4})(o)
				o.Snapshot.Topic("heir").Config = map[string]state.ConfigValue{}
			}
			onRemote(t, scene{before: prepare}, func(r *remote) {
				r.declareIn("", "broker_defaults {}\napply { gate_timeout = \"1m\" }")
				r.perform(steps(merging(test.merged), upgrading, stopping(test.down...)))
				o := r.run("apply -changed")
				got := r.Snapshot().Topic("heir").Config[state.MinISRConfig].Value
				if got != test.want || (got == "2" && o.code != exitDone) {
					r.Errorf("the min ISR is %s, want %s:\n%s", got, test.want, o)
				}
			})
		})
	}
}

func TestNoAdviceKeepsALoweredMinISR(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: beforeUpgrade}, func(r *remote) {
		r.declareIn("", "broker_defaults {}")
		r.perform(steps(merging(strings.Replace(defaultOf2, "2", "3", 1)), upgrading))
		review := r.exitsWith(exitError, "plan -base HEAD~").String()
		if !strings.Contains(strings.Join(strings.Fields(review), " "), `= "2"`) || strings.Contains(review, "To undo") {
			r.Errorf("want only the advice to declare 2:\n%s", review)
		}
		if o := r.exitsWith(exitChanges, "drift"); strings.Contains(o.String(), "import -update") {
			r.Errorf("drift advises keeping the value:\n%s", o)
		}
		r.declareIn("", defaultOf2)
		committing(r)
		r.succeed("plan -base HEAD~2")
	})
}

func TestAJobDoesNotAdviseKeepingALoweredMinISR(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: beforeUpgrade}, func(r *remote) {
		r.declareIn("", "broker_defaults {}")
		r.perform(steps(merging(strings.Replace(defaultOf2, "2", "3", 1)), upgrading))
		const overwrite = "apply -target broker_defaults:min.insync.replicas"
		out := strings.Join(strings.Fields(r.exitsWith(exitPartWay, "apply -changed").String()), " ")
		if !strings.Contains(out, "configured with 2") || !strings.Contains(out, overwrite) || strings.Contains(out, "Declare the live") {
			r.Errorf("want only the advice to overwrite the value:\n%s", out)
		}
		r.succeed(overwrite + " -auto-approve")
		r.succeed(noChanges)
	})
}

func TestADefaultThatKafka4HasRemoved(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{before: withConfig("orders", "message.downconversion.enable", "true")}, func(r *remote) {
		r.declareIn("", removedDefault)
		r.prints(exitDone, "plan", "log.message.downconversion.enable = false, which Kafka 4 does not accept")
	})
	onRemote(t, scene{}, func(r *remote) {
		r.declareIn("", removedDefault)
		r.prints(exitError, applyAll, `Unknown config "log.message.downconversion.enable"`)
	})
}
