package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ballast/apply/journal"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/findings"
	"ballast/state"
	"ballast/workflow/report/status"
)

// Status writes the result of `ballast status` for a terminal. Failures come first. The progress of an apply and the
// other problems follow. Standing risks come after the tables.
func Status(w io.Writer, d *status.Report, o layout.Options) error {
	const progressLast = false
	return writeStatus(w, d, o, progressLast)
}

// StatusHealth writes the start of Status: whether the cluster is healthy, or else the causes of its problems.
func StatusHealth(w io.Writer, d *status.Report, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) { writeCauses(t, d) })
}

// StatusScreen is like Status for a screen that is redrawn. The progress comes last, so it stays in view.
func StatusScreen(w io.Writer, d *status.Report, o layout.Options) error {
	const progressLast = true
	return writeStatus(w, d, o, progressLast)
}

func writeStatus(w io.Writer, d *status.Report, o layout.Options, progressLast bool) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		writeCauses(t, d)
		if !progressLast {
			writeProgress(t, d)
		}
		notices := statusNotices(d, o)
		risks := lists.Filter(notices, isStandingRisk)
		for _, n := range slices.DeleteFunc(notices, isStandingRisk) {
			writeNotice(t, n)
		}
		if progressLast { // Only the end of such a screen stays in view.
			writeRisks(t, d, risks)
		}
		writeMoves(t, d)
		writeThrottles(t, d)
		t.Line("Brokers as of %s:", d.TakenAt.UTC().Format(time.RFC3339))
		writeStatusBrokers(t, d.Brokers)
		needsDetails := len(d.Findings) > 0 || len(d.LogDirMoves) > 0 // Otherwise the report stays short.
		if t.Full || needsDetails {
			t.Tables(statusLogDirs(d, o))
			t.Tables(statusSiteTable(d))
		}
		if t.Full {
			t.Tables(failoverTable(d.Failover))
			t.Tables(heavyPartitions(d))
		}
		if progressLast {
			writeProgress(t, d)
		} else {
			writeRisks(t, d, risks)
		}
		var facts []string
		for _, f := range statusFacts(d) {
			facts = append(facts, f.Text+" "+f.Label)
		}
		t.Line("%s", t.Paint(layout.Bold, "Status: "+strings.Join(facts, ", ")+"."))
	})
}

// writeCauses writes a headline with the cluster's name and the worst cause of its problems. The other causes follow.
//
// A report has three kinds of findings, and each finding is written once:
//   - A cause, such as a broker that is down, is written here.
//   - A symptom, such as the number of offline partitions, is summed up here if there is a cause and -full is not set.
//     Otherwise it is left to findingNotices.
//   - Any other finding is left to findingNotices.
func writeCauses(t *layout.Writer, d *status.Report) {
	name := "Cluster " + quoteIfNeeded(cmp.Or(d.ClusterName, d.ClusterID))
	causes := d.Findings[:d.Causes] // The findings begin with the root causes, and d.Causes counts them.
	if len(causes) == 0 {
		hasUnhealthy := len(d.Offline)+len(d.UnderMinISR)+len(d.UnderReplicated) > 0
		isFullyRead := len(d.UnexpectedUnread()) == 0
		if isFullyRead && !hasUnhealthy {
			name += ": all partitions are healthy."
		}
		t.Paragraph(layout.Bold, name)
		t.Blank()
		return
	}
	worst, others := causes[0], causes[1:]
	t.Painted(layout.BoldRed, "", "  ", name+": "+worst.Summary+sourceSuffix(worst.File, worst.Line))
	t.Wrapped("  ", worst.Detail)
	t.Remedies("  ", worst.Remedies...)
	t.Blank()
	for _, cause := range others {
		writeNotice(t, cause)
	}
	if symptoms := lists.Filter(d.Findings, isSymptom); len(symptoms) > 0 && !t.Full {
		sentences := lists.Map(symptoms, func(s diag.Diagnostic) string { return s.Summary + ". " })
		t.Wrapped("", strings.Join(sentences, "")+"Use -full to list them.")
		t.Blank()
	}
}

