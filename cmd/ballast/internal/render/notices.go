package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/workflow/merge"
)

// This file orders, merges and writes notices. A notice is a diagnostic as the user sees it: an error, a change
// that waits, a warning, or the announcement that a change deletes data or affects clients.

// allNotices returns the diagnostics of a plan, the most severe first.
func allNotices(p *plans.Plan) []diag.Diagnostic {
	return slices.SortedStableFunc(slices.Values(p.Diagnostics), func(a, b diag.Diagnostic) int {
		return cmp.Or(cmp.Compare(labelRank(a), labelRank(b)), cmp.Compare(rankWithinLabel(a), rankWithinLabel(b)))
	})
}

// noticesByTopic returns the diagnostics of a plan for each topic.
func noticesByTopic(p *plans.Plan) map[string][]diag.Diagnostic {
	byTopic := map[string][]diag.Diagnostic{}
	for _, d := range allNotices(p) {
		byTopic[d.Topic] = append(byTopic[d.Topic], d)
	}
	return byTopic
}

// notices is like allNotices, but merges similar notices about different topics. See diag.Group.
func notices(p *plans.Plan) []diag.Diagnostic { return MergeSimilar(allNotices(p)) }

// labelRank orders notices by their label, which is one of noticeLabels. Lower ranks come first.
func labelRank(d diag.Diagnostic) int { return slices.Index(noticeLabels, noticeLabel(d)) }

// rankWithinLabel orders the notices that have the same label. Lower ranks come first.
func rankWithinLabel(d diag.Diagnostic) int {
	const (
		movedBlocks = iota
		incompleteRepair
		describesChange
		other
	)
	switch {
	case d.Code == merge.CodeFileNotRead && diag.IsError(d):
		return movedBlocks
	case d.Code == plans.RepairIncomplete:
		return incompleteRepair
	case d.Effect != "":
		return describesChange
	}
	return other
}

// severityClass returns "error", "loss" or "warning" for a notice. The HTML page uses the result as a CSS
// class.
func severityClass(d diag.Diagnostic) string {
	switch {
	case diag.ReadsAsError(d):
		return "error"
	case d.Kind() == diag.Loss && !d.Waits:
		return "loss"
	}
	return "warning"
}

// These are the labels with which a notice can begin.
const (
	errorNoticeLabel   = "Error"
	lossNoticeLabel    = "Deletes data"
	waitingNoticeLabel = "Waiting"
	clientsNoticeLabel = "Affects clients"
	warningNoticeLabel = "Warning"
)

// noticeLabels lists all labels, the most severe first.
var noticeLabels = []string{
	errorNoticeLabel, lossNoticeLabel, waitingNoticeLabel, clientsNoticeLabel, warningNoticeLabel,
}

func noticeLabel(d diag.Diagnostic) string {
	switch {
	case d.Waits:
		return waitingNoticeLabel
	case diag.IsError(d):
		return errorNoticeLabel
	case d.Kind() == diag.Loss:
		return lossNoticeLabel
	case d.Kind() == diag.Clients:
		return clientsNoticeLabel
	}
	return warningNoticeLabel
}

// MergeSimilar returns one diagnostic for each group of similar ones. Its detail names the other topics.
func MergeSimilar(all []diag.Diagnostic) []diag.Diagnostic {
	return lists.Map(diag.Group(all), func(g diag.Similar) diag.Diagnostic {
		merged := g.Diagnostic
		merged.Detail = strings.TrimSpace(g.Detail + "\n" + othersSentence(g))
		if isConflict(merged) && g.Plural != "" {
			merged.Detail += fmt.Sprintf("\nThis advice is only for %q. To see the rest, make this plan with -full.", g.Topic)
		}
		return merged
	})
}

// othersSentence names the other topics of a group, and says what is true for them. It is "" if there are none.
func othersSentence(g diag.Similar) string {
	if len(g.Others) == 0 {
		return ""
	}
	if g.Topic == "" {
		return "The same applies to " + phrase.NounAndList("principal", "%q", g.Others) + "."
	}
	moreTopics := more(len(g.Others), "topic") // such as "2 more topics"
	names := otherTopicNames(g.Diagnostic, g.Others)
	// A group has a verb phrase only if its texts differ in more than the topic's name.
	if verbPhrase := g.Plural; verbPhrase != "" {
		return moreTopics + " " + verbPhrase + ": " + names // such as "2 more topics will span fewer racks: a, b"
	}
	return "The same applies to " + moreTopics + ": " + names
}

// otherTopicNames lists the other topics of a merged notice. It shortens a long list, unless the topics lose
// data.
func otherTopicNames(d diag.Diagnostic, topics []string) string {
	losesData := noticeLabel(d) == lossNoticeLabel
	return layout.Options{Full: losesData}.List(collapseSequences(topics))
}

// writeNotice writes an error or a warning, with its source line and its advice.
func writeNotice(t *layout.Writer, d diag.Diagnostic) {
	colour := layout.Yellow
	if diag.ReadsAsError(d) {
		colour = layout.Red
	}
	label := t.Paint(colour, noticeLabel(d)+": ")
	headline := d.Summary + sourceSuffix(d.File, d.Line) + codeSuffix(d)
	t.Painted(layout.Plain, label, "  ", headline)
	if d.Detail != "" {
		t.Wrapped("  ", d.Detail)
	}
	t.Remedies("  ", d.Remedies...)
	t.Blank()
}

// codeSuffix returns the codes of a warning as " [CODE]". `ballast help` and ignore_warning blocks accept them.
// It returns "" for an error.
func codeSuffix(d diag.Diagnostic) string {
	if d.Code == "" || diag.ReadsAsError(d) || diag.IsError(d) && !d.IsFinding() {
		return ""
	}
	return " [" + strings.Join(diag.Names(d.Codes()), ", ") + "]"
}

// sourceSuffix returns a position in the configuration as " (FILE:LINE)", or "" if there is no file.
func sourceSuffix(file string, line int) string {
	if file == "" {
		return ""
	}
	return " (" + diag.Source{File: file, Line: line}.Place() + ")"
}

// writeBriefNotices writes one line for each warning, or for each group of similar ones. It is for reports
// that people read every day, so it shows the advice only with -full.
func writeBriefNotices(t *layout.Writer, list []diag.Diagnostic) {
	if t.Full {
		for _, d := range list {
			writeNotice(t, d)
		}
		return
	}
	for _, g := range diag.Group(list) {
		line := g.Summary + sourceSuffix(g.File, g.Line)
		if len(g.Others) > 0 {
			line += fmt.Sprintf("; %d more like it", len(g.Others))
		}
		label := warningNoticeLabel
		if g.Waits {
			label = waitingNoticeLabel
		}
		t.Painted(layout.Plain, t.Paint(layout.Yellow, label+": "), "  ", line+codeSuffix(g.Diagnostic))
	}
	if len(list) > 0 {
		t.Line("  %s", t.Paint(layout.Dim, "Use -full for details on each warning."))
		t.Blank()
	}
}
