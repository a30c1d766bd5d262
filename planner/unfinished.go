package planner

import (
	"fmt"
	"slices"

	"ballast/internal/phrase"
	"ballast/planner/internal/model"
	"ballast/planner/internal/topology"
	"ballast/plans"
	"ballast/state"
)

// unfinishedKeys returns the keys of the scope that a later plan can take further, for instance
// once a broker is back.
func unfinishedKeys(c *model.Cluster, topics []*model.Topic, p *plans.Plan) (unfinished []plans.Unfinished) {
	add := func(key plans.Key, reason string) {
		if reason != "" {
			unfinished = append(unfinished, plans.Unfinished{Key: key, Reason: reason})
		}
	}
	for _, t := range topics {
		if t.Keys == nil || !t.Planned() {
			continue
		}
		for _, field := range []plans.Field{plans.FieldReplicationFactor, plans.FieldReplicas, plans.FieldLeaders} {
			add(plans.TopicKey(t.Name, field, ""), whyTopicWaits(c, t, field))
		}
	}
	for _, key := range c.Scope.Keys {
		if id, isBroker := key.Address.Broker(); isBroker {
			add(key, whyBrokerWaits(topics, c.Broker(id), key))
		}
	}
	if c.Scope.ByKeys && p.Balance != nil && len(p.Balance.PausedFor) > 0 {
		add(plans.BalanceKey, phrase.Brokers(p.Balance.PausedFor)+" must be back first")
	}
	return unfinished
}

// whyTopicWaits says why a partition will not follow a placement key after the plan, or returns "".
func whyTopicWaits(c *model.Cluster, t *model.Topic, field plans.Field) string {
	for i, p := range t.LivePartitions() {
		pin, pinned := t.Want.Replicas.Pin[p.ID]
		down := state.Without(t.After[i], c.Alive(t.After[i]))
		var waits bool
		switch field {
		case plans.FieldReplicationFactor:
			waits = t.Keys.Factor[p.ID] && !pinned && len(t.After[i]) != t.Want.ReplicationFactor
		case plans.FieldReplicas:
			yields := pinned && !slices.Equal(t.After[i], pin) // to a replica in sync, while the pinned leader lags
			waits = t.Keys.Replicas && (t.Rules.Partitions[i].Frozen || len(down) > 0 || yields)
		default:
			isBehind := t.Rules.Partitions[i].Frozen || len(t.Rules.Partitions[i].OutOfISR) > 0
			waits = t.Keys.Leaders && t.ChoosesLeaders() && !pinned && isBehind
		}
		if waits && len(down) > 0 {
			return fmt.Sprintf("%s has a replica on broker %d, which is down", model.PartitionName(t.Name, p.ID), down[0])
		}
		if waits {
			return model.PartitionName(t.Name, p.ID) + " waits for a replica, a rack or a cordoned broker"
		}
	}
	return ""
}

// whyBrokerWaits says why a key of a broker is not met after the plan, or returns "". Undeclared
// topics that the configuration does not let move do not count.
func whyBrokerWaits(topics []*model.Topic, b *topology.Broker, key plans.Key) string {
	for _, t := range topics {
		for i, replicas := range t.After {
			if t.IsDeleted() || !slices.Contains(replicas, b.ID) {
				continue
			}
			name := model.PartitionName(t.Name, int32(i))
			switch {
			case key.Field == plans.FieldLeaders:
				if len(replicas) > 1 && replicas[0] == b.ID {
					return "it is still the preferred leader of " + name
				}
			case key.Item != "" || !b.Drains: // only a live broker moves replicas between log dirs, or loses its cordon
				if !b.Alive {
					return "the broker is down"
				}
			case b.Dead || (t.Role != model.RoleUnmanaged && t.Role != model.RoleLeavesDead):
				return "it still has a replica of " + name
			}
		}
	}
	return ""
}
