package render

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// Text writes a plan for a terminal. Revocations and losses of data come first, then the other changes and their
// cost. Warnings come last, beside the summary and the question that follows it.
func Text(w io.Writer, p *plans.Plan, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		if !o.Quiet && !p.Empty() {
			t.Line("Plan for cluster %s as of %s", clusterWords(p.Cluster), timestamp(p.Cluster.TakenAt))
			t.Blank()
		}
		if p.Review != nil {
			writeReview(t, p)
		} else {
			writeEdits(t, p)
		}
		if !o.Quiet {
			writeInFlight(t, p.InFlight)
			writeBrokers(t, p)
			t.Tables(planLogDirs(p))
			t.Facts(costFacts(p, o.Full))
		}
		if words := outsideWords(p, t.Options); words != "" {
			t.Verbatim("%s", words)
		}
		writePlanNotices(t, p)
		writeSummaryLine(t, p)
	})
}

// writeEdits writes what a plan changes. Quiet output has only the revocations and the losses of data.
func writeEdits(t *layout.Writer, p *plans.Plan) {
	changes := p.Changes
	if !t.Full {
		changes = withoutReorderings(changes)
	}
	changes = sortedChanges(changes)
	writeReducedAccess(t, p)
	writeDataLosses(t, p, lists.Filter(changes, deletesData))
	if t.Quiet {
		return
	}
	_, grants := accessLists(p)
	writeAccess(t, grants, t.Paint(layout.Green, "+"))
	writeValues(t, p, nonDestructiveValues)
	writeChanges(t, lists.Filter(changes, func(c plans.Change) bool { return !deletesData(c) }))
	if len(changes) > 0 && !t.Full {
		writeReorderedTopicCount(t, p)
	}
}

// writeMovedPartitions writes the partitions that move, for a view that shows the settings of their topics elsewhere.
func writeMovedPartitions(t *layout.Writer, p *plans.Plan) {
	isShown := func(a plans.Assignment) bool { return t.Full || len(a.Before) > 0 }
	changes := p.Changes
	if !t.Full {
		changes = withoutReorderings(changes)
	}
	changes = lists.Filter(sortedChanges(changes), func(c plans.Change) bool {
		return c.Action != plans.Delete && slices.ContainsFunc(c.Assignments, isShown)
	})
	n := t.ShownCount(len(changes), largestTopicCount)
	for _, c := range changes[:n] {
		t.Line("Partitions of topic %s:", strconv.Quote(c.Topic))
		writeAssignments(t, "  ", c)
		t.Blank()
	}
	if n < len(changes) {
		t.Line("… %s; use -full to see all", moreTopics(changes[n:]))
		t.Blank()
	}
}

// writeDataLosses writes the changes of topics and values that delete data. Each change of a topic is followed by the
// notices that say which records it deletes.
func writeDataLosses(t *layout.Writer, p *plans.Plan, destructive []plans.Change) {
	if len(destructive) > 0 || valuesLoseData(p) {
		t.Line("%s", t.Paint(layout.BoldRed, "This plan deletes data:"))
		t.Blank()
	}
	byTopic := noticesByTopic(p)
	for _, c := range destructive {
		losses := lists.Filter(byTopic[c.Topic], describesDeletedRecords)
		writeChange(t, c, changeExtras{losses: losses})
	}
	writeValues(t, p, destructiveValues)
}

// writeReorderedTopicCount ends a list of topics with the number of topics that withoutReorderings has left out. The
// line says "… 3 more topics", so it makes sense only below such a list. costFacts reports the reorderings in any case.
func writeReorderedTopicCount(t *layout.Writer, p *plans.Plan) {
	if n := onlyReorderedTopics(p); n > 0 {
		t.Line("  … %s with only a new order of followers", more(n, "topic"))
		t.Blank()
	}
}

// writeSummaryLine writes the last line of a plan.
func writeSummaryLine(t *layout.Writer, p *plans.Plan) {
	style := layout.Bold
	if p.Errored {
		style = layout.Red
	}
	// The line can also count the work on topics, such as copies. Normal output has shown that work above, and does not
	// repeat it. Quiet output has not shown it, and full output leaves nothing out.
	withWork := t.Quiet || t.Full
	t.Line("%s", t.Paint(style, summary(p, withWork)))
}

