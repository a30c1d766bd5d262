package planner

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// This file limits a plan to the keys of its scope. All other keys keep their live values, also
// within a topic that changes.

// topicKeys are the keys of an existing topic that are in a scope by keys.
type topicKeys struct {
	configs           map[string]bool
	factor            map[int32]bool // the partitions that get the declared replication factor
	replicas, leaders bool           // the rules
}

// limitToKeys takes the values that are outside of the scope out of a topic's declaration. A new
// topic gets all of them.
func limitToKeys(scope plans.Scope, t *topic) {
	if !scope.ByKeys || !t.hasSettings() || t.live == nil {
		return
	}
	has := func(field plans.Field, item string) bool { return scope.HasKey(plans.TopicKey(t.name, field, item)) }
	t.keys = &topicKeys{
		configs:  map[string]bool{},
		factor:   map[int32]bool{},
		replicas: has(plans.FieldReplicas, ""),
		leaders:  has(plans.FieldLeaders, ""),
	}
	for _, key := range scope.KeysOf(plans.TopicAddress(t.name)) {
		if key.Field == plans.FieldConfig {
			t.keys.configs[key.Item] = true
		}
	}
	for _, p := range t.live.Partitions {
		if has(plans.FieldReplicationFactor, "") || has(plans.FieldReplicationFactor, strconv.Itoa(int(p.ID))) {
			t.keys.factor[p.ID] = true
		}
	}
	want := *t.want
	want.Config = maps.Clone(want.Config)
	maps.DeleteFunc(want.Config, func(name, _ string) bool { return !t.keys.configs[name] })
	if !has(plans.FieldPartitions, "") {
		want.Partitions = 0
	}
	if len(t.keys.factor) == 0 {
		want.ReplicationFactor = 0
	}
	if t.keys.leaders && !t.keys.replicas && len(t.keys.factor) == 0 {
		want.Replicas.Balance = config.BalanceKeep
	}
	t.want = &want
}

// changesConfig reports whether the scope has a config of the topic.
func (t *topic) changesConfig(name string) bool { return t.keys == nil || t.keys.configs[name] }

// changesFactor reports whether an existing partition gets the declared replication factor, if there is one.
func (t *topic) changesFactor(partition int32) bool { return t.keys == nil || t.keys.factor[partition] }

// startsMoves reports whether the topic's own declaration can change existing partitions.
func (t *topic) startsMoves() bool {
	return t.choosesOrder() || (t.hasSettings() && len(t.keys.factor) > 0)
}

// choosesOrder reports whether the topic's rules decide the leaders of its existing partitions.
func (t *topic) choosesOrder() bool {
	return t.hasSettings() && (t.keys == nil || t.keys.replicas || t.keys.leaders)
}

// choosesBrokers reports whether the topic's rules decide the brokers of an existing partition.
func (t *topic) choosesBrokers(partition int32) bool {
	return t.hasSettings() && (t.keys == nil || t.keys.replicas || t.keys.factor[partition])
}

// grows reports whether the plan adds partitions to the topic, or creates it.
func (t *topic) grows() bool { return t.partitionCount() > len(t.livePartitions()) }

// brokerWithin returns a broker's block without what is outside of a scope.
func brokerWithin(scope plans.Scope, b config.Broker) config.Broker {
	has := func(field plans.Field, logDir string) bool { return scope.HasKey(plans.BrokerKey(b.ID, field, logDir)) }
	b.Drain = b.Drain && has(plans.FieldDrain, "")
	b.Undrain = b.Undrain && has(plans.FieldDrain, "")
	b.Dead = b.Dead && has(plans.FieldDead, "")
	b.NoLeaders = b.NoLeaders && has(plans.FieldLeaders, "")
	var dirs config.LogDirs
	for _, dir := range b.LogDirs {
		if has(plans.FieldDrain, dir.Path) || has(plans.FieldDead, dir.Path) {
			dirs = append(dirs, dir)
		}
	}
	b.LogDirs = dirs
	return b
}

// accessInScope returns the declared and the live ACLs that a plan compares.
func accessInScope(c *cluster) []*config.Access {
	all := slices.DeleteFunc(c.config.Access(c.snapshot.ACLs()), func(a *config.Access) bool { return a.Broken })
	if !c.scope.ByKeys {
		return slices.DeleteFunc(all, func(a *config.Access) bool { return !c.scope.Has(plans.AccessAddress(a.Grantee)) })
	}
	isOutside := func(acl state.ACL) bool { return !c.scope.HasKey(plans.ACLKey(acl)) }
	byGrantee := map[config.Grantee]*config.Access{}
	for _, a := range all {
		if declared := slices.DeleteFunc(a.Declared, isOutside); len(declared) > 0 {
			byGrantee[a.Grantee] = &config.Access{Grantee: a.Grantee, Declared: declared, Block: a.Block}
		}
	}
	// A key can revoke an ACL whose principal has no block any more.
	for _, acl := range slices.DeleteFunc(slices.Clone(c.snapshot.ACLs()), isOutside) {
		g := c.config.GranteeOf(acl)
		if byGrantee[g] == nil {
			byGrantee[g] = &config.Access{Grantee: g, Block: &config.Principal{Name: g.Principal}}
		}
		byGrantee[g].Live = append(byGrantee[g].Live, acl)
	}
	return slices.SortedFunc(maps.Values(byGrantee), func(a, b *config.Access) int { return a.Compare(b.Grantee) })
}

// unfinishedKeys returns the keys of the scope that a later plan can take further, for instance
// once a broker is back.
func unfinishedKeys(c *cluster, topics []*topic, p *plans.Plan) (unfinished []plans.Unfinished) {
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
			add(key, whyBrokerWaits(topics, c.broker(id), key))
		}
	}
	if c.scope.ByKeys && p.Balance != nil && len(p.Balance.PausedFor) > 0 {
		add(plans.BalanceKey, nounAndList("broker", "%d", p.Balance.PausedFor)+" must be back first")
	}
	return unfinished
}

// whyTopicWaits says why a partition will not follow a placement key after the plan, or returns "".
func whyTopicWaits(c *cluster, t *topic, field plans.Field) string {
	for i, p := range t.livePartitions() {
		pin, pinned := t.want.Replicas.Pin[p.ID]
		down := state.Without(t.after[i], c.alive(t.after[i]))
		var waits bool
		switch field {
		case plans.FieldReplicationFactor:
			waits = t.keys.factor[p.ID] && !pinned && len(t.after[i]) != t.want.ReplicationFactor
		case plans.FieldReplicas:
			yields := pinned && !slices.Equal(t.after[i], pin) // to a replica in sync, while the pinned leader lags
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

// whyBrokerWaits says why a key of a broker is not met after the plan, or returns "". Undeclared
// topics that the configuration does not let move do not count.
func whyBrokerWaits(topics []*topic, b *broker, key plans.Key) string {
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
			case key.Item != "" || !b.drains: // only a live broker moves replicas between log dirs, or loses its cordon
				if !b.Alive {
					return "the broker is down"
				}
			case b.dead || (t.role != roleUnmanaged && t.role != roleLeavesDead):
				return "it still has a replica of " + name
			}
		}
	}
	return ""
}
