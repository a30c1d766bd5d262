package health_test

import (
	"context"
	"errors"
	"testing"
	"time"

	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/health"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/state"
)

func TestAMoveWaitsForItsOwnPartition(t *testing.T) {
	for name, c := range map[string]struct{ live, after, down, want string }{
		"healthy":                      {"1,2", "1,3", "", "open"},
		"in flight":                    {"1,2,4 isr=1,2 adding=4", "1,3", "", "foreign_move"},
		"no leader":                    {"1,2 isr=", "3,4,5", "", "offline, lasting"},
		"target is down":               {"1,2", "1,3", "3", "targets_alive"},
		"keeps a slow replica":         {"1,2 isr=1", "2,3", "", "in_sync"},
		"keeps a failed replica":       {"1,2 isr=1 offline=2", "2,3", "", "in_sync, lasting"},
		"grows despite a slow replica": {"1,2 isr=1", "1,2,3", "", "open"},
	} {
		f := NewFixture(t, c.live)
		for _, id := range ParseBrokers(c.down) {
			f.View.Broker(id).Alive = false
		}
		f.Advance(0)
		Expect(t, name, GateOf(f.Health.MoveGate(StepTo("1,2", c.after).Moves[0])), c.want)
	}
}

func TestAMoveWaitsForOtherPartitions(t *testing.T) {
	for name, c := range map[string]struct{ was, is, after, want string }{
		"goes offline":                {"4,5", "4,5 isr=", "1,3", "offline"},
		"was offline":                 {"4,5 isr=", "4,5 isr=", "1,3", "open"},
		"falls below its min ISR":     {"4,5", "4,5 isr=4", "1,3", "min_isr"},
		"was below its min ISR":       {"4,5 isr=4", "4,5 isr=4", "1,3", "open"},
		"gets worse":                  {"4,5 isr=4", "4,5 isr=", "1,3", "offline"},
		"catches up on the target":    {"4,5,3", "4,5,3 isr=4,5", "1,3", "under_replicated"},
		"catches up from the source":  {"1,4,5", "1,4,5 isr=1,4", "1,3", "under_replicated"},
		"catches up, but no copy":     {"1,4,5", "1,4,5 isr=1,4", "2,1", "open"},
		"goes offline, with no copy":  {"4,5", "4,5 isr=", "2,1", "offline"},
		"cannot catch up on its disk": {"4,5,3", "4,5,3 isr=4,5 offline=3", "1,3", "open"},
	} {
		f := NewFixture(t, "1,2", c.was)
		move := StepTo("1,2", c.after).Moves[0]
		f.SetPartitions("1,2", c.is)
		f.Advance(time.Minute)
		Expect(t, name, GateOf(f.Health.MoveGate(move)), c.want)
		f.SetPartitions("1,2", c.was)
		f.Advance(time.Second)
		Expect(t, name+", within gate_settle", GateOf(f.Health.MoveGate(move)), c.want)
		f.Advance(f.Limits.GateSettle.Duration())
		Expect(t, name+", after gate_settle", GateOf(f.Health.MoveGate(move)), "open")
	}
}

func TestHealthIgnoresNewPartitionsAndStuckReplicas(t *testing.T) {
	f := NewFixture(t, "4,5,3 isr=4,5")
	f.SetPartitions("4,5,3 isr=4,5", "1,2 isr=")
	f.Advance(f.Limits.GateTimeout.Duration())
	Expect(t, "a new partition without a leader", GateOf(f.Health.OutageGate(state.TopicPartition{})), "open")
	Expect(t, "until gate_timeout", GateOf(f.Health.CatchingUp[3]), "under_replicated")
	f.Advance(time.Minute)
	Expect(t, "after gate_timeout", GateOf(f.Health.CatchingUp[3]), "open")
}

func TestAPlanDoesNotProlongAnOutageWithAHigherMinISR(t *testing.T) {
	for name, c := range map[string]struct {
		live          string
		before, after int
		want          string
	}{
		"enough in sync":         {"1,2,3", 2, 3, "open"},
		"refuses writes already": {"1,2,3 isr=1", 2, 3, "min_isr_change"},
		"has no leader":          {"1,2,3 isr=", 1, 2, "min_isr_change"},
		"the cap hides the rise": {"1,2 isr=1", 2, 3, "open"},
		"falls, but not enough":  {"1,2,3 isr=1", 3, 2, "open"},
	} {
		Expect(t, name, GateOf(NewFixture(t, c.live).Health.PlannedMinISRGate("orders", c.before, c.after)), c.want)
	}
}

