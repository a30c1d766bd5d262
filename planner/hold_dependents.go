package planner

import (
	"maps"
	"slices"
	"strconv"

	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file takes the keys that guards hold out of a topic's model, together with the keys that depend on them. New
// partitions also have a guard of their own, because a factor can wait without any guard.

// addDependentTopicKeys adds to a guard's hold the keys that cannot go on without its own. p still has them all.
//   - A new topic is created with all its settings, or not at all.
//   - A new partition is added only together with its placement.
//   - An existing partition gets one new list, for its factor, its replicas and its leaders together.
//   - A higher min ISR needs the replicas that the plan would have added.
func addDependentTopicKeys(h *plans.Hold, p *plans.Plan) {
	var own []plans.Unmet
	for _, u := range h.Changes {
		for _, key := range h.KeysOf(u.Key) {
			own = append(own, plans.Unmet{Key: key, Reason: u.Reason})
		}
	}
	isHeld := lists.Set(lists.Map(own, func(u plans.Unmet) plans.Key { return u.Key }))
	for _, u := range own {
		for _, key := range dependentsOf(u.Key, p) {
			if !isHeld[key] {
				isHeld[key] = true
				h.Add(key, u.Reason)
			}
		}
	}
}

// dependentsOf returns the keys of the same topic that wait with a held one.
func dependentsOf(held plans.Key, p *plans.Plan) (dependents []plans.Key) {
	name, isTopic := held.Address.Topic()
	change := p.ChangeOf(name)
	switch {
	case !isTopic || change == nil:
		return nil
	case change.Action == plans.Create:
		return append([]plans.Key{plans.TopicKey(name, plans.FieldExists, "")}, p.Scope.KeysOf(held.Address)...)
	case !held.CanMove() || change.Action == plans.Delete:
		return nil
	}
	isOfNewPartition := change.Partitions != nil && topicconfig.IntValue(held.Item) >= change.Partitions.Before
	if isOfNewPartition || change.Partitions != nil && held.Item == "" {
		dependents = append(dependents, plans.TopicKey(name, plans.FieldPartitions, ""))
	}
	if isOfNewPartition {
		return dependents
	}
	return append(dependents, dependentsOfMoves(held, change, p.Scope)...)
}

// dependentsOfMoves returns the keys that wait with the move of an existing partition, or with those of a whole topic.
func dependentsOfMoves(held plans.Key, change *plans.Change, scope plans.Scope) (dependents []plans.Key) {
	adds, removes := false, false
	for _, a := range change.Assignments {
		if len(a.Before) > 0 && (held.Item == "" || held.Item == strconv.Itoa(int(a.Partition))) {
			adds, removes = adds || len(a.After) > len(a.Before), removes || len(a.After) < len(a.Before)
		}
	}
	for _, field := range []plans.Field{plans.FieldReplicationFactor, plans.FieldReplicas, plans.FieldLeaders} {
		hasField := func(k plans.Key) bool { return k.Field == field }
		isInScope := scope.HasAll(held.Address) || slices.ContainsFunc(scope.KeysOf(held.Address), hasField)
		if isInScope && (field != plans.FieldReplicationFactor || adds || removes) {
			dependents = append(dependents, plans.TopicKey(change.Topic, field, held.Item))
		}
	}
	if minISR := change.Changed(state.MinISRConfig); minISR != nil && adds {
		if before, after := minISR.Values(); topicconfig.IntValue(after) > topicconfig.IntValue(before) {
			dependents = append(dependents, plans.ConfigKey(change.Topic, state.MinISRConfig))
		}
	}
	return dependents
}

// excludeHeldKeys keeps the declaration of an existing topic from changing what guards hold. Drains and repairs still
// move the topic.
func excludeHeldKeys(c *clusterModel, t *topicModel, held []plans.Key) {
	if len(held) == 0 || t.live == nil || !t.followsDeclaration() {
		return
	}
	holdsGrowth, holdsAllMoves := false, false
	t.heldPartitions = map[int32]bool{}
	for _, key := range held {
		if key.CanMove() && key.Item != "" {
			t.heldPartitions[int32(topicconfig.IntValue(key.Item))] = true
			continue
		}
		excludeKey(t, key)
		holdsGrowth = holdsGrowth || key.Field == plans.FieldPartitions
		holdsAllMoves = holdsAllMoves || key.CanMove()
	}
	want := *t.want
	want.Replicas.Pin = maps.Clone(want.Replicas.Pin)
	maps.DeleteFunc(want.Replicas.Pin, func(id int32, _ []state.BrokerID) bool {
		if int(id) >= len(t.live.Partitions) {
			return holdsGrowth
		}
		return (holdsAllMoves || t.heldPartitions[id]) && mustLeaveItsBrokers(c, &t.live.Partitions[id])
	})
	t.want = &want
}

// mustLeaveItsBrokers reports whether the plan drains or replaces a broker or a log dir with a replica of a partition.
func mustLeaveItsBrokers(c *clusterModel, p *state.Partition) bool {
	mustLeave := func(id state.BrokerID) bool { return c.broker(id).drains || c.broker(id).evicts(p) }
	return slices.ContainsFunc(p.Replicas, mustLeave)
}
