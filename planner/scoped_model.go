package planner

import (
	"maps"
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file builds the models of the cluster and its topics, with which every plan starts. The plan's scope says which
// declarations to act on: all of them by default, or only some, as with -target. A declaration outside of the scope
// starts no change, but the plan still respects it. For example, the plan puts no new replica on a broker whose drain
// is outside of the scope.

// newScopedModel returns the models of the cluster and its topics. In the cluster's model, the field declared is the
// whole configuration d, and the field config lacks the broker changes and the balance block outside of the scope.
func newScopedModel(d *config.Desired, s *state.Snapshot, scope plans.Scope) (*clusterModel, []*topicModel) {
	c := newClusterModel(withinScope(d, scope), s)
	c.scope = scope
	c.fullConfig = d
	for _, block := range d.Brokers {
		restrictBrokerOutsideScope(c, block)
	}
	topics := selectTopics(c.scopedConfig, s)
	heldKeys := lists.ByKey(slices.Collect(maps.Keys(scope.Held)), func(k plans.Key) plans.Address { return k.Address })
	for _, t := range topics {
		t.unmoved = scope.IsUnmoved(t.name)
		held := heldKeys[plans.TopicAddress(t.name)]
		if followsDrain := fitJournal(c, t); !followsDrain {
			if skipsDeclaration(scope, t.name) || slices.ContainsFunc(held, isWholeTopic) {
				excludeFromScope(c, t)
			}
			limitToKeys(scope, t)
		}
		excludeHeldKeys(c, t, held)
		// This must come last. A declared config can ask for observers, but counts only if it is still in the scope.
		_, t.hasObservers = parseConstraint(t)
	}
	return c, topics
}

// isWholeTopic reports whether a key of a topic stands for its whole block, its creation or its deletion.
func isWholeTopic(key plans.Key) bool { return key.Field == "" || key.Field == plans.FieldExists }

// skipsDeclaration reports whether the plan applies nothing of a topic's declaration.
func skipsDeclaration(scope plans.Scope, topic string) bool {
	if !scope.Has(plans.TopicAddress(topic)) {
		return true
	}
	if scope.IsMerge {
		// The plan is for a merged pull request, and covers only the settings that the pull request changed. Such a plan
		// lists a topic as unmoved only if none of those settings moves replicas (see canPlanWithoutMoving). So a new
		// retention.ms, for example, is applied even to an unmoved topic.
		return false
	}
	// An unmoved topic has errors that keep its replicas where they are. Its other settings are skipped too, because they
	// can depend on a move. For example, a block raises the replication factor from 2 to 4, and the min ISR from 1 to 3.
	// With only the new min ISR, the topic would have too few replicas.
	return scope.IsUnmoved(topic)
}

// restrictBrokerOutsideScope keeps the plan from working against the parts of a broker block that are outside of
// the scope. For example, if a drain is outside of the scope, the broker keeps its replicas but gets no new ones.
func restrictBrokerOutsideScope(c *clusterModel, wholeBlock config.Broker) {
	b := c.broker(wholeBlock.ID)
	scopedBlock := c.scopedConfig.DeclaredBroker(wholeBlock.ID) // This copy asks only for the changes in the scope.
	mustBeEmptied := wholeBlock.Drain || wholeBlock.Dead
	isEmptiedByPlan := scopedBlock.Drain || scopedBlock.Dead
	if mustBeEmptied && !isEmptiedByPlan {
		b.noNewReplicas = true
	}
	b.demotedOutsideScope = wholeBlock.NoLeaders && !scopedBlock.NoLeaders

	// newClusterModel has closed the log dirs that scopedBlock empties. The log dirs that scopedBlock lacks, or has with
	// a drain or dead flag cleared, must get no new replicas either.
	isCutByScope := func(dir config.LogDir) bool { return !slices.Contains(scopedBlock.LogDirs, dir) }
	b.closeLogDirs(lists.Filter(wholeBlock.LogDirs, isCutByScope))
}

// withinScope returns a copy of a configuration whose broker blocks ask only for the changes in a scope. The copy has
// the balance block only if that block is in the scope.
func withinScope(d *config.Desired, scope plans.Scope) *config.Desired {
	within := *d
	if !scope.Has(plans.BalanceAddress) || scope.Held[plans.BalanceKey] {
		within.Balance = nil
	}
	within.Brokers = slices.Clone(d.Brokers)
	for i := range within.Brokers {
		within.Brokers[i] = brokerWithin(scope, d.Brokers[i])
	}
	return &within
}

// excludeFromScope keeps a topic's own declaration from starting any change. To that end, it gives the topic a new
// role, which says whether other blocks can still move its replicas. For example, with -target broker.3, the drain of
// broker 3 moves a replica of "orders", but the new partitions that "orders" declares are not created.
func excludeFromScope(c *clusterModel, t *topicModel) {
	canStartChange := t.followsDeclaration() || t.role == roleAbsent
	if !canStartChange {
		return
	}
	t.outOfScope = true
	switch {
	case len(t.errors) > 0:
		// Errors outside of the scope must not fail the plan. With roleBroken, the plan leaves the topic as it is.
		t.errors = nil
		t.role = roleBroken
	case !isAffectedByOtherBlocks(c, t):
		// With roleUnmanaged, the topic's replicas stay where they are.
		t.role = roleUnmanaged
		t.want = nil
	case t.role == roleAbsent:
		// This plan does not delete the topic, so a drain must move it.
		t.role = roleLeavesDraining
	default:
		// With rolePassive, drains and the balance block move the topic within its placement rules.
		t.role = rolePassive
		t.want = withoutDeclaredCounts(*t.want)
	}
}

// isAffectedByOtherBlocks reports whether a broker block or the balance block in the scope can have a reason to move
// a topic's replicas.
func isAffectedByOtherBlocks(c *clusterModel, t *topicModel) bool {
	if t.live == nil {
		return false // The topic does not exist, so it has no replicas.
	}
	return isOnBrokerInScope(c, t) || c.scopedConfig.Balance != nil
}

// withoutDeclaredCounts returns a copy of a topic's block that declares neither a partition count nor a replication
// factor. The topic then keeps the live values of both.
func withoutDeclaredCounts(block config.Topic) *config.Topic {
	const notDeclared = 0
	block.Partitions = notDeclared
	block.ReplicationFactor = notDeclared
	return &block
}

// isOnBrokerInScope reports whether a topic has a replica on a broker whose block is in the scope. A replica that is
// already leaving counts, so that the plan waits for its move.
func isOnBrokerInScope(c *clusterModel, t *topicModel) bool {
	for _, b := range c.scopedConfig.Brokers {
		isOnBroker := func(p state.Partition) bool { return slices.Contains(p.Replicas, b.ID) }
		if c.scope.Has(plans.BrokerAddress(b.ID)) && slices.ContainsFunc(t.livePartitions(), isOnBroker) {
			return true
		}
	}
	return false
}
