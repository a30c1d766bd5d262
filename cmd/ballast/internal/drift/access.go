package drift

import (
	"maps"
	"slices"

	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// Kinds of lasting differences in ACLs.
const (
	ACLMissing Kind = "acl_missing" // a declared ACL does not exist
	ACLSurplus Kind = "acl_surplus" // a declared principal has an ACL that no block grants
)

// addAccess adds a difference for each ACL that a plan changes, unless the live ones are unknown.
func (r *Report) addAccess(p *plans.Plan) {
	if slices.ContainsFunc(p.Diagnostics, func(d config.Diagnostic) bool { return d.Code == "acls_unknown" }) {
		return
	}
	for _, c := range p.Access {
		add := func(kind Kind, acl state.ACL, detail string) {
			r.Durable = append(r.Durable, Item{Kind: kind, Principal: c.Principal, Team: c.Team, Detail: acl.String() + detail, acl: acl})
		}
		for _, acl := range c.Revocations {
			add(ACLSurplus, acl, map[bool]string{false: " is allowed", true: " exists"}[acl.Deny]+", but not declared")
		}
		for _, acl := range c.Grants {
			add(ACLMissing, acl, " is declared, but has no ACL")
		}
	}
}

// UndeclaredPrincipal has ACLs that no block manages. That is not drift, since apply would not
// remove them.
type UndeclaredPrincipal struct {
	config.Grantee
	ACLs []state.ACL `json:"acls"`
}

// undeclaredPrincipals returns them sorted, without ballast's own. It returns nil if the ACLs are unknown.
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
		if !managed[g] && !slices.Contains(live.Reader, acl.Principal) && isTargeted(plans.AccessAddress(g)) {
			acls[g] = append(acls[g], acl)
		}
	}
	list := []UndeclaredPrincipal{}
	for _, g := range slices.SortedFunc(maps.Keys(acls), config.Grantee.Compare) {
		list = append(list, UndeclaredPrincipal{Grantee: g, ACLs: acls[g]})
	}
	return list
}
