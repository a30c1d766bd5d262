package e2e

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// withOwnDefaults gives each broker the default of a config in its file, and adds the topic "logs", which inherits it.
func withOwnDefaults(logs state.Partition, key string, values ...string) func(*sandbox.Options) {
	return func(o *sandbox.Options) {
		for i, value := range values {
			o.Snapshot.Brokers[i].Config = map[string]state.ConfigValue{key: {Value: value, Source: state.SourceStatic}}
		}
		t := given.SizedTopic("logs", 1e12, logs.Replicas)
		if key == state.MinISRConfig {
			t.Config[key] = o.Snapshot.Brokers[0].Config[key]
		}
		logs.Size = t.Partitions[0].Size
		t.Partitions[0] = logs
		o.Snapshot.Topics = []state.Topic{t}
	}
}

func TestTheWaysOutOfARestartThatLosesRecordsWork(t *testing.T) {
	t.Parallel()
	const week = "604800000"
	logs := state.Partition{Leader: 1, Replicas: given.On(1, 2, 3), ISR: given.On(1, 2, 3)}
	cluster := withOwnDefaults(logs, state.RetentionMsDefault, week, anHour, week, week)
	const consent = `allow_data_loss = { "log.retention.ms" = "1h" }`
	onRemote(t, scene{before: cluster}, func(r *remote) {
		r.expect(exitChanges, "check -without-broker 1 -wait 1h", "logs-0", "broker 2 would delete records",
			`"log.retention.ms" = "7d"`, consent, "`-accept logs`", "Not safe to restart broker 1")
		checkSchema(t, schemaOf(t, "check"), "the report", r.expect(exitChanges, "check -without-broker 1 -json").out)
		r.expect(exitDone, "check -without-broker 1 -accept logs", "Warning: A new leader could delete records")
		r.expect(exitDone, "check -without-broker 2")
	})
	onRemote(t, scene{before: cluster, hcl: "broker_defaults { " + consent + " }"}, func(r *remote) {
		r.expect(exitDone, "check -without-broker 1", "Warning: A new leader could delete records")
	})
}

func TestACancelKeepsWritesThatWorkUnderTheLeadersOwnMinISR(t *testing.T) {
	t.Parallel()
	logs := state.Partition{
		Leader: 1, Replicas: given.On(1, 3, 4, 2), Adding: given.On(3, 4), Removing: given.On(2), ISR: given.On(1, 3, 2),
	}
	onRemote(t, scene{before: withOwnDefaults(logs, state.MinISRConfig, "2", "3", "3", "3")}, func(r *remote) {
		require.NoError(r, r.StopBroker(2))
		o := r.run("cancel -all -auto-approve -local-journal " + t.TempDir())
		assert.Contains(t, o.String(), "it would keep only 1 replica in sync")
		assert.NotContains(t, r.run("status").String(), "below min.insync.replicas")
	})
}

func TestNoElectionStopsWritesByTheNewLeadersOwnMinISR(t *testing.T) {
	t.Parallel()
	logs := state.Partition{Leader: 2, Replicas: given.On(1, 2, 3), ISR: given.On(1, 2, 3)}
	cluster := withOwnDefaults(logs, state.MinISRConfig, "3", "2", "2", "2")
	onRemote(t, scene{before: cluster, hcl: `broker "2" { leaders = false }`}, func(r *remote) {
		require.NoError(r, r.StopBroker(3))
		journal := " -auto-approve -local-journal " + t.TempDir()
		assert.Contains(t, r.run("elect"+journal).String(), "broker 1 would refuse writes")
		r.expect(exitPartWay, "apply -target broker.2"+journal, "its new leader, broker 1, would refuse writes")
	})
}

func TestNoNewOrderStopsWritesByTheNewLeadersOwnMinISR(t *testing.T) {
	t.Parallel()
	logs := state.Partition{Leader: 1, Replicas: given.On(1, 2, 3), ISR: given.On(1, 2, 3)}
	cluster := withOwnDefaults(logs, state.MinISRConfig, "2", "3", "3", "3")
	onRemote(t, scene{before: cluster, hcl: `broker "1" { leaders = false }`}, func(r *remote) {
		require.NoError(r, r.StopBroker(3))
		r.expect(exitPartWay, "apply -target broker.1 -auto-approve -local-journal "+t.TempDir(), "would refuse writes")
		assert.Equal(r, logs.Replicas, r.Snapshot().Topic("logs").Partitions[0].Replicas)
	})
}
