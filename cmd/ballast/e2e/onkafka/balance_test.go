package onkafka

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

// editsEndEven replaces a dead broker with an empty one. It then demotes another broker and lowers the
// replication factor, both while that broker restarts.
func editsEndEven(t *testing.T, s *story) {
	const topic = "partitions = 12\nmin_insync_replicas = 1\n"
	s.declare(topic+"replication_factor = 3\nreplicas { brokers = [1, 2, 3] }", "")
	s.show("apply", "-auto-approve")

	require.NoError(t, s.kafka.Stop(3))
	s.awaitDown(3)
	s.declare(topic+"replication_factor = 3", `broker "3" { dead = true }`)
	s.show("apply", "-auto-approve")
	s.checkEven(12, 4, 1, 2, 4)

	require.NoError(t, s.kafka.Stop(2))
	s.awaitDown(2)
	s.declare(topic+"replication_factor = 3", `broker "2" { leaders = false }`)
	s.show("apply", "-auto-approve")
	s.checkEven(12, 6, 1, 4)
	s.declare(topic+"replication_factor = 2", "")
	t.Log(s.ballast(exitPartWay, "apply", "-auto-approve"))

	require.NoError(t, s.kafka.Restart(2))
	s.awaitInSync()
	s.declare(topic+"replication_factor = 2", `broker "2" { leaders = true }`)
	s.show("apply", "-auto-approve")
	s.checkEven(8, 4, 1, 2, 4)
	s.ballast(exitDone, "plan", "-detailed-exitcode")
}

// awaitDown waits until the metadata shows that a broker is down.
func (s *story) awaitDown(id state.BrokerID) {
	s.Helper()
	s.awaitMetadata("a broker is seen down", func(now *state.Snapshot) bool {
		return !slices.Contains(now.LiveBrokers(), id)
	})
}

// checkEven checks how many partitions of "orders" each of some brokers holds and leads.
func (s *story) checkEven(replicas, leaders int, brokers ...state.BrokerID) {
	s.Helper()
	loads := (&state.Snapshot{Topics: []state.Topic{*s.metadata().Topic("orders")}}).Loads()
	for _, id := range brokers {
		got := loads[id]
		assert.Equal(s, replicas, got.Replicas, "broker %d", id)
		assert.Equal(s, leaders, got.Leaders, "broker %d", id)
	}
}
