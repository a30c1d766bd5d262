package drift

import (
	"fmt"
	"maps"
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/wildcard"
	"ballast/planner/plans"
	"ballast/state"
)

// This file reports on ACLs. It groups them by config.Grantee: one principal on the resources of one team.
//
// A grantee is managed if apply keeps its ACLs as declared. A principal block in the top folder manages the principal
// on all resources. A principal block in a team's folder manages the principal only on that team's resources.
// The differences of managed grantees come from the plan. AddUndeclaredAccess reports on the unmanaged grantees.

// These are the kinds of differences in ACLs. Both count as drift.
const (
	// ACLMissing means that a declared ACL does not exist.
	ACLMissing Kind = "acl_missing"
	// ACLSurplus means that a declared principal has an ACL that no block declares. Apply revokes the ACL only if
	// its grantee is managed.
	ACLSurplus Kind = "acl_surplus"
)

// aclDifference returns the drift item for an ACL that the plan creates or revokes.
func aclDifference(e *plans.Edit) Item {
	item := Item{Kind: ACLMissing, Principal: e.Access.Principal, Team: e.Access.Team, acl: *e.ACL}
	item.targets = []string{e.Causes[0].Target()}
	item.Detail = e.Item + " is declared, but the cluster does not have this ACL"
	if e.After == plans.Absent { // The plan revokes the ACL.
		item.Kind, item.Detail = ACLSurplus, e.Item+" is allowed, but not declared"
		if e.ACL.Deny {
			item.Detail = e.Item + " exists, but is not declared"
		}
	}
	return item
}

// UnmanagedGrantee has the ACLs of a grantee that no block manages. Apply leaves these ACLs alone.
type UnmanagedGrantee struct {
	// Grantee has the principal, and the team that owns the resources. Its Team is "" if no single team owns them.
	config.Grantee
	ACLs []state.ACL `json:"acls"`
	// Vital is true if the brokers, ballast or a declared application may depend on the principal. Such a principal
	// must not be retired.
	Vital bool `json:"-"`
	// DeniesGrant is true if one of the ACLs is a DENY that overrides a declared grant.
	DeniesGrant bool `json:"-"`
}

// AddUndeclaredAccess adds the ACLs of unmanaged grantees, as far as the targets select them. Call it before
// AddOpenChanges, which drops the grantees that an open change covers.
//
// Most of these ACLs are only listed in r.Principals, and are not drift. The exception is a cross-team ACL, which
// gives one team's principal access to another team's resources. For example, team shop declares User:shop, and
// somebody lets that user read a topic of team pay. That ACL is drift of team pay. No plan revokes the ACL, because
// shop's folder must not affect pay's resources.
func (r *Report) AddUndeclaredAccess(d *config.Desired, s *state.Snapshot, targets []string) {
	isTargeted := matcherOf(d, targets)
	declaredIn := foldersOfPrincipals(d)
	r.Principals = unmanagedGrantees(d, s.Access, declaredIn)
	for i, g := range r.Principals {
		var listedOnly []state.ACL
		for _, acl := range g.ACLs {
			if exposed := teamsExposedBy(d, acl, declaredIn[g.Principal]); len(exposed) > 0 {
				r.addCrossTeamDrift(d, acl, exposed, isTargeted)
			} else {
				listedOnly = append(listedOnly, acl)
			}
		}
		r.Principals[i].ACLs = listedOnly
		r.Principals[i].DeniesGrant = g.Vital && deniesGrant(d, listedOnly)
	}
	r.Principals = slices.DeleteFunc(r.Principals, func(g UnmanagedGrantee) bool {
		return len(g.ACLs) == 0 || !isTargeted(plans.AccessAddress(g.Grantee))
	})
	r.Drifted = r.hasDrift()
}

// deniesGrant reports whether any of the ACLs overrides a declared grant.
func deniesGrant(d *config.Desired, acls []state.ACL) bool {
	for _, deny := range lists.Filter(acls, func(acl state.ACL) bool { return acl.Deny }) {
		isOverridden := func(acl state.ACL) bool {
			return !acl.Deny && deny.Covers(acl.Resource) && deny.Matches(acl.Attempt())
		}
		for _, p := range d.Principals {
			if slices.ContainsFunc(p.ACLs, isOverridden) {
				return true
			}
		}
	}
	return false
}

