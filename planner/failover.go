package planner

import (
	"ballast/config"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

// compareFailover returns what happens if any one broker, rack or site fails after the plan, with the figures
// before the plan for comparison. It returns nil if fewer than two brokers are alive.
func compareFailover(d *config.Desired, before, after *state.Snapshot) *plans.FailoverImpact {
	// MostLeaders and Failover take the brokers and rates from their receiver, and the placement from their argument.
	mostAfter, worstBroker := before.MostLeaders(after)
	if hasTooFewBrokers := worstBroker == state.NoLeader; hasTooFewBrokers {
		return nil
	}
	mostBefore, _ := before.MostLeaders(before)
	out := &plans.FailoverImpact{MostLeadersAfter: mostAfter, MostLeadersBefore: mostBefore, WorstBroker: worstBroker}
	out.BrokerLoss, out.RackLoss, out.SiteLoss = findings.WorstFailures(d, after)
	out.TrafficBefore = before.Failover(before, d.Sites.Of)
	out.TrafficAfter = before.Failover(after, d.Sites.Of)
	return out
}
