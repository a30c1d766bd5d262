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
	sites   config.Sites   // the sites that a placement rule depends on; see regroups
	acl     *state.ACL     // of an ACL's key
	block   config.Grantee // the same: its principal, and the folder that declares it
}

func (v value) isDeclared() bool { return v.text != "" }

// declarations are the keys of one configuration.
type declarations struct {
	*combination
	values map[plans.Key]value
}

// declare returns the keys of a configuration. undeclared has the live topics that rules for undeclared
// ones can apply to.
func declare(versions Versions, undeclared []state.Topic) *declarations {
	d := &declarations{combination: versions.combine(), values: map[plans.Key]value{}}
	for i := range d.Topics {
		t := &d.Topics[i]
		d.set(plans.TopicKey(t.Name, plans.FieldExists, ""), plans.Present)
		d.addTopic(t, versions.ofTopic(t.Name).Desired)
		d.addConsent(t.Name, allowDataLoss, t.AllowDataLoss, on)
	}
	for _, t := range d.Absent {
		d.set(plans.TopicKey(t.Name, plans.FieldExists, ""), plans.Absent)
		d.addConsent(t.Name, maxBytes, t.MaxBytes > 0, strconv.FormatInt(t.MaxBytes, 10))
		d.addConsent(t.Name, "allow_remote", t.AllowRemote, on)
		d.addConsent(t.Name, "allow_unknown_size", t.AllowUnknownSize, on)
	}
	for i := range undeclared {
		name := undeclared[i].Name
		if v := versions.ofTopic(name); v != nil && !v.Desired.Declares(name) {
			if rules, _ := v.Desired.UndeclaredRules(name); rules != nil { // the plan reports their errors
				d.addTopic(rules, v.Desired)
			}
		}
	}
	for _, b := range d.Brokers {
		d.addBroker(b)
	}
	for _, p := range d.Principals {
		for _, acl := range p.ACLs {
			if key := plans.ACLKey(acl); !d.values[key].isDeclared() { // the latest version comes first
				d.values[key] = value{text: plans.Present, acl: &acl, block: blockOf(p)}
			}
		}
	}
	d.addBalance()
	d.set(plans.ThrottleKey, asJSON(d.Apply.Throttle))
	return d
}

// source returns the version that says how a key is declared, or nil if that is unknown. other is the
// key's value in the configuration that d is compared with.
func (d *declarations) source(key plans.Key, other value) *Version {
	v, isDeclared := d.values[key]
	if !isDeclared {
		v = other
	}
	switch {
	case topicOf(key) != "":
		return d.versions.ofTopic(topicOf(key))
	case v.acl != nil:
		return d.versions.ofGrant(*v.acl, v.block)
	}
	return d.versions.latest()
}

// The items of some keys of plans.FieldConsent. They are the names of the attributes.
const (
	allowDataLoss = "allow_data_loss"
	maxBytes      = "max_bytes"
)

// addConsent adds an attribute that lets a merge delete records. It has no live value, but a pending
// change can wait for it, so a review must show it.
func (d *declarations) addConsent(topic, attribute string, isGiven bool, text string) {
	if isGiven {
		d.set(plans.TopicKey(topic, plans.FieldConsent, attribute), text)
	}
}

func (d *declarations) set(key plans.Key, text string) { d.values[key] = value{text: text} }

// addTopic adds the keys of a topic. from is the configuration that declares it.
func (d *declarations) addTopic(t *config.Topic, from *config.Desired) {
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
	for _, class := range from.Classes {
		if class.Name == replicas.Class {
			rules += " with " + asJSON(config.Replicas{Brokers: class.Brokers, Racks: class.Racks})
		}
	}
	setRule := func(field plans.Field, text string, dependsOnSites bool) {
		v := value{text: text}
		if dependsOnSites {
			v.sites = from.Sites
		}
		d.values[key(field)] = v
	}
	setRule(plans.FieldReplicas, rules, followsSites(&replicas))
	setRule(plans.FieldLeaders, asJSON(leaders), len(leaders.Sites) > 0)
}

// The values of keys that are switches.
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
	return !same(key, before.text, after.text) || before.context != after.context || regroups(before.sites, after.sites)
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

// nameOf returns the name that decides which team owns a key: that of its topic, or of its ACL's resource.
// Other keys have "".
func nameOf(key plans.Key) string {
	if key.Field == plans.FieldACL {
		return state.ResourceNameIn(key.Item)
	}
	return topicOf(key)
}

// canConflict reports whether a key has a live value. Rules, drains, consent and the balance have none.
func canConflict(key plans.Key) bool {
	return slices.Contains([]plans.Field{
		plans.FieldExists, plans.FieldPartitions, plans.FieldReplicationFactor, plans.FieldConfig, plans.FieldACL,
	}, key.Field)
}

// canMove reports whether a key can change the replicas of existing partitions.
func canMove(key plans.Key) bool {
	return slices.Contains([]plans.Field{
		plans.FieldReplicationFactor, plans.FieldReplicas, plans.FieldLeaders, plans.FieldDrain, plans.FieldDead, plans.FieldBalance,
	}, key.Field)
}
