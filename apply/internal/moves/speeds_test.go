package moves

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
)

func TestABrokerWithoutProgressCountsAsTheSlowest(t *testing.T) {
	measured := speedByBroker{
		0: {shrunk: 6000, took: time.Minute},
		1: {shrunk: 600, took: time.Minute},
		2: {shrunk: 0, took: time.Minute},
		3: {shrunk: -600, took: time.Minute},
		4: {shrunk: 0, took: time.Second},
	}
	assert.Equal(t, []int64{100, 10, 10, 10, 100, 100}, measured.rates(6))
}
