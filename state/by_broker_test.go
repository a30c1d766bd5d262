package state

import (
	"math"
	"testing"
)

func TestByBrokerHoldsAnyID(t *testing.T) {
	var m ByBroker[int]
	ids := []BrokerID{7, 0, maxSmallID + 1, 3, maxSmallID, math.MaxInt32, NoLeader}
	for i, id := range ids {
		if got := m.Get(id); got != 0 {
			t.Errorf("broker %d has %d before it is set", id, got)
		}
		m.Set(id, i+1)
	}
	for i, id := range ids {
		if got := m.Get(id); got != i+1 {
			t.Errorf("broker %d has %d, not %d", id, got, i+1)
		}
	}
}
