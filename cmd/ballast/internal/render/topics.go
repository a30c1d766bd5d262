package render

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/report/topics"
)

// Topics writes the result of `ballast topics`: the topics of a cluster, their totals by team, or one principal.
func Topics(w io.Writer, r *topics.Report, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		if r.Principal != nil {
			writePrincipal(t, r)
			return
		}
		rows, tableNotes := topicsOrTeamsTable(o, r)
		if len(r.Topics) > 0 {
			writeWholeTable(t, "", rows)
			t.Blank()
		}
		if describesOneTopic(r) {
			writeTopicClients(t, r.Topics[0])
			writeTopicDetails(t, r.Topics[0].Details)
		}
		if r.ByIAM && r.Teams == nil {
			tableNotes = append(tableNotes, "For clients that log in with IAM, only their IAM policies decide on access.")
		}
		sum := topics.Sum(r.Topics)
		for _, note := range slices.Concat(tableNotes, topicTrafficNotes(r, sum.Approximate)) {
			t.Wrapped("", note)
		}
		line := phrase.Count(len(r.Topics), "topic") + ", " + phrase.Count(sum.Partitions, "partition")
		if sum.Bytes != nil {
			line += ", " + formatSize(sum.Bytes) + " (" + formatSize(sum.StoredBytes) + " with all replicas)"
		}
		t.Paragraph(layout.Bold, line+".")
	})
}

func describesOneTopic(r *topics.Report) bool {
	return len(r.Topics) == 1 && r.Topics[0].Details != nil
}

// topicsOrTeamsTable returns the main table of a report, and the notes that belong below it.
func topicsOrTeamsTable(o layout.Options, r *topics.Report) (rows layout.Table, notes []string) {
	if r.Teams != nil {
		return teamTable(r.Teams), nil
	}
	if describesOneTopic(r) { // Its clients do not fit into a row, so writeTopicClients lists them.
		one := r.Topics[0]
		one.Groups, one.Writers, one.Readers, one.IsOpen = nil, nil, nil, false
		return topicTable(o, []topics.Topic{one})
	}
	return topicTable(o, r.Topics)
}

// writeWholeTable writes the main table of a report. A pipe gets all columns.
func writeWholeTable(t *layout.Writer, indent string, rows layout.Table) {
	isPipe := t.Width <= 0 // Only a terminal has a width.
	tableWriter := *t      // Full is set on a copy, so that only this table is affected.
	tableWriter.Full = t.Full || isPipe
	tableWriter.Table(indent, rows)
}

// topicTrafficNotes returns the notes that say how well the traffic of a report's topics is known.
func topicTrafficNotes(r *topics.Report, isApproximate bool) []string {
	var measured string
	isTrafficKnown := slices.ContainsFunc(r.Topics, func(topic topics.Topic) bool { return topic.Writes != nil })
	if isTrafficKnown {
		measured = trafficNote(r.TrafficSeconds, isApproximate)
	} else if len(r.Topics) > 0 {
		measured = "Traffic is unknown."
	}
	leftOut := CountIfAny("Left out: %s whose traffic is not known for the whole period.", r.Unmeasured, "topic")
	return NonEmpty(measured, leftOut)
}

// whyOpen ends a sentence about who can use a topic without any ACL.
const whyOpen = "because no ACL protects it, unless " + state.AllowEveryoneConfig + " is false"

// foldClients limits the writers, the readers and the groups in the description of one topic.
const foldClients = 40

// writeTopicClients writes the writers, readers and groups of a topic that has Details.
func writeTopicClients(t *layout.Writer, topic topics.Topic) {
	var facts []layout.Fact
	list := func(principals []string) string {
		if topic.IsOpen {
			return "everybody, " + whyOpen
		}
		return cmp.Or(phrase.Fold(principals, t.ShownCount(len(principals), foldClients), quoteIfNeeded), "none in the ACLs")
	}
	if topic.Writers != nil {
		facts = []layout.Fact{{Label: "Writers", Text: list(topic.Writers)}, {Label: "Readers", Text: list(topic.Readers)}}
	}
	if len(topic.Groups) == 0 {
		groups := "none"
		if topic.Groups == nil || topic.Details.PartialGroups {
			groups = "unknown"
		}
		t.Facts(append(facts, layout.Fact{Label: "Groups", Text: groups}))
		return
	}
	t.Facts(facts)
	shown := t.ShownCount(len(topic.Groups), foldClients)
	t.Table("", groupTable(topic.Groups[:shown], topic.Details))
	t.Folded("", len(topic.Groups)-shown, "group")
	t.Blank()
}

