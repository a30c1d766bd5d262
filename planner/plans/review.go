package plans

import "ballast/config"

// Review lists what a pull request changes in the configuration, compared with its base commit.
type Review struct {
	// Live is true if the review has read the cluster itself, and not a snapshot.
	Live   bool                 `json:"live,omitempty"`
	Blocks []config.BlockChange `json:"blocks,omitempty"`
	// AsksForLosses is true if the plan has losses. It has only those that the pull request asks for.
	AsksForLosses bool `json:"asks_for_losses,omitempty"`
	// Keys begins with the changes that revoke access or delete records.
	Keys []KeyChange `json:"keys,omitempty"`
}

// KeyChange is a key whose declaration a pull request changes. Before and After are worded for
// people. Each is "" if the key is not declared in that version.
type KeyChange struct {
	Key
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
	// Rules has the attributes that differ, if the key is that of a topic's replicas or leaders block.
	Rules []RuleChange `json:"rules,omitempty"`
	// Loss names the records that the change deletes or allows to be deleted, such as "records older
	// than 7 days".
	Loss string `json:"loss,omitempty"`
	// Conflict says how the cluster differs from what the base commit declares, if it does.
	Conflict string `json:"conflict,omitempty"`
	// Matches is true if the cluster was already as the change asks when it was read.
	Matches bool `json:"matches,omitempty"`
	// Deny is true if the key is a DENY rule.
	Deny bool `json:"deny,omitempty"`
}

// RuleChange is an attribute of a placement rule that a pull request changes, such as "leaders.racks". Before and After
// are HCL, or "" if the attribute is not set.
type RuleChange struct {
	Name   string `json:"name"`
	Before string `json:"before,omitempty"`
	After  string `json:"after,omitempty"`
}

// Revokes reports whether the change takes access away: by a removed grant, a new DENY rule, or an absent principal.
func (k *KeyChange) Revokes() bool {
	isDeclared := k.After != ""
	isDenyRule := k.Field == FieldACL && k.Deny
	switch {
	case k.Field == FieldAbsent:
		return isDeclared && !k.Matches
	case isDenyRule:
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
