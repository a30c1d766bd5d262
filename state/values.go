package state

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Plain values are the settings of a cluster that are only a key with a value, such as quotas. All
// kinds take the same path through plans, merges, drift and import. value_kinds.go declares them.

// ValueKind describes one kind of plain value. Its values belong to entities, such as the quota of one user.
type ValueKind struct {
	Block string // the type of its blocks, and the first part of its addresses
	Noun  string // for all of its values, such as "quotas"

	Keys     []ValueKey
	InConfig bool // a block has the keys in its map config, and not as attributes
	// IsSingle means that the kind has one entity, whose name is "", and whose block has no label. That entity
	// always exists. So its values stay if its block is removed, while those of other kinds go with their blocks.
	IsSingle bool
	// Selectors are the attributes of a block that choose its entity. Without them, the label is its name.
	Selectors []string

	APIs                []API // that some clusters lack
	ToRead, ToWrite     Right
	PrincipalOf         func(name string) string            // optional: the principal whose entity it is, or ""
	SelectorsOf         func(name string) map[string]string // with Selectors: those that choose an entity; nil if the label does
	LeavesUndeclaredKey func(k *ValueKey) bool              // optional: a block does not remove this key
}

// ValueKey describes a key of a kind.
type ValueKey struct {
	Name  string
	Type  ConfigType
	Unit  Unit
	Topic string // the topic config that inherits its value, or ""
}

// Unit is what a number counts.
type Unit int

// The units.
const (
	NoUnit Unit = iota
	Milliseconds
	Bytes
	BytesPerSecond
	PerSecond
	Percent
)

// ValueKindOf returns the kind with a type of block, or nil.
func ValueKindOf(block string) *ValueKind {
	if i := slices.IndexFunc(ValueKinds, func(k *ValueKind) bool { return k.Block == block }); i >= 0 {
		return ValueKinds[i]
	}
	return nil
}

// Key returns the key with a name, or nil if ballast does not manage it.
func (k *ValueKind) Key(name string) *ValueKey {
	if i := slices.IndexFunc(k.Keys, func(key ValueKey) bool { return key.Name == name }); i >= 0 {
		return &k.Keys[i]
	}
	return nil
}

// Removes reports whether a block that does not declare a key removes it from the cluster.
func (k *ValueKind) Removes(name string) bool {
	key := k.Key(name)
	return key != nil && (k.LeavesUndeclaredKey == nil || !k.LeavesUndeclaredKey(key))
}

// IsInherited reports whether topics inherit some of the kind's keys.
func (k *ValueKind) IsInherited() bool {
	return slices.ContainsFunc(k.Keys, func(key ValueKey) bool { return key.Topic != "" })
}

// Part returns the part of a cluster that is unread if the values of the kind are.
func (k *ValueKind) Part() Part { return Part(k.Block) }

// Entity is something that has plain values.
type Entity struct {
	Block string `json:"kind"` // see ValueKind
	Name  string `json:"name,omitempty"`
}

// Kind returns the entity's kind. It is nil only for an entity from a file that was not checked.
func (e Entity) Kind() *ValueKind { return ValueKindOf(e.Block) }

// Address returns "quota.User:app", or "broker_defaults".
func (e Entity) Address() string {
	if e.Name == "" {
		return e.Block
	}
	return e.Block + "." + e.Name
}

// Words returns the entity for a sentence: `quota "User:app"`, or "broker_defaults".
func (e Entity) Words() string {
	if e.Name == "" {
		return e.Block
	}
	return e.Block + " " + strconv.Quote(e.Name)
}

// Principal returns the principal that the entity belongs to, or "".
func (e Entity) Principal() string {
	if of := e.Kind().PrincipalOf; of != nil {
		return of(e.Name)
	}
	return ""
}

// Compare orders entities by their addresses.
func (e Entity) Compare(other Entity) int { return strings.Compare(e.Address(), other.Address()) }

// ValueSet is what a cluster has of one kind of plain value.
type ValueSet struct {
	NotOffered bool   `json:"not_offered,omitempty"` // the cluster cannot have any
	Unreadable string `json:"unreadable,omitempty"`  // why their read has failed, or ""
	Denied     bool   `json:"denied,omitempty"`      // they are unreadable because a right is missing
	// Entities has the values by name and key, as Kafka writes them. An entity without values is missing.
	Entities map[string]map[string]string `json:"entities,omitempty"`
}

// IsKnown reports whether the set has all values of its kind. A nil set was not read.
func (set *ValueSet) IsKnown() bool { return set != nil && set.Unreadable == "" && !set.NotOffered }

// ValuesOf returns the values of an entity by key. If known is false, they can be incomplete. The caller
// must not change them.
func (s *Snapshot) ValuesOf(e Entity) (values map[string]string, known bool) {
	set := s.Values[e.Block]
	switch {
	case set.IsKnown():
		return set.Entities[e.Name], true
	case e.Block == BrokerDefaults.Block:
		return s.shownDefaults(), false
	}
	return nil, false
}

// Entities returns the entities of a kind that are known to have values, sorted.
func (s *Snapshot) Entities(kind *ValueKind) (all []Entity) {
	if set := s.Values[kind.Block]; set.IsKnown() {
		for _, name := range slices.Sorted(maps.Keys(set.Entities)) {
			all = append(all, Entity{Block: kind.Block, Name: name})
		}
	}
	return all
}

// shownDefaults returns the cluster's defaults as far as the configs of brokers and topics show them.
func (s *Snapshot) shownDefaults() map[string]string {
	shown := map[string]string{}
	for _, key := range BrokerDefaults.Keys {
		for i := range s.Brokers {
			if v := s.Brokers[i].Config[key.Name]; v.Source == SourceCluster {
				shown[key.Name] = v.Value
			}
		}
		for i := 0; i < len(s.Topics) && key.Topic != "" && shown[key.Name] == ""; i++ {
			if v := s.Topics[i].Config[key.Topic]; v.Source == SourceCluster {
				shown[key.Name] = v.Value
			}
		}
	}
	return shown
}

// AlterValues asks to set and delete some values of an entity.
type AlterValues struct {
	Entity
	Changes []ConfigChange
}
