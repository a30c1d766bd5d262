package config

import (
	"cmp"
	"maps"
	"slices"

	"ballast/internal/wildcard"
	"ballast/state"
)

// This file decides which live ACLs the principal blocks manage.

// Grantee is the unit in which plans and drift reports group ACLs: one principal on the resources of one team.
// Team is "" for the resources that no team owns.
//
// The resource of an ACL decides its team, no matter which file grants the ACL. An edit in a team's folder can
// therefore affect only that team's resources.
type Grantee struct {
	Principal string `json:"principal"`
	Team      string `json:"team,omitempty"`
}

// Compare orders by principal, and then by team.
func (g Grantee) Compare(other Grantee) int {
	return cmp.Or(cmp.Compare(g.Principal, other.Principal), cmp.Compare(g.Team, other.Team))
}

// Address returns "principal.User:app", or "team.payments.principal.User:app".
func (g Grantee) Address() string {
	if g.Team == "" {
		return "principal." + g.Principal
	}
	return "team." + g.Team + ".principal." + g.Principal
}

// GranteeOf returns the Grantee that an ACL belongs to. DENY rules and the ACLs of absent
// principals belong to no team.
func (d *Desired) GranteeOf(acl state.ACL) Grantee {
	if acl.Deny || d.AbsentPrincipal(acl.Principal) != nil {
		return Grantee{Principal: acl.Principal}
	}
	for i := range d.Teams {
		if d.Teams[i].owns(acl.Resource) {
			return Grantee{Principal: acl.Principal, Team: d.Teams[i].Name}
		}
	}
	return Grantee{Principal: acl.Principal}
}

// Access has the declared and the live ACLs of one Grantee, so that they can be compared.
type Access struct {
	Grantee
	// Declared has the ACLs that all blocks together declare for the grantee, sorted.
	Declared []state.ACL
	// Live has the grantee's ACLs in the cluster, sorted. It leaves out those that no block could express.
	// For an absent principal, it also leaves out the DENY rules that are not in Declared.
	Live []state.ACL
	// Block is the principal's first block in the team's folder, or else its first block in the top folder.
	Block *Principal
	// Broken means that errors may have left Declared incomplete. See accessTable.isBroken.
	Broken bool
	// IsAbsent means that the principal has an absent_principal block. Block is then a placeholder with only
	// Name and Source set. The principal can still have principal blocks, but only their DENY rules are in Declared.
	IsAbsent bool
}

// Access returns an Access for each grantee whose ACLs the configuration manages, sorted by Grantee.
//
// A principal block in the top folder manages the principal's ACLs on all resources. A block in a team's
// folder manages only the ALLOW rules on that team's resources. An absent_principal block manages all ALLOW
// rules of its principal, even if other blocks have errors.
func (d *Desired) Access(live []state.ACL) []*Access {
	table := newAccessTable(d)
	table.addDeclared()
	table.addLive(live)
	for _, a := range table.entries {
		a.Broken = table.isBroken(a)
		if a.IsAbsent {
			a.unmanageUndeclaredDenials()
		}
		a.Declared = state.SortedACLs(a.Declared)
		a.Live = state.SortedACLs(a.Live)
	}
	return slices.SortedFunc(maps.Values(table.entries), func(a, b *Access) int { return a.Compare(b.Grantee) })
}

// accessTable collects the result of Desired.Access.
type accessTable struct {
	desired *Desired
	entries map[Grantee]*Access
}

// newAccessTable returns a table with an entry for each grantee that has a block. The entries have no ACLs yet.
func newAccessTable(d *Desired) accessTable {
	entries := map[Grantee]*Access{}
	// The absent_principal blocks come first, because they override the principal blocks of the top folder.
	for _, absent := range d.AbsentPrincipals {
		g := Grantee{Principal: absent.Name}
		entries[g] = &Access{Grantee: g, Block: &Principal{Name: absent.Name, Source: absent.Source}, IsAbsent: true}
	}
	for i := range d.Principals {
		p := &d.Principals[i]
		g := Grantee{Principal: p.Name, Team: p.Folder} // Folder is a team's name, or "" for the top folder.
		if entries[g] == nil {
			entries[g] = &Access{Grantee: g, Block: p}
		}
		if p.Broken {
			entries[g].Broken = true
		}
	}
	return accessTable{desired: d, entries: entries}
}

// topEntry returns the entry of a principal's blocks in the top folder, or nil if the principal has no block there.
// The top folder belongs to no team, so the entry's key has no team.
func (t accessTable) topEntry(principal string) *Access {
	return t.entries[Grantee{Principal: principal}]
}

