package state_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"ballast/state"
)

func TestTheLeaderSendsReadsAndOneCopyPerFollower(t *testing.T) {
	s := &state.Snapshot{
		Brokers: []state.Broker{{ID: 1, Alive: true}, {ID: 2, Alive: true}, {ID: 3, Alive: true}, {ID: 4, Alive: true}, {ID: 5}},
		Topics: []state.Topic{{Name: "t", Partitions: []state.Partition{
			{Replicas: []state.BrokerID{1, 2, 3, 5}, Leader: 1, WriteRate: state.KnownRate(10), ReadRate: state.KnownRate(7)},
			{Replicas: []state.BrokerID{3}, Leader: 3},
		}}},
	}
	rates := func(in, out int64) state.Usage { return state.Usage{NetworkIn: &in, NetworkOut: &out} }
	want := map[state.BrokerID]state.Usage{1: rates(10, 27), 2: rates(10, 0), 3: {}, 4: rates(0, 0)}
	if diff := cmp.Diff(want, s.NetworkUsage(s)); diff != "" {
		t.Error(diff)
	}
}

func TestDiskPercent(t *testing.T) {
	reports := state.Broker{LogDirs: []state.LogDir{{Total: state.KnownSize(1000), Usable: state.KnownSize(600)}, {Offline: true}}}
	old := state.Broker{LogDirs: []state.LogDir{{}}}
	got := []*float64{
		// The reported use includes other files, and the declared capacity is ignored.
		reports.DiskPercent(state.Load{Bytes: 300}, 100, 5000),
		old.DiskPercent(state.Load{Bytes: 300}, 100, 5000),
		old.DiskPercent(state.Load{Bytes: 300}, 100, 0),
		old.DiskPercent(state.Load{UnknownSizes: 1}, 0, 5000),
	}
	if diff := cmp.Diff([]*float64{new(50.0), new(8.0), nil, nil}, got); diff != "" {
		t.Error(diff)
	}
}

func TestNetworkUsageSaysHowLongItWasMeasured(t *testing.T) {
	s := &state.Snapshot{Brokers: []state.Broker{{ID: 1, Alive: true}}, TrafficPeriod: time.Minute}
	s.Topics = []state.Topic{{Name: "t", Partitions: []state.Partition{{Replicas: []state.BrokerID{1}, Leader: 1, WriteRate: state.KnownRate(10)}}}}
	if got := s.NetworkUsage(s)[1].Seconds; got != 60 {
		t.Errorf("got %d seconds", got)
	}
}