// isSymptom reports whether a finding only counts unhealthy partitions, and has no remedy of its own.
func isSymptom(d diag.Diagnostic) bool {
	codes := []diag.Code{
		findings.Offline, findings.UnderMinISR, findings.AtMinISR, findings.UnderReplicated, findings.NotPreferred,
	}
	return slices.Contains(codes, d.Code) && d.Remedies == nil
}

// isStandingRisk reports whether a notice is a warning that can wait. These are the ones that users can turn off,
// except for full disks.
func isStandingRisk(d diag.Diagnostic) bool {
	isAboutDisks := d.Code == "log_dir_nearly_full" || d.Code == "disk_will_fill"
	return !diag.IsError(d) && diag.Lookup(d.Code).Off != diag.Never && !isAboutDisks
}

// writeRisks writes standing risks. Beside a failure it only names their codes, unless -full is set.
func writeRisks(t *layout.Writer, d *status.Report, risks []diag.Diagnostic) {
	if d.Causes > 0 && len(risks) > 0 && !t.Full {
		codes := lists.SortedUnique(lists.Map(risks, func(r diag.Diagnostic) string { return string(r.Code) }))
		t.Wrapped("", "Other warnings: "+strings.Join(codes, ", ")+". Use -full to see them.")
		t.Blank()
		return
	}
	for _, r := range risks {
		writeNotice(t, r)
	}
}

func writeProgress(t *layout.Writer, d *status.Report) {
	writePause(t, d.Pause)
	writeWindow(t, d)
	if words := describeApply(d); words != "" {
		t.Wrapped("", words)
		t.Blank()
	}
}

// statusNotices returns the errors and warnings of a status report, except its causes.
func statusNotices(d *status.Report, o layout.Options) []diag.Diagnostic {
	// Some reads fail because no controller responds. d.Findings already has that as a cause, so only the other failed
	// reads get a notice here.
	_, otherUnread := findings.MissingController(d.UnexpectedUnread())
	return slices.Concat(
		findingNotices(d, o),
		paceNotices(d.Progress, o),
		journalNotices(d, o),
		findings.Unread(otherUnread),
	)
}

func newNotice(severity diag.Severity, summary string, detail ...string) diag.Diagnostic {
	return diag.Diagnostic{Severity: severity, Summary: summary, Detail: strings.Join(detail, "\n")}
}

// paceNotices warns of copies that fall behind their leader, and of brokers that have copied at the lowest
// rate for a long time.
func paceNotices(p *status.Progress, o layout.Options) (out []diag.Diagnostic) {
	if p == nil || p.Pace == nil {
		return nil
	}
	if behind := p.Pace.Behind; len(behind) > 0 {
		summary := phrase.Count(len(behind), "move") + " not catching up with the leader"
		out = append(out, newNotice(diag.SeverityWarning, summary, o.List(partitionNames(behind))))
	}
	if brokers := p.Pace.AtLowestRate; len(brokers) > 0 {
		summary := "The write delay of " + phrase.Brokers(brokers) + " keeps copies at the lowest rate"
		out = append(out, newNotice(diag.SeverityWarning, summary,
			"Check the load, the network and the disks. To copy faster anyway, raise max_write_delay."))
	}
	return out
}

// findingNotices returns the findings as notices. With -full, the findings about health list all their
// partitions.
func findingNotices(d *status.Report, o layout.Options) []diag.Diagnostic {
	afterCauses := d.Findings[d.Causes:]
	if !o.Full {
		// If there are causes, writeCauses has already summed up their symptoms.
		isShown := func(f diag.Diagnostic) bool { return d.Causes == 0 || !isSymptom(f) }
		return MergeSimilar(lists.Filter(afterCauses, isShown))
	}
	partitions := map[diag.Code][]state.TopicPartition{
		findings.Offline:         d.Offline,
		findings.UnderMinISR:     d.UnderMinISR,
		findings.AtMinISR:        d.AtMinISR,
		findings.UnderReplicated: d.UnderReplicated,
		findings.NotPreferred:    d.NotPreferred,
	}
	out := slices.Clone(afterCauses)
	for i, f := range out {
		// Up to FoldNames partitions are already named in the finding itself.
		if list := partitions[f.Code]; len(list) > layout.FoldNames {
			out[i].Detail += "\nAll of them: " + o.List(partitionNames(list))
		}
	}
	return out
}

