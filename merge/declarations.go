package merge

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"ballast/config"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/plans"
	"ballast/state"
)

// value is what a configuration declares for a key. The zero value is undeclared.
type value struct {
	text    string         // in the form of a live value; that of a config or a plain value is quoted, or plans.Absent
	context string         // other declarations that decide what the value does
	sites   config.Sites   // the sites that a placement rule depends on; see regroups
	acl     *state.ACL     // set if the key is an ACL's
	block   config.Grantee // the same: its principal, and the folder that declares it
}

func (v value) isDeclared() bool { return v.text != "" }

// values are some keys with what is declared for them.
type values map[plans.Key]value

// declarations are the keys of one configuration.
type declarations struct {
	*combination
	values values // all but those of topics, which are too many to keep: see topicValues
}

// declare returns the keys of a configuration.
func declare(versions Versions) *declarations {
	d := &declarations{combination: versions.combine(), values: values{}}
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
	d.addValues()
	d.values[plans.ThrottleKey] = value{text: asJSON(d.Apply.Throttle)}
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
	case v.acl != nil && !d.isOfAbsentPrincipal(key):
		return d.versions.ofGrant(*v.acl, v.block)
	}
	return d.versions.latest()
}

// allowDataLoss is the item of a key of plans.FieldConsent.
const allowDataLoss = "allow_data_loss"

// topicValues returns the keys of a topic. One without a block has those of the rules for undeclared topics.
// Consent has no live value, but a pending change can wait for it, so a review must show it.
func (d *declarations) topicValues(name string) values {
	all := values{}
	setIf := func(isDeclared bool, field plans.Field, item, text string) {
		if isDeclared {
			all[plans.TopicKey(name, field, item)] = value{text: text}
		}
	}
	source := d.versions.ofTopic(name)
	if source == nil {
		return nil
	}
	t := d.Topic(name)
	i, isAbsent := slices.BinarySearchFunc(d.Absent, name, func(a config.AbsentTopic, name string) int { return cmp.Compare(a.Name, name) })
	setIf(t != nil, plans.FieldExists, "", plans.Present)
	setIf(isAbsent, plans.FieldExists, "", plans.Absent)
	if isAbsent {
		a := &d.Absent[i]
		setIf(a.MaxBytes > 0, plans.FieldConsent, "max_bytes", strconv.FormatInt(a.MaxBytes, 10))
		setIf(a.AllowRemote, plans.FieldConsent, "allow_remote", on)
		setIf(a.AllowUnknownSize, plans.FieldConsent, "allow_unknown_size", on)
	}
	if !source.Desired.Declares(name) {
		t, _ = source.Desired.UndeclaredRules(name) // the plan reports their errors
	}
	if t == nil {
		return all
	}
	setIf(t.AllowDataLoss, plans.FieldConsent, allowDataLoss, on)
	setIf(t.Partitions > 0, plans.FieldPartitions, "", strconv.Itoa(t.Partitions))
	setIf(t.ReplicationFactor > 0, plans.FieldReplicationFactor, "", strconv.Itoa(t.ReplicationFactor))
	for item, text := range t.Config {
		setIf(true, plans.FieldConfig, item, strconv.Quote(text))
	}
	all[plans.TopicKey(name, plans.FieldReplicas, "")], all[plans.TopicKey(name, plans.FieldLeaders, "")] = placementOf(t, source.Desired)
	return all
}

// placementOf returns the values of a topic's rules. from is the configuration that declares it.
func placementOf(t *config.Topic, from *config.Desired) (ofReplicas, ofLeaders value) {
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
	ofReplicas.text, ofLeaders.text = rules, asJSON(leaders)
	if followsSites(&replicas) {
		ofReplicas.sites = from.Sites
	}
	if len(leaders.Sites) > 0 {
		ofLeaders.sites = from.Sites
	}
	return ofReplicas, ofLeaders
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
// that it does not name are absent. So does the block of plain values.
func (d *declarations) value(key plans.Key) value {
	if !d.values[key].isDeclared() && d.declaresAbsent(key) {
		return value{text: plans.Absent}
	}
	if topicOf(key) == "" {
		return d.values[key]
	}
	v, named := d.topicValues(topicOf(key))[key]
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
	return valuesDiffer(key, a.value(key), b.value(key))
}

func valuesDiffer(key plans.Key, before, after value) bool {
	return !same(key, before.text, after.text) || before.context != after.context || regroups(before.sites, after.sites)
}

// diff returns the keys that differ between two configurations, sorted. Rules for undeclared topics count
// for those that the cluster has.
func diff(base, head *declarations, live *state.Snapshot) []plans.Key {
	names := lists.Map(live.Topics, func(t state.Topic) string { return t.Name })
	for _, d := range []*declarations{base, head} {
		names = append(names, lists.Map(d.Topics, func(t config.Topic) string { return t.Name })...)
		names = append(names, lists.Map(d.Absent, func(t config.AbsentTopic) string { return t.Name })...)
	}
	changed := map[plans.Key]bool{}
	compare := func(before, after values) {
		for _, side := range []values{before, after} {
			for key := range side {
				// The first test is cheap. Only the second one knows that a config without a value can be absent.
				if valuesDiffer(key, before[key], after[key]) && differs(key, base, head) && !head.leavesAlone(key, base) {
					changed[key] = true
				}
			}
		}
	}
	compare(base.values, head.values)
	for _, name := range lists.SortedUnique(names) {
		compare(base.topicValues(name), head.topicValues(name))
	}
	return slices.SortedFunc(maps.Keys(changed), plans.Key.Compare)
}

// leavesAlone reports whether a key of the base stays in the cluster, although it is no longer declared. That is
// so for the DENY of an absent principal. It is also so for an ACL or a plain value that another label on the
// same Kafka cluster still declares, since no diff of that label would set it again.
func (d *declarations) leavesAlone(key plans.Key, base *declarations) bool {
	if d.value(key).isDeclared() {
		return false
	}
	if acl := base.value(key).acl; acl != nil {
		return d.Neighbors.ACLs[*acl] || (acl.Deny && d.isOfAbsentPrincipal(key))
	}
	return key.Field == plans.FieldValue && d.Neighbors.Values[entityOf(key)]
}

// same reports whether two values of a key mean the same.
func same(key plans.Key, a, b string) bool {
	if isKnownValue(key) && setting(a) != nil {
		return config.SameValue(entityOf(key).Kind().Key(key.Item), setting(a), setting(b))
	}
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
		plans.FieldExists, plans.FieldPartitions, plans.FieldReplicationFactor, plans.FieldConfig, plans.FieldACL, plans.FieldValue,
	}, key.Field)
}

// canMove reports whether a key can change the replicas of existing partitions.
func canMove(key plans.Key) bool {
	return slices.Contains([]plans.Field{
		plans.FieldReplicationFactor, plans.FieldReplicas, plans.FieldLeaders, plans.FieldDrain, plans.FieldDead, plans.FieldBalance,
	}, key.Field)
}
