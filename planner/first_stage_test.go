package planner_test

import (
	"bytes"
	"slices"
	"testing"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// twoDead returns a cluster whose topic "orders" has 30 GB per partition on the brokers 1 to 3, and a min ISR of 2. The
// brokers 1 and 2 are dead.
func twoDead(partitions int) (*config.Desired, *state.Snapshot) {
	orders := topic("orders", slices.Repeat([][]state.BrokerID{on(1, 2, 3)}, partitions)...)
	s := cluster(5, 0, withOverrides(withSize(orders, 30), state.MinISRConfig, "2"))
	d := desired()
	for _, id := range on(1, 2) {
		takeDown(s, id)
		d = declareBroker(d, config.Broker{ID: id, Dead: true})
	}
	return d, s
}

func TestAFirstStageKeepsOnlyBrokersThatKafkaAccepts(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*state.Snapshot)
		// kept has the old replicas of the first stage. It is empty if the move has one stage.
		kept []state.BrokerID
	}{
		"one is unregistered":   {func(s *state.Snapshot) { s.Broker(2).Unregistered = true }, on(1, 3)},
		"one is cordoned":       {func(s *state.Snapshot) { s.Broker(1).Cordoned = true }, on(2, 3)},
		"neither is accepted":   {func(s *state.Snapshot) { s.Broker(1).Cordoned, s.Broker(2).Unregistered = true, true }, nil},
		"writes work":           {func(s *state.Snapshot) { withOverrides(s.Topics[0], state.MinISRConfig, "1") }, nil},
		"writes need all three": {func(s *state.Snapshot) { withOverrides(s.Topics[0], state.MinISRConfig, "3") }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			d, s := twoDead(1)
			c.edit(s)
			first := change(t, planOf(d, s), "orders").Assignments[0].FirstStage
			if got := state.Without(first, on(4, 5)); !state.SameSet(got, c.kept) || (first != nil && len(first) != 3) {
				t.Errorf("first stage = %v, want it to keep %v", first, c.kept)
			}
		})
	}
}

func TestFirstStagesUseAllReceivers(t *testing.T) {
	a := change(t, planOf(twoDead(2)), "orders").Assignments
	if state.SameSet(a[0].FirstStage, a[1].FirstStage) {
		t.Errorf("both first stages are %v, want different receivers", a[0].FirstStage)
	}
}

func TestASlowRepairNamesALowerMinISR(t *testing.T) {
	d, s := twoDead(1)
	d.Apply.BytesPerSecond = 10_000_000
	mentions(t, diagnostic(t, planOf(d, s), "slow_repair"), `to 1 for "orders"`, "one disk")

	d.Topics = []config.Topic{declaredTopic("orders", 1, 3, state.MinISRConfig, "1")}
	p := planOf(d, s)
	if first := change(t, p, "orders").Assignments[0].FirstStage; reports(p, "slow_repair") || first != nil || p.Estimate.Unwritable > 0 {
		t.Errorf("with the lower min ISR: %v, first stage %v, %+v, want no wait for writes", codes(p), first, p.Estimate)
	}
}

func TestAPlanWithAnEditedFirstStageIsRefused(t *testing.T) {
	for _, first := range [][]state.BrokerID{on(3, 4), on(3, 4, 9), on(1, 2, 4), on(3, 4, 4), on(3, 1, 1)} {
		p := planOf(twoDead(1))
		p.Changes[0].Assignments[0].FirstStage = first
		var saved bytes.Buffer
		if err := plans.Encode(&saved, p); err != nil {
			t.Fatal(err)
		}
		if _, err := plans.Decode(&saved, "plan.json"); err == nil {
			t.Errorf("a plan with the first stage %v is accepted", first)
		}
	}
}
