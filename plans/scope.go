package plans

import (
	"slices"

	"ballast/config"
)

// Scope is the set of addresses that a plan can change. Declarations outside of it restrict
// where replicas go, but start nothing. The zero Scope is everything.
type Scope struct {
	Limited   bool      `json:"limited"`
	Addresses []Address `json:"addresses,omitempty"` // sorted; set if the scope is limited

	// ByKeys limits the plan further, to Keys. These are keys of declarations: their item is ""
	// for the placement rules, and "" or a partition for the replication factor.
	ByKeys     bool         `json:"by_keys,omitempty"`
	Keys       []Key        `json:"keys,omitempty"`       // sorted
	Unfinished []Unfinished `json:"unfinished,omitempty"` // those that the plan cannot complete
	Unmoved    []string     `json:"unmoved,omitempty"`    // topics whose partitions stay on their brokers, sorted
}

// Unfinished is a key that a later plan can take further, for instance once a broker is back.
type Unfinished struct {
	Key
	Reason string `json:"reason"`
}

// OnlyKeys returns the scope of exactly these keys. The addresses are those of ACLs with their
// teams, which keys leave out.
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
	if !s.ByKeys {
		return s.Has(key.Address)
	}
	_, found := slices.BinarySearchFunc(s.Keys, key, Key.Compare)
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

// Covers reports whether the scope has a declaration that asks for an edit.
func (s Scope) Covers(e *Edit) bool {
	if !s.ByKeys {
		return slices.ContainsFunc(e.Causes, s.Has)
	}
	if e.Assignment == nil && e.Change != nil {
		return s.HasKey(e.Key) || s.HasKey(Key{Address: e.Address, Field: FieldExists})
	}
	return s.HasKey(e.Key) || slices.ContainsFunc(e.Causes, func(cause Address) bool {
		return slices.ContainsFunc(s.KeysOf(cause), func(k Key) bool { return k.Field != FieldConfig && k.Field != FieldACL && k.Field != FieldValue })
	})
}

// Only returns the scope of exactly these addresses. Without any, a plan changes nothing.
func Only(addresses ...Address) Scope {
	sorted := slices.Sorted(slices.Values(addresses))
	return Scope{Limited: true, Addresses: slices.Compact(sorted)}
}

// Has reports whether an address is in the scope.
func (s Scope) Has(a Address) bool {
	_, found := slices.BinarySearch(s.Addresses, a)
	return found || !s.Limited
}

// Outside is what a plan leaves as it is, because it is outside of the scope.
type Outside struct {
	Drifted int `json:"drifted"` // addresses that differ from their declarations
	Errors  int `json:"errors"`
}

// Review is what a pull request changes in the configuration.
type Review struct {
	Blocks []config.BlockChange `json:"blocks,omitempty"`
	Keys   []KeyChange          `json:"keys,omitempty"` // revocations and losses first
}

// KeyChange is a key that a pull request declares differently. Its values are for people, and are
// "" if the key is undeclared.
type KeyChange struct {
	Key
	Before   string `json:"before,omitempty"`
	After    string `json:"after,omitempty"`
	Loss     string `json:"loss,omitempty"`     // the records that it deletes or allows to delete, such as "records older than 7 days"
	Conflict string `json:"conflict,omitempty"` // how the snapshot differs from the base
}

// Revokes reports whether the key is an ACL that is no longer declared, or a principal that is now declared absent.
func (k *KeyChange) Revokes() bool {
	return (k.Field == FieldACL && k.After == "") || (k.Field == FieldAbsent && k.After != "")
}

// ReviewedKeys returns the keys that a pull request changes, or nil for any other plan.
func (p *Plan) ReviewedKeys() []KeyChange {
	if p.Review == nil {
		return nil
	}
	return p.Review.Keys
}
