package state_test

import (
	"maps"
	"testing"

	"ballast/state"
)

// busy has brokers 1 and 2 in rack a, and 3 and 4 in rack b. Producers write 10 B/s to each
// partition, and consumers read 100.
func busy(lists ...[]state.BrokerID) *state.Snapshot {
	s := &state.Snapshot{Topics: []state.Topic{{Name: "t"}}}
	for i, rack := range []string{"a", "a", "b", "b"} {
		s.Brokers = append(s.Brokers, state.Broker{ID: state.BrokerID(i + 1), Rack: rack, Alive: true})
	}
	for i, list := range lists {
		s.Topics[0].Partitions = append(s.Topics[0].Partitions, state.Partition{
			ID: int32(i), Replicas: list, ISR: list, Leader: list[0], WriteRate: state.KnownRate(10), ReadRate: state.KnownRate(100),
		})
	}
	return s
}

func TestTheWorstFailuresAreFound(t *testing.T) {
	s := busy([]state.BrokerID{1, 2, 3}, []state.BrokerID{2, 3, 4}, []state.BrokerID{3, 4})
	f := s.Failover(s)
	if p := f.Broker; p.Failed[0] != 1 || p.Broker != 2 || p.NetworkOut != 110+120 {
		t.Errorf("%+v", p)
	}
	if p := f.Rack; p.FailedRack != "a" || p.Broker != 3 || p.NetworkOut != 100+110+110 {
		t.Errorf("%+v", p)
	}
	s.Topics[0].Partitions[2].ReadRate = state.Rate{}
	if f := s.Failover(s); f != nil {
		t.Errorf("with an unknown rate: %+v", f)
	}
}

func TestOnlyAReplicaInSyncTakesOverTraffic(t *testing.T) {
	s := busy([]state.BrokerID{1, 2, 3})
	s.Topics[0].Partitions[0].ISR = []state.BrokerID{1, 3}
	if got := s.NetworkOutWithout([]state.BrokerID{1}); !maps.Equal(got, map[state.BrokerID]int64{2: 0, 3: 110, 4: 0}) {
		t.Error(got)
	}
	if got := s.NetworkOutWithout([]state.BrokerID{1, 3}); got[2] != 0 {
		t.Errorf("an offline partition has traffic: %v", got)
	}
}
