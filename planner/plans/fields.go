package plans

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"ballast/internal/lists"
	"ballast/internal/wildcard"
	"ballast/state"
)

// Field is a kind of value at an address. If a field has several values, the item (Key.Item) selects one.
type Field string

// These are the fields that edits change. The comments describe their meaning in an edit.
//
// FieldReplicas and FieldLeaders have a second meaning in a key with the item "". There, they name a declaration:
//   - On a topic, they name its placement rules for replicas and for leaders.
//   - On a broker, FieldLeaders names the attribute leaders, as in leaders = false.
const (
	// FieldExists says whether a topic is Absent or Present.
	FieldExists Field = "exists"
	// FieldPartitions is a topic's number of partitions.
	FieldPartitions Field = "partitions"
	// FieldReplicationFactor is a topic's number of replicas per partition.
	FieldReplicationFactor Field = "replication_factor"
	// FieldConfig is a config of a topic. The item is the name of the config.
	FieldConfig Field = "config"
	// FieldReplicas is a replica list such as "1,2,3". The item is the number of the partition.
	FieldReplicas Field = "replicas"
	// FieldLeaders is the id of a partition's leader. The item is the number of the partition.
	FieldLeaders Field = "leaders"
	// FieldCordon says whether a broker's cordon is Absent or Present.
	FieldCordon Field = "cordon"
	// FieldLogDir is the path of the log dir in which a broker keeps a replica. The item is the
	// partition, such as "orders-0".
	FieldLogDir Field = "log_dir"
	// FieldACL says whether an ACL of a principal is Absent or Present. The item is the ACL as text.
	FieldACL Field = "acl"
	// FieldValue is a plain value, such as a quota, or Absent if it is not set. The item is the name
	// of the value.
	FieldValue Field = "value"
)

// These fields name declarations, and appear in no edit. A plan carries out such a declaration with edits of
// the fields above. For example, a drain results in edits of FieldReplicas.
const (
	// FieldDrain and FieldDead declare a broker as draining or as dead. The item is the path of a log
	// dir, or "" for the whole broker.
	FieldDrain Field = "drain"
	FieldDead  Field = "dead"
	// FieldBalance and FieldThrottle are the fields of BalanceKey and ThrottleKey.
	FieldBalance  Field = "balance"
	FieldThrottle Field = "throttle"
	// FieldConsent is an attribute that allows a destructive change of a topic or an entity. The item
	// is its name, such as "max_bytes".
	FieldConsent Field = "consent"
	// FieldAbsent is an absent_principal block. AbsentPrincipalKey returns its key. See also DeletePasswordKey.
	FieldAbsent Field = "absent"
)

// FieldInfo says where a field occurs, and how a merge treats it. A merge is a run of `apply -changed`, which
// applies the difference between two commits.
type FieldInfo struct {
	// Blocks has the kinds of addresses that have the field, as Address.Block returns them.
	Blocks []string

	// canConflict is true if the declared value is stored in the cluster, where somebody could change it by hand.
	// It is false for FieldReplicas: the declared value is a set of placement rules, which the cluster does not store.
	canConflict bool
	// canMove is true if the field can change the replicas or leaders of existing partitions.
	canMove bool
	// isNamedByItem is true if messages name a key by its item alone, such as "retention.ms".
	isNamedByItem bool
}

// Fields describes every field. The journal, merges, drift and -target read this table.
// A new field that is not derived needs a case in TestEveryAttributeIsMergedAndReverted, or that test fails.
var Fields = map[Field]FieldInfo{
	FieldExists:            {Blocks: []string{"topic"}, canConflict: true},
	FieldPartitions:        {Blocks: []string{"topic"}, canConflict: true},
	FieldReplicationFactor: {Blocks: []string{"topic"}, canConflict: true, canMove: true},
	FieldConfig:            {Blocks: []string{"topic"}, canConflict: true, isNamedByItem: true},
	FieldReplicas:          {Blocks: []string{"topic"}, canMove: true},
	FieldLeaders:           {Blocks: []string{"topic", "broker"}, canMove: true},
	FieldConsent:           {Blocks: consentBlocks, isNamedByItem: true},
	FieldDrain:             {Blocks: []string{"broker"}, canMove: true},
	FieldDead:              {Blocks: []string{"broker"}, canMove: true},
	FieldCordon:            {Blocks: []string{"broker"}},
	FieldLogDir:            {Blocks: []string{"broker"}},
	FieldACL:               {Blocks: []string{"principal"}, canConflict: true, isNamedByItem: true},
	FieldAbsent:            {Blocks: []string{"principal"}},
	FieldValue:             {Blocks: valueBlocks, canConflict: true, isNamedByItem: true},
	FieldBalance:           {Blocks: []string{"balance"}, canMove: true},
	FieldThrottle:          {Blocks: []string{"apply"}},
}

