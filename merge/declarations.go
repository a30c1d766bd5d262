package merge

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"ballast/config"
	"ballast/config/topicconfig"
	"ballast/plans"
	"ballast/state"
)

// value is what a configuration declares for a key. The zero value is undeclared.
type value struct {
	text    string         // in the form of a live value; that of a config is quoted, or plans.Absent
	context string         // other declarations that decide what the value does
	acl     *state.ACL     // of an ACL's key
	block   config.Grantee // the same: its principal, and the folder that declares it
}

func (v value) isDeclared() bool { return v.text != "" }

// declarations are the keys of one configuration.
type declarations struct {
	*config.Desired
	values map[plans.Key]value
}

// declare returns the keys of a configuration. The cluster has the undeclared topics that
// rules apply to.
func declare(d *config.Desired, live *state.Snapshot) *declarations {
	all := &declarations{Desired: d, values: map[plans.Key]value{}}
	for i := range d.Topics {
		all.set(plans.TopicKey(d.Topics[i].Name, plans.FieldExists, ""), plans.Present)
		all.addTopic(&d.Topics[i])
	}
	for _, t := range d.Absent {
		all.set(plans.TopicKey(t.Name, plans.FieldExists, ""), plans.Absent)
	}
	for i := range live.Topics {
		if name := live.Topics[i].Name; !d.Mentions(name) && !d.IsOfBrokenTeam(name) {
			if rules, _ := d.UndeclaredRules(name); rules != nil { // the plan reports their errors
				all.addTopic(rules)
			}
		}
	}
	for _, b := range d.Brokers {
		all.addBroker(b)
	}
	for _, p := range d.Principals {
		for _, acl := range p.ACLs {
			if !p.Broken {
				all.values[plans.ACLKey(acl)] = value{text: plans.Present, acl: &acl, block: blockOf(p)}
			}
		}
	}
	all.addBalance()
	all.set(plans.ThrottleKey, asJSON(d.Apply.Throttle))
	return all
}

func (d *declarations) set(key plans.Key, text string) { d.values[key] = value{text: text} }

func (d *declarations) addTopic(t *config.Topic) {
	key := func(field plans.Field) plans.Key { return plans.TopicKey(t.Name, field, "") }
	if t.Partitions > 0 {
		d.set(key(plans.FieldPartitions), strconv.Itoa(t.Partitions))
	}
	if t.ReplicationFactor > 0 {
		d.set(key(plans.FieldReplicationFactor), strconv.Itoa(t.ReplicationFactor))
	}
	for name, text := range t.Config {
		d.set(plans.TopicKey(t.Name, plans.FieldConfig, name), strconv.Quote(text))
	}
	replicas, leaders := t.Replicas, t.Leaders
	for _, balance := range []*config.Balance{&replicas.Balance, &leaders.Balance} {
		if *balance == config.BalanceKeep {
			*balance = "" // the same, spelled out
		}
	}
	rules := asJSON(replicas)
	for _, class := range d.Classes {
		if class.Name == replicas.Class {
			rules += " with " + asJSON(config.Replicas{Brokers: class.Brokers, Racks: class.Racks})
		}
	}
	d.set(key(plans.FieldReplicas), rules)
	d.set(key(plans.FieldLeaders), asJSON(leaders))
}

// The values of a broker's keys.
const (
	on  = "true"
	off = "false"
)

func (d *declarations) addBroker(b config.Broker) {
	setIf := func(declared bool, field plans.Field, logDir string, v value) {
		if declared {
			d.values[plans.BrokerKey(b.ID, field, logDir)] = v
		}
	}
	drains := value{text: on, context: d.movableTopics()}
	setIf(b.Drain, plans.FieldDrain, "", drains)
	setIf(b.Undrain, plans.FieldDrain, "", value{text: off})
	setIf(b.Dead, plans.FieldDead, "", value{text: on})
	setIf(b.NoLeaders, plans.FieldLeaders, "", value{text: off})
	for _, dir := range b.LogDirs {
		setIf(dir.Drain, plans.FieldDrain, dir.Path, drains)
		setIf(dir.Dead, plans.FieldDead, dir.Path, value{text: on})
	}
}

// addBalance adds the balance, which also depends on the share of each broker with a block.
func (d *declarations) addBalance() {
	if d.Balance == nil {
		return
	}
	context := d.movableTopics()
	for _, b := range d.Brokers {
		context += fmt.Sprint(";", b.ID, max(1, b.Weight), b.Disk, b.NoLeaders)
	}
	d.values[plans.BalanceKey] = value{text: asJSON(d.Balance), context: context}
}

// movableTopics says which undeclared topics drains and the balance can move.
func (d *declarations) movableTopics() string {
	if d.Unmanaged.Replicas == "" || d.Unmanaged.Replicas == config.UnmanagedKeep {
		return ""
	}
	return fmt.Sprint(d.Unmanaged.Replicas, d.Unmanaged.Exclude)
}

func asJSON(v any) string {
	text, _ := json.Marshal(v) // it cannot fail for lists, maps, strings and finite numbers
	return string(text)
}

// value returns what is declared for a key. A topic's block declares all of its configs: those
// that it does not name are absent.
func (d *declarations) value(key plans.Key) value {
	v, named := d.values[key]
	if named || key.Field != plans.FieldConfig {
		return v
	}
	if t := d.Topic(topicOf(key)); t != nil && !topicconfig.IsForeignKey(key.Item, t.IgnoreConfig) {
		return value{text: plans.Absent}
	}
	return value{}
}

// differs reports whether two configurations declare a key differently.
func differs(key plans.Key, a, b *declarations) bool {
	before, after := a.value(key), b.value(key)
	return !same(key, before.text, after.text) || before.context != after.context
}

// diff returns the keys that differ between two configurations, sorted.
func diff(base, head *declarations) []plans.Key {
	changed := map[plans.Key]bool{}
	for _, d := range []*declarations{base, head} {
		for key := range d.values {
			if differs(key, base, head) {
				changed[key] = true
			}
		}
	}
	return slices.SortedFunc(maps.Keys(changed), plans.Key.Compare)
}

// same reports whether two values of a key mean the same.
func same(key plans.Key, a, b string) bool {
	if a == b || key.Field != plans.FieldConfig {
		return a == b
	}
	first, isSet := override(a)
	second, isAlsoSet := override(b)
	return isSet && isAlsoSet && topicconfig.SameValue(key.Item, first, second)
}

// override returns the text in the value of a config, or false if the topic does not set it.
func override(value string) (string, bool) {
	text, err := strconv.Unquote(value)
	return text, err == nil
}

// topicOf returns the topic of a key, or "".
func topicOf(key plans.Key) string {
	if name, isTopic := key.Address.Topic(); isTopic {
		return name
	}
	return ""
}