func isClosedGate(d diag.Diagnostic) bool { return d.Code == journal.ClosedGateCode }

// journalNotices warns of what an apply has left unfinished.
func journalNotices(d *status.Report, o layout.Options) (out []diag.Diagnostic) {
	warn := func(summary string, detail ...string) {
		out = append(out, newNotice(diag.SeverityWarning, summary, detail...))
	}
	// A running apply holds the journal's lock, and status reads the lock only if an apply is unfinished. Then:
	//   - If the lock cannot be read, the apply may be running.
	//   - If nobody holds the lock, the apply has stopped.
	//   - If somebody holds the lock, the apply is running. That needs no warning, and describeApply reports it.
	mayBeRunning := d.IsUnread(state.PartLock)
	seemsStopped := d.Unfinished && d.Holder == nil && !d.JobAwaitsWindow
	if mayBeRunning {
		warn("An apply has not finished, and may still be running")
	} else if seemsStopped && d.Pause == nil && !slices.ContainsFunc(d.Findings, isClosedGate) {
		// During a pause, the stop is intended. A closed gate has its own warning, with the commands.
		summary := "An apply stopped before it finished"
		if d.Note != "" {
			summary += ": " + d.Note
		}
		stopped := newNotice(diag.SeverityWarning, summary)
		stopped.Remedies = []diag.Remedy{
			{Purpose: "To continue", Command: d.Next, Continues: true},
			{Purpose: "To cancel its moves", Command: phrase.CancelCommand},
		}
		out = append(out, stopped)
	}
	if n := len(d.LoweredMinISR); n > 0 {
		warn("An apply has lowered min.insync.replicas of "+phrase.Count(n, "topic")+" for a copy",
			o.List(d.LoweredMinISR), "It restores the value when the copy has ended, or is cancelled.")
	}
	if d.JournalError != "" {
		warn("Cannot read the journal, so ballast cannot recognize its own moves and throttles", d.JournalError)
	}
	return out
}

// describeApply says who runs an unfinished apply and how far it has come, or returns "".
func describeApply(d *status.Report) string {
	var lines []string
	isRunning := d.Holder != nil // A running apply holds the journal's lock.
	if d.Unfinished && isRunning {
		lines = append(lines, "An apply is running: "+d.Holder.String()+".")
	}
	if p := d.Progress; p != nil && p.Moves > 0 {
		// A run that continues earlier work knows only what was left for it.
		line := fmt.Sprintf("Progress: %s left", phrase.Count(p.Moves-p.MovesDone, "move"))
		if p.MovesDone > 0 {
			line += fmt.Sprintf(", %d done in this run", p.MovesDone)
		}
		if p.Bytes > 0 {
			line += fmt.Sprintf(", %s still to copy", phrase.Bytes(p.Bytes-p.BytesDone))
		}
		if p.Rate != nil && p.Left != nil && isRunning {
			line += ", " + secondsLeft(p.Left) + " left at the present " + measuredRate(p.Rate)
		}
		lines = append(lines, line+".")
		if p.Pace != nil {
			lines = append(lines, "Copies: "+p.Pace.String()+".")
		}
	}
	return strings.Join(lines, "\n")
}

// heavyPartitions returns the largest and the busiest partitions, if they are known.
func heavyPartitions(d *status.Report) (out []layout.TitledTable) {
	if len(d.Largest) > 0 {
		out = append(out, layout.TitledTable{Title: "Largest partitions", Table: partitionLoads(d.Largest)})
	}
	if len(d.Busiest) > 0 {
		out = append(out, layout.TitledTable{Title: "Busiest partitions", Table: partitionLoads(d.Busiest)})
	}
	return out
}

func partitionLoads(list []status.PartitionLoad) (t layout.Table) {
	type row = status.PartitionLoad
	layout.AddColumn(&t, list, layout.Left("partition"), func(p row) any { return partitionName(p.Topic, p.Partition) })
	layout.AddColumn(&t, list, layout.Right("size"), func(p row) any { return formatSize(p.Bytes) })
	if slices.ContainsFunc(list, func(p row) bool { return p.WriteRate != nil }) {
		writes := func(p row) any { return rateOrUnknown(p.WriteRate, p.Approximate) }
		reads := func(p row) any { return rateOrUnknown(p.ReadRate, p.Approximate) }
		layout.AddColumn(&t, list, layout.Right("writes"), writes)
		layout.AddColumn(&t, list, layout.Right("reads"), reads)
	}
	layout.AddColumn(&t, list, layout.Right("leader").Optional(1), func(p row) any { return leaderName(p.Leader) })
	return t
}