// foldersOfPrincipals maps each declared principal to the folders that have a block for the principal. A folder is
// the name of a team, or "" for the top folder.
func foldersOfPrincipals(d *config.Desired) map[string][]string {
	folders := map[string][]string{}
	for _, p := range d.Principals {
		folders[p.Name] = append(folders[p.Name], p.Folder)
	}
	return folders
}

// unmanagedGrantees returns the unmanaged grantees that have ACLs in the cluster, sorted. It leaves out the
// grantees of teams with errors. The result is nil only if the ACLs are unknown.
// The argument declaredIn is the result of foldersOfPrincipals.
func unmanagedGrantees(d *config.Desired, live *state.Access, declaredIn map[string][]string) []UnmanagedGrantee {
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
		if managed[g] || d.IsBrokenTeam(g.Team) {
			continue
		}
		acls[g] = append(acls[g], acl)
	}
	vital := append(live.VitalPrincipals(), state.AnyUser)
	list := []UnmanagedGrantee{}
	for _, g := range slices.SortedFunc(maps.Keys(acls), config.Grantee.Compare) {
		isDeclared := len(declaredIn[g.Principal]) > 0
		isVital := isDeclared || slices.Contains(vital, g.Principal)
		list = append(list, UnmanagedGrantee{Grantee: g, ACLs: acls[g], Vital: isVital})
	}
	return list
}

// teamsExposedBy returns the other teams whose resources a team's principal can reach through an ACL. The ACL must
// belong to an unmanaged grantee. The argument homeTeams lists the teams that declare the ACL's principal.
//
// For example, team shop declares User:shop. An ACL of that user on a topic of team pay exposes pay. An ACL on the
// topic "*" exposes every team with topics, except shop.
func teamsExposedBy(d *config.Desired, acl state.ACL, homeTeams []string) (teams []string) {
	if len(homeTeams) == 0 {
		return nil // The principal belongs to no team.
	}
	if acl.Deny || !config.TeamsCanOwn(acl.Kind) {
		return nil
	}
	if owner := d.GranteeOf(acl).Team; owner != "" {
		return []string{owner} // The owner is another team, because a home team would manage this grantee.
	}
	// No single team owns all that the ACL covers. A team's topic globs also name its groups and transactional ids.
	overlapsACL := func(glob string) bool { return wildcard.Overlap(glob, acl.Glob()) }
	for _, t := range d.Teams {
		if slices.ContainsFunc(t.Topics, overlapsACL) && !slices.Contains(homeTeams, t.Name) {
			teams = append(teams, t.Name)
		}
	}
	return teams
}

// addCrossTeamDrift reports a cross-team ACL once, as drift of the first exposed team that the targets select.
// If the targets select none of the exposed teams, the ACL is not reported at all.
func (r *Report) addCrossTeamDrift(
	d *config.Desired, acl state.ACL, exposed []string, isTargeted func(plans.Address) bool,
) {
	first := slices.IndexFunc(exposed, func(team string) bool {
		return isTargeted(plans.AccessAddress(config.Grantee{Principal: acl.Principal, Team: team}))
	})
	if first < 0 {
		return
	}
	detail := fmt.Sprintf("%s is allowed, but not declared; "+
		"apply leaves it, so declare it in %s, or revoke it with kafka-acls", acl, folderToDeclare(d, acl))
	item := Item{Kind: ACLSurplus, Principal: acl.Principal, Team: exposed[first], Detail: detail, acl: acl}
	r.Durable = append(r.Durable, item)
}

// folderToDeclare names the folder in which a user should declare an ACL. A team can declare an ACL only if the team
// owns every resource that the ACL covers.
func folderToDeclare(d *config.Desired, acl state.ACL) string {
	owner := config.Team{Name: d.GranteeOf(acl).Team}
	if owner.Name == "" {
		return "the top folder"
	}
	return owner.Folder()
}
