package e2e

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
	"ballast/test/wait"
)

// These tests check that a job is green only if its merge has happened.

func (b *branch) racksOf(topic string, partition int) int {
	s := b.box.Snapshot()
	rackOf := func(id state.BrokerID) string { return s.Broker(id).Rack }
	return len(lists.Set(lists.Map(s.Topic(topic).Partitions[partition].Replicas, rackOf)))
}

func TestNewPartitionsAreSpreadOnceTheirRackIsBack(t *testing.T) {
	slow.Test(t, "runs many jobs")
	old := topicWith("old", "partitions = 2", "replication_factor = 3")
	for topic, hcl := range map[string]string{
		"new": old + topicWith("new", "partitions = 3", "replication_factor = 3"),
		"old": topicWith("old", "partitions = 3", "replication_factor = 3"),
	} {
		t.Run(topic, func(t *testing.T) {
			t.Parallel()
			snap := sandbox.Empty(6, 3) // Brokers 5 and 6 share a rack. Somebody has moved old-0 by hand.
			snap.Topics = []state.Topic{given.SizedTopic("old", 1e6, given.On(1, 2, 5), given.On(2, 4, 6))}
			b := startBranch(t, snap)
			b.commit(old)
			b.job(exitDone, "", "-since", "HEAD")
			require.NoError(t, b.box.StopBroker(5))
			require.NoError(t, b.box.StopBroker(6))
			b.merge(exitPartWay, "spans too few racks", hcl)
			require.Equal(t, 2, b.racksOf(topic, 2))
			b.job(exitPartWay, "is down")

			require.NoError(t, b.box.RestartBroker(5))
			require.NoError(t, b.box.RestartBroker(6))
			wait.Until(t, "all replicas are in sync", func() bool { return b.box.Snapshot().UnderReplicatedTopics() == nil })
			b.job(exitDone, "")
			assert.Equal(t, 3, b.racksOf(topic, 2))
			assert.Equal(t, 2, b.racksOf("old", 0), "a move by hand stays")

			require.NoError(t, b.box.StopBroker(5))
			b.merge(exitDone, "", hcl+topicWith("later", "partitions = 3", "replication_factor = 3"))
		})
	}
}

func TestASkippedPurgeFailsOneJob(t *testing.T) {
	week := topicWith("a", retentionOf("7d"))
	for name, test := range map[string]struct {
		skipped, head string
		exit          int
	}{
		"undone":              {purgeOf("1h"), week, exitPartWay},
		"then another value":  {purgeOf("1h"), topicWith("a", retentionOf("30d")), exitPartWay},
		"then a smaller loss": {purgeOf("1h"), purgeOf("1d"), exitPartWay},
		"a deletion":          {aIsAbsent, week, exitPartWay},
		"then a larger loss":  {purgeOf("1d"), purgeOf("1h"), exitDone},
		"without consent":     {topicWith("a", retentionOf("1h")), week, exitDone},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, topicA)
			b.merge(exitDone, "", week)
			b.commit(test.skipped)
			b.merge(test.exit, "", test.head)
			b.job(exitDone, "")
			assert.NotNil(t, b.box.Snapshot().Topic("a"))
		})
	}
}

func TestALowerDefaultMinISRWaitsForATopicsOwnValue(t *testing.T) {
	slow.Test(t, "runs many jobs")
	files := func(minISR string) string {
		return topicWith("a", "min_insync_replicas = 2") + defaultsWith(`"min.insync.replicas" = `+minISR)
	}
	b := newBranch(t, files("2"))
	b.ballast(exitDone, "", "apply", "-auto-approve", "-target", "broker_defaults")
	b.merge(exitPartWay, `would reach topic "a"`, files("1"))
	inherited := func() string { return b.box.Snapshot().Topic("a").Config[state.MinISRConfig].Value }
	assert.Equal(t, "2", inherited())
	require.NoError(t, b.box.StopBroker(2))
	b.job(exitDone, "")
	assert.Equal(t, "1", inherited())
}
