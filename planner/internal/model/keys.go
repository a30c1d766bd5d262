package model

import (
	"maps"
	"strconv"

	"ballast/config"
	"ballast/plans"
)

// This file limits a plan to the keys of its scope. All other keys keep their live values, also
// within a topic that changes.

// topicKeys are the keys of an existing topic that are in a scope by keys.
type topicKeys struct {
	configs           map[string]bool
	Factor            map[int32]bool // the partitions that get the declared replication factor
	Replicas, Leaders bool           // the rules
}

// limitToKeys takes the values that are outside of the scope out of a topic's declaration. A new
// topic gets all of them.
func limitToKeys(scope plans.Scope, t *Topic) {
	if !scope.ByKeys || !t.HasSettings() || t.Live == nil {
		return
	}
	has := func(field plans.Field, item string) bool { return scope.HasKey(plans.TopicKey(t.Name, field, item)) }
	t.Keys = &topicKeys{
		configs:  map[string]bool{},
		Factor:   map[int32]bool{},
		Replicas: has(plans.FieldReplicas, ""),
		Leaders:  has(plans.FieldLeaders, ""),
	}
	for _, key := range scope.KeysOf(plans.TopicAddress(t.Name)) {
		if key.Field == plans.FieldConfig {
			t.Keys.configs[key.Item] = true
		}
	}
	for _, p := range t.Live.Partitions {
		if has(plans.FieldReplicationFactor, "") || has(plans.FieldReplicationFactor, strconv.Itoa(int(p.ID))) {
			t.Keys.Factor[p.ID] = true
		}
	}
	want := *t.Want
	want.Config = maps.Clone(want.Config)
	maps.DeleteFunc(want.Config, func(name, _ string) bool { return !t.Keys.configs[name] })
	if !has(plans.FieldPartitions, "") {
		want.Partitions = 0
	}
	if len(t.Keys.Factor) == 0 {
		want.ReplicationFactor = 0
	}
	if t.Keys.Leaders && !t.Keys.Replicas && len(t.Keys.Factor) == 0 {
		want.Replicas.Balance = config.BalanceKeep
	}
	t.Want = &want
}

// changesConfig reports whether the scope has a config of the topic.
func (t *Topic) changesConfig(name string) bool { return t.Keys == nil || t.Keys.configs[name] }

// ChangesFactor reports whether an existing partition gets the declared replication factor, if there is one.
func (t *Topic) ChangesFactor(partition int32) bool { return t.Keys == nil || t.Keys.Factor[partition] }

// StartsMoves reports whether the topic's own declaration can change existing partitions.
func (t *Topic) StartsMoves() bool {
	return t.ChoosesOrder() || (t.HasSettings() && len(t.Keys.Factor) > 0)
}

// ChoosesOrder reports whether the topic's rules decide the leaders of its existing partitions.
func (t *Topic) ChoosesOrder() bool {
	return t.HasSettings() && (t.Keys == nil || t.Keys.Replicas || t.Keys.Leaders)
}

// ChoosesBrokers reports whether the topic's rules decide the brokers of an existing partition.
func (t *Topic) ChoosesBrokers(partition int32) bool {
	return t.HasSettings() && (t.Keys == nil || t.Keys.Replicas || t.Keys.Factor[partition])
}

// Grows reports whether the plan adds partitions to the topic, or creates it.
func (t *Topic) Grows() bool { return t.PartitionCount() > len(t.LivePartitions()) }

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
