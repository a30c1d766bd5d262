package drift

import (
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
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
	// ACLSurplus means that no block declares an ACL that affects something declared. Apply revokes the ACL only if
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
	// Vital is true if the brokers, ballast or a declared application may depend on the principal.
	Vital bool `json:"-"`
	// IsLeftToTool is true if the files leave the principal to another tool, so that its ACLs never fail the report.
	IsLeftToTool bool `json:"-"`
	// Power says what the ACLs allow on the whole cluster, such as "grant itself any permission", or is "".
	Power string `json:"power,omitempty"`
	// Remedies declare or retire a principal that is Vital or has Power.
	Remedies []diag.Remedy `json:"remedies,omitempty"`

	// isBallast is true if the principal is known to be ballast's login.
	isBallast bool
}

// AddUndeclaredAccess adds the ACLs of unmanaged grantees, as far as the targets select them. Call it before
// AddOpenChanges, which drops the grantees that an open change covers.
//
// Most of these ACLs are only listed in r.Principals. Those that affect something declared are drift: see affectedBy
// and openings. No plan revokes them, because a team's folder must not affect other teams' resources.
func (r *Report) AddUndeclaredAccess(d *config.Desired, s *state.Snapshot, targets []string) {
	isTargeted := matcherOf(d, targets)
	isGranteeTargeted := func(g config.Grantee) bool { return isTargeted(plans.AccessAddress(g)) }
	declaredIn := foldersOfPrincipals(d)
	own, _ := plans.OwnPrincipals(s.Access, d.Cluster)
	r.Principals = unmanagedGrantees(d, s.Access, declaredIn)
	// A block in the top folder manages all grantees of its principal, and its -target covers the teams' blocks, too.
	// So count what such an apply could change.
	changeable := map[string]int{}
	for _, g := range r.Principals {
		changeable[g.Principal]++
	}
	for _, item := range r.Durable {
		changeable[item.Principal]++
	}
	opened, isLeftToTool := newOpenings(d, s), d.PrincipalsLeftToTool(s.ACLs())
	r.AcceptUndeclaredGrants = leaveToAnotherTool(d)
	for i := range r.Principals {
		g := &r.Principals[i]
		g.isBallast = slices.Contains(own, g.Principal)
		var listed []state.ACL
		var items []Item
		for _, acl := range g.ACLs {
			affected := affectedBy(d, acl, declaredIn[g.Principal])
			hasUndeclaredPrincipal := len(affected) == 0 && !g.isBallast
			if hasUndeclaredPrincipal {
				affected = granteesIn(opened.teamsOf(acl), acl.Principal)
			}
			if len(affected) == 0 {
				listed = append(listed, acl)
			} else if first := slices.IndexFunc(affected, isGranteeTargeted); first >= 0 {
				item := unmanagedDifference(acl, affected[first].Team)
				item.HasUndeclaredPrincipal = hasUndeclaredPrincipal && acl.Principal != state.AnyUser
				items = append(items, item)
			}
		}
		managesOthers := folderFor(g.Grantee) == topFolder && (changeable[g.Principal] > 1 || hasBrokenTeam(d))
		mayLockOut := powerOf(g.ACLs...) != "" // Apply would refuse an empty block.
		g.addRemedies(d, items, len(items) == len(g.ACLs) && !managesOthers && !mayLockOut)
		r.Durable = append(r.Durable, items...)
		g.ACLs, g.Power = listed, powerOf(listed...)
		g.IsLeftToTool = isLeftToTool[g.Principal] && !opened.isAdmin[g.Principal]
		g.adviseOnListed(d, len(declaredIn[g.Principal]) > 0)
	}
	r.Principals = slices.DeleteFunc(r.Principals, func(g UnmanagedGrantee) bool {
		return len(g.ACLs) == 0 || !isGranteeTargeted(g.Grantee)
	})
	r.protectBrokers(d)
	r.Drifted = r.hasDrift()
}

func hasBrokenTeam(d *config.Desired) bool {
	return slices.ContainsFunc(d.Teams, func(t config.Team) bool { return d.IsBrokenTeam(t.Name) })
}

