package e2e

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/test/realkafka"
)

// The first window has less than two minutes left, and the five copies need more than that.
func TestADrainStopsAtTheEndOfAWindowOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := &diskStory{story: newStoryOn(t, realkafka.Options{Brokers: 3, Racks: 1})}
	s.createTopic(state.NewTopic{Name: "orders", Assignments: slices.Repeat([][]state.BrokerID{{1, 2}}, 5)})
	s.fill("orders", 5, 25*megabyte)
	stopProducer := produce(t, s.kafka.Bootstrap(), "orders")

	s.configureApply("max_batch_partitions = 1\n"+windowIn(-time.Hour, 2*time.Minute), drainOfBroker2)
	out := s.ballast(exitPartWay, "apply", "-auto-approve", "-throttle", "1MB/s")
	s.Log(out)
	assert.Contains(t, out, "copies wait for the next window")
	between := s.metadata()
	assert.Positive(t, between.Loads()[3].Replicas, "copies in the first window")
	assert.False(t, between.Topic("orders").InFlight())
	assert.Empty(t, s.throttles())

	s.configureApply(windowIn(-time.Minute, time.Hour), drainOfBroker2)
	assert.Contains(t, s.ballast(exitDone, "apply", "-auto-approve"), "Broker 2 is empty")
	s.checkNothingLeft()
	_, _, err := stopProducer()
	require.NoError(t, err)
}
