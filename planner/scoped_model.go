package planner

import (
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file builds the models for a plan with a scope. Declarations outside of the scope start no change, but the
// plan still respects them. For example, it puts no new replica on a broker whose drain is outside of the scope.

// newScopedModel returns the cluster and its topics as a plan with a scope sees them.
func newScopedModel(d *config.Desired, s *state.Snapshot, scope plans.Scope) (*clusterModel, []*topicModel) {
	c := newClusterModel(withinScope(d, scope), s)
	c.scope = scope
	c.declared = d
	for _, block := range d.Brokers {
		restrictBrokerOutsideScope(c, block)
	}
	topics := selectTopics(c.config, s)
	for _, t := range topics {
		t.unmoved = scope.IsUnmoved(t.name)
		// A setting can depend on a move. For example, a higher min ISR can need more replicas. So a topic that cannot
		// move keeps all of its settings. A merge is the exception, because it checks each setting separately.
		isMerge := scope.ByKeys
		skipsAllSettings := t.unmoved && !isMerge
		if !scope.Has(plans.TopicAddress(t.name)) || skipsAllSettings {
			excludeFromScope(c, t)
		}
		limitToKeys(scope, t)
		_, t.hasObservers = parseConstraint(t)
	}
	return c, topics
}

// restrictBrokerOutsideScope keeps the plan from working against the parts of a broker block that are outside of
// the scope.
func restrictBrokerOutsideScope(c *clusterModel, declared config.Broker) {
	b := c.broker(declared.ID)
	inScope := c.config.DeclaredBroker(declared.ID)
	mustBeEmptied := declared.Drain || declared.Dead
	isEmptiedByPlan := inScope.Drain || inScope.Dead
	if mustBeEmptied && !isEmptiedByPlan {
		b.noNewReplicas = true
	}
	b.demotedOutsideScope = declared.NoLeaders && !inScope.NoLeaders
	isOutsideScope := func(dir config.LogDir) bool { return !slices.Contains(inScope.LogDirs, dir) }
	b.closeLogDirs(lists.Filter(declared.LogDirs, isOutsideScope)) // newClusterModel has closed the others.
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

// excludeFromScope keeps a topic's own declaration from starting any change. Drains and the balance block can
// still move its replicas, within its rules.
func excludeFromScope(c *clusterModel, t *topicModel) {
	canStartChange := t.followsDeclaration() || t.role == roleAbsent
	if !canStartChange {
		return
	}
	t.outOfScope = true
	if len(t.errors) > 0 { // Errors outside of the scope must not fail the plan, so the topic only counts as load.
		t.errors = nil
		t.role = roleBroken
		return
	}
	canBeMoved := isOnBrokerInScope(c, t) || c.config.Balance != nil
	switch {
	case t.live == nil || !canBeMoved:
		t.role = roleUnmanaged
		t.want = nil
	case t.role == roleAbsent: // This plan does not delete the topic, so a drain must move it.
		t.role = roleLeavesDraining
	default:
		// The topic keeps its placement rules, but its partition count and replication factor stay as they are.
		const notDeclared = 0
		rules := *t.want
		rules.Partitions = notDeclared
		rules.ReplicationFactor = notDeclared
		t.role = rolePassive
		t.want = &rules
	}
}

// isOnBrokerInScope reports whether a topic has a replica on a broker whose block is in the scope. A replica that is
// already leaving counts, so that the plan waits for its move.
func isOnBrokerInScope(c *clusterModel, t *topicModel) bool {
	for _, b := range c.config.Brokers {
		isOnBroker := func(p state.Partition) bool { return slices.Contains(p.Replicas, b.ID) }
		if c.scope.Has(plans.BrokerAddress(b.ID)) && slices.ContainsFunc(t.livePartitions(), isOnBroker) {
			return true
		}
	}
	return false
}
