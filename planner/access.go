package planner

import (
	"fmt"
	"maps"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// planAccess compares the principal blocks with the ACLs of the snapshot, within p.Scope, and sets p.Access.
func planAccess(d *config.Desired, s *state.Snapshot, p *plans.Plan, r *diagnostics) {
	compared := inScope(d, s, p.Scope)
	if len(compared) == 0 {
		return
	}
	live := s.Access
	if live == nil {
		r.warn(plans.ACLsUnknown, "", compared[0].Block.Source, "The snapshot does not have the cluster's ACLs",
			"The plan grants all that is declared, and cannot show revocations. Take a new snapshot: ballast snapshot -out FILE")
	} else if code, summary, advice := plans.NoACLs(live); code != "" {
		r.fail(code, "", compared[0].Block.Source, summary, advice)
		return
	}
	own := live.OwnPrincipals()
	for _, a := range compared {
		change := plans.AccessChange{Grantee: a.Grantee, Source: a.Block.Source, Grants: a.Missing(), Revocations: a.Surplus()}
		if a.Block.Folder != "" && slices.Contains(own, a.Principal) {
			r.failAbout(plans.AccessAddress(a.Grantee), "not_allowed_in_team", change.Source,
				fmt.Sprintf("A team cannot declare principal %q", a.Principal),
				"It is ballast's own, or can change ACLs as ballast does. Move the block to the top of the configuration.")
		} else if len(change.Grants)+len(change.Revocations) > 0 {
			p.Access = append(p.Access, change)
		}
	}
	if live == nil || len(p.Access) == 0 {
		return
	}
	for _, lockout := range plans.Lockouts(p, s) {
		r.fail("locks_out_ballast", "", lockout.Change.Source, "This plan would lock ballast out", lockout.Why+". "+plans.LockoutAdvice)
	}
	warnOfFirstACLs(p.Access, s, r)
	warnOfRemainingAccess(p.Access, s, r)
}

// warnOfFirstACLs names the existing resources that get their first ACL.
func warnOfFirstACLs(changes []plans.AccessChange, s *state.Snapshot, r *diagnostics) {
	unprotected := plans.FindUnprotected(s)
	grants, _ := plans.ChangedACLs(changes)
	names := map[string]bool{}
	for _, acl := range grants {
		for _, resource := range unprotected.Within(acl.Resource) {
			names[resource.Words()] = true
		}
	}
	if len(names) > 0 {
		r.warn("first_acl", "", diag.Source{},
			"This plan adds the first ACL to "+phrase.List("%s", slices.Sorted(maps.Keys(names))),
			"If the brokers have allow.everyone.if.no.acl.found=true, that locks out all other clients except super users, "+
				"also ballast. Declare every principal that needs access.")
	}
}

// warnOfRemainingAccess names revocations without effect, because another ACL allows the same.
func warnOfRemainingAccess(changes []plans.AccessChange, s *state.Snapshot, r *diagnostics) {
	_, revocations := plans.ChangedACLs(changes)
	staying := map[string][]state.ACL{}
	for _, acl := range state.ACLsWithout(s.ACLs(), revocations) {
		staying[acl.Principal] = append(staying[acl.Principal], acl)
	}
	for _, c := range changes {
		others := slices.Concat(staying[c.Principal], staying[state.AnyUser])
		for _, revoked := range c.Revocations {
			allowsSame := func(a state.ACL) bool { return a.Allows(revoked.Operation, revoked.Resource) }
			if i := slices.IndexFunc(others, allowsSame); i >= 0 && !revoked.Deny {
				r.warnAbout(plans.AccessAddress(c.Grantee), "access_remains", c.Source,
					fmt.Sprintf("Principal %q keeps %s through another ACL", c.Principal, revoked),
					fmt.Sprintf("%q has %s. To end the access, remove that ACL, too.", others[i].Principal, others[i]))
			}
		}
	}
}

// undeclaredAccess names the first change of ACLs that a configuration does not ask for, or
// returns "".
func undeclaredAccess(d *config.Desired, changes []plans.AccessChange) string {
	grants, revocations := plans.ChangedACLs(changes)
	var declared, revocable []state.ACL
	for _, a := range d.Access(revocations) {
		if !a.Broken {
			declared = append(declared, a.Declared...)
			revocable = append(revocable, a.Surplus()...)
		}
	}
	if extra := state.ACLsWithout(grants, state.SortedACLs(declared)); extra != nil {
		return fmt.Sprintf("grants %s to %q", extra[0], extra[0].Principal)
	}
	if extra := state.ACLsWithout(revocations, state.SortedACLs(revocable)); extra != nil {
		return fmt.Sprintf("revokes %s from %q", extra[0], extra[0].Principal)
	}
	return ""
}