// describesDeletedRecords reports whether a notice says which records the change of a topic deletes. The
// planner makes such a notice only for a change for which deletesData is true, so writeDataLosses shows all of them.
func describesDeletedRecords(d diag.Diagnostic) bool {
	return severityClass(d) == "loss" && d.Effect != ""
}

// writePlanNotices writes the errors and warnings. A loss of data is shown with its change instead.
func writePlanNotices(t *layout.Writer, p *plans.Plan) {
	list := allNotices(p)
	if !t.Full {
		list = MergeSimilar(list)
	}
	for _, d := range list {
		printedByCaller := t.ErrorsElsewhere && d.Severity == diag.SeverityError
		if !describesDeletedRecords(d) && !printedByCaller {
			writeNotice(t, d)
		}
	}
}

// writeChanges writes changes in detail up to a limit, and the rest as one entry for each group of similar
// changes. New topics are shown in detail only with -full, because they put nothing at risk.
//
// A small plan shows every update in detail. A large plan shows only the largest copies, and some examples from each
// group of similar changes. The list must be in the order of sortedChanges.
func writeChanges(t *layout.Writer, list []plans.Change) {
	isLargePlan := len(list) > layout.FoldTopics
	var rest []plans.Change
	seenInGroup := map[string]int{}
	shown := 0
	for _, c := range list {
		group := similarityKey(c)
		seenInGroup[group]++
		// The list begins with the changes that copy data, largest first. So the first few shown are the largest.
		isAmongLargestCopies := shown < largestTopicCount && copiedBytes(c.Assignments) > 0
		deservesDetail := !isLargePlan || isExample(seenInGroup[group], shown) || isAmongLargestCopies
		if t.Full || (c.Action == plans.Update && deservesDetail) {
			shown++
			writeChange(t, c, changeExtras{showsTotal: isLargePlan})
		} else {
			rest = append(rest, c)
		}
	}
	writeChangeGroups(t, rest)
}

// isExample reports whether a change is shown as an example of its group. If 100 topics get the same retention, the
// first few are examples. placeInGroup starts at 1, and shown counts the changes that are already shown in detail.
func isExample(placeInGroup, shown int) bool {
	return placeInGroup <= layout.FoldSimilar && shown < layout.FoldTopics
}

// writeChangeGroups writes one entry for each group of similar changes, up to a limit.
func writeChangeGroups(t *layout.Writer, list []plans.Change) {
	groups := lists.GroupBy(list, similarityKey)
	for i, g := range groups {
		if i == layout.FoldKinds {
			t.Line("  … %s; use -full to see all", moreTopics(slices.Concat(groups[i:]...)))
			t.Blank()
			return
		}
		writeHeading(t, g...)
		t.Wrapped("      ", changeWords(g...))
		if len(g) > 1 {
			t.Wrapped("      ", t.List(namesWithSizes(g)))
		}
		t.Blank()
	}
}

// writeHeading writes the line that says what happens to a topic, or to several with similar changes.
func writeHeading(t *layout.Writer, alike ...plans.Change) {
	s := actionStyles[alike[0].Action]
	topics := "topic " + strconv.Quote(alike[0].Topic)
	if len(alike) > 1 {
		topics = phrase.Count(len(alike), "topic")
		if alike[0].Action == plans.Update {
			topics = more(len(alike), "topic") // Some updates were already shown in detail above.
		}
	}
	place := ""
	if at := alike[0].Source; at != nil && len(alike) == 1 {
		place = sourceSuffix(at.File, at.Line)
	}
	t.Line("  %s %s %s%s", t.Paint(s.colour, s.sign), t.Paint(layout.Bold, topics), s.verb, t.Paint(layout.Dim, place))
}

// changeExtras is what writeChange shows in addition to the change itself.
type changeExtras struct {
	// losses are the notices that say which records the change deletes.
	losses []diag.Diagnostic
	// showsTotal adds the total size of the topic's copies. It is for a large plan.
	showsTotal bool
}

