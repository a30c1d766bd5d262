package state_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"ballast/state"
)

func TestTheLeaderSendsReadsAndOneCopyPerFollower(t *testing.T) {
	s := &state.Snapshot{
		Brokers: []state.Broker{
			{ID: 1, Alive: true}, {ID: 2, Alive: true}, {ID: 3, Alive: true}, {ID: 4, Alive: true}, {ID: 5},
		},
		Topics: []state.Topic{{Name: "t", Partitions: []state.Partition{
			{Replicas: []state.BrokerID{1, 2, 3, 5}, Leader: 1, WriteRate: state.KnownRate(10), ReadRate: state.KnownRate(7)},
			{Replicas: []state.BrokerID{3}, Leader: 3},
		}}},
	}
	rates := func(in, out int64) state.Usage { return state.Usage{NetworkIn: &in, NetworkOut: &out} }
	want := map[state.BrokerID]state.Usage{1: rates(10, 27), 2: rates(10, 0), 3: {}, 4: rates(0, 0)}
	assert.Equal(t, want, s.NetworkUsage(s))
}

func TestNetworkUsageSaysHowLongItWasMeasured(t *testing.T) {
	s := &state.Snapshot{Brokers: []state.Broker{{ID: 1, Alive: true}}, TrafficPeriod: time.Minute}
	s.Topics = []state.Topic{
		{
			Name: "t", Partitions: []state.Partition{{Replicas: []state.BrokerID{1}, Leader: 1, WriteRate: state.KnownRate(10)}},
		},
	}
	assert.Equal(t, int64(60), s.NetworkUsage(s)[1].Seconds)
}
