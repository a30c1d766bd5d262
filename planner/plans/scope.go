package plans

import (
	"slices"

	"ballast/config"
	"ballast/internal/lists"
)

// Scope is the set of addresses that a plan can change. Flags such as -target and -changed limit
// it. Declarations outside of the scope still restrict where replicas can go, but cause no changes.
//
// There are four kinds of scope:
//
//	made by       Limited  ByKeys  includes
//	Scope{}       false    false   everything
//	Only          true     false   all keys at the Addresses, as for -target topic.orders
//	WithSettings  true     false   the Keys, and all keys at those Addresses that have no entry in Keys
//	OnlyKeys      true     true    only the Keys, as for -changed
type Scope struct {
	Limited bool `json:"limited"`
	// Addresses is sorted, and has a meaning only if Limited is true.
	Addresses []Address `json:"addresses,omitempty"`

	// ByKeys means that a key is in the scope only if Keys lists it. A merge sets ByKeys, to apply only what its
	// commits changed.
	ByKeys bool `json:"by_keys,omitempty"`
	// Keys narrows addresses down to single declared values, and is sorted. For example, with the key
	// "topic.orders:retention.ms", the plan changes only that config of "orders".
	//
	// In keys about a topic's partitions, Key.Item is:
	//   - for FieldReplicas and FieldLeaders, always "", because placement rules apply to the whole topic;
	//   - for FieldReplicationFactor, the number of one partition, or "" for all partitions.
	Keys []Key `json:"keys,omitempty"`
	// Unmoved lists the topics whose partitions stay on their brokers, sorted. The planner narrows the scope in this
	// way so that a topic that cannot move does not block a drain of all the others.
	Unmoved []string `json:"unmoved,omitempty"`
}

// OnlyKeys returns the scope of exactly these keys. For each key of an ACL, the caller must also pass the address of
// the ACL's grantee. That address includes the grantee's team, which the key's own address lacks.
func OnlyKeys(keys []Key, addresses ...Address) Scope {
	for _, key := range keys {
		addresses = append(addresses, key.Address)
	}
	scope := Only(addresses...)
	scope.ByKeys = true
	scope.Keys = slices.Compact(slices.SortedFunc(slices.Values(keys), Key.Compare))
	return scope
}

// HasKey reports whether a key is in the scope.
func (s Scope) HasKey(key Key) bool {
	_, found := slices.BinarySearchFunc(s.Keys, key, Key.Compare)
	return found || s.HasAll(key.Address)
}

// HasAll reports whether all keys at an address are in the scope. It is false if Keys narrows the address down
// to single values.
func (s Scope) HasAll(a Address) bool { return !s.ByKeys && s.Has(a) && len(s.KeysOf(a)) == 0 }

// WithSettings returns s plus single keys. For example, adding the key "topic.orders:retention.ms" adds that config,
// but not the rest of the topic. s must be limited, and must have no Keys.
func (s Scope) WithSettings(keys []Key) Scope {
	// A key would narrow an address that the scope already has as a whole.
	atNewAddresses := lists.Filter(keys, func(k Key) bool { return !s.Has(k.Address) })
	wider := OnlyKeys(atNewAddresses, s.Addresses...)
	wider.ByKeys = false // The addresses without keys stay in the scope as a whole.
	return wider
}

// IsUnmoved reports whether the topic is listed in Unmoved.
func (s Scope) IsUnmoved(topic string) bool {
	_, found := slices.BinarySearch(s.Unmoved, topic)
	return found
}

// KeysOf returns the Keys at an address.
func (s Scope) KeysOf(a Address) []Key {
	first, _ := slices.BinarySearchFunc(s.Keys, Key{Address: a}, Key.Compare)
	end := first
	for end < len(s.Keys) && s.Keys[end].Address == a {
		end++
	}
	return s.Keys[first:end]
}

// Covers reports whether a declaration in the scope asks for the edit e.
func (s Scope) Covers(e *Edit) bool {
	if !s.ByKeys {
		return slices.ContainsFunc(e.Causes, s.Has)
	}
	if s.HasKey(e.Key) {
		return true
	}
	editsTopic, editsPlacement := e.Change != nil, e.Assignment != nil
	if editsTopic && !editsPlacement {
		// Creating a topic asks for all of its settings.
		return s.HasKey(Key{Address: e.Address, Field: FieldExists})
	}
	// Any other edit can follow from a key at one of its Causes. For example, a broker's drain asks for moves.
	mayCauseMoves := func(k Key) bool { return k.Field != FieldConfig && k.Field != FieldACL && k.Field != FieldValue }
	isCovered := func(cause Address) bool { return slices.ContainsFunc(s.KeysOf(cause), mayCauseMoves) }
	return slices.ContainsFunc(e.Causes, isCovered)
}

// Only returns the scope of exactly these addresses. Without arguments, it returns a scope in which a plan
// changes nothing.
func Only(addresses ...Address) Scope {
	sorted := slices.Sorted(slices.Values(addresses))
	return Scope{Limited: true, Addresses: slices.Compact(sorted)}
}

// Has reports whether an address is in the scope.
func (s Scope) Has(a Address) bool {
	_, found := slices.BinarySearch(s.Addresses, a)
	return found || !s.Limited
}

// Outside counts the problems that a plan leaves as they are, because they are outside of its
// scope.
type Outside struct {
	// Drifted counts the addresses that differ from their declarations.
	Drifted int `json:"drifted"`
	Errors  int `json:"errors"`
}

// Review lists what a pull request changes in the configuration, compared with its base commit.
type Review struct {
	Blocks []config.BlockChange `json:"blocks,omitempty"`
	// Keys begins with the changes that revoke access or delete records.
	Keys []KeyChange `json:"keys,omitempty"`
}

// KeyChange is a key whose declaration a pull request changes. Before and After are worded for
// people. Each is "" if the key is not declared in that version.
type KeyChange struct {
	Key
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
	// Loss names the records that the change deletes or allows to be deleted, such as "records older
	// than 7 days".
	Loss string `json:"loss,omitempty"`
	// Conflict says how the cluster differs from what the base commit declares, if it does.
	Conflict string `json:"conflict,omitempty"`
	// Deny is true if the key is a DENY rule.
	Deny bool `json:"deny,omitempty"`
}

// Revokes reports whether the change takes access away: by a removed grant, a new DENY rule, or an absent principal.
func (k *KeyChange) Revokes() bool {
	isDeclared := k.After != ""
	isDenyRule := k.Field == FieldACL && k.Deny
	switch {
	case k.Field == FieldAbsent, isDenyRule:
		return isDeclared
	case k.Field == FieldACL:
		return !isDeclared
	}
	return false
}

// ReviewedKeys returns the keys that a pull request changes, or nil for any other plan.
func (p *Plan) ReviewedKeys() []KeyChange {
	if p.Review == nil {
		return nil
	}
	return p.Review.Keys
}
