package temporary

import (
	"maps"
	"slices"
	"testing"

	"ballast/state"
)

func TestWhichThrottlesProtectARefill(t *testing.T) {
	follower := []Key{BrokerKey(2, state.FollowerRate), TopicKey("a", state.FollowerList)}
	leader := []Key{BrokerKey(1, state.LeaderRate), TopicKey("a", state.LeaderList)}
	for name, test := range map[string]struct {
		// Broker 2 has fetched this many of 100 bytes from broker 1.
		copied              int64
		rate, list, entries string
		want                []Key
	}{
		"all followers":         {0, state.FollowerRate, state.FollowerList, "*", follower},
		"this follower":         {50, state.FollowerRate, state.FollowerList, "0:2", follower},
		"its leader":            {0, state.LeaderRate, state.LeaderList, "0:1", leader},
		"another follower":      {0, state.FollowerRate, state.FollowerList, "0:1", nil},
		"the list lacks a rate": {0, state.LeaderRate, state.FollowerList, "*", nil},
		"it only restarted":     {99, state.FollowerRate, state.FollowerList, "*", nil},
	} {
		t.Run(name, func(t *testing.T) {
			rate := map[string]state.ConfigValue{test.rate: {Value: "5", Source: state.SourceBroker}}
			s := &state.Snapshot{
				Brokers: []state.Broker{{ID: 1, Alive: true, Config: rate}, {ID: 2, Alive: true, Config: rate}},
				Topics: []state.Topic{{
					Name:   "a",
					Config: map[string]state.ConfigValue{test.list: {Value: test.entries, Source: state.SourceTopic}},
					Partitions: []state.Partition{{
						Replicas: []state.BrokerID{1, 2}, ISR: []state.BrokerID{1}, Leader: 1,
						Size: state.KnownSize(100), Copied: map[state.BrokerID]int64{2: test.copied},
					}},
				}},
			}
			got, want := slices.SortedFunc(maps.Keys(RefillThrottles(s)), Key.Compare), slices.SortedFunc(slices.Values(test.want), Key.Compare)
			if !slices.Equal(got, want) {
				t.Errorf("RefillThrottles = %v, want %v", got, want)
			}
		})
	}
}

func TestAReplicaOfUnknownSizeMayBeRefilling(t *testing.T) {
	p := state.Partition{Replicas: []state.BrokerID{1, 2}, ISR: []state.BrokerID{1}, Leader: 1, Size: state.KnownSize(100)}
	s := &state.Snapshot{
		Brokers: []state.Broker{{ID: 1, Alive: true}, {ID: 2, Alive: true}},
		Topics:  []state.Topic{{Name: "a", Partitions: []state.Partition{p}}},
	}
	if !refillingBrokers(s)[2] {
		t.Error("broker 2 is out of sync by an unknown amount, but does not count as refilling")
	}
}

func TestADefaultRateProtectsARefillOnlyIfTheBrokerInheritsIt(t *testing.T) {
	for source, want := range map[state.ConfigSource]bool{state.SourceCluster: true, state.SourceBroker: false} {
		rate := map[string]state.ConfigValue{state.FollowerRate: {Value: "5", Source: source}}
		list := map[string]state.ConfigValue{state.FollowerList: {Value: "*", Source: state.SourceTopic}}
		p := state.Partition{Replicas: []state.BrokerID{1, 2}, ISR: []state.BrokerID{1}, Leader: 1}
		p.Size = state.KnownSize(100)
		s := &state.Snapshot{
			Brokers: []state.Broker{{ID: 1, Alive: true}, {ID: 2, Alive: true, Config: rate}},
			Topics:  []state.Topic{{Name: "a", Config: list, Partitions: []state.Partition{p}}},
		}
		if _, got := RefillThrottles(s)[Key{Type: state.BrokerResource, Name: state.FollowerRate}]; got != want {
			t.Errorf("a rate from %v: the default is needed: %t, want %t", source, got, want)
		}
	}
}
