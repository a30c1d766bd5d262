package onkafka

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/state"
	"ballast/test/realkafka"
)

// The first window has less than two minutes left, and the six moves need more than that. The topic has fewer replicas
// than its min ISR, so the job must lower that while it copies.
func TestADrainStopsAtTheEndOfAWindowOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newStoryOn(t, realkafka.Options{Brokers: 3, Racks: 1})
	s.createTopic(state.NewTopic{
		Name: "orders", Assignments: slices.Repeat([][]state.BrokerID{{2}}, 6),
		Config: map[string]string{state.MinISRConfig: "2"},
	})
	s.fill("orders", 6, 14*megabyte)
	stopProducer := produce(t, s.kafka.Bootstrap(), "orders")
	b := s.newBranch()
	cluster, _, _ := strings.Cut(read(filepath.Join(b.Dir, "cluster.hcl")), "apply {")
	drain := hcltext.Topic("orders", "replication_factor = 2", "min_insync_replicas = 2") + drainOfBroker2
	jobIn := func(window, says, throttle string) string {
		b.Write("cluster.hcl", cluster+"apply {\ngate_settle = \"1s\"\nmax_batch_partitions = 1\n"+window+"}\n")
		b.Commit(drain)
		return b.Job(exitDone, says, "-throttle", throttle)
	}

	out := jobIn(hcltext.Window(-time.Hour, 2*time.Minute), "copies wait for the next window", "1MB/s")
	assert.Contains(t, out, "during its copies. If the journal gets lost")
	orders := s.metadata().Topic("orders")
	assert.True(t, orders.HasReplicasOn(3), "no copy ran in the first window")
	assert.True(t, orders.HasReplicasOn(2), "no copy is left for the next window")
	assert.False(t, orders.InFlight())
	assert.Empty(t, s.throttles())
	assert.Contains(t, s.tool(realkafka.TopicCommand, "--describe", "--topic", "orders"), "min.insync.replicas=2")
	b.Ballast(exitDone, "", "drift")

	jobIn(hcltext.Window(-time.Minute, time.Hour), "Broker 2 is empty", "50MB/s")
	b.Ballast(exitDone, "No drift", "drift")
	assert.Empty(t, s.throttles())
	_, _, err := stopProducer()
	require.NoError(t, err)
}