func TestTheGatesOfAMinISR(t *testing.T) {
	for name, c := range map[string]struct {
		live          string
		before, after int
		change, hold  string
	}{
		"stays writable":      {"1,2", 1, 2, "open", "open"},
		"unknown before":      {"1,2", 0, 2, "unknown", "unknown"},
		"unknown after":       {"1,2", 1, 0, "unknown", "unknown"},
		"would refuse writes": {"1,2 isr=1", 1, 2, "min_isr_change", "min_isr_change"},
		"cannot catch up":     {"1,2 isr=1 offline=2", 1, 2, "min_isr_change, lasting", "min_isr_change, lasting"},
		"refuses them anyway": {"1,2,3 isr=1", 2, 3, "open", "open"},
		"would accept writes": {"1,2 isr=1", 2, 1, "open", "min_isr_hold"},
		"accepts them anyway": {"1,2,3 isr=1,2", 2, 1, "open", "open"},
		"only lacks its copy": {"1,2 isr=1 adding=2", 2, 1, "open", "open"},
		"eligible leaders":    {"1,2 isr= elr=1", 2, 1, "min_isr_change, lasting", "min_isr_change, lasting"},
		"no eligible leaders": {"1,2 isr=", 2, 1, "open", "open"},
	} {
		f := NewFixture(t, "4,5", c.live)
		Expect(t, name, GateOf(f.Health.MinISRGate("orders", c.before, c.after)), c.change)
		Expect(t, name+", for a hold", GateOf(f.Health.MinISRHoldGate("orders", c.before, c.after)), c.hold)
	}

	f := NewFixture(t, "1,2 isr=")
	f.Health.SetSnapshotWithELR(NewFixture(t, "1,2").View)
	Expect(t, "eligible leaders from before the failure", GateOf(f.Health.MinISRGate("orders", 2, 1)), "min_isr_change")
	f.View.Unconfirmed["orders"] = true
	Expect(t, "missing from the metadata", GateOf(f.Health.MinISRGate("orders", 2, 1)), "unknown")
}

func TestTheInheritedMinISRIsTheHighestOfAllLeaders(t *testing.T) {
	f := NewFixture(t, "1", "2")
	f.View.Broker(2).Config[state.MinISRConfig] = state.ConfigValue{Value: "3"}
	f.Stub.Silent = ParseBrokers("2")
	Expect(t, "one does not answer", f.Health.InheritedMinISR("orders"), 0)
	f.Stub.Silent = nil
	Expect(t, "all answer", f.Health.InheritedMinISR("orders"), 3)
}

func TestNobodyWaitsForABrokerThatWasDownBefore(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.View.Broker(3).Alive = false
	f.Advance(0)
	h := health.New(f.Session, step.NewJob(f.Session, f.Plan, nil))
	Expect(t, "gate", GateOf(h.TargetsGate(ParseBrokers("3"))), "targets_alive, lasting")
	Expect(t, "its replica is lost", h.IsLost(&state.Partition{}, 3), true)
}

func TestAPartitionWithoutALeaderIsNeverHealthy(t *testing.T) {
	f := NewFixture(t, "1", "2,3 isr=")
	// The last replica stays in the ISR although the partition has no leader.
	f.Orders.Partitions[0].Leader = state.NoLeader
	f.Advance(0)
	Expect(t, "gate", GateOf(f.Health.OutageGate(state.TopicPartition{})), "offline")
	Expect(t, "brokers that catch up", len(f.Health.CatchingUp), 0)
}

func TestTheGateOfAMinISRLooksAtEveryPartition(t *testing.T) {
	f := NewFixture(t, "1,2 isr=", "1,2 isr=1")
	ExpectText(t, "after one without a leader", f.Health.MinISRGate("orders", 1, 2), "orders-1")
}

func TestEligibleLeadersAreUnknownWithoutASnapshot(t *testing.T) {
	f := NewFixture(t, "1,2 isr=")
	f.Cluster = noSnapshots{f.Stub}
	ExpectText(t, "gate", f.Health.MinISRGate("orders", 1, 2), "are unknown")
}

// noSnapshots is a cluster on which every request for a full snapshot fails.
type noSnapshots struct{ session.Cluster }

func (noSnapshots) Snapshot(context.Context) (*state.Snapshot, error) {
	return nil, errors.New("timeout")
}

func TestAHoldNamesAllThatItIsAbout(t *testing.T) {
	f := NewFixture(t, "1", "2")
	f.SetPartitions("1 isr=", "2 isr=")
	f.Advance(0)
	Expect(t, "the first partition", f.Health.OutageGate(state.TopicPartition{}).String(), "orders-0: it lost its leader")
	ExpectText(t, "the others", f.Health.OutageGate(state.TopicPartition{}).More, "orders-1")
	Expect(t, "a broker", f.Health.TargetsGate(ParseBrokers("9")).String(), "broker 9 is down, but should get replicas")
}

