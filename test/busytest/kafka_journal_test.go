package busytest

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ballast/test/realkafka"
	"ballast/test/wait"
)

// Broker 1 leads the journal and coordinates the lock. It hangs from the first move until the run has
// ended: it accepts connections, and responds to nothing. Kafka gives both roles to other brokers.
func TestKafkaARunEndsWhileTheBrokerOfItsJournalHangs(t *testing.T) {
	realkafka.Require(t)
	c := newCluster(t, realkafka.Options{Config: map[string]string{"offsets.topic.num.partitions": "1"}})
	for _, name := range []string{"__consumer_offsets", "ballast-journal"} {
		c.createTopic(name, [][]int32{{1, 2, 3}}, map[string]string{"cleanup.policy": "compact", "min.insync.replicas": "2"})
	}
	c.createTopic(topic, [][]int32{{2}, {2}}, nil)
	c.fill([]int64{8 * mb, 8 * mb})
	c.write(`
topic "app" {
  partitions         = 2
  replication_factor = 1
  replicas { pin = { "0" = [4], "1" = [4] } }
}
journal { backend = "kafka" }
apply {
  throttle             = "2MB/s"
  max_moves_per_broker = 1
}`)

	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	apply := c.start(ctx, "apply", "-auto-approve")
	watcher := c.client()
	wait.Until(t, "a partition moves", func() bool { return apply.ended() || len(movingPartitions(ctx, watcher, 1)) > 0 })
	require.NoError(c, c.Pause(1))
	defer func() { require.NoError(c, c.Resume(1)) }()
	require.NoError(c, apply.wait())
	t.Logf("%s", apply.output)
}
