package topics

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/wildcard"
	"ballast/state"
)

// Principal has the ACLs, login and quotas that apply to one principal.
type Principal struct {
	Name string `json:"name"`
	// ACLs includes those of state.AnyUser. An ACL appears once for each block that declares it.
	// With Options.Globs, the ACLs on other topics are left out.
	ACLs []ACL `json:"acls"`
	// Login and Quotas are nil if they are unknown.
	Login  []Value `json:"login,omitzero"`
	Quotas []Value `json:"quotas,omitzero"`
	// MayBeOpen is state.Access.MayBeOpen. It says what to expect of a topic that is Unprotected.
	MayBeOpen bool `json:"may_be_open,omitempty"`
	// Notes say what the report cannot know, and which block to edit.
	Notes []string `json:"notes"`
}

// ACL is an ACL with the place of its block, which is "" if no block was found.
type ACL struct {
	state.ACL
	DeclaredAt string `json:"declared_at,omitempty"`
	// MayBeDeclared means that no block was found, but that one can be in a file that has errors or was not read.
	MayBeDeclared bool `json:"may_be_declared,omitempty"`
	// Missing means that the ACL is declared, but the cluster does not have it.
	Missing bool `json:"missing,omitempty"`
}

// Value is a live value of a login or a quota, with the place of its block.
type Value struct {
	state.Entity
	Key        string `json:"key"`
	Value      string `json:"value"`
	DeclaredAt string `json:"declared_at,omitempty"`
}

// checkACLsAreKnown returns an error if a snapshot cannot say what a principal can do. An empty report would look like
// that of a principal without any access.
func checkACLsAreKnown(a *state.Access) error {
	switch {
	case a == nil:
		return errors.New("the snapshot has no ACLs\nTake a new one with `ballast snapshot`")
	case a.Unreadable != "":
		return fmt.Errorf("the ACLs are unknown\n%s", a.Unreadable)
	case !a.Authorizer:
		return errors.New("the cluster has no authorizer, so no ACL limits a principal\nLeave out -principal")
	}
	return nil
}

// addPrincipal limits the report to o.Principal. The ACLs of s must be known.
func (r *Report) addPrincipal(d *config.Desired, s *state.Snapshot, o Options, permissions *state.Authorizer) {
	r.Topics = o.withAccess(r.Topics, permissions)
	p := &Principal{
		Name:      o.Principal,
		ACLs:      aclsOf(d, s, o),
		Login:     loginOf(d, s, o.Principal),
		Quotas:    quotasOf(d, s, o.Principal),
		MayBeOpen: s.Access.MayBeOpen(d.Cluster.Hosted),
	}
	p.Notes = slices.Concat(limitsOfKnowledge(d), p.likelyMistakes(d, s, r.Topics, permissions))
	if len(o.Globs) > 0 {
		p.Notes = append(p.Notes, p.adviceOn(d, r.Topics)...)
	}
	r.Principal = p
}

// aclsOf returns the ACLs that apply to o.Principal: the declared ones in the order of the files, and then the others.
func aclsOf(d *config.Desired, s *state.Snapshot, o Options) []ACL {
	live := lists.Filter(s.ACLs(), o.asksAbout)
	isLive, declared := lists.Set(live), []ACL{}
	for _, block := range d.Principals {
		for _, acl := range lists.Filter(block.ACLs, o.asksAbout) {
			declared = append(declared, ACL{ACL: acl, DeclaredAt: block.Source.Place(), Missing: !isLive[acl]})
		}
	}
	byResource := lists.ByKey(declared, func(acl ACL) state.Resource { return acl.Resource })
	broken := lists.Filter(d.Principals, func(p config.Principal) bool { return p.Broken })
	var others []ACL
	for _, acl := range live {
		similar := byResource[acl.Resource]
		if slices.ContainsFunc(similar, func(a ACL) bool { return a.ACL == acl }) {
			continue
		}
		// A plan keeps an ACL that a declared one implies, as Read implies Describe. So it belongs to that block.
		if i := slices.IndexFunc(similar, func(a ACL) bool { return config.Implies(a.ACL, acl) }); i >= 0 {
			declared = append(declared, ACL{ACL: acl, DeclaredAt: similar[i].DeclaredAt})
		} else {
			others = append(others, ACL{ACL: acl, MayBeDeclared: mayBeDeclared(d, broken, acl)})
		}
	}
	return append(declared, others...)
}

// asksAbout reports whether an ACL applies to o.Principal, and is not on a topic that o.Globs leaves out.
func (o Options) asksAbout(acl state.ACL) bool {
	if acl.Principal != o.Principal && acl.Principal != state.AnyUser {
		return false
	}
	overlaps := func(glob string) bool { return wildcard.Overlap(glob, acl.Glob()) }
	return acl.Kind != state.OnTopic || len(o.Globs) == 0 || slices.ContainsFunc(o.Globs, overlaps)
}

// mayBeDeclared reports whether an ACL can be in a file that was not read, or in one of the broken blocks.
func mayBeDeclared(d *config.Desired, broken []config.Principal, acl state.ACL) bool {
	team := d.GranteeOf(acl).Team
	canHaveIt := func(p config.Principal) bool { return p.Name == acl.Principal && (p.Folder == "" || p.Folder == team) }
	return len(d.Files) == 0 || d.IsBrokenTeam(team) || slices.ContainsFunc(broken, canHaveIt)
}

func loginOf(d *config.Desired, s *state.Snapshot, principal string) []Value {
	login := state.LoginOf(principal)
	live, isKnown := s.ValuesOf(login)
	if !isKnown {
		return nil
	}
	values := []Value{}
	for _, key := range state.ScramCredentials.Keys {
		if value := live[key.Name]; value != "" {
			values = append(values, Value{Entity: login, Key: key.Name, Value: value, DeclaredAt: placeOf(d, login)})
		}
	}
	return values
}

// quotasOf returns the quotas that limit some clients of a principal. A quota does if it is Kafka's first match for the
// principal with that quota's own client id.
func quotasOf(d *config.Desired, s *state.Snapshot, principal string) []Value {
	if !s.Values[state.Quotas.Block].IsKnown() {
		return nil
	}
	_, user, _ := strings.Cut(principal, ":")
	values := []Value{}
	for _, quota := range s.Entities(state.Quotas) {
		id := state.ParseQuotaEntity(quota.Name)[state.QuotaClientID]
		clients := state.Entity{Name: state.QuotaEntity{state.QuotaPrincipal: &user, state.QuotaClientID: id}.String()}
		for _, key := range state.Quotas.Keys {
			if binding, value := s.BindingQuota(clients, key.Name); binding == quota {
				values = append(values, Value{Entity: quota, Key: key.Name, Value: *value, DeclaredAt: placeOf(d, quota)})
			}
		}
	}
	return values
}

// placeOf returns the file and line of an entity's block, or "".
func placeOf(d *config.Desired, e state.Entity) string {
	if block := d.ValueBlock(e); block != nil {
		return block.Source.Place()
	}
	return ""
}
