package drift

import (
	"fmt"
	"maps"
	"slices"

	"ballast/config"
	"ballast/internal/wildcard"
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
	item.Detail = e.Item + " is declared, but the cluster does not have this ACL"
	if e.After == plans.Absent { // The plan revokes the ACL.
		item.Kind, item.Detail = ACLSurplus, e.Item+" is allowed, but not declared"
		if e.ACL.Deny {
			item.Detail = e.Item + " exists, but is not declared"
		}
	}
	return item
}

// UndeclaredPrincipal is a principal with ACLs that no block manages. A block may still declare other ACLs of the
// same principal. The unmanaged ACLs are not drift, since apply would not remove them.
type UndeclaredPrincipal struct {
	config.Grantee
	ACLs []state.ACL `json:"acls"`
	// Vital is true if the brokers, ballast or a declared application may depend on the principal. Such a principal
	// must not be retired.
	Vital bool `json:"-"`
}

// AddUndeclaredAccess adds the ACLs that no block manages, as far as the targets select them. Call it before
// AddOpenChanges, which drops the principals that an open change covers.
//
// Most such ACLs are only listed in Principals. They are drift if they give a declared principal access to another
// team's resources. For example, team shop declares User:shop, and somebody lets that user read a topic of team pay.
// That ACL is drift of team pay. No plan revokes it, because shop's folder must not affect pay's resources.
func (r *Report) AddUndeclaredAccess(d *config.Desired, s *state.Snapshot, targets []string) {
	teamsOf := map[string][]string{} // For each principal, the teams that declare it. "" is the top folder.
	for _, p := range d.Principals {
		teamsOf[p.Name] = append(teamsOf[p.Name], p.Folder)
	}
	isTargeted := matcherOf(d, targets)
	r.Principals = undeclaredPrincipals(d, s.Access)
	for i := range r.Principals {
		p := &r.Principals[i]
		if declaredIn, isDeclared := teamsOf[p.Principal]; isDeclared {
			p.Vital = true
			r.moveCrossTeamGrants(d, p, declaredIn, isTargeted)
		}
	}
	r.Principals = slices.DeleteFunc(r.Principals, func(p UndeclaredPrincipal) bool {
		return len(p.ACLs) == 0 || !isTargeted(plans.AccessAddress(p.Grantee))
	})
	r.Drifted = r.hasDrift()
}

// moveCrossTeamGrants removes from p.ACLs each ACL that gives access to a team's resources. If the targets select
// that team, it adds the ACL to r.Durable as drift. The argument declaredIn lists the teams that declare p.
func (r *Report) moveCrossTeamGrants(
	d *config.Desired, p *UndeclaredPrincipal, declaredIn []string, isTargeted func(plans.Address) bool,
) {
	isTargetedTeam := func(team string) bool {
		return isTargeted(plans.AccessAddress(config.Grantee{Principal: p.Principal, Team: team}))
	}
	var remaining []state.ACL
	for _, acl := range p.ACLs {
		teams := teamsExposedBy(d, acl, p.Team, declaredIn)
		if len(teams) == 0 {
			remaining = append(remaining, acl)
			continue
		}
		// An ACL that exposes several teams is reported once, as drift of the first targeted team.
		if at := slices.IndexFunc(teams, isTargetedTeam); at >= 0 {
			r.Durable = append(r.Durable, crossTeamGrant(acl, teams[at], p.Team))
		}
	}
	p.ACLs = remaining
}

// teamsExposedBy returns the teams whose resources an undeclared ACL gives access to.
//
// If one team owns all resources of the ACL, owner names that team, and it is the only result. That team does not
// manage the ACL, or the ACL would not be undeclared.
//
// Otherwise owner is "", and the ACL's pattern is compared with each team's topic globs. These globs also cover the
// team's groups and transactional ids. The teams in declaredIn are skipped, because the principal is their own.
// For example, if team shop declares User:shop, an ACL on "*" exposes team pay, but not shop.
func teamsExposedBy(d *config.Desired, acl state.ACL, owner string, declaredIn []string) (teams []string) {
	if owner != "" {
		return []string{owner}
	}
	if acl.Deny || !config.TeamsCanOwn(acl.Kind) {
		return nil
	}
	for _, t := range d.Teams {
		overlaps := slices.ContainsFunc(t.Topics, func(glob string) bool { return wildcard.Overlap(glob, acl.Glob()) })
		if overlaps && !slices.Contains(declaredIn, t.Name) {
			teams = append(teams, t.Name)
		}
	}
	return teams
}

// crossTeamGrant returns the drift item for an undeclared ACL that gives access to a team's resources. The
// argument owner is the team that owns all resources of the ACL. If it is "", only the top folder can declare the ACL.
func crossTeamGrant(acl state.ACL, team, owner string) Item {
	folder := "the top folder"
	if owner != "" {
		folder = (&config.Team{Name: owner}).Folder()
	}
	detail := fmt.Sprintf("%s is allowed, but not declared; "+
		"apply leaves it, so declare it in %s, or revoke it with kafka-acls", acl, folder)
	return Item{Kind: ACLSurplus, Principal: acl.Principal, Team: team, Detail: detail, acl: acl}
}

// undeclaredPrincipals returns the ACLs that no block manages, in one sorted entry per principal and owning team.
// A principal that one team declares can thus have an entry for its ACLs on another team's resources.
// It leaves out ballast's own principal, and teams with errors. It returns nil if the ACLs are unknown.
// A managed grantee has no entry, even for an ACL that no block can express. See config.CanDeclare.
func undeclaredPrincipals(d *config.Desired, live *state.Access) []UndeclaredPrincipal {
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
		isOfBallast := slices.Contains(live.Reader, acl.Principal)
		if managed[g] || d.IsBrokenTeam(g.Team) || isOfBallast {
			continue
		}
		acls[g] = append(acls[g], acl)
	}
	vital := append(live.VitalPrincipals(), state.AnyUser)
	list := []UndeclaredPrincipal{}
	for _, g := range slices.SortedFunc(maps.Keys(acls), config.Grantee.Compare) {
		list = append(list, UndeclaredPrincipal{Grantee: g, ACLs: acls[g], Vital: slices.Contains(vital, g.Principal)})
	}
	return list
}