// groupTable lists the groups of one topic. A figure that could not be read is never shown as 0.
func groupTable(groups []findings.Group, d *topics.Details) layout.Table {
	rows := layout.NewTable(layout.Left("group").Overflowing(0), layout.Right("members"), layout.Right("records behind"))
	for _, g := range groups {
		name, members := quoteIfNeeded(g.Name), humanize.Comma(int64(g.Members))
		if g.Share {
			name += " (share group)"
		}
		if g.Members == 0 && d.PartialGroups {
			members = "unknown"
		}
		rows.Add(name, members, recordsBehind(g, d))
	}
	if slices.ContainsFunc(groups, func(g findings.Group) bool { return g.Missed > 0 }) {
		layout.AddColumn(&rows, groups, layout.Right("missed records"), func(g findings.Group) any {
			if g.NoOffsets {
				return "-"
			}
			return formatBacklog(&g.Missed, d.PartialLags)
		})
	}
	layout.AddColumn(&rows, groups, layout.Left(""), func(g findings.Group) any { return noteIf(g.BeyondEnd, beyondEnd) })
	return rows
}

func recordsBehind(g findings.Group, d *topics.Details) string {
	switch {
	case g.WithoutOffset > 0 && !d.PartialLags:
		return "up to " + humanize.Comma(g.Unread())
	case g.NoOffsets && (d.PartialGroups || d.PartialLags):
		return "unknown"
	case g.NoOffsets:
		return "no offsets"
	}
	return formatBacklog(&g.Lag, d.PartialLags)
}

// writeTopicDetails writes the partitions and configs of one topic, and where it is declared.
func writeTopicDetails(t *layout.Writer, d *topics.Details) {
	rows := layout.NewTable(layout.Right("partition"), layout.Right("leader"), layout.Left("replicas"),
		layout.Left("in sync"), layout.Right("size"), layout.Left(""))
	for _, p := range d.Partitions {
		var notes []string
		if behind := state.Without(p.Replicas, slices.Concat(p.ISR, p.Adding)); len(behind) > 0 {
			notes = append(notes, "out of sync on "+phrase.Brokers(behind))
		}
		if len(p.Adding)+len(p.Removing) > 0 {
			notes = append(notes, "a move "+moveChange(p.Adding, p.Removing))
		}
		rows.Add(p.ID, leaderName(p.Leader), fmt.Sprint(p.Replicas), fmt.Sprint(p.ISR),
			formatSize(p.Bytes), strings.Join(notes, "; "))
	}
	t.Table("", rows)
	t.Blank()

	configs := layout.NewTable(layout.Left("config"), layout.Left("value"))
	for _, name := range slices.Sorted(maps.Keys(d.Config)) {
		isBasic := name == state.MinISRConfig || name == state.RetentionMs || name == state.CleanupPolicy
		v := d.Config[name]
		isOverridden := v.Source != state.SourceDefault
		if values := d.BrokerValues[name]; values != nil {
			configs.Add(name, plans.DescribeDisagreement(name, values))
		} else if isOverridden || isBasic || t.Full {
			configs.Add(name, exactValue(name, v.Value, v.Source))
		}
	}
	if len(configs.Rows) > 0 {
		t.Table("", configs)
		t.Folded("", len(d.Config)-len(configs.Rows), "default")
		t.Blank()
	}
	t.Line("Declared in %s.", cmp.Or(d.DeclaredAt, "none of the files that were read"))
}

