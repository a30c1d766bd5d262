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
