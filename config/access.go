package config

import (
	"cmp"
	"maps"
	"slices"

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
	if acl.Deny {
		return Grantee{Principal: acl.Principal}
	}
	for i := range d.Teams {
		if d.Teams[i].owns(acl.Resource) && d.AbsentPrincipal(acl.Principal) == nil {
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
	Live []state.ACL
	// Block is the principal's first block in the team's folder, or else its first block in the top folder.
	Block *Principal
	// Broken means that one of the grantee's blocks has errors, or that its team is Broken.
	Broken bool
	// IsAbsent means that the principal has an absent_principal block. Block is then a placeholder with only
	// Name and Source set. Live then leaves out the DENY rules that are not declared.
	IsAbsent bool
}

// Access returns an Access for each grantee whose ACLs the configuration manages, sorted by Grantee.
//
// A principal block in the top folder manages the principal's ACLs on all resources. A block in a team's
// folder manages only the ALLOW rules on that team's resources. An absent_principal block manages all ALLOW
// rules of its principal, even if other blocks have errors.
func (d *Desired) Access(live []state.ACL) []*Access {
	all := map[Grantee]*Access{}
	for _, absent := range d.AbsentPrincipals {
		g := Grantee{Principal: absent.Name}
		all[g] = &Access{Grantee: g, Block: &Principal{Name: absent.Name, Source: absent.Source}, IsAbsent: true}
	}
	for i := range d.Principals {
		p := &d.Principals[i]
		g := Grantee{Principal: p.Name, Team: p.Folder} // Folder is a team's name, or "" for the top folder.
		if all[g] == nil {
			all[g] = &Access{Grantee: g, Block: p}
		}
		all[g].Broken = all[g].Broken || p.Broken
	}
	// findOrAdd returns the Access that an ACL belongs to, or nil if no block manages the ACL.
	findOrAdd := func(acl state.ACL) *Access {
		g := d.GranteeOf(acl)
		top := all[Grantee{Principal: g.Principal}]
		if all[g] == nil && top != nil { // The team has no block for the principal, so the top folder's block counts.
			all[g] = &Access{Grantee: g, Block: top.Block}
		}
		return all[g]
	}
	for i := range d.Principals {
		for _, acl := range d.Principals[i].ACLs {
			// A declared ACL normally has an Access. But if the globs of two teams overlap, GranteeOf can choose
			// the other team, which may have no block for the principal.
			if a := findOrAdd(acl); a != nil {
				a.Declared = append(a.Declared, acl)
			}
		}
	}
	for _, acl := range live {
		if a := findOrAdd(acl); a != nil && CanDeclare(acl) {
			a.Live = append(a.Live, acl)
		}
	}
	// Now that every Access exists, decide which ones are Broken, and sort their ACLs.
	for g, a := range all {
		if a.IsAbsent {
			a.Broken = false // Errors in other blocks must not keep the principal's access alive.
			isUndeclaredDenial := func(acl state.ACL) bool { return acl.Deny && !slices.Contains(a.Declared, acl) }
			a.Live = slices.DeleteFunc(a.Live, isUndeclaredDenial)
		} else {
			top := all[Grantee{Principal: g.Principal}]
			isTopBroken := top != nil && top.Broken
			a.Broken = a.Broken || isTopBroken || d.IsBrokenTeam(g.Team)
		}
		a.Declared = state.SortedACLs(a.Declared)
		a.Live = state.SortedACLs(a.Live)
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *Access) int { return a.Compare(b.Grantee) })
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
