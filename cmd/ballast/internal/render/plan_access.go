package render

import (
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// This file has what views say about ACLs. Revocations come before all other changes,
// because they stop running applications.

// accessList is the ACLs that one principal loses, or those that it gets.
type accessList struct {
	who   string
	place string
	acls  []state.ACL
}

// accessLists splits the changes of a plan.
func accessLists(p *plans.Plan) (revocations, grants []accessList) {
	for _, c := range p.Access {
		who := plans.AccessAddress(c.Grantee).Words()
		place := sourceSuffix(c.Source.File, c.Source.Line)
		if len(c.Revocations) > 0 {
			revocations = append(revocations, accessList{who: who, place: place, acls: c.Revocations})
		}
		if len(c.Grants) > 0 {
			grants = append(grants, accessList{who: who, place: place, acls: c.Grants})
		}
	}
	return revocations, grants
}

// accessWork counts the changed ACLs for a summary: "revokes 2 ACLs".
func accessWork(p *plans.Plan) []string {
	grants, revocations := plans.ChangedACLs(p.Access)
	return nonEmpty(countIfAny("revokes %s", len(revocations), "ACL"), countIfAny("grants %s", len(grants), "ACL"))
}

func revokesAccess(p *plans.Plan) bool {
	revocations, _ := accessLists(p)
	return len(revocations) > 0
}

func (t *text) revocations(p *plans.Plan) {
	if revocations, _ := accessLists(p); len(revocations) > 0 {
		t.line("%s", t.paint(boldRed, "This plan revokes access:"))
		t.blank()
		t.access(revocations, t.paint(red, "-"), "will lose")
	}
}

func (t *text) grants(p *plans.Plan) {
	_, grants := accessLists(p)
	t.access(grants, t.paint(green, "+"), "will get")
}

// access never folds: one ACL can open or close the whole cluster.
func (t *text) access(lists []accessList, sign raw, verb string) {
	for _, list := range lists {
		t.line("  %s %s %s%s", sign, t.paint(bold, list.who), verb, t.paint(dim, list.place))
		for _, acl := range list.acls {
			t.line("      %s", acl.String())
		}
		t.blank()
	}
}

// access writes the first lists. The details have all of them.
func (b *markdown) access(verb string, lists []accessList) {
	if len(lists) == 0 {
		return
	}
	for i, list := range lists {
		if i == markdownGroups || b.Len() > markdownHeadBytes {
			b.line("- **%s** %s in the details", verb, more(len(lists)-i, "principal"))
			break
		}
		b.line("- **%s** %s: %s", verb, truncateMessage(list.who), truncateMessage(phrase.List("%s", list.acls)))
	}
	b.line("")
}

// accessTable has one row for each changed ACL.
func accessTable(p *plans.Plan) table {
	rows := newTable(left("change"), left("principal"), left("access"))
	grants, revocations := plans.ChangedACLs(p.Access)
	for _, acl := range revocations {
		rows.add("revoke", acl.Principal, acl.String())
	}
	for _, acl := range grants {
		rows.add("grant", acl.Principal, acl.String())
	}
	return rows
}