// affectedBy returns the grantees for which an unmanaged ACL is a difference. The argument homeTeams lists the teams
// that declare its principal. There are three cases:
//   - A DENY blocks their declared grants.
//   - A team's principal has power over the whole cluster.
//   - A team's principal can reach the resources of other teams. For example, team shop declares User:shop, and
//     somebody lets that user read a topic of team pay. That ACL is drift of team pay.
func affectedBy(d *config.Desired, acl state.ACL, homeTeams []string) (affected []config.Grantee) {
	if acl.Deny {
		for _, p := range d.Principals {
			if p.Name == state.AnyUser && len(homeTeams) == 0 && acl.Principal != state.AnyUser {
				continue // The DENY only excepts an undeclared user from a grant to everybody.
			}
			for _, grant := range lists.Filter(p.ACLs, func(grant state.ACL) bool { return blocks(acl, grant) }) {
				affected = append(affected, d.GranteeOf(grant), d.GranteeOf(acl))
			}
		}
		return affected
	}
	teams := homeTeams
	if powerOf(acl) == "" {
		teams = teamsExposedBy(d, acl, homeTeams)
	}
	return granteesIn(teams, acl.Principal)
}

func granteesIn(teams []string, principal string) []config.Grantee {
	return lists.Map(teams, func(team string) config.Grantee { return config.Grantee{Principal: principal, Team: team} })
}

// blocks reports whether a DENY overrides a grant for some of its users, resources, hosts or operations. A DENY for
// everybody on one host only bans that host, unless the grant names it.
func blocks(deny, grant state.ACL) bool {
	if grant.Deny || !deny.Overlaps(grant) {
		return false
	}
	try := deny.Attempt()
	if deny.Principal == state.AnyUser {
		try.Principal, try.Host = grant.Principal, grant.Host
	} else if deny.Host == state.Wildcard {
		try.Host = grant.Host
	}
	if deny.Operation == state.OpAll {
		try.Operation = grant.Operation
	}
	return deny.Matches(grant.Attempt()) || (deny.Matches(try) && grant.Matches(try))
}

// powerOf names the most harmful thing that the ACLs allow on the cluster itself, or returns "".
func powerOf(acls ...state.ACL) string {
	allows := func(op state.Operation) bool {
		return slices.ContainsFunc(acls, func(acl state.ACL) bool { return acl.Allows(op, state.WholeCluster) })
	}
	switch {
	case allows(state.OpAlter):
		return "grant itself any permission"
	case allows(state.OpClusterAction):
		return "act as a broker, and so read every topic"
	case allows(state.OpAlterConfigs):
		return "change quotas and the configs of brokers"
	}
	return ""
}

func unmanagedDifference(acl state.ACL, team string) Item {
	item := Item{Kind: ACLSurplus, Principal: acl.Principal, Team: team, acl: acl}
	item.Detail = acl.String() + " is allowed, but not declared"
	if acl.Deny {
		item.Detail = acl.String() + " blocks a grant in your files, and is not declared"
	} else if power := powerOf(acl); power != "" {
		item.Detail += ". It can " + power
	}
	return item
}

// folderFor names the folder whose principal block would manage a grantee. A team cannot declare User:*.
func folderFor(g config.Grantee) string {
	if g.Team == "" || g.Principal == state.AnyUser {
		return topFolder
	}
	return (&config.Team{Name: g.Team}).Folder()
}