var valueBlocks = lists.Map(state.ValueKinds, func(kind *state.ValueKind) string { return kind.Block })

var consentBlocks = []string{"topic", "principal", state.BrokerDefaults.Block, state.ScramCredentials.Block}

// TargetPrefixes returns the sorted prefixes that a -target can have. A prefix ends in a dot if a name follows,
// as in "topic.". Otherwise it is the whole address, such as "balance".
func TargetPrefixes() []string {
	teamPrefix := string(TeamAddress("")) // A team is a target, but has no field.
	prefixes := []string{teamPrefix}
	for _, info := range Fields {
		for _, block := range info.Blocks {
			if block != "apply" { // The apply block causes no change, so it is no target.
				prefixes = append(prefixes, targetPrefixOf(block))
			}
		}
	}
	return lists.SortedUnique(prefixes)
}

// targetPrefixOf returns how a -target for a kind of block begins. A block that exists only once has no name, so
// its prefix has no dot.
func targetPrefixOf(block string) string {
	kind := state.ValueKindOf(block)
	existsOnlyOnce := Address(block) == BalanceAddress || (kind != nil && kind.IsSingle)
	if existsOnlyOnce {
		return block
	}
	return block + "."
}

// TopicAttributes are the settings of a topic that -target can name besides its configs.
var TopicAttributes = []Field{FieldPartitions, FieldReplicationFactor, FieldReplicas, FieldLeaders}

// SplitTarget splits a target such as "topic.orders:retention.ms". Only topics and the broker defaults have
// settings. In any other target, a colon belongs to the name, and hasSetting is false.
func SplitTarget(target string) (address, setting string, hasSetting bool) {
	address, setting, hasSetting = strings.Cut(target, ":")
	if _, isTopic := Address(address).Topic(); isTopic || address == state.BrokerDefaults.Block {
		return address, setting, hasSetting
	}
	return target, "", false
}

// Setting returns the name of the key in a -target, or "" if a target can name only its whole address.
func (k Key) Setting() string {
	_, isTopic := k.Address.Topic()
	isBrokerDefault := k.Field == FieldValue && k.Address.Block() == state.BrokerDefaults.Block
	switch {
	case k.Field == FieldConfig, isBrokerDefault:
		return k.Item
	case isTopic && slices.Contains(TopicAttributes, k.Field):
		return string(k.Field)
	}
	return ""
}

// Target returns the narrowest -target that covers the key, such as "topic.orders:retention.ms" or "broker.4".
// A target that names a setting of a topic works only if the topic already exists.
func (k Key) Target() string {
	if setting := k.Setting(); setting != "" {
		return safeTarget(string(k.Address) + ":" + setting)
	}
	return k.Address.Target()
}

// Target returns the -target that covers the address, and no other. Like Key.Target, it writes each unusual character
// as in a URL, such as %2A for "*". So it is safe in a suggested command.
func (a Address) Target() string { return safeTarget(string(a)) }

var unsafeInTarget = regexp.MustCompile(`[^\w.:=@/+-]`)

// safeTarget keeps a name from selecting more than itself. Commas and spaces separate targets, so a team could
// otherwise add one with principal "User:a topic.orders:retention.ms".
func safeTarget(target string) string {
	return unsafeInTarget.ReplaceAllStringFunc(target, func(character string) (escaped string) {
		for _, b := range []byte(character) {
			escaped += fmt.Sprintf("%%%02X", b)
		}
		return escaped
	})
}

// Selects reports whether a part of a -target matches an address or a setting, as a glob or in its printed form.
func Selects(target, name string) bool {
	return wildcard.Match(target, name) || (strings.Contains(target, "%") && wildcard.Match(target, safeTarget(name)))
}

// IsAmong reports whether one of the targets selects the address.
func (a Address) IsAmong(targets []string) bool {
	return slices.ContainsFunc(targets, func(target string) bool { return Selects(target, string(a)) })
}

// IsKnown reports whether this version of ballast understands the key. A journal that a newer
// version wrote can have keys that it does not understand.
func (k Key) IsKnown() bool {
	if entity, isEntity := k.Address.Entity(); isEntity && k.Field == FieldValue {
		return entity.Kind().Key(k.Item) != nil
	}
	return slices.Contains(Fields[k.Field].Blocks, k.Address.Block())
}

// CanConflict reports whether the key has a value in the cluster, which somebody could change by hand.
// Placement rules, drains, consent and the balance have none.
func (k Key) CanConflict() bool { return Fields[k.Field].canConflict }

// CanMove reports whether the key can change the replicas or leaders of existing partitions.
func (k Key) CanMove() bool { return Fields[k.Field].canMove }
