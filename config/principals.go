package config

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/zclconf/go-cty/cty"

	"ballast/state"
)

// Principal is one principal block. Blocks of one principal add up: see Desired.Access.
type Principal struct {
	Name   string      // such as "User:app"
	Folder string      // the team whose files have the block; "" at the top
	ACLs   []state.ACL // in the order of the block
	Broken bool        // it has errors, so its ACLs are unknown
	Source Source      `json:"-"`
}

// Activity is an attribute of a principal block. Each name in it is one ACL. Describe needs
// no ACL of its own, since Kafka allows it with each of these operations.
type Activity struct {
	Attribute string
	Operation state.Operation
	Kind      state.ResourceKind
}

// Activities are all attributes of a principal block.
var Activities = []Activity{
	{Attribute: "writes", Operation: state.OpWrite, Kind: state.OnTopic},
	{Attribute: "reads", Operation: state.OpRead, Kind: state.OnTopic},
	{Attribute: "groups", Operation: state.OpRead, Kind: state.OnGroup},
	{Attribute: "transactional_ids", Operation: state.OpWrite, Kind: state.OnTransactionalID},
	{Attribute: "owns", Operation: state.OpAll, Kind: state.OnTopic},
}

var (
	principalName = regexp.MustCompile(`^[A-Za-z]\w*:(\*|[^*\pC]+)$`)
	topicOrPrefix = regexp.MustCompile(`^[A-Za-z0-9._-]*\*?$`)
	nameOrPrefix  = regexp.MustCompile(`^[^*\pC]*\*?$`)
)

// acl returns the ACL for a name in the attribute, or false if the name is invalid.
func (a Activity) acl(principal, name string) (state.ACL, bool) {
	resource := state.Resource{Kind: a.Kind, Name: name}
	if name != state.Wildcard {
		resource.Name, resource.Prefixed = strings.CutSuffix(name, "*")
	}
	syntax := nameOrPrefix
	if a.Kind == state.OnTopic {
		syntax = topicOrPrefix
	}
	return state.ACL{Principal: principal, Resource: resource, Operation: a.Operation, Host: state.Wildcard}, isName(name, syntax)
}

// isName reports whether a name has a syntax, and stays the same when HCL reads it.
func isName(name string, syntax *regexp.Regexp) bool {
	const longest = 1000
	isNormalized := name == cty.NormalizeString(strings.TrimSpace(name))
	return name != "" && len(name) <= longest && isNormalized && syntax.MatchString(name)
}

// AttributeOf returns the attribute of a principal block in which acl.Glob() grants exactly
// this ACL. It returns "" for ACLs that no block can express, which ballast leaves alone.
func AttributeOf(acl state.ACL) string {
	i := slices.IndexFunc(Activities, func(a Activity) bool { return a.Operation == acl.Operation && a.Kind == acl.Kind })
	if i < 0 || !isName(acl.Principal, principalName) {
		return ""
	}
	if granted, valid := Activities[i].acl(acl.Principal, acl.Glob()); !valid || granted != acl {
		return ""
	}
	return Activities[i].Attribute
}

// readPrincipals reads the principal blocks of a team's loader, or of the top one if the team is nil.
func (l *loader) readPrincipals(team *Team) (principals []Principal) {
	defer func() { l.address = "" }()
	for _, syntax := range l.blocks["principal"] {
		p := Principal{Name: syntax.Labels[0], Source: sourceOf(syntax.DefRange)}
		if team != nil {
			p.Folder = team.Name
		}
		l.address = Grantee{Principal: p.Name, Team: p.Folder}.Address()
		b := l.open(syntax, l.ctx)
		for _, activity := range Activities {
			p.ACLs = append(p.ACLs, readActivity(b, p.Name, activity, team)...)
		}
		checkPrincipal(b, &p, syntax.LabelRanges[0])
		p.Broken = *b.failed
		principals = append(principals, p)
	}
	return principals
}

