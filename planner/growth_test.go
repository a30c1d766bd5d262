package planner_test

import (
	"strings"
	"testing"

	"ballast/state"
)

func TestNewPartitionsHaveAsManyReplicasAsPartitionZero(t *testing.T) {
	mixed := cluster(4, 0, topic("mixed", on(1), on(2, 3), on(3, 4), on(4, 1)))
	p := planOf(desired(declaredTopic("mixed", 6, 0)), mixed)
	noErrors(t, p)
	for _, a := range change(t, p, "mixed").Assignments {
		if len(a.Before) == 0 && len(a.After) != 1 {
			t.Errorf("partition %d is added on %v; Kafka refuses more than the 1 of partition 0", a.Partition, a.After)
		}
	}
	if w := diagnostic(t, p, "growth_factor"); w.Summary != `New partitions of topic "mixed" get 1 replica, but most have 2` || w.Line != 6 {
		t.Errorf("got %+v, want Summary = %q and Line = 6", w, `New partitions of topic "mixed" get 1 replica, but most have 2`)
	}

	pinned := desired(declaredTopic("mixed", 6, 0))
	pinned.Topics[0].Replicas.Pin = map[int32][]state.BrokerID{5: on(1, 2, 3)}
	if e := diagnostic(t, planOf(pinned, mixed), "growth_factor"); !strings.Contains(e.Summary, "partition 5 would have 3 replicas, but partition 0 has 1") {
		t.Errorf("got %+v, want %q in Summary", e, "partition 5 would have 3 replicas, but partition 0 has 1")
	}
}

func TestGrowthWhosePartitionZeroWaitsForARackIsAnError(t *testing.T) {
	s := cluster(6, 3, topic("orders", on(1, 2), on(3, 4)))
	s.Brokers[1].Alive, s.Brokers[1].Rack = false, ""
	s.Topics[0].Partitions[0].ISR = on(1)
	p := planOf(desired(declaredTopic("orders", 3, 3)), s)
	if e := diagnostic(t, p, "growth_factor"); !strings.Contains(e.Detail, "the rack of a broker that is down is unknown") {
		t.Errorf("got %+v, want %q in Detail", e, "the rack of a broker that is down is unknown")
	}
	unchanged(t, p, "orders")
}

func TestGrowthWhosePartitionZeroIsOnAFailedDiskSaysSo(t *testing.T) {
	s := cluster(6, 3, topic("orders", on(1), on(3)))
	first := &s.Topics[0].Partitions[0]
	first.Leader = state.NoLeader
	first.Offline = on(1)
	p := planOf(desired(declaredTopic("orders", 3, 2)), s)
	if e := diagnostic(t, p, "growth_factor"); !strings.Contains(e.Detail, "it has no replica to copy from") {
		t.Errorf("got %+v, want %q in Detail", e, "it has no replica to copy from")
	}
}

func TestMinISRAboveAPartitionThatWaitsForARackIsAnError(t *testing.T) {
	s := cluster(6, 3, topic("orders", on(1, 2), on(3, 4)))
	s.Brokers[1].Alive = false
	s.Brokers[1].Rack = ""
	s.Topics[0].Partitions[0].ISR = on(1)
	orders := declaredTopic("orders", 2, 3)
	orders.Config = map[string]string{"min.insync.replicas": "3"}
	if e := diagnostic(t, planOf(desired(orders), s), "rf_below_min_isr"); !strings.Contains(e.Summary, "orders-0 keeps 2 replicas") {
		t.Errorf("got %+v, want %q in Summary", e, "orders-0 keeps 2 replicas")
	}
}

func TestAListThatSharesTheThrottleOfAPlanIsNamedOnce(t *testing.T) {
	s := cluster(3, 0, topic("clicks", on(3, 2), on(1, 2)), topic("orders", on(1)), topic("views", on(1, 3)))
	s.Topic("orders").Partitions[0].Size = state.KnownSize(1e6)
	for _, name := range []string{"clicks", "views"} {
		s.Topic(name).Config = map[string]state.ConfigValue{state.FollowerList: {Value: "*", Source: state.SourceTopic}}
	}
	orders := declaredTopic("orders", 1, 2)
	orders.Replicas.Pin = map[int32][]state.BrokerID{0: {1, 2}}
	w := diagnostic(t, planOf(desired(orders), s), "throttles_present")
	if !strings.HasPrefix(w.Detail, `Replicas of topic "clicks" are listed`) {
		t.Errorf("got %q, want only the topic that broker 2 follows", w.Detail)
	}
}

func TestThrottlesOfOthersAreNamedOnBrokersThatCopy(t *testing.T) {
	s := cluster(2, 0, topic("orders", on(1)))
	s.Topics[0].Partitions[0].Size = state.KnownSize(1e6)
	s.Broker(2).Config = map[string]state.ConfigValue{
		state.FollowerRate: {Value: "1000000", Source: state.SourceBroker},
		state.LeaderRate:   {Value: "2000000", Source: state.SourceBroker},
	}
	w := diagnostic(t, planOf(desired(declaredTopic("orders", 1, 2)), s), "throttles_present")
	if !strings.Contains(w.Detail, "1.0 MB/s on broker 2") || strings.Contains(w.Detail, state.LeaderRate) {
		t.Errorf("got %+v, want %q in it and no %q in it", w.Detail, "1.0 MB/s on broker 2", state.LeaderRate)
	}
}
