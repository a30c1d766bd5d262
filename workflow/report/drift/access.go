package drift

import (
	"fmt"
	"maps"
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file has the differences in ACLs, and the principals that the configuration does not declare.

// These are the kinds of differences in ACLs. Both count as drift.
const (
	// ACLMissing means that a declared ACL does not exist.
	ACLMissing Kind = "acl_missing"
	// ACLSurplus means that a declared principal has an ACL that no block declares.
	ACLSurplus Kind = "acl_surplus"
)

func aclDifference(e *plans.Edit) Item {
	item := Item{Kind: ACLMissing, Principal: e.Access.Principal, Team: e.Access.Team, acl: *e.ACL}
	item.Detail = e.Item + " is declared, but has no ACL"
	if e.After == plans.Absent {
		item.Kind, item.Detail = ACLSurplus, e.Item+" is allowed, but not declared"
		if e.ACL.Deny {
			item.Detail = e.Item + " exists, but not declared"
		}
	}
	return item
}

// UndeclaredPrincipal is a principal with ACLs that no block manages. These ACLs are not drift, since apply
// would not remove them.
type UndeclaredPrincipal struct {
	config.Grantee
	ACLs []state.ACL `json:"acls"`
	// Vital is true if the brokers or ballast may depend on the principal, so that it must not be retired.
	Vital bool `json:"-"`
}

// AddUndeclaredAccess adds the ACLs that no block manages, as far as the targets select them. If one team
// declares a principal, its ACLs on the names of another team are drift of that other team. No plan revokes them,
// because a team's folder must not affect the names of others. Call it before MarkPending.
func (r *Report) AddUndeclaredAccess(d *config.Desired, s *state.Snapshot, targets []string) {
	isDeclared := lists.Set(lists.Map(d.Principals, func(p config.Principal) string { return p.Name }))
	crossesTeams := func(p UndeclaredPrincipal) bool { return p.Team != "" && isDeclared[p.Principal] }
	all := undeclaredPrincipals(d, s.Access, matcherOf(d, targets))
	for _, p := range lists.Filter(all, crossesTeams) {
		for _, acl := range p.ACLs {
			detail := fmt.Sprintf("%s is allowed, but not declared; apply leaves it, so declare it in %s, or revoke it with kafka-acls",
				acl, (&config.Team{Name: p.Team}).Folder())
			r.Durable = append(r.Durable, Item{Kind: ACLSurplus, Principal: p.Principal, Team: p.Team, Detail: detail, acl: acl})
		}
	}
	r.Principals = slices.DeleteFunc(all, crossesTeams)
	r.Drifted = r.hasDrift()
}

// undeclaredPrincipals returns a sorted list of the principals whose ACLs no block manages, as far as
// isTargeted selects them. It leaves out ballast's own principal, and teams with errors. It returns nil if
// the ACLs are unknown.
func undeclaredPrincipals(d *config.Desired, live *state.Access, isTargeted func(plans.Address) bool) []UndeclaredPrincipal {
	if live == nil || live.Unreadable != "" {
		return nil
	}
	managed := map[config.Grantee]bool{}
	for _, a := range d.Access(live.ACLs) {
		managed[a.Grantee] = true
	}
	acls := map[config.Grantee][]state.ACL{}
	for _, acl := range live.ACLs {
		g := d.GranteeOf(acl)
		if !managed[g] && !d.IsBrokenTeam(g.Team) && !slices.Contains(live.Reader, acl.Principal) && isTargeted(plans.AccessAddress(g)) {
			acls[g] = append(acls[g], acl)
		}
	}
	vital := append(live.VitalPrincipals(), state.AnyUser)
	list := []UndeclaredPrincipal{}
	for _, g := range slices.SortedFunc(maps.Keys(acls), config.Grantee.Compare) {
		list = append(list, UndeclaredPrincipal{Grantee: g, ACLs: acls[g], Vital: slices.Contains(vital, g.Principal)})
	}
	return list
}
