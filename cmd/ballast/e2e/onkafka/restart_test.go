package onkafka

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/state"
	"ballast/state/kafka"
)

// rollingRestartLosesNothing runs the documented loop under a producer with acks=all. Kafka's own
// leader rebalancing is off, so only `ballast elect` can bring the leaders back.
func rollingRestartLosesNothing(t *testing.T, s *story) {
	cluster := s.kafka
	bootstrap := cluster.Bootstrap()
	client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: bootstrap})
	require.NoError(t, err)
	defer client.Close()
	// The next story must not reuse this name. After a restart, a broker of Kafka 4.4 was seen to report
	// the configs of a deleted topic for a new topic of the same name.
	errs, err := client.CreateTopics(t.Context(), []state.NewTopic{{
		Name: "writes",
		Assignments: [][]state.BrokerID{
			{1, 2, 3}, {2, 3, 4}, {3, 4, 1}, {4, 1, 2}, {1, 3, 4}, {2, 4, 1}, {3, 1, 2}, {4, 2, 3},
		},
		Config: map[string]string{state.MinISRConfig: "2"},
	}})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	require.NoError(t, cluster.AwaitTopics(t.Context(), "writes"))
	before := e2etest.LeadersOf(t, bootstrap)
	stopProducer := produce(t, bootstrap, "writes")

	exit, out := e2etest.RollingRestart(t, s.binary, bootstrap, "3m", func(id state.BrokerID) error {
		if err := cluster.Stop(id); err != nil {
			return err
		}
		return cluster.Restart(id)
	})
	t.Log(out)
	require.Equal(t, exitDone, exit)
	assert.Equal(t, before, e2etest.LeadersOf(t, bootstrap))
	written, slowest, err := stopProducer()
	require.NoError(t, err)
	require.NotZero(t, written)
	readsBack(t, bootstrap, "writes", written)
	t.Logf("%d records are written and read back, the slowest write in %v", written, slowest)

	require.NoError(t, cluster.Kill(3))
	e2etest.RefusesToRestart(t, s.binary, bootstrap, "Broker 3 (does not respond|is down)")
}

// readsBack fails unless a topic has n records with different keys. Records without a key do not count.
func readsBack(t *testing.T, bootstrap []string, topic string, n int) {
	t.Helper()
	consumer, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.ConsumeTopics(topic))
	require.NoError(t, err)
	defer consumer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	keys := map[string]bool{}
	for len(keys) < n && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			if len(r.Key) > 0 {
				keys[string(r.Key)] = true
			}
		})
	}
	assert.Len(t, keys, n)
}
