package planner

import (
	"maps"
	"strconv"

	"ballast/config"
	"ballast/planner/plans"
)

// This file limits a plan to the keys of its scope. A key is one setting, such as a topic's retention.ms. After a
// git merge, for example, the scope has the keys that the merged commits changed. All other settings keep their live
// values, even in a topic that changes.

// topicKeys says which settings of an existing topic a plan can change, if its scope is limited to keys.
// topicModel.keys is nil if there is no such limit.
type topicKeys struct {
	// configs has the names of the configs in the scope.
	configs map[string]bool
	// factorPartitions has the partitions that get the declared replication factor.
	factorPartitions map[int32]bool
	// replicas is set if the topic's replicas block is in the scope. leaders is the same for its leaders block.
	replicas, leaders bool
}

// limitToKeys removes the settings that are outside of the scope from a topic's declaration. It records the
// remaining settings in t.keys. A new topic keeps all its settings.
func limitToKeys(scope plans.Scope, t *topicModel) {
	if scope.HasAll(plans.TopicAddress(t.name)) || !t.followsDeclaration() || t.live == nil {
		return
	}
	has := func(field plans.Field, item string) bool { return scope.HasKey(plans.TopicKey(t.name, field, item)) }
	t.keys = &topicKeys{
		configs:          map[string]bool{},
		factorPartitions: map[int32]bool{},
		replicas:         has(plans.FieldReplicas, ""),
		leaders:          has(plans.FieldLeaders, ""),
	}
	for _, key := range scope.KeysOf(plans.TopicAddress(t.name)) {
		if key.Field == plans.FieldConfig {
			t.keys.configs[key.Item] = true
		}
	}
	hasFactorOfWholeTopic := has(plans.FieldReplicationFactor, "")
	for _, p := range t.live.Partitions {
		if hasFactorOfWholeTopic || has(plans.FieldReplicationFactor, strconv.Itoa(int(p.ID))) {
			t.keys.factorPartitions[p.ID] = true
		}
	}
	want := *t.want
	want.Config = maps.Clone(want.Config)
	maps.DeleteFunc(want.Config, func(name, _ string) bool { return !t.keys.configs[name] })
	// For the next two numbers, 0 means "not declared", so the topic keeps its live value.
	if !has(plans.FieldPartitions, "") {
		want.Partitions = 0
	}
	if len(t.keys.factorPartitions) == 0 {
		want.ReplicationFactor = 0
	}
	onlyLeadersMove := t.keys.leaders && !t.keys.replicas && len(t.keys.factorPartitions) == 0
	if onlyLeadersMove {
		want.Replicas.Balance = config.BalanceKeep // A change of the leaders block must not even out the replicas.
	}
	t.want = &want
}

// changesConfig reports whether the topic's config with the given name is in the scope.
func (t *topicModel) changesConfig(name string) bool { return t.keys == nil || t.keys.configs[name] }

// changesFactor reports whether an existing partition gets the declared replication factor, if there is one.
func (t *topicModel) changesFactor(partition int32) bool {
	return t.keys == nil || t.keys.factorPartitions[partition]
}

// startsMoves reports whether the topic's own declaration can change existing partitions.
func (t *topicModel) startsMoves() bool {
	if !t.followsDeclaration() {
		return false
	}
	return t.keys == nil || t.keys.replicas || t.keys.leaders || len(t.keys.factorPartitions) > 0
}

// choosesOrder reports whether the topic's rules decide the order of the replicas in its existing partitions.
// The first replica is the preferred leader.
func (t *topicModel) choosesOrder() bool {
	return t.followsDeclaration() && (t.keys == nil || t.keys.replicas || t.keys.leaders)
}

// choosesBrokers reports whether the topic's rules decide the brokers of an existing partition.
func (t *topicModel) choosesBrokers(partition int32) bool {
	return t.followsDeclaration() && (t.keys == nil || t.keys.replicas || t.keys.factorPartitions[partition])
}

// grows reports whether the plan adds partitions to the topic, or creates it.
func (t *topicModel) grows() bool { return t.partitionCount() > len(t.livePartitions()) }

// brokerWithin returns a copy of a broker's block that asks only for the changes in a scope.
func brokerWithin(scope plans.Scope, b config.Broker) config.Broker {
	has := func(field plans.Field, logDir string) bool { return scope.HasKey(plans.BrokerKey(b.ID, field, logDir)) }
	b.Drain = b.Drain && has(plans.FieldDrain, "")
	b.Undrain = b.Undrain && has(plans.FieldDrain, "")
	b.Dead = b.Dead && has(plans.FieldDead, "")
	b.NoLeaders = b.NoLeaders && has(plans.FieldLeaders, "")
	b.Leads = b.Leads && has(plans.FieldLeaders, "")
	var dirs config.LogDirs
	for _, dir := range b.LogDirs {
		if has(plans.FieldDrain, dir.Path) || has(plans.FieldDead, dir.Path) {
			dir.Drain = dir.Drain && has(plans.FieldDrain, dir.Path)
			dir.Dead = dir.Dead && has(plans.FieldDead, dir.Path)
			dirs = append(dirs, dir)
		}
	}
	b.LogDirs = dirs
	return b
}
