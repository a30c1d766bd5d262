package planner

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// unfinishedKeys returns the keys of the scope that this plan cannot complete, but a later plan can, for instance
// once a broker is back. A merge keeps these changes pending.
func unfinishedKeys(c *clusterModel, topics []*topicModel, p *plans.Plan) (unfinished []plans.Unfinished) {
	add := func(key plans.Key, reason string) {
		if reason != "" {
			unfinished = append(unfinished, plans.Unfinished{Key: key, Reason: reason})
		}
	}
	for _, t := range topics {
		if t.keys == nil || !t.planned() {
			continue
		}
		for _, field := range []plans.Field{plans.FieldReplicationFactor, plans.FieldReplicas, plans.FieldLeaders} {
			add(plans.TopicKey(t.name, field, ""), whyTopicWaits(c, t, field))
		}
	}
	for _, key := range c.scope.Keys {
		if id, isBroker := key.Address.Broker(); isBroker {
			add(key, cmp.Or(whyBrokerWaits(topics, c.broker(id), key), whyStillLeaving(p, c.broker(id))))
		}
	}
	if c.scope.ByKeys && p.Balance != nil && len(p.Balance.PausedFor) > 0 {
		add(plans.BalanceKey, phrase.Brokers(p.Balance.PausedFor)+" must be back first")
	}
	return unfinished
}

// whyTopicWaits says why a partition will not follow one of its topic's placement settings after the plan, or
// returns "".
func whyTopicWaits(c *clusterModel, t *topicModel, field plans.Field) string {
	for i, p := range t.livePartitions() {
		pin, pinned := t.want.Replicas.Pin[p.ID]
		down := state.Without(t.after[i], c.alive(t.after[i]))
		var waits bool
		switch field {
		case plans.FieldReplicationFactor:
			waits = t.keys.factor[p.ID] && !pinned && len(t.after[i]) != t.want.ReplicationFactor
		case plans.FieldReplicas:
			// The list differs from the pin if the pinned leader lags, and a replica in sync leads instead.
			yields := pinned && !slices.Equal(t.after[i], pin)
			waits = t.keys.replicas && (t.rules.Partitions[i].Frozen || len(down) > 0 || yields)
		default:
			isBehind := t.rules.Partitions[i].Frozen || len(t.rules.Partitions[i].OutOfISR) > 0
			waits = t.keys.leaders && t.choosesLeaders() && !pinned && isBehind
		}
		if waits && len(down) > 0 {
			return fmt.Sprintf("%s has a replica on broker %d, which is down", partitionName(t.name, p.ID), down[0])
		}
		if waits {
			return partitionName(t.name, p.ID) + " waits for a replica, a rack or a cordoned broker"
		}
	}
	return ""
}

// whyBrokerWaits says why a setting of a broker is not met after the plan, or returns "". It ignores undeclared
// topics that the configuration does not allow to move.
func whyBrokerWaits(topics []*topicModel, b *brokerModel, key plans.Key) string {
	var staying []string
	for _, t := range topics {
		for i, replicas := range t.after {
			if t.isDeleted() || !slices.Contains(replicas, b.ID) {
				continue
			}
			name := partitionName(t.name, int32(i))
			switch {
			case key.Field == plans.FieldLeaders:
				if len(replicas) > 1 && replicas[0] == b.ID {
					return "it is still the preferred leader of " + name
				}
			case key.Item != "" || !b.drains: // Draining a log dir and removing a cordon need a live broker.
				if !b.Alive {
					return "the broker is down"
				}
			case b.dead || (t.role != roleUnmanaged && t.role != roleLeavesDead):
				staying = append(staying, t.name)
			}
		}
	}
	if len(staying) > 0 {
		return "it still has replicas of " + phrase.List("%q", slices.Compact(staying))
	}
	return ""
}

// whyStillLeaving names a move away from a draining broker that apply does not wait for, or returns "".
func whyStillLeaving(p *plans.Plan, b *brokerModel) string {
	for _, move := range p.InFlight {
		if b.drains && !move.Wanted && !move.Ours && slices.Contains(move.Removing, b.ID) {
			return "another tool still moves " + partitionName(move.Topic, move.Partition) + " away from it"
		}
	}
	return ""
}
