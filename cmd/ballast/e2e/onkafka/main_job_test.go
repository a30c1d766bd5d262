package onkafka

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

// TestMainJobOnRealKafka is the story of `make test`, on Kafka's default settings: a plan, a throttled apply, and
// drift after a change by hand.
func TestMainJobOnRealKafka(t *testing.T) {
	s := &diskStory{story: newStoryOn(t, realkafka.Options{Brokers: 2, Racks: 2, KafkaDefaults: true})}
	s.createTopic(state.NewTopic{Name: "orders", Assignments: [][]state.BrokerID{{1}, {2}}})
	s.fill("orders", 2, 5_000_000)
	s.configure(`topic "orders" { replication_factor = 2 }`)

	plan := s.ballast(exitChanges, "plan", "-detailed-exitcode")
	assert.Contains(t, plan, "replication factor  1 -> 2")

	applied := s.ballast(exitDone, "apply", "-auto-approve", "-throttle", "2MB/s")
	assert.Regexp(t, `Throttle .* 2\.0 MB/s`, applied)
	s.checkShape("orders", 2, 2)
	s.checkNothingLeft()
	s.ballast(exitDone, "drift")

	byHand := state.Reassignment{Topic: "orders", Replicas: []state.BrokerID{1}}
	errs, err := s.client.Reassign(t.Context(), []state.Reassignment{byHand})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	wait.Until(t, "orders-0 has one replica", func() bool {
		live, err := s.client.Snapshot(t.Context())
		return err == nil && len(live.Partition(byHand.TopicPartition).Replicas) == 1
	})
	assert.Contains(t, s.ballast(exitChanges, "drift"), "orders")
}
