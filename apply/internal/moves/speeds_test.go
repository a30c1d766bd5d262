package moves

import (
	"slices"
	"testing"
	"time"
)

func TestABrokerWithoutProgressCountsAsTheSlowest(t *testing.T) {
	measured := speedByBroker{
		0: {shrunk: 6000, took: time.Minute},
		1: {shrunk: 600, took: time.Minute},
		2: {shrunk: 0, took: time.Minute},
		3: {shrunk: -600, took: time.Minute},
		4: {shrunk: 0, took: time.Second},
	}
	if got, want := measured.rates(6), []int64{100, 10, 10, 10, 100, 100}; !slices.Equal(got, want) {
		t.Errorf("got the rates %v, want %v", got, want)
	}
}