// topicTable returns a table with a row for each topic, and leaves out empty columns. Principals that can use
// every listed topic come last in each row, and the returned notes name them. If the table is too wide, the
// Optional column with the highest number is hidden first.
func topicTable(o layout.Options, list []topics.Topic) (t layout.Table, notes []string) {
	type row = topics.Topic
	always := func(row) bool { return true }
	// add adds a column if any row needs it.
	add := func(c layout.Column, isNeeded func(row) bool, cell func(row) any) {
		if slices.ContainsFunc(list, isNeeded) {
			layout.AddColumn(&t, list, c, cell)
		}
	}
	add(layout.Left("topic").Overflowing(o.LineWidth()/2), always, func(r row) any { return quoteIfNeeded(r.Name) })
	add(layout.Left("team").Optional(1),
		func(r row) bool { return r.Team != "" },
		func(r row) any { return quoteIfNeeded(r.Team) })
	add(layout.Right("partitions").Optional(2), always, func(r row) any { return r.Partitions })
	add(layout.Right("replicas").Optional(3), always, func(r row) any { return r.ReplicationFactor })
	add(layout.Right("size"), always, func(r row) any { return formatSize(r.Bytes) })
	add(layout.Right("remote"), func(r row) bool { return r.Tiered }, remoteCell)
	add(layout.Right("writes").Optional(4),
		func(r row) bool { return r.Writes != nil },
		func(r row) any { return rateOrUnknown(r.Writes, r.Approximate) })
	add(layout.Right("reads").Optional(5),
		func(r row) bool { return r.Reads != nil },
		func(r row) any { return rateOrUnknown(r.Reads, r.Approximate) })
	add(layout.Left("groups").Optional(6),
		func(r row) bool { return r.Groups != nil },
		func(r row) any { return cellOf(o, r.Groups, func(g findings.Group) string { return g.Name }) })
	add(layout.Left("managed by").Optional(9),
		func(r row) bool { return r.ManagedBy != "" },
		func(r row) any { return r.ManagedBy })
	// addPrincipals adds the column of the writers or readers, and a note with those that all topics share.
	addPrincipals := func(c layout.Column, verb string, principalsOf func(row) []string) {
		common := commonPrincipals(list, principalsOf)
		if len(common) > 0 {
			notes = append(notes, "These can "+verb+" all listed topics: "+o.List(common))
		}
		add(c,
			func(r row) bool { return principalsOf(r) != nil },
			func(r row) any { return principalsCell(o, r, principalsOf(r), common) })
	}
	addPrincipals(layout.Left("writers").Optional(7), "write", func(r row) []string { return r.Writers })
	addPrincipals(layout.Left("readers").Optional(8), "read", func(r row) []string { return r.Readers })
	if slices.ContainsFunc(list, func(r row) bool { return r.IsOpen }) {
		notes = append(notes,
			"Everybody can use a topic that no ACL protects, unless "+state.AllowEveryoneConfig+" is false.")
	}
	return t, notes
}

// principalsCell lists the writers or the readers of one topic. The common ones come last, and so are folded first.
func principalsCell(o layout.Options, t topics.Topic, principals, common []string) string {
	if t.IsOpen {
		return "everybody"
	}
	// Clone and DeleteFunc keep a nil list nil, and an empty list empty. cellOf needs that difference.
	others := slices.DeleteFunc(slices.Clone(principals), func(p string) bool { return slices.Contains(common, p) })
	return cellOf(o, append(others, common...), func(p string) string { return strings.TrimPrefix(p, "User:") })
}

// commonPrincipals returns the principals that all topics have in common. For a single topic, the result is empty.
func commonPrincipals(list []topics.Topic, principalsOf func(topics.Topic) []string) []string {
	if len(list) < 2 {
		return nil
	}
	return lists.Filter(principalsOf(list[0]), func(principal string) bool {
		return lists.All(list, func(t topics.Topic) bool { return slices.Contains(principalsOf(t), principal) })
	})
}

// cellOf formats a list for a table cell. It returns "unknown" for nil, and "-" for an empty list.
func cellOf[T any](o layout.Options, list []T, name func(T) string) string {
	if list == nil {
		return "unknown"
	}
	return cmp.Or(phrase.Fold(list, o.ShownCount(len(list), 1), name), "-")
}

// remoteCell returns how much of a topic is only in tiered storage.
func remoteCell(t topics.Topic) any {
	if !t.Tiered {
		return "-"
	}
	isEstimate := t.RemoteBytes != nil && *t.RemoteBytes > 0
	return approximately(isEstimate) + formatSize(t.RemoteBytes)
}

func rateOrUnknown(bytes *int64, isApproximate bool) string {
	if bytes == nil {
		return "unknown"
	}
	return approximately(isApproximate) + perSecond(*bytes)
}

func teamTable(list []topics.Team) (t layout.Table) {
	type row = topics.Team
	layout.AddColumn(&t, list, layout.Left("team"), func(r row) any { return quoteIfNeeded(r.Name) })
	layout.AddColumn(&t, list, layout.Right("topics"), func(r row) any { return r.Topics })
	layout.AddColumn(&t, list, layout.Right("partitions").Optional(1), func(r row) any { return r.Partitions })
	layout.AddColumn(&t, list, layout.Right("size"), func(r row) any { return formatSize(r.Bytes) })
	layout.AddColumn(&t, list, layout.Right("with replicas").Optional(2),
		func(r row) any { return formatSize(r.StoredBytes) })
	if slices.ContainsFunc(list, func(r row) bool { return r.Writes != nil }) {
		layout.AddColumn(&t, list, layout.Right("writes"), func(r row) any { return rateOrUnknown(r.Writes, r.Approximate) })
		layout.AddColumn(&t, list, layout.Right("reads"), func(r row) any { return rateOrUnknown(r.Reads, r.Approximate) })
	}
	return t
}
