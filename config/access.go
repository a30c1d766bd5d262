package config

import (
	"cmp"
	"maps"
	"slices"

	"ballast/state"
)

// This file decides which live ACLs the principal blocks manage.

// Grantee is a principal on the resources of one team, or on all those that no team owns.
// Plans and drift divide ACLs by it. Only the resource decides the team, not the
// file that grants the ACL, so no edit of a team can reach beyond its resources.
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

// GranteeOf returns whom an ACL belongs to. A DENY belongs to no team, and neither does an ACL of an absent principal.
func (d *Desired) GranteeOf(acl state.ACL) Grantee {
	for i := range d.Teams {
		if !acl.Deny && d.Teams[i].owns(acl.Resource) && d.AbsentPrincipal(acl.Principal) == nil {
			return Grantee{Principal: acl.Principal, Team: d.Teams[i].Name}
		}
	}
	return Grantee{Principal: acl.Principal}
}

// Access is the declared and the live ACLs of a Grantee.
type Access struct {
	Grantee
	Declared []state.ACL // by all its blocks; sorted
	Live     []state.ACL // those that CanDeclare accepts; sorted
	Block    *Principal  // its first block in the team's folder, or else at the top
	Broken   bool        // one of its blocks has errors, or its team is Broken
	IsAbsent bool        // Block stands for an absent_principal block, and Live lacks the undeclared DENY rules
}

// Access returns what the principal blocks manage, sorted by Grantee. A block at the top
// manages its principal's ACLs on all resources. A block of a team manages the ALLOW rules on the
// team's resources. An absent_principal block manages all ALLOW rules, even if other blocks have errors.
func (d *Desired) Access(live []state.ACL) []*Access {
	all := map[Grantee]*Access{}
	for _, absent := range d.AbsentPrincipals {
		g := Grantee{Principal: absent.Name}
		all[g] = &Access{Grantee: g, Block: &Principal{Name: absent.Name, Source: absent.Source}, IsAbsent: true}
	}
	for i := range d.Principals {
		p := &d.Principals[i]
		g := Grantee{Principal: p.Name, Team: p.Folder}
		if all[g] == nil {
			all[g] = &Access{Grantee: g, Block: p}
		}
		all[g].Broken = all[g].Broken || p.Broken
	}
	managerOf := func(acl state.ACL) *Access {
		g := d.GranteeOf(acl)
		if top := all[Grantee{Principal: g.Principal}]; all[g] == nil && top != nil {
			all[g] = &Access{Grantee: g, Block: top.Block}
		}
		return all[g]
	}
	for i := range d.Principals {
		for _, acl := range d.Principals[i].ACLs {
			if a := managerOf(acl); a != nil { // it is nil only if teams overlap
				a.Declared = append(a.Declared, acl)
			}
		}
	}
	for _, acl := range live {
		if a := managerOf(acl); a != nil && CanDeclare(acl) {
			a.Live = append(a.Live, acl)
		}
	}
	for g, a := range all {
		top := all[Grantee{Principal: g.Principal}]
		a.Broken = a.Broken || (top != nil && top.Broken) || d.IsBrokenTeam(g.Team)
		if a.IsAbsent {
			a.Broken = false
			a.Live = slices.DeleteFunc(a.Live, func(acl state.ACL) bool { return acl.Deny && !slices.Contains(a.Declared, acl) })
		}
		a.Declared = state.SortedACLs(a.Declared)
		a.Live = state.SortedACLs(a.Live)
	}
	return slices.SortedFunc(maps.Values(all), func(a, b *Access) int { return a.Compare(b.Grantee) })
}

// Implies reports whether ALLOW rule a makes b unnecessary, as Read does Describe. Both have the
// same principal, resource and host. A rule does not imply itself.
func Implies(a, b state.ACL) bool {
	sameTarget := a.Principal == b.Principal && a.Resource == b.Resource && a.Host == b.Host
	return sameTarget && a != b && !b.Deny && a.Allows(b.Operation, b.Resource)
}

// Missing returns the ACLs to grant, sorted.
func (a *Access) Missing() []state.ACL { return state.ACLsWithout(a.Declared, a.Live) }

// Surplus returns the ACLs to revoke, sorted. One that a declared ACL implies can stay.
func (a *Access) Surplus() []state.ACL {
	return WithoutImplied(state.ACLsWithout(a.Live, a.Declared), a.Declared)
}

// WithoutImplied returns the ACLs of a list that none of some others implies, or nil.
func WithoutImplied(list, others []state.ACL) (left []state.ACL) {
	targetOf := func(acl state.ACL) state.ACL {
		acl.Operation = ""
		return acl
	}
	byTarget := map[state.ACL][]state.ACL{}
	for _, acl := range others {
		byTarget[targetOf(acl)] = append(byTarget[targetOf(acl)], acl)
	}
	for _, acl := range list {
		if !slices.ContainsFunc(byTarget[targetOf(acl)], func(other state.ACL) bool { return Implies(other, acl) }) {
			left = append(left, acl)
		}
	}
	return left
}
