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
	_, grants := accessLists(p)
	return textWithGrants(w, p, grants, o)
}

// textWithGrants is like Text, but shows only the given grants.
func textWithGrants(w io.Writer, p *plans.Plan, grants []accessList, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		writeReview(t, p)
		changes := p.Changes
		if !o.Full {
			changes = withoutReorderings(changes)
		}
		changes = sortedChanges(changes)
		destructive := lists.Filter(changes, deletesData)
		harmless := lists.Filter(changes, func(c plans.Change) bool { return !deletesData(c) })
		if !o.Quiet && !p.Empty() {
			t.Line("Plan for cluster %s as of %s", clusterWords(p.Cluster), timestamp(p.Cluster.TakenAt))
			t.Blank()
		}
		writeRevocations(t, p)
		if len(destructive) > 0 || valuesLoseData(p) {
			t.Line("%s", t.Paint(layout.BoldRed, "This plan deletes data:"))
			t.Blank()
		}
		byTopic := noticesByTopic(p)
		for _, c := range destructive {
			const showsTotal = false
			writeChange(t, c, lists.Filter(byTopic[c.Topic], describesDeletedRecords), showsTotal)
		}
		writeValues(t, p, destructiveValues)
		if !o.Quiet {
			writeAccess(t, grants, t.Paint(layout.Green, "+"))
			writeValues(t, p, harmlessValues)
			writeChanges(t, harmless)
			listIsShortened := len(changes) > 0 && !o.Full
			if n := onlyReorderedTopics(p); n > 0 && listIsShortened {
				t.Line("  … %s with only a new order of followers", more(n, "topic"))
				t.Blank()
			}
			writeInFlight(t, p.InFlight)
			writeBrokers(t, p)
			t.Tables(planLogDirs(p))
			t.Facts(costFacts(p, o.Full))
		}
		if words := outsideWords(p, t.Options); words != "" {
			t.Verbatim("%s", words)
		}
		writePlanNotices(t, p)
		style := layout.Bold
		if p.Errored {
			style = layout.Red
		}
		withWork := o.Quiet || o.Full // Quiet output has not shown the cost above, and full output leaves nothing out.
		t.Line("%s", t.Paint(style, summary(p, withWork)))
	})
}

// describesDeletedRecords reports whether a notice says which records the change of a topic deletes.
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
// The list must be in the order of sortedChanges. A large plan shows an update in detail in two cases:
//   - The update is one of the first of its kind, and the limit on all shown topics is not reached.
//   - The update is one of those that copy most.
func writeChanges(t *layout.Writer, list []plans.Change) {
	var rest []plans.Change
	seenOfKind := map[string]int{} // This counts the changes so far by their similarityKey.
	shown := 0
	isLargePlan := len(list) > layout.FoldTopics
	for _, c := range list {
		kind := similarityKey(c)
		seenOfKind[kind]++
		isExample := seenOfKind[kind] <= layout.FoldSimilar && shown < layout.FoldTopics
		// The largest copies come first in the list.
		copiesMost := shown < largestTopicCount && copiedBytes(c.Assignments) > 0
		deservesDetail := !isLargePlan || isExample || copiesMost
		if t.Full || (c.Action == plans.Update && deservesDetail) {
			shown++
			writeChange(t, c, nil, isLargePlan)
		} else {
			rest = append(rest, c)
		}
	}
	writeChangeGroups(t, rest)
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
			t.Wrapped("      ", t.List(namesWithSizes(g, func(name string) string { return name })))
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

// writeChange writes the change of one topic in detail. With showsTotal, which is for a large plan, it adds the
// total size of the topic's copies.
func writeChange(t *layout.Writer, c plans.Change, losses []diag.Diagnostic, showsTotal bool) {
	writeHeading(t, c)
	for _, d := range losses {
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
	if showsTotal && changesSeveralPartitions && bytes > 0 {
		t.Line("      copies %s in total", phrase.Bytes(bytes))
	}
	writeAssignments(t, c)
	t.Blank()
}

// writeAssignments writes the old and new replicas of each partition. If there are too many, it shows those
// that copy most.
func writeAssignments(t *layout.Writer, c plans.Change) {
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
	t.Table("      ", rows)
	if rest := len(c.Assignments) - n; rest > 0 {
		restBytes := copiedBytes(c.Assignments) - copiedBytes(shown)
		t.Line("      … %s%s; use -full to see all", more(rest, "partition"), sizeSuffix(restBytes))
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
			const knowsOwnMoves = true
			line += " (" + StartedBy(m.Ours, knowsOwnMoves) + ")"
		}
		t.Line("  %s", line)
	}
	t.Folded("  ", len(moves)-n, "move")
	t.Blank()
}
