package onkafka

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/state"
	"ballast/test/realkafka"
)

func TestGroupsSurviveABrokerAfterTheAdviceOfImportOnRealKafka(t *testing.T) {
	s := newStoryOn(t, realkafka.Options{Brokers: 3}) // Its __consumer_offsets gets one replica.
	s.createTopic(state.NewTopic{Name: "orders", Assignments: [][]state.BrokerID{{1, 2, 3}}})
	s.fill("orders", 1, 100_000)
	// With four partitions of __consumer_offsets, each of these groups is stored in another one.
	groups := []string{"a", "b", "c", "d"}
	for _, group := range groups {
		require.EqualValues(t, 0, s.consumeOne(group))
	}

	out := s.ballast(exitDone, "import", "-bootstrap", strings.Join(s.kafka.Bootstrap(), ","))
	block, command := e2etest.PrintedRemedy("To add replicas", out)
	require.Contains(t, block, "__consumer_offsets", out)
	assert.Contains(t, s.ballast(exitDone, "status"), "single_replica")
	s.put("replicas.hcl", block)
	words := strings.Fields(command)
	t.Log(out, s.ballast(exitDone, append(words[1:len(words)-1], "-auto-approve")...))
	assert.NotContains(t, s.ballast(exitDone, "status"), "single_replica")

	admin, err := kadm.NewOptClient(kgo.SeedBrokers(s.kafka.Bootstrap()...))
	require.NoError(t, err)
	defer admin.Close()
	lock := admin.FindGroupCoordinators(t.Context(), "ballast-journal")["ballast-journal"]
	require.NoError(t, lock.Err)
	require.NoError(t, s.kafka.Stop(state.BrokerID(lock.NodeID)))
	s.awaitDown(state.BrokerID(lock.NodeID))

	for _, group := range groups {
		assert.EqualValues(t, 1, s.consumeOne(group), "group %s continues at its offset", group)
	}
	s.put("quota.hcl", hcltext.Quota("5MB/s"))
	t.Log(s.ballast(exitDone, "apply", "-auto-approve", "-target", "quota.User:app"))
}

// consumeOne lets a group read and commit one record of "orders", and returns the record's offset.
func (s *story) consumeOne(group string) int64 {
	ctx, cancel := context.WithTimeout(s.Context(), 2*time.Minute)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.Bootstrap()...),
		kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	require.NoError(s, err)
	defer client.Close()
	for {
		if records := client.PollRecords(ctx, 1).Records(); len(records) > 0 {
			require.NoError(s, client.CommitRecords(ctx, records...))
			return records[0].Offset
		}
		require.NoError(s, ctx.Err(), "group %s reads nothing", group)
	}
}
