package state

import (
	"math"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestByBrokerHoldsAnyID(t *testing.T) {
	var m ByBroker[int]
	ids := []BrokerID{7, 0, maxSmallID + 1, 3, maxSmallID, math.MaxInt32, NoLeader}
	for i, id := range ids {
		assert.Zero(t, m.Get(id), "broker %d", id)
		m.Set(id, i+1)
	}
	for i, id := range ids {
		assert.Equal(t, i+1, m.Get(id), "broker %d", id)
	}
}
