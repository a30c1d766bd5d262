package kafka_test

import (
	"testing"
	"testing/synctest"
	"time"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
)

func TestANewJournalWaitsForBrokersThatAreBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		box, options := startInMemory(t, sandbox.Empty(3, 0))
		for id := range state.BrokerID(3) {
			must(t, box.DelayMetadata(id+1, 90*time.Second))
		}
		reports := 0
		late := func([]state.BrokerID) { reports++ }
		l, err := dial(t, options).OpenLog(t.Context(), kafka.LogOptions{Topic: "journal", Late: late})
		must(t, err)
		defer l.Close()
		must(t, l.Lock(t.Context(), []byte("us")))
		must(t, l.Checkpoint(t.Context(), []byte("a record")))
		if reports != 3 {
			t.Errorf("the wait of 90 seconds was reported %d times, want 3", reports)
		}
	})
}
