package planner

import (
	"maps"
	"slices"

	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// accessInScope returns the declared and the live ACLs that a plan compares.
func accessInScope(d *config.Desired, s *state.Snapshot, scope plans.Scope) []*config.Access {
	all := slices.DeleteFunc(d.Access(s.ACLs()), func(a *config.Access) bool { return a.Broken })
	if !scope.ByKeys {
		return slices.DeleteFunc(all, func(a *config.Access) bool { return !scope.Has(plans.AccessAddress(a.Grantee)) })
	}
	isOutside := func(acl state.ACL) bool {
		goesWithPrincipal := !acl.Deny && scope.HasKey(plans.AbsentKey(acl.Principal)) && config.CanDeclare(acl)
		return !scope.HasKey(plans.ACLKey(acl)) && !goesWithPrincipal
	}
	byGrantee := map[config.Grantee]*config.Access{}
	for _, a := range all {
		if declared := slices.DeleteFunc(a.Declared, isOutside); len(declared) > 0 || (a.IsAbsent && scope.Has(plans.AccessAddress(a.Grantee))) {
			byGrantee[a.Grantee] = &config.Access{Grantee: a.Grantee, Declared: declared, Block: a.Block, IsAbsent: a.IsAbsent}
		}
	}
	// A key can revoke an ACL whose principal has no block any more.
	for _, acl := range slices.DeleteFunc(slices.Clone(s.ACLs()), isOutside) {
		g := d.GranteeOf(acl)
		if byGrantee[g] == nil {
			byGrantee[g] = &config.Access{Grantee: g, Block: &config.Principal{Name: g.Principal}}
		}
		byGrantee[g].Live = append(byGrantee[g].Live, acl)
	}
	return slices.SortedFunc(maps.Values(byGrantee), func(a, b *config.Access) int { return a.Compare(b.Grantee) })
}