// findOrAdd returns the entry that an ACL belongs to, or nil if no block manages the ACL.
//
// A block in the top folder also manages ACLs on the resources of teams. For example, User:app has a block only in the
// top folder, and reads a topic of the team payments. findOrAdd then adds an entry for User:app in that team.
func (t accessTable) findOrAdd(acl state.ACL) *Access {
	g := t.desired.GranteeOf(acl)
	if a := t.entries[g]; a != nil {
		return a
	}
	top := t.topEntry(g.Principal)
	if top == nil {
		return nil
	}
	t.entries[g] = &Access{Grantee: g, Block: top.Block}
	return t.entries[g]
}

// addDeclared adds the ACLs of all principal blocks to their entries.
func (t accessTable) addDeclared() {
	for i := range t.desired.Principals {
		for _, acl := range t.desired.Principals[i].ACLs {
			// The entry can be missing after the error teams_overlap. Two teams then own the ACL's resource, and
			// GranteeOf can choose the team that has no block for the principal.
			if a := t.findOrAdd(acl); a != nil {
				a.Declared = append(a.Declared, acl)
			}
		}
	}
}

// addLive adds the cluster's ACLs to their entries. It skips the ACLs that no block manages or could express.
func (t accessTable) addLive(live []state.ACL) {
	for _, acl := range live {
		if a := t.findOrAdd(acl); a != nil && CanDeclare(acl) {
			a.Live = append(a.Live, acl)
		}
	}
}

// isBroken reports whether errors may have left an entry's declared ACLs incomplete. The errors can be in the entry's
// own blocks, in its team, or in the principal's blocks in the top folder, which can grant access to any team's topics.
//
// An absent principal is never broken. Otherwise an error in another block could prevent the principal's removal.
func (t accessTable) isBroken(a *Access) bool {
	if a.IsAbsent {
		return false
	}
	top := t.topEntry(a.Principal)
	isTopBroken := top != nil && top.Broken
	return a.Broken || isTopBroken || t.desired.IsBrokenTeam(a.Team)
}

// unmanageUndeclaredDenials removes from Live the DENY rules that no block declares. They then do not count as Surplus,
// and stay in the cluster. An absent principal must keep its DENY rules, because revoking one could give it access,
// for example through an ALLOW rule for User:*.
func (a *Access) unmanageUndeclaredDenials() {
	isUndeclaredDenial := func(acl state.ACL) bool { return acl.Deny && !slices.Contains(a.Declared, acl) }
	a.Live = slices.DeleteFunc(a.Live, isUndeclaredDenial)
}

// Implies reports whether rule a makes rule b unnecessary. For example, Read implies Describe. Both must be ALLOW rules
// with the same principal, resource and host. A rule does not imply itself.
func Implies(a, b state.ACL) bool {
	sameTarget := a.Principal == b.Principal && a.Resource == b.Resource && a.Host == b.Host
	return sameTarget && a != b && !b.Deny && a.Allows(b.Operation, b.Resource)
}

// Missing returns the ACLs to grant, sorted.
func (a *Access) Missing() []state.ACL { return state.ACLsWithout(a.Declared, a.Live) }

// Surplus returns the ACLs to revoke, sorted. It leaves out a live ACL that a declared ACL implies, because
// revoking it would change nothing.
func (a *Access) Surplus() []state.ACL {
	return WithoutImplied(state.ACLsWithout(a.Live, a.Declared), a.Declared)
}

// WithoutImplied returns the ACLs in list that no ACL in others implies, or nil if there are none. For example, a
// Read in others removes the matching Describe from the result.
func WithoutImplied(list, others []state.ACL) (left []state.ACL) {
	// Only ACLs that differ in nothing but the operation can imply each other, so group the others that way.
	withoutOperation := func(acl state.ACL) state.ACL {
		acl.Operation = ""
		return acl
	}
	groups := map[state.ACL][]state.ACL{}
	for _, acl := range others {
		key := withoutOperation(acl)
		groups[key] = append(groups[key], acl)
	}
	for _, acl := range list {
		candidates := groups[withoutOperation(acl)]
		if !slices.ContainsFunc(candidates, func(other state.ACL) bool { return Implies(other, acl) }) {
			left = append(left, acl)
		}
	}
	return left
}

// PrincipalsLeftToTool marks the principals without a block that the files leave to another tool, by turning off
// CodeACLUndeclared. If that is limited to some topics, a principal needs an ACL on one of them. "User:*" never counts.
func (d *Desired) PrincipalsLeftToTool(live []state.ACL) map[string]bool {
	globs, isIgnored := d.IgnoredWarnings[CodeACLUndeclared]
	if !isIgnored {
		return nil
	}
	isLeft := map[string]bool{}
	for _, acl := range live {
		overlaps := func(glob string) bool { return acl.Kind == state.OnTopic && wildcard.Overlap(glob, acl.Glob()) }
		if acl.Principal != state.AnyUser && (globs == nil || slices.ContainsFunc(globs, overlaps)) {
			isLeft[acl.Principal] = true
		}
	}
	for i := range d.Principals {
		delete(isLeft, d.Principals[i].Name)
	}
	return isLeft
}