func TestAReplicaThatFallsBehindAgainGetsANewTimeout(t *testing.T) {
	for _, between := range []string{"1,2,3", "1,2,3 isr=1,2 offline=3"} {
		f := NewFixture(t, "1,2,3 isr=1,2")
		f.SetPartitions(between)
		f.Advance(time.Hour)
		f.SetPartitions("1,2,3 isr=1,2")
		f.Advance(time.Second)
		Expect(t, between, GateOf(f.Health.CatchingUp[3]), "under_replicated")
	}
}

func TestGatesCopeWithMissingTopicsAndBrokers(t *testing.T) {
	f := NewFixture(t, "1,2 isr=")
	Expect(t, "inherited without leaders", f.Health.InheritedMinISR("orders"), 2)
	f.Stub.Live.Topics = nil
	f.Stub.Live.Brokers = nil
	f.Advance(0)
	Expect(t, "inherited without brokers", f.Health.InheritedMinISR("orders"), 0)
	Expect(t, "min ISR", GateOf(f.Health.MinISRGate("orders", 1, 2)), "unknown")
	Expect(t, "eligible leaders", GateOf(f.Health.EligibleLeadersGate(Orders0)), "min_isr_change")
}

func TestTheGateOfTheDefaultMinISR(t *testing.T) {
	inherited, own := state.ConfigValue{Value: "1", Source: state.SourceCluster}, state.ConfigValue{Value: "1", Source: state.SourceTopic}
	for name, c := range map[string]struct {
		live  string
		has   state.ConfigValue
		after int
		want  string
	}{
		"stays writable":               {"1,2", inherited, 2, "open"},
		"would refuse writes":          {"1,2 isr=1", inherited, 2, "min_isr_change"},
		"has an override":              {"1,2 isr=1", own, 2, "open"},
		"could inherit it":             {"1,2 isr=1", state.ConfigValue{}, 2, "min_isr_change"},
		"loses its eligible leaders":   {"1,2 isr= elr=1", own, 2, "min_isr_change, lasting"},
		"the new default is not known": {"1,2", inherited, 0, "unknown"},
	} {
		f := NewFixture(t, c.live)
		f.Orders.Config[state.MinISRConfig] = c.has
		Expect(t, name, GateOf(f.Health.DefaultMinISRGate(c.after)), c.want)
	}

	f := NewFixture(t, "1,2")
	f.Cluster = noSnapshots{f.Stub}
	Expect(t, "without a snapshot", GateOf(f.Health.DefaultMinISRGate(2)), "unknown")
}

func TestTheGateOfTheDefaultMinISRUsesTheISRsOfThisRound(t *testing.T) {
	for name, c := range map[string]struct{ earlier, now, topicNow, want string }{
		"the ISR has shrunk":     {"1,2", "1,2 isr=1", "orders", "min_isr_change"},
		"the ISR has grown":      {"1,2 isr=1", "1,2", "orders", "open"},
		"the topic is new":       {"1,2", "1,2 isr=1", "fares", "min_isr_change"},
		"the view lacks a topic": {"1,2", "1,2", "fares", "unknown"},
	} {
		earlier := NewFixture(t, c.earlier)
		earlier.Orders.Config[state.MinISRConfig] = state.ConfigValue{Value: "1", Source: state.SourceCluster}
		f := NewFixture(t, c.now)
		f.Orders.Name = c.topicNow
		f.Health.SetSnapshotWithELR(earlier.View)
		f.Advance(time.Second)
		Expect(t, name, GateOf(f.Health.DefaultMinISRGate(2)), c.want)
	}
}

func TestAHoldOfAMinISRNamesThePartitionThatWouldAcceptWrites(t *testing.T) {
	f := NewFixture(t, "4,5", "1,2 isr=1")
	ExpectText(t, "gate", f.Health.MinISRHoldGate("orders", 2, 1), "orders-1: its replica on broker 2 is out of sync")
}

func TestAPartitionThatTheRunCreatedCanHaveAnOutage(t *testing.T) {
	for name, c := range map[string]struct{ first, later, want string }{
		"goes offline":            {"1,2", "1,2 isr=", "offline"},
		"falls below its min ISR": {"1,2", "1,2 isr=1", "min_isr"},
		"has never had a leader":  {"1,2 isr=", "1,2 isr=", "open"},
		"has never been in sync":  {"1,2 isr=1", "1,2 isr=1", "open"},
	} {
		f := NewFixture(t, "4,5")
		f.SetPartitions("4,5", c.first)
		f.Advance(time.Second)
		Expect(t, name+", when it is new", GateOf(f.Health.OutageGate(state.TopicPartition{})), "open")
		f.SetPartitions("4,5", c.later)
		f.Advance(time.Hour)
		Expect(t, name, GateOf(f.Health.OutageGate(state.TopicPartition{})), c.want)
	}
}
