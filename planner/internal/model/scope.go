package model

import (
	"slices"

	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// NewScoped returns the cluster and its topics as a plan with a scope sees them.
func NewScoped(d *config.Desired, s *state.Snapshot, scope plans.Scope) (*Cluster, []*Topic) {
	c := NewCluster(withinScope(d, scope), s)
	c.Scope = scope
	c.Declared = d
	for _, block := range d.Brokers {
		b, within := c.Broker(block.ID), c.Config.DeclaredBroker(block.ID)
		b.Closed = b.Closed || ((block.Drain || block.Dead) && !within.Drain && !within.Dead)
		b.NoNewLeaders = block.NoLeaders && !within.NoLeaders
		isInScope := func(dir config.LogDir) bool { return slices.Contains(within.LogDirs, dir) }
		b.CloseLogDirs(slices.DeleteFunc(slices.Clone(block.LogDirs), isInScope))
	}
	topics := SelectTopics(c.Config, s)
	for _, t := range topics {
		if !scope.Has(plans.TopicAddress(t.Name)) {
			leaveOut(c, t)
		}
		limitToKeys(scope, t)
	}
	return c, topics
}

// withinScope returns a configuration without the drains, leader changes and balance that
// are outside of a scope.
func withinScope(d *config.Desired, scope plans.Scope) *config.Desired {
	within := *d
	if !scope.Has(plans.BalanceAddress) {
		within.Balance = nil
	}
	within.Brokers = slices.Clone(d.Brokers)
	for i := range within.Brokers {
		within.Brokers[i] = brokerWithin(scope, d.Brokers[i])
	}
	return &within
}

// leaveOut keeps a topic's own declaration from starting anything. Brokers and the balance
// can still move its replicas, within its rules.
func leaveOut(c *Cluster, t *Topic) {
	if !t.HasSettings() && t.Role != RoleAbsent {
		return
	}
	t.OutOfScope = true
	if len(t.Errors) > 0 {
		t.Errors = nil
		t.Role = RoleBroken
		return
	}
	onChangedBroker := slices.ContainsFunc(c.Config.Brokers, func(b config.Broker) bool {
		return c.Scope.Has(plans.BrokerAddress(b.ID)) && t.Live.HasReplicasOn(b.ID)
	})
	switch {
	case t.Live == nil || (!onChangedBroker && c.Config.Balance == nil):
		t.Role = RoleUnmanaged
		t.Want = nil
	case t.Role == RoleAbsent:
		t.Role = RoleLeavesDraining
	default:
		rules := *t.Want
		rules.Partitions = 0
		rules.ReplicationFactor = 0
		t.Role = RolePassive
		t.Want = &rules
	}
}
