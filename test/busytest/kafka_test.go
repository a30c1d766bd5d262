package busytest

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ballast/test/realkafka"
	"ballast/test/wait"
)

// Producers write at twice the throttle's rate, and a broker restarts while the first two partitions are
// copied. If the throttle also listed the partitions that wait for their move, their replication would use up
// its rate. The drain would then stall, and writes to those partitions would wait for the restarted broker
// until replica.lag.time.max.ms.
func TestKafkaABusyDrainEndsAndARestartDelaysNoOtherPartition(t *testing.T) {
	const requestTimeout = 10 * time.Second
	realkafka.Require(t)
	c := newCluster(t, realkafka.Options{Config: map[string]string{"replica.lag.time.max.ms": "45000"}})
	sizes := slices.Repeat([]int64{recordBytes}, 16)
	sizes[2] = 30 * mb
	sizes[3] = 30 * mb
	c.create(4, sizes)
	// The limit on the write delay is off, because a busy test machine would also trigger it.
	c.declare(drain, "apply {", `throttle = "2MB/s"`, `max_write_delay = "none"`, "max_batch_partitions = 4", "}")
	clients := c.startClients(4*mb, len(sizes))

	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	apply := c.start(ctx, "apply", "-auto-approve")
	wait.Until(t, "a partition moves", func() bool { return !clients.moving().from.IsZero() || apply.ended() })
	require.NoError(c, c.Stop(1))
	require.NoError(c, c.Restart(1))
	require.NoError(t, apply.wait())
	clients.stop()

	for _, w := range clients.writes {
		move := clients.moves[w.partition]
		wasMoving := w.due.Before(move.to.Add(time.Second)) && w.due.Add(w.took).After(move.from)
		if !wasMoving {
			const which = "the write to partition %d at %s\n%s"
			require.NoError(t, w.err, which, w.partition, w.due, apply.output)
			require.LessOrEqual(t, w.took, requestTimeout, which, w.partition, w.due, apply.output)
		}
	}
}