// checkPrincipal reports a label that the block cannot have.
func checkPrincipal(b *block, p *Principal, label hcl.Range) {
	switch {
	case !isName(p.Name, principalName):
		b.fail("invalid_name", "Invalid principal "+quote(p.Name),
			`Write it as TYPE:NAME, such as "User:app". The only wildcard is "User:*".`, label)
	case p.Folder != "" && strings.HasSuffix(p.Name, ":*"):
		b.fail("not_allowed_in_team", "A team cannot declare principal "+quote(p.Name),
			"It stands for everybody. Move the block to the top of the configuration.", label)
	case p.Folder != "" && p.Name == b.loader.ownPrincipal:
		b.fail("not_allowed_in_team", "A team cannot declare principal "+quote(p.Name),
			"It is ballast's own. Move the block to the top of the configuration.", label)
	}
}

func readActivity(b *block, principal string, activity Activity, team *Team) []state.ACL {
	var names []string
	read(b, activity.Attribute, &names, asStrings)
	var acls []state.ACL
	for _, name := range names {
		at := b.expression(activity.Attribute).Range()
		acl, valid := activity.acl(principal, name)
		switch {
		case !valid:
			b.fail("invalid_value", "Invalid name "+quote(name)+" in "+activity.Attribute,
				`Use a whole name, or a prefix that ends in *, such as "orders.*". ACLs have no other patterns.`, at)
			return nil
		case team != nil && team.reachesJournal(acl.Resource):
			b.fail("not_allowed_in_team", fmt.Sprintf("Team %s does not own %s", quote(team.Name), acl.Words()),
				"It includes ballast's journal, which belongs to no team. Use a longer prefix, or whole names.", at)
			return nil
		case team != nil && !team.owns(acl.Resource):
			detail := fmt.Sprintf("Files in %s can grant access only within %s. "+
				"Ask the owner to grant it, or add the name to the team's topics.",
				team.Folder(), strings.Join(team.Topics, ", "))
			b.fail("not_allowed_in_team", fmt.Sprintf("Team %s does not own %s", quote(team.Name), acl.Words()), detail, at)
			return nil
		}
		acls = append(acls, acl)
	}
	return acls
}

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

// GranteeOf returns whom an ACL belongs to.
func (d *Desired) GranteeOf(acl state.ACL) Grantee {
	for i := range d.Teams {
		if d.Teams[i].owns(acl.Resource) {
			return Grantee{Principal: acl.Principal, Team: d.Teams[i].Name}
		}
	}
	return Grantee{Principal: acl.Principal}
}

// Access is the declared and the live ACLs of a Grantee.
type Access struct {
	Grantee
	Declared []state.ACL // by all its blocks; sorted
	Live     []state.ACL // those that a block can express; sorted
	Block    *Principal  // its first block in the team's folder, or else at the top
	Broken   bool        // one of its blocks has errors, or its team is Broken
}

// Access returns what the principal blocks manage, sorted by Grantee. A block at the top
// manages its principal's ACLs on all resources. A block of a team manages those on the
// team's resources.
func (d *Desired) Access(live []state.ACL) []*Access {
	all := map[Grantee]*Access{}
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
		if a := managerOf(acl); a != nil {
			a.Live = append(a.Live, acl)
		}
	}
	for g, a := range all {
		top := all[Grantee{Principal: g.Principal}]
		ofBrokenTeam := slices.ContainsFunc(d.Teams, func(t Team) bool { return t.Broken && t.Name == g.Team })
		a.Broken = a.Broken || (top != nil && top.Broken) || ofBrokenTeam
		a.Declared = state.SortedACLs(a.Declared)
		a.Live = state.SortedACLs(a.Live)
		inexpressible := slices.DeleteFunc(a.Surplus(), func(acl state.ACL) bool { return AttributeOf(acl) != "" })
		a.Live = state.ACLsWithout(a.Live, inexpressible)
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

// Surplus returns the ACLs to revoke, sorted.
func (a *Access) Surplus() []state.ACL { return state.ACLsWithout(a.Live, a.Declared) }