// statusFacts returns the figures for the summary line of a status report.
func statusFacts(d *status.Report) []layout.Fact {
	alive := 0
	for _, b := range d.Brokers {
		if b.Alive {
			alive++
		}
	}
	// count formats a number of things that were found in the given parts of the cluster. If one of the parts could
	// not be read, the true number can be higher. Then 2 becomes "at least 2", and 0 becomes "unknown".
	count := func(n int, noun string, sources ...state.Part) string {
		switch {
		case !d.IsUnread(sources...):
			return phrase.Count(n, noun)
		case n == 0:
			return "unknown " + noun + "s"
		}
		return "at least " + phrase.Count(n, noun)
	}
	moves := len(d.Moves) + len(d.LogDirMoves)
	facts := []layout.Fact{
		{Label: "alive", Text: phrase.Count(alive, "broker")},
		{Label: "in progress", Text: count(moves, "move", state.PartReassignments, state.PartLogDirs)},
		{Label: "set", Text: count(len(d.Throttles), "throttle", state.PartBrokerConfig, state.PartTopicConfig)},
	}
	if cordoned := lists.Filter(d.Brokers, func(b status.Broker) bool { return b.Cordoned }); len(cordoned) > 0 {
		ids := lists.Map(cordoned, func(b status.Broker) state.BrokerID { return b.ID })
		facts = append(facts, layout.Fact{Label: "cordoned", Text: phrase.Brokers(ids)})
	}
	return facts
}

// writeMoves writes the moves in progress, with a row for each copy.
func writeMoves(t *layout.Writer, r *status.Report) {
	moves := r.Moves
	if len(moves) == 0 {
		return
	}
	t.Line("Moves in progress:")
	rows := layout.NewTable(
		layout.Left("partition"),
		layout.Left("change").Optional(3),
		layout.Right("copied to"),
		layout.Left("copied"),
		layout.Right("rate").Optional(2),
		layout.Right("left"),
		layout.Left("started by").Optional(1),
	)
	n := t.ShownCount(len(moves), layout.FoldItems)
	for _, m := range moves[:n] {
		name := partitionName(m.Topic, m.Partition)
		change := moveChange(m.Adding, m.Removing)
		startedBy := initiator(m.Ours, r.OwnerOfOthers)
		for _, c := range m.Copies {
			rows.Add(name, change, int32(c.Broker), describeCopiedBytes(c), measuredRate(c.Rate), secondsLeft(c.Left), startedBy)
			// Only a move's first row has its name and its change.
			name = ""
			change = ""
		}
		if len(m.Copies) == 0 {
			rows.Add(name, change, "", "", "", "", startedBy)
		}
	}
	t.Table("  ", rows)
	t.Folded("  ", len(moves)-n, "move")
	if slices.ContainsFunc(moves[:n], hasIdleCopy) {
		t.Wrapped("  ", "Throttled copies advance in bursts, so 0 B/s for some seconds is normal. "+
			"To follow them, add -watch.")
	}
	t.Blank()
}

// hasIdleCopy reports whether an unfinished copy to a live broker got no bytes between two readings.
func hasIdleCopy(m status.Move) bool {
	return slices.ContainsFunc(m.Copies, func(c status.Copy) bool {
		return c.Alive && !c.InSync && c.Rate != nil && *c.Rate == 0
	})
}

func describeCopiedBytes(c status.Copy) string {
	switch {
	case !c.Alive:
		return "broker is down"
	case c.InSync:
		return "in sync"
	case c.Bytes == nil || c.Of == nil:
		return "unknown"
	}
	return phrase.Bytes(*c.Bytes) + " of " + phrase.Bytes(*c.Of)
}

func measuredRate(bytes *float64) string {
	if bytes == nil {
		return ""
	}
	return perSecond(int64(*bytes))
}

func secondsLeft(seconds *float64) string {
	if seconds == nil {
		return ""
	}
	return formatSeconds(int64(*seconds))
}