// writeChange writes the change of one topic in detail.
func writeChange(t *layout.Writer, c plans.Change, extras changeExtras) {
	writeHeading(t, c)
	for _, d := range extras.losses {
		t.Painted(layout.BoldRed, "      ", "      ", strings.TrimSpace(d.Effect+". This cannot be undone. "+d.Detail))
		t.Remedies("      ", d.Remedies...)
	}
	if c.Action == plans.Delete {
		t.Wrapped("      ", changeWords(c))
		t.Blank()
		return
	}
	values := layout.NewTable(layout.Left(""), layout.Left(""))
	for _, setting := range changedSettings(c) {
		name, oldAndNew := setting[0], setting[1]
		values.Add(name, oldAndNew)
	}
	t.Table("      ", values)
	if c.InEffect != "" {
		t.Wrapped("        ", inEffectWords(c.InEffect))
	}
	bytes := copiedBytes(c.Assignments)
	changesSeveralPartitions := len(c.Assignments) > 1
	if extras.showsTotal && changesSeveralPartitions && bytes > 0 {
		t.Line("      copies %s in total", phrase.Bytes(bytes))
	}
	writeAssignments(t, "      ", c)
	t.Blank()
}

// writeAssignments writes the old and new replicas of each partition. If there are too many, it shows those
// that copy most.
func writeAssignments(t *layout.Writer, indent string, c plans.Change) {
	partitionExists := func(a plans.Assignment) bool { return len(a.Before) > 0 }
	if !t.Full {
		// Only -full lists new partitions, because their placement puts nothing at risk.
		c.Assignments = lists.Filter(c.Assignments, partitionExists)
	}
	n := t.ShownCount(len(c.Assignments), layout.FoldPartitions)
	shown := highest(c.Assignments, n, func(a plans.Assignment) float64 { return float64(valueOr(a.Bytes, 0)) })
	// The old replica lists are padded to the longest one, so that the arrows line up.
	before := make([]layout.Raw, n)
	longest := 0
	for i, a := range shown {
		before[i] = replicaList(t, a.Before, a.After, layout.Red)
		longest = max(longest, layout.Width(string(before[i])))
	}
	rows := layout.NewTable(layout.Left(""), layout.Left(""), layout.Left(""))
	for i, a := range shown {
		replicas := "new " + replicaList(t, a.After, nil, layout.Plain)
		if partitionExists(a) {
			padding := strings.Repeat(" ", longest-layout.Width(string(before[i])))
			replicas = before[i] + layout.Raw(padding) + " -> " + replicaList(t, a.After, a.Before, layout.Green)
		}
		rows.Add(fmt.Sprint("partition ", a.Partition), replicas, t.Paint(layout.Dim, assignmentWords(c, a)))
	}
	t.Table(indent, rows)
	if rest := len(c.Assignments) - n; rest > 0 {
		restBytes := copiedBytes(c.Assignments) - copiedBytes(shown)
		t.Line("%s… %s%s; use -full to see all", indent, more(rest, "partition"), sizeSuffix(restBytes))
	}
}

// replicaList formats a list of brokers, such as "[1 4 3]". Each broker that is missing from the other list
// gets the given colour. If the other list is empty, as for a new partition, nothing is coloured.
func replicaList(t *layout.Writer, list, other []state.BrokerID, colour layout.Style) layout.Raw {
	parts := make([]string, len(list))
	for i, id := range list {
		parts[i] = strconv.Itoa(int(id))
		if !slices.Contains(other, id) && len(other) > 0 {
			parts[i] = string(t.Paint(colour, parts[i]))
		}
	}
	return layout.Raw("[" + strings.Join(parts, " ") + "]")
}

func writeInFlight(t *layout.Writer, moves []plans.InFlight) {
	if len(moves) == 0 {
		return
	}
	t.Line("Moves already in progress:")
	n := t.ShownCount(len(moves), layout.FoldItems)
	for _, m := range moves[:n] {
		line := partitionName(m.Topic, m.Partition) + ": " + moveChange(m.Adding, m.Removing)
		if !m.StarterUnknown {
			line += " (started by " + initiator(m.Ours, plans.AnotherTool) + ")"
		}
		t.Line("  %s", line)
	}
	t.Folded("  ", len(moves)-n, "move")
	t.Blank()
}
