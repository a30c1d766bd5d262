package render

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/report/topics"
)

// writePrincipal writes the result of `ballast topics -principal`. It ends with what the principal can do.
func writePrincipal(t *layout.Writer, r *topics.Report) {
	p := r.Principal
	byTitle := lists.ByKey(p.ACLs, func(acl topics.ACL) string {
		if acl.Missing {
			return "Declared for " + acl.Principal + ", but not on the cluster"
		}
		return "ACLs of " + acl.Principal
	})
	for _, title := range slices.Sorted(maps.Keys(byTitle)) {
		t.Line("%s:", title)
		t.Table("  ", aclTable(byTitle[title]))
		t.Blank()
	}
	t.Facts([]layout.Fact{
		{Label: "SCRAM", Text: describeLiveValues(p.Login)},
		{Label: "Quotas", Text: describeLiveValues(p.Quotas)},
	})
	for _, note := range p.Notes {
		t.Wrapped("", note)
	}
	t.Blank()
	writeTopicAccess(t, r, "read", func(topic topics.Topic) topics.Access { return topic.Read })
	writeTopicAccess(t, r, "write", func(topic topics.Topic) topics.Access { return topic.Write })
}

// aclTable lists ACLs with the places of their blocks. The operations of a block on one resource share a row.
func aclTable(acls []topics.ACL) layout.Table {
	rows := layout.NewTable(layout.Left(""), layout.Left(""))
	for _, row := range lists.GroupBy(acls, func(acl topics.ACL) topics.ACL { acl.Operation = ""; return acl }) {
		acl := row[0]
		operations := lists.Map(row, func(acl topics.ACL) string { return string(acl.Operation) })
		acl.Operation = state.Operation(strings.Join(lists.SortedUnique(operations), ", "))
		place := cmp.Or(acl.DeclaredAt, "not declared")
		if acl.MayBeDeclared {
			place = "block unknown"
		}
		rows.Add(place, acl.String())
	}
	return rows
}

// describeLiveValues returns a line for each value of a login or of quotas.
func describeLiveValues(values []topics.Value) string {
	if values == nil {
		return "unknown"
	}
	lines := lists.Map(values, func(v topics.Value) string {
		text := v.Key + ": " + plans.FormatValue(v.Entity, v.Key, &v.Value)
		if !v.IsLogin() {
			text += " for " + v.Name
		}
		return phrase.OneLine(text + " (" + cmp.Or(v.DeclaredAt, "no block found") + ")")
	})
	return cmp.Or(strings.Join(lines, "\n"), "none")
}

// writeTopicAccess writes a sentence for each kind of access that the principal has to some topics. The verb is "read"
// or "write".
func writeTopicAccess(t *layout.Writer, r *topics.Report, verb string, accessOf func(topics.Topic) topics.Access) {
	byAccess := lists.ByKey(r.Topics, accessOf)
	delete(byAccess, "")
	if len(byAccess) == 0 {
		t.Paragraph(layout.Bold, "Can "+verb+" 0 topics.")
	}
	unprotected := "Cannot %s %s without any ACL, unless " + state.AllowEveryoneConfig + " is true"
	if r.Principal.MayBeOpen {
		unprotected = "Can %s %s without any ACL, unless " + state.AllowEveryoneConfig + " is false"
	}
	formats := map[topics.Access]string{
		topics.Allowed:        "Can %s %s",
		topics.SomeHosts:      "Can %s %s from some hosts only",
		topics.Unprotected:    unprotected,
		topics.DescribeDenied: "Cannot %s %s because of a DENY of Describe",
		topics.Denied:         "Cannot %s %s because of a DENY",
		topics.NotGranted:     "Cannot %s %s because no ACL allows it",
	}
	for _, access := range slices.Sorted(maps.Keys(byAccess)) {
		names := lists.SortedUnique(lists.Map(byAccess[access], func(topic topics.Topic) string { return topic.Name }))
		sentence := fmt.Sprintf(formats[access], verb, phrase.Count(len(names), "topic"))
		t.Painted(layout.Bold, "", "  ", sentence+": "+t.List(names))
	}
}
