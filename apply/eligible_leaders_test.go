package apply_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// outageLab returns a cluster with the topic "orders" on [1 3 5]. Brokers 5 and 3 have stopped, in that order.
func outageLab(t *testing.T, minISR string) *lab {
	l := newLab(t, given.WithOverrides(given.SizedTopic("orders", mb, given.On(1, 3, 5)), state.MinISRConfig, minISR))
	require.NoError(l, l.StopBroker(5))
	require.NoError(l, l.StopBroker(3))
	l.passTime(time.Minute)
	return l
}

func withDead(d *config.Desired, ids ...state.BrokerID) *config.Desired {
	for _, id := range ids {
		d.Brokers = append(d.Brokers, config.Broker{ID: id, Weight: 1, Dead: true})
	}
	return d
}

func ordersWithMinISR(value string) *config.Desired {
	return desiredState(0, withMinISR(declaredTopic("orders", 1, 3), value))
}

func TestAMinISRWaitsWhileASpareCopyIsOnlyEligible(t *testing.T) {
	t.Parallel()
	l := outageLab(t, "3")
	res := l.expectStopped(l.plan(ordersWithMinISR("2")))
	l.expectBlocker(res, "min_isr_change", "forget the complete copy on brokers 3, 5")
	assert.ElementsMatch(t, given.On(3, 5), l.partition("orders", 0).ELR)

	l.expectDone(l.plan(ordersWithMinISR("1"))) // This value brings writes back.
}

func TestAMinISRKeepsTheLastKnownLeader(t *testing.T) {
	t.Parallel()
	l := newLab(t, given.WithOverrides(given.SizedTopic("orders", mb, given.On(1, 2)), state.MinISRConfig, "1"))
	p := l.plan(desiredState(0, withMinISR(pinnedTopic("orders", given.On(1, 2)), "2")))
	require.NoError(l, l.StopBroker(2))
	require.NoError(l, l.KillBroker(1))
	require.NoError(l, l.RestartBroker(1)) // It registers, and so leaves the ELR.
	require.NoError(l, l.StopBroker(1))
	l.passTime(time.Minute)
	l.expectBlocker(l.expectStopped(p), "min_isr_change", "forget the complete copy on broker 1")
	require.NoError(l, l.RestartBroker(1))
	l.passTime(time.Second)
	assert.EqualValues(t, 1, l.partition("orders", 0).Leader)
}

func TestARepairDoesNotWaitForAMinISR(t *testing.T) {
	t.Parallel()
	l := outageLab(t, "3")
	l.apply(l.plan(withDead(ordersWithMinISR("2"), 5)))
	assert.Len(t, l.partition("orders", 0).ISR, 2)
	l.wantMinISR("orders", "2")
}

func TestARepairPassesAMinISRThatWaitsForAnotherPartition(t *testing.T) {
	t.Parallel()
	orders := given.SizedTopic("orders", mb, given.On(1, 2), given.On(5, 6))
	l := newLab(t, given.WithOverrides(orders, state.MinISRConfig, "3"))
	for _, id := range given.On(2, 5, 6) {
		require.NoError(t, l.StopBroker(id))
	}
	l.passTime(time.Minute)
	_, err := l.tryApply(l.plan(withDead(desiredState(0, withMinISR(declaredTopic("orders", 2, 2), "2")), 2)))
	require.NoError(t, err)
	assert.Len(t, l.partition("orders", 0).ISR, 2)
	l.wantMinISR("orders", "3")
}

// formerReplicaLab returns a cluster on which a move of "orders" from [1 2] to [1 3] has ended while broker 1 was down.
// Broker 2 is still an eligible leader.
func formerReplicaLab(t *testing.T, brokers int) *lab {
	orders := given.WithOverrides(given.SizedTopic("orders", mb, given.On(1, 2)), state.MinISRConfig, "2")
	l := newLabWith(t, func(o *sandbox.Options) { o.Snapshot.Brokers = o.Snapshot.Brokers[:brokers] }, orders)
	require.NoError(l, l.StopBroker(1))
	require.NoError(l, l.ForeignReassignment("orders", 0, 1, 3))
	l.passTime(time.Minute)
	require.Equal(l, given.On(1, 2), l.partition("orders", 0).ELR)
	return l
}

func repairOfOrders(factor int, minISR string) *config.Desired {
	return withDead(desiredState(0, withMinISR(declaredTopic("orders", 1, factor), minISR)), 1)
}

func TestARepairAvoidsAFormerReplica(t *testing.T) {
	t.Parallel()
	l := formerReplicaLab(t, 4)
	l.expectDone(l.plan(repairOfOrders(2, "2")))
	assert.ElementsMatch(t, given.On(3, 4), l.partition("orders", 0).Replicas)
}

func TestARepairWaitsIfOnlyAFormerReplicaIsLeft(t *testing.T) {
	t.Parallel()
	l := formerReplicaLab(t, 3)
	p := l.plan(repairOfOrders(2, "2"))
	assert.Empty(t, p.Steps)
	assert.Contains(t, fmt.Sprint(p.Unmet), "broker 2 is still an eligible leader")

	l.expectDone(l.plan(repairOfOrders(2, "1")))
	assert.ElementsMatch(t, given.On(2, 3), l.partition("orders", 0).ISR)
}

func TestAFormerReplicaGetsItsCopyOnceWritesAreBack(t *testing.T) {
	t.Parallel()
	l := formerReplicaLab(t, 4)
	l.expectDone(l.plan(repairOfOrders(3, "2")))
	assert.ElementsMatch(t, given.On(2, 3, 4), l.partition("orders", 0).ISR)
}

func TestAnOlderPlanCopiesNothingToAFormerReplica(t *testing.T) {
	t.Parallel()
	l := formerReplicaLab(t, 3)
	unaware := l.Snapshot()
	unaware.Topic("orders").Partitions[0].ELR = nil
	res := l.expectStopped(l.planOf(repairOfOrders(2, "2"), unaware))
	l.expectBlocker(res, "in_sync", "broker 2 is still an eligible leader")
}
