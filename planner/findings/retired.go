package findings

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file names the access that a principal keeps, although a plan seems to remove all of it. Here, c.live is
// the cluster as it was read, and c.snapshot is the state to diagnose, such as the cluster after the plan.

// remainsOfAbsentPrincipals names what a principal keeps despite its absent_principal block: ACLs that ballast
// cannot declare, and its credentials. Credentials that ballast cannot see are mentioned only by the plan that removes
// the principal's access.
func remainsOfAbsentPrincipals(c *cluster) (found []Finding) {
	if len(c.config.AbsentPrincipals) == 0 {
		return nil
	}
	before, after, left := countAllowsAndSettings(c.live), countAllowsAndSettings(c.snapshot), map[string][]state.ACL{}
	for _, acl := range c.snapshot.ACLs() {
		left[acl.Principal] = append(left[acl.Principal], acl)
	}
	for _, absent := range c.config.AbsentPrincipals {
		allowed, denied := plans.SplitDenials(left[absent.Name])
		base := Finding{Address: plans.PrincipalAddress(absent.Name), Source: absent.Source, subject: absent.Name}
		undeclarable := lists.Filter(allowed, func(acl state.ACL) bool { return !config.CanDeclare(acl) })
		if len(undeclarable) > 0 {
			f := base
			f.Code = "principal_keeps_access"
			f.Summary = fmt.Sprintf("Principal %q keeps %s", absent.Name, phrase.List("%s", undeclarable))
			f.Detail = "ballast does not know such rules. Remove them with kafka-acls."
			found = append(found, f)
		}
		f := base
		f.Code = "password_stays"
		loginBefore, _ := c.live.ValuesOf(state.LoginOf(absent.Name))
		loginAfter, isKnown := c.snapshot.ValuesOf(state.LoginOf(absent.Name))
		switch {
		case slices.Contains(slices.Collect(maps.Values(loginAfter)), state.ForeignPassword) && !absent.DeletePassword:
			f.Summary = fmt.Sprintf("The password of principal %q stays, because another tool has set it", absent.Name)
			f.Detail = "It can still log in, and do what \"User:*\" is allowed."
			f.Remedies = []diag.Remedy{{Purpose: "To delete it for good", In: "its block", Declare: "delete_password = true"}}
			if c.live.Access != nil && c.live.Access.Authorizer {
				f.Remedies[0].Notes = []string{"Once its ACLs are gone, that also needs allow_cluster_lockout."}
			}
		case len(loginBefore) > 0, absent.DeletePassword && !isKnown:
			continue // ballast deletes the login.
		case after[absent.Name] == before[absent.Name]:
			continue // A plan gives nothing to an absent principal, so this one removes none of its access.
		default:
			f.Summary = fmt.Sprintf("The password or certificate of principal %q stays, if it has one", absent.Name)
			f.Detail = "It can still log in, and do what \"User:*\" is allowed. Remove its credentials, too"
			if isKnown {
				f.Detail += ". It has none for SCRAM."
			} else {
				f.Detail += ": for SCRAM, use kafka-configs."
			}
		}
		if len(denied) > 0 {
			f.Detail += " Its DENY rules stay, too: " + phrase.List("%s", denied) + "."
		}
		found = append(found, f)
	}
	return found
}

// countAllowsAndSettings returns the number of each principal's ALLOW rules and settings, such as quotas.
func countAllowsAndSettings(s *state.Snapshot) map[string]int {
	counts := map[string]int{}
	for _, acl := range s.ACLs() {
		if !acl.Deny {
			counts[acl.Principal]++
		}
	}
	for _, kind := range state.ValueKinds {
		for _, e := range s.Entities(kind) {
			values, _ := s.ValuesOf(e)
			counts[e.Principal()] += len(values)
		}
	}
	return counts
}

// accessElsewhere warns if a plan seems to retire a principal, but the principal keeps some access. For example, the
// folders of two teams each have a block for "User:app". If one team empties its block, the principal loses all access
// to that team's resources, but keeps what the other team grants. Resources that no team owns count as one more team.
func accessElsewhere(c *cluster) (found []Finding) {
	revokedFrom := c.granteesThatOnlyLoseAccess()
	losesAccess := lists.Set(lists.Map(revokedFrom, func(g config.Grantee) string { return g.Principal }))
	kept := map[string][]state.ACL{} // The remaining ALLOW rules of all teams, by principal.
	keepsAccessInTeam := map[config.Grantee]bool{}
	for _, acl := range c.snapshot.ACLs() {
		if !acl.Deny && losesAccess[acl.Principal] {
			keepsAccessInTeam[c.config.GranteeOf(acl)] = true
			kept[acl.Principal] = append(kept[acl.Principal], acl)
		}
	}
	vital := sync.OnceValue(c.snapshot.Access.VitalPrincipals)
	blocks := lists.ByKey(c.config.Principals, func(p config.Principal) string { return p.Name })
	for _, g := range revokedFrom {
		if keepsAccessInTeam[g] {
			continue // The plan only narrows the access in this team, so it does not look like a retirement.
		}
		if len(kept[g.Principal]) == 0 {
			continue // The principal loses all its ALLOW rules.
		}
		if slices.Contains(vital(), g.Principal) {
			continue // The brokers or ballast may run as this principal, so never suggest retiring it.
		}
		found = append(found, keptElsewhere(g, kept[g.Principal], blocks[g.Principal]))
	}
	return found
}

// keptElsewhere returns the finding of accessElsewhere for a grantee. blocks has all blocks of its principal.
func keptElsewhere(g config.Grantee, kept []state.ACL, blocks []config.Principal) Finding {
	f := Finding{Code: "principal_keeps_access", Address: plans.AccessAddress(g), subject: g.Address()}
	f.Summary = fmt.Sprintf("Principal %q keeps %s", g.Principal, phrase.List("%s", kept))
	f.Detail = "This plan revokes its access only to some resources."
	// A user that is still declared is in use, perhaps by another team. The emptied block does not count.
	if !slices.ContainsFunc(blocks, func(p config.Principal) bool { return len(p.ACLs) > 0 || p.Folder != g.Team }) {
		f.Remedies = append(f.Remedies, diag.Remedy{
			Purpose: "To retire it",
			In:      "the top folder",
			Declare: fmt.Sprintf("absent_principal %q {}", g.Principal),
		})
	}
	if i := slices.IndexFunc(blocks, func(p config.Principal) bool { return p.Folder == g.Team }); i >= 0 {
		f.Source = blocks[i].Source
	}
	return f
}

// granteesThatOnlyLoseAccess returns the pairs of a principal and a team that lose an ALLOW rule, sorted. It skips
// principals that gain an ALLOW rule in any team, and those with an absent_principal block.
func (c *cluster) granteesThatOnlyLoseAccess() []config.Grantee {
	added := state.ACLsWithout(c.snapshot.ACLs(), c.live.ACLs())
	gainsAccess := map[string]bool{}
	for _, acl := range added {
		if !acl.Deny {
			gainsAccess[acl.Principal] = true
		}
	}
	removed := state.ACLsWithout(c.live.ACLs(), c.snapshot.ACLs())
	grantees := map[config.Grantee]bool{}
	for _, acl := range removed {
		if acl.Deny || gainsAccess[acl.Principal] || c.config.AbsentPrincipal(acl.Principal) != nil {
			continue
		}
		grantees[c.config.GranteeOf(acl)] = true
	}
	return slices.SortedFunc(maps.Keys(grantees), config.Grantee.Compare)
}
