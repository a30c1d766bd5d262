package render

import (
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/planner/plans"
	"ballast/state"
)

// This file shows the changes of ACLs in all formats. Changes that reduce access come before all other changes, because
// they stop running applications.
//
// A plan's revocations are the ACLs that it deletes, and its grants are those that it creates. For a DENY rule, the
// effect is the opposite of the name: revoking the rule widens access, and granting it reduces access.

// accessList has the ACL changes of one principal that all have the same effect, such as a loss of access.
type accessList struct {
	// who names the principal.
	who string
	// verb is the effect, such as "will lose these ACLs".
	verb string
	// place is the position of the principal's block, as " (FILE:LINE)", or "".
	place string
	acls  []state.ACL
}

// accessLists splits the ACL changes of a plan into those that reduce access and those that widen it.
func accessLists(p *plans.Plan) (reducing, widening []accessList) {
	for _, c := range p.Access {
		add := func(to *[]accessList, verb string, acls []state.ACL) {
			if len(acls) > 0 {
				who, place := plans.AccessAddress(c.Grantee).Words(), sourceSuffix(c.Source.File, c.Source.Line)
				*to = append(*to, accessList{who: who, verb: verb, place: place, acls: acls})
			}
		}
		lost, removedDenials := plans.SplitDenials(c.Revocations)
		granted, addedDenials := plans.SplitDenials(c.Grants)
		add(&reducing, "will lose these ACLs", lost)
		add(&reducing, "will be restricted by these rules", addedDenials)
		add(&widening, "will get these ACLs", granted)
		add(&widening, "will get wider access, because the plan removes these rules", removedDenials)
	}
	return reducing, widening
}

// accessWork counts the changed ACLs for a summary: "revokes 2 ACLs".
func accessWork(p *plans.Plan) []string {
	grants, revocations := plans.ChangedACLs(p.Access)
	lost, removedDenials := plans.SplitDenials(revocations)
	granted, addedDenials := plans.SplitDenials(grants)
	return NonEmpty(CountIfAny("revokes %s", len(lost), "ACL"), CountIfAny("adds %s", len(addedDenials), "DENY rule"),
		CountIfAny("grants %s", len(granted), "ACL"), CountIfAny("removes %s", len(removedDenials), "DENY rule"))
}

// reducesAccess reports whether a plan deletes an ALLOW rule or creates a DENY rule.
func reducesAccess(p *plans.Plan) bool {
	reducing, _ := accessLists(p)
	return len(reducing) > 0
}

func writeReducedAccess(t *layout.Writer, p *plans.Plan) {
	if reducing, _ := accessLists(p); len(reducing) > 0 {
		t.Line("%s", t.Paint(layout.BoldRed, "This plan revokes access:"))
		t.Blank()
		writeAccess(t, reducing, t.Paint(layout.Red, "-"))
	}
}

// writeAccess writes lists of ACLs. It never shortens them, because one ACL can open or close the whole
// cluster.
func writeAccess(t *layout.Writer, all []accessList, sign layout.Raw) {
	for _, list := range all {
		t.Line("  %s %s %s%s", sign, t.Paint(layout.Bold, list.who), list.verb, t.Paint(layout.Dim, list.place))
		for _, acl := range list.acls {
			t.Line("      %s", acl.String())
		}
		t.Blank()
	}
}

// accessTable returns a table for the HTML page, with one row for each changed ACL.
func accessTable(p *plans.Plan) layout.Table {
	rows := layout.NewTable(layout.Left("change"), layout.Left("principal"), layout.Left("access"))
	grants, revocations := plans.ChangedACLs(p.Access)
	for _, acl := range revocations {
		change := "revoke"
		if acl.Deny {
			change = "widen: remove"
		}
		rows.Add(change, acl.Principal, acl.String())
	}
	for _, acl := range grants {
		change := "grant"
		if acl.Deny {
			change = "restrict: add"
		}
		rows.Add(change, acl.Principal, acl.String())
	}
	return rows
}
