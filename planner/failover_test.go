package planner_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/planner/findings"
	"ballast/state"
	"ballast/test/given"
)

// Broker 1 leads partitions 0 and 1, and broker 2 comes next in both lists.
func TestAPlanSaysWhoLeadsMostAfterAFailure(t *testing.T) {
	s := given.Cluster(3, 0, topic("t", given.On(1, 2), given.On(1, 2), given.On(2, 3), given.On(3, 1)))
	p := planOf(desired(declaredTopic("t", 4, 1)), s)
	require.NotNil(t, p.Failover)
	assert.Equal(t, 3, p.Failover.MostLeadersBefore, "want 3 leaders on broker 2 if broker 1 fails before the plan")
	assert.Equal(t, 2, p.Failover.MostLeadersAfter, "want 2: nobody takes over")
	p = planOf(desired(), given.Cluster(1, 0, topic("t", given.On(1))))
	assert.Nil(t, p.Failover, "a single broker has nobody to take over")
}

// Topic single is only on broker 3, and guarded needs two replicas in sync for acks=all.
func TestAPlanNamesTheWorstBrokerAndRack(t *testing.T) {
	guarded := given.WithOverrides(topic("guarded", given.On(1, 2), given.On(2, 4)), "min.insync.replicas", "2")
	p := planOf(desired(), given.Cluster(4, 2, guarded, topic("single", given.On(3), given.On(3), given.On(1, 3))))
	l := p.Failover.BrokerLoss
	assert.Equal(t, state.BrokerID(3), *l.Broker)
	assert.Equal(t, 2, l.Offline)
	assert.Zero(t, l.BelowMinISR)
	assert.Equal(t, "single-1", l.Partitions[1])
	// Racks a and b have brokers 1, 3 and 2, 4.
	l = p.Failover.RackLoss
	assert.Equal(t, "a", l.Rack)
	assert.Equal(t, 3, l.Offline)
	assert.Equal(t, 1, l.BelowMinISR)
}

func TestAMinISRAboveTheReplicationFactorIsCapped(t *testing.T) {
	s := given.Cluster(2, 0, topic("a", given.On(1, 2)))
	s.Topics[0].Config[state.MinISRConfig] = state.ConfigValue{Value: "3", Source: state.SourceCluster}
	for _, capped := range []bool{true, false} {
		t.Run(fmt.Sprintf("capped=%v", capped), func(t *testing.T) {
			s.MinISRCapped = &capped
			p := planOf(desired(declaredTopic("a", 1, 2, "flush.ms", "5")), s)
			assert.Equal(t, capped, p.Failover.BrokerLoss.BelowMinISR > 0)
			risk := fmt.Sprint(findings.Diagnose(desired(), s))
			assert.Equal(t, capped, strings.Contains(risk, "If one broker is down"), risk)
		})
	}
}

// The second replica of each partition lets one broker take over all consumers.
func TestAPlanComparesTheTrafficAfterAFailure(t *testing.T) {
	s := given.Cluster(2, 0, topic("t", given.On(1), given.On(2)))
	for _, p := range s.Partitions {
		p.WriteRate, p.ReadRate = state.KnownRate(0), state.KnownRate(1000)
	}
	takeover := planOf(desired(declaredTopic("t", 2, 2)), s).Failover
	before, after := takeover.TrafficBefore.Broker.NetworkOut, takeover.TrafficAfter.Broker.NetworkOut
	assert.Equal(t, int64(1000), before)
	assert.Equal(t, int64(2000), after)
}
