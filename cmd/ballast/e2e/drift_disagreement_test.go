package e2e

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// staleConfig makes one broker show a value as the own config of the topic "logs".
func staleConfig(id state.BrokerID, key, value string) sandbox.Fault {
	return sandbox.Fault{Key: kmsg.DescribeConfigs.Int16(), Brokers: given.On(id), Rewrite: func(resp kmsg.Response) {
		for _, r := range resp.(*kmsg.DescribeConfigsResponse).Resources {
			for i := range r.Configs {
				if c := &r.Configs[i]; r.ResourceName == "logs" && c.Name == key {
					c.Value, c.Source = &value, kmsg.ConfigSourceDynamicTopicConfig
				}
			}
		}
	}}
}

var withLogs = scene{before: withTopic("logs", given.On(1, 2, 3)), hcl: `topic "logs" { min_insync_replicas = 1 }`}

func TestDriftNamesABrokerThatDisagreesOnATopicsConfig(t *testing.T) {
	t.Parallel()
	for _, id := range given.On(1, 2, 3) {
		onRemote(t, withLogs, func(r *remote) {
			r.InjectFault(staleConfig(id, state.RetentionMs, "60000"))
			o := r.expect(exitChanges, "drift", "1 difference", `topic "logs": the brokers disagree`,
				"1 minute on broker "+string('0'+rune(id)),
				"--topic logs --add-config retention.ms=604800000", "--topic logs --delete-config retention.ms")
			assert.NotContains(t, o.out, "ballast import")
			checkSchema(t, schemaOf(t, "drift"), "the report", r.expect(exitChanges, "drift -json").out)
			r.expect(exitDone, "drift -target topic.orders")
		})
	}
}

func TestABrokerThatIsBehindOrHasNoReplicaIsNoDrift(t *testing.T) {
	t.Parallel()
	behind := staleConfig(2, state.RetentionMs, "60000")
	behind.Times = 6
	for _, fault := range []sandbox.Fault{behind, staleConfig(4, state.RetentionMs, "60000")} {
		onRemote(t, withLogs, func(r *remote) {
			r.InjectFault(fault)
			r.expect(exitDone, "drift", "No drift.")
		})
	}
}

func TestImportDeclaresTheValueThatKeepsTheMostRecords(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		key, value string
		isDeclared bool
	}{
		{state.RetentionMs, "60000", false},
		{state.RetentionMs, "-1", true},
		{state.RetentionBytes, "1000", false},
		{state.CleanupPolicy, "compact,delete", false},
		{state.UncleanElection, "true", false},
	} {
		t.Run(test.key+"="+test.value, func(t *testing.T) {
			onRemote(t, withLogs, func(r *remote) {
				r.InjectFault(staleConfig(1, test.key, test.value))
				o := r.expect(exitDone, "import", "the brokers disagree on "+test.key)
				if test.isDeclared {
					assert.Contains(t, o.files, test.key)
				} else {
					assert.NotContains(t, o.files, test.key)
				}
			})
		})
	}
}

func TestDriftNeedsEachLiveBrokersConfigs(t *testing.T) {
	t.Parallel()
	ofBroker3 := func(req kmsg.Request) bool {
		return req.(*kmsg.DescribeConfigsRequest).Resources[0].ResourceName == "3"
	}
	fault := sandbox.Fault{Key: kmsg.DescribeConfigs.Int16(), Only: ofBroker3, Code: kerr.UnknownServerError.Code}
	onRemote(t, scene{}, func(r *remote) {
		remove := r.InjectFault(fault)
		r.expect(exitError, "drift", "Cannot read the configs of broker 3")
		remove()
		r.perform(steps(stopping(3)))
		r.expect(exitDone, "drift")
	})
}

func TestDriftNeedsTheQuotasThatItWatches(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		r.InjectFault(sandbox.Fault{Key: kmsg.DescribeClientQuotas.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
		r.expect(exitError, "drift", "Cannot read the quotas", `ignore_warning "quota_undeclared" {}`)
		r.declareIn("", `ignore_warning "quota_undeclared" {}`)
		r.expect(exitDone, "drift")
	})
}