// addRemedies gives the ways to keep and to undo it to each difference among g.ACLs. An empty block revokes all that it
// manages, so it is the way to undo only if managesOnlyDifferences is true.
func (g *UnmanagedGrantee) addRemedies(d *config.Desired, items []Item, managesOnlyDifferences bool) {
	block, folder := newBlock(d, "principal", g.Principal), folderFor(g.Grantee)
	keep := diag.Remedy{Purpose: "To keep it", In: folder, Declare: block, Command: phrase.Ballast("import", "-update")}
	undo := throughEmptyBlock(block, folder, plans.AccessAddress(g.Grantee))
	keep.Notes = []string{"The empty block is only a first step. The import writes the ACLs into it."}
	if lines := allowBlocks(g.ACLs); managesOnlyDifferences && lines != nil {
		keep.Declare, keep.Command, keep.Notes = newBlock(d, "principal", g.Principal, lines...), nil, nil
	}
	undo.Notes = []string{"The empty block is only a first step. Its merge keeps the ACLs, and that command revokes them."}
	if managesOnlyDifferences && len(g.ACLs) > 1 {
		undo.Notes = append(undo.Notes, "That revokes "+phrase.Fold(g.ACLs, len(g.ACLs), state.ACL.String)+".")
	}
	for i := range items {
		switch acl := items[i].acl; {
		case powerOf(acl) != "" && g.isBallast:
			items[i].Remedies = []diag.Remedy{keep}
		case acl.Allows(state.OpAlter, state.WholeCluster) && g.Principal != state.AnyUser:
			// It is a team's principal, and a team cannot declare an administrator.
			items[i].Remedies = []diag.Remedy{plans.RevokeClusterPermission(acl)}
		case powerOf(acl) != "":
			items[i].Remedies = []diag.Remedy{keep, plans.RevokeClusterPermission(acl)}
		case !managesOnlyDifferences || !config.CanDeclare(acl):
			remove := diag.Remedy{Purpose: undo.Purpose, Command: plans.RemoveACLCommand(acl)}
			if g.Principal == state.AnyUser && !acl.Deny { // Unlike apply, that command checks nothing.
				remove.Notes = []string{"Applications or ballast may depend on this rule. First give them their own."}
			}
			items[i].Remedies = []diag.Remedy{keep, remove}
		default:
			items[i].Remedies = []diag.Remedy{keep, undo}
		}
	}
}

// allowBlocks returns the lines that declare some grants, or nil unless each is a plain grant for all hosts.
func allowBlocks(acls []state.ACL) (lines []string) {
	for _, onResource := range lists.GroupBy(acls, func(acl state.ACL) state.Resource { return acl.Resource }) {
		resource, patternType := config.SpellResource(onResource[0].Resource)
		isPlain := func(acl state.ACL) bool { return !acl.Deny && acl.Host == state.Wildcard && config.CanDeclare(acl) }
		if patternType != "" || !lists.All(onResource, isPlain) {
			return nil
		}
		operations := lists.Map(onResource, func(acl state.ACL) string { return config.QuoteHCL(string(acl.Operation)) })
		lines = append(lines, "allow {", "  resources  = ["+config.QuoteHCL(resource)+"]",
			"  operations = ["+strings.Join(operations, ", ")+"]", "}")
	}
	return lines
}

// adviseOnListed sets the Remedies of a grantee that a plain import can skip, or that is an administrator.
func (g *UnmanagedGrantee) adviseOnListed(d *config.Desired, isDeclared bool) {
	if !g.Vital && g.Power == "" {
		return
	}
	folder := topFolder // A team cannot declare an administrator.
	if isDeclared {
		folder = folderFor(g.Grantee)
	}
	block, update := newBlock(d, "principal", g.Principal), phrase.Ballast("import", "-update")
	g.Remedies = []diag.Remedy{{Purpose: "To declare it", In: folder, Declare: block, Command: update}}
	if g.Power != "" && !g.isBallast {
		g.Remedies = append(g.Remedies, diag.Remedy{
			Purpose: "If no broker or job logs in as it", In: topFolder, Declare: newBlock(d, "absent_principal", g.Principal),
			Command: phrase.ApplyCommand.With("-target", plans.PrincipalAddress(g.Principal).Target()),
			Notes:   []string{"That revokes all its grants, and removes its quotas."},
		})
	}
}

func isLockout(d diag.Diagnostic) bool {
	return d.Code == codeLocksOutBallast || d.Code == plans.ClusterLockout
}

// protectBrokers removes the advice to allow a lockout from the warnings, unless the files describe the principal as an
// application: they grant it access to topics or groups, and nothing that a broker needs on the cluster.
func (r *Report) protectBrokers(d *config.Desired) {
	for i, warning := range r.Warnings {
		if !isLockout(warning) {
			continue
		}
		g, _ := plans.Address(warning.Address).Grantee()
		var declared []state.ACL
		for _, p := range lists.Filter(d.Principals, func(p config.Principal) bool { return p.Name == g.Principal }) {
			declared = append(declared, p.ACLs...)
		}
		isNamedGrant := func(acl state.ACL) bool {
			return !acl.Deny && acl.Kind != state.OnCluster && acl.Name != state.Wildcard
		}
		if powerOf(declared...) != "" || !slices.ContainsFunc(declared, isNamedGrant) {
			r.Warnings[i].Remedies = nil
		}
	}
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
