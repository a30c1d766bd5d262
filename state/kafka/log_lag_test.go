package kafka_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
)

func TestANewJournalWaitsForBrokersThatAreBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		box, options := startInMemory(t, sandbox.Empty(3, 0))
		for id := range state.BrokerID(3) {
			require.NoError(t, box.DelayMetadata(id+1, 90*time.Second))
		}
		reports := 0
		late := func([]state.BrokerID) { reports++ }
		l, err := dial(t, options).OpenLog(t.Context(), kafka.LogOptions{Topic: "journal", Late: late})
		require.NoError(t, err)
		defer l.Close()
		require.NoError(t, l.Lock(t.Context(), []byte("us")))
		require.NoError(t, l.Checkpoint(t.Context(), []byte("a record")))
		assert.Equal(t, 3, reports)
	})
}

func TestANewJournalDoesNotWaitForABrokerThatItDoesNotNeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		box, options := startInMemory(t, sandbox.Empty(5, 0))
		require.NoError(t, box.DelayMetadata(5, time.Hour))
		for range 16 { // Reads go to a random broker.
			began := time.Now()
			client := dial(t, options)
			l, err := client.OpenLog(t.Context(), kafka.LogOptions{Topic: "journal"})
			require.NoError(t, err)
			require.NoError(t, l.Lock(t.Context(), []byte("us")))
			require.NoError(t, l.Checkpoint(t.Context(), []byte("a record")))
			require.NoError(t, l.Close())
			assert.Less(t, time.Since(began), 10*time.Second)
			exists, err := client.HasTopic(t.Context(), "journal")
			require.NoError(t, err)
			assert.True(t, exists)
		}
	})
}

func TestAnUrgentCommandGivesUpOnAJournalThatNoBrokerShows(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		box, options := startInMemory(t, sandbox.Empty(3, 0))
		for id := range state.BrokerID(3) {
			require.NoError(t, box.DelayMetadata(id+1, time.Hour))
		}
		l, err := dial(t, options).OpenLog(t.Context(), kafka.LogOptions{Topic: "journal"})
		require.NoError(t, err)
		defer l.Close()
		began := time.Now()
		require.ErrorContains(t, l.Preempt(t.Context(), []byte("us")), "the brokers do not show it yet")
		assert.Less(t, time.Since(began), 20*time.Second)
	})
}
