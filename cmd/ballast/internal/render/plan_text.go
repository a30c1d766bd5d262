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
	"ballast/planner/plans"
	"ballast/state"
)

// Text writes a plan for a terminal. Losses of data and revocations come first, then the other changes and their
// cost. Warnings come last, beside the summary and the question that follows it.
func Text(w io.Writer, p *plans.Plan, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		if !o.Quiet && !p.Empty() {
			t.Line("Plan for cluster %s as of %s", describeCluster(p.Cluster), timestamp(p.Cluster.TakenAt))
			t.Blank()
		}
		objects := objectsOf(p)
		writeObjects(t, p, objects)
		if !o.Quiet {
			writeMovedPartitions(t, p)
			writeInFlight(t, p.InFlight)
			writeBrokers(t, p)
			t.Tables(planLogDirs(p))
			t.Facts(costFacts(p, o.Full))
		}
		if words := describeOutsideScope(p, t.Options); words != "" {
			t.Verbatim("%s", words)
		}
		writePlanNotices(t, p)
		writeSummaryLine(t, p, objects)
	})
}

// writeMovedPartitions writes the partitions that move, beginning with the topics that copy most.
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
		place := ""
		if c.Source != nil && t.Full { // A topic that only a broker moves has no entry that shows its place.
			place = sourceSuffix(c.Source.File, c.Source.Line)
		}
		t.Line("Partitions of topic %s%s:", strconv.Quote(c.Topic), place)
		writeAssignments(t, c)
		t.Blank()
	}
	if n < len(changes) {
		t.Line("… %s; use -full to see all", moreTopics(changes[n:]))
		t.Blank()
	}
}

// writeSummaryLine writes the last line of a plan.
func writeSummaryLine(t *layout.Writer, p *plans.Plan, objects []*object) {
	style := layout.Bold
	if showsErrors(p) {
		style = layout.Red
	}
	t.Line("%s", t.Paint(style, summary(p, objects)))
}

// describesDeletedRecords reports whether a notice says which records the change of a topic deletes. The
// planner makes such a notice only for a change for which deletesData is true, so its object shows each of them.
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
		printedByCaller := t.ErrorsElsewhere && diag.ReadsAsError(d)
		if !describesDeletedRecords(d) && !printedByCaller {
			writeNotice(t, d)
		}
	}
}

// writeAssignments writes the old and new replicas of each partition. If there are too many, it shows those
// that copy most.
func writeAssignments(t *layout.Writer, c plans.Change) {
	const indent = "  "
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
		rows.Add(fmt.Sprint("partition ", a.Partition), replicas, t.Paint(layout.Dim, describeAssignment(c, a)))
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
