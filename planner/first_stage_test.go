package planner_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// twoDead returns a cluster whose topic "orders" has 30 GB per partition on the brokers 1 to 3, and a min ISR of 2. The
// brokers 1 and 2 are dead.
func twoDead(partitions int) (*config.Desired, *state.Snapshot) {
	orders := topic("orders", slices.Repeat([][]state.BrokerID{given.On(1, 2, 3)}, partitions)...)
	s := given.Cluster(5, 0, given.WithOverrides(withSize(orders, 30), state.MinISRConfig, "2"))
	d := desired()
	for _, id := range given.On(1, 2) {
		given.Down(s, id)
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
		"one is unregistered": {func(s *state.Snapshot) { s.Broker(2).Unregistered = true }, given.On(1, 3)},
		"one is cordoned":     {func(s *state.Snapshot) { s.Broker(1).Cordoned = true }, given.On(2, 3)},
		"neither is accepted": {
			func(s *state.Snapshot) { s.Broker(1).Cordoned, s.Broker(2).Unregistered = true, true }, nil,
		},
		"writes work":           {func(s *state.Snapshot) { given.WithOverrides(s.Topics[0], state.MinISRConfig, "1") }, nil},
		"writes need all three": {func(s *state.Snapshot) { given.WithOverrides(s.Topics[0], state.MinISRConfig, "3") }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			d, s := twoDead(1)
			c.edit(s)
			first := change(t, planOf(d, s), "orders").Assignments[0].FirstStage
			assert.ElementsMatch(t, c.kept, state.Without(first, given.On(4, 5)))
			if first != nil {
				assert.Len(t, first, 3)
			}
		})
	}
}

func TestFirstStagesUseAllReceivers(t *testing.T) {
	a := change(t, planOf(twoDead(2)), "orders").Assignments
	assert.NotElementsMatch(t, a[0].FirstStage, a[1].FirstStage)
}

func TestASlowRepairNamesALowerMinISR(t *testing.T) {
	d, s := twoDead(1)
	d.Apply.BytesPerSecond = 10_000_000
	mentions(t, diagnostic(t, planOf(d, s), "slow_repair"), `to 1 for "orders"`, "one disk")

	d.Topics = []config.Topic{declaredTopic("orders", 1, 3, state.MinISRConfig, "1")}
	p := planOf(d, s)
	first := change(t, p, "orders").Assignments[0].FirstStage
	assert.False(t, reports(p, "slow_repair"), "with the lower min ISR: %v", codes(p))
	assert.Nil(t, first, "with the lower min ISR")
	assert.Zero(t, p.Estimate.Unwritable, "with the lower min ISR")
}

func TestAPlanWithAnEditedFirstStageIsRefused(t *testing.T) {
	for _, first := range [][]state.BrokerID{
		given.On(3, 4), given.On(3, 4, 9), given.On(1, 2, 4), given.On(3, 4, 4), given.On(3, 1, 1),
	} {
		t.Run(fmt.Sprint(first), func(t *testing.T) {
			p := planOf(twoDead(1))
			p.Changes[0].Assignments[0].FirstStage = first
			var saved bytes.Buffer
			require.NoError(t, plans.Encode(&saved, p))
			_, err := plans.Decode(&saved, "plan.json")
			require.Error(t, err)
		})
	}
}
