package render

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/planner/plans"
)

// This file orders, merges and writes notices. A notice is an error, a warning, or the announcement that a
// change deletes data.

// allNotices returns the diagnostics of a plan and the risks of its changes, the most severe first. The order
// is: errors, losses of data, effects on clients, risks of single topics, and other warnings.
func allNotices(p *plans.Plan) []diag.Diagnostic {
	var out []diag.Diagnostic
	// The same problem can be both a diagnostic and a risk of the topic's change. It is shown only once.
	diagnosed := map[[2]string]bool{}
	for _, d := range p.Diagnostics {
		diagnosed[[2]string{d.Topic, d.Code}] = true
	}
	// If a topic has a warning about lowered redundancy, the warning about few replicas is dropped.
	lowered := map[string]bool{}
	for _, c := range sortedChanges(withoutReorderings(p.Changes)) {
		for _, r := range c.Risks {
			if r.Ignored {
				continue
			}
			if r.Code == "redundancy_lowered" {
				lowered[c.Topic] = true
			}
			if !diagnosed[[2]string{c.Topic, r.Code}] {
				out = append(out, riskNotice(c, r))
			}
		}
	}
	out = append(out, p.Diagnostics...)
	out = slices.DeleteFunc(out, func(d diag.Diagnostic) bool { return d.Code == "few_replicas" && lowered[d.Topic] })
	slices.SortStableFunc(out, func(a, b diag.Diagnostic) int { return cmp.Compare(noticeRank(a), noticeRank(b)) })
	return out
}

// notices is like allNotices, but merges the notices that differ only in their topic.
func notices(p *plans.Plan) []diag.Diagnostic { return MergeSimilar(allNotices(p)) }

// riskNotice converts a risk of a change into a notice. The first sentence of its message becomes the summary.
func riskNotice(c plans.Change, r plans.Risk) diag.Diagnostic {
	first, rest, _ := strings.Cut(r.Message, ". ")
	d := diag.Diagnostic{
		Severity: r.Severity,
		Code:     r.Code,
		Topic:    c.Topic,
		Summary:  "Topic " + strconv.Quote(c.Topic) + ": " + strings.TrimSuffix(first, "."),
		Detail:   rest,
	}
	if c.Source != nil {
		d.File = c.Source.File
		d.Line = c.Source.Line
	}
	return d
}

// noticeRank returns the position of a notice in the sort order. Warnings about remapped record keys come
// last, since there can be thousands of them.
func noticeRank(d diag.Diagnostic) int {
	if d.Code == "keys_remapped" {
		return len(noticeWords)
	}
	return slices.Index(noticeWords, noticeWord(d))
}

// severityClass returns "error", "loss" or "warning" for a notice. The HTML page uses the result as a CSS
// class.
func severityClass(d diag.Diagnostic) string {
	switch {
	case d.Severity == diag.SeverityError:
		return "error"
	case diag.IsLoss(d.Code):
		return "loss"
	}
	return "warning"
}

// noticeWords are the labels with which a notice can begin, the most severe first.
var noticeWords = []string{"Error", "Deletes data", "Affects clients", "Warning"}

func noticeWord(d diag.Diagnostic) string {
	if severityClass(d) == "warning" && diag.AffectsClients(d.Code) {
		return "Affects clients"
	}
	return map[string]string{"error": "Error", "loss": "Deletes data", "warning": "Warning"}[severityClass(d)]
}

// minTopicsToMerge is the smallest number of topics whose equal notices are shown as one.
const minTopicsToMerge = 3

var digits = regexp.MustCompile(`[0-9]+`)

// MergeSimilar merges diagnostics that say the same about several topics. It keeps the diagnostic of the first
// topic, and adds the names of the other topics to its detail.
func MergeSimilar(all []diag.Diagnostic) (out []diag.Diagnostic) {
	for _, same := range lists.GroupBy(all, mergeKey) {
		if isOneLiner(same[0]) && len(same) > 1 {
			same[0].Summary += fmt.Sprintf("; %d more like it", len(same)-1)
			out = append(out, same[0])
			continue
		}
		first := same[0].Topic
		var others []string
		for _, d := range same {
			if d.Topic != first {
				others = append(others, d.Topic)
			}
		}
		slices.Sort(others)
		// One topic can have several diagnostics in the same group.
		others = slices.Compact(others)
		if 1+len(others) < minTopicsToMerge {
			out = append(out, same...)
			continue
		}
		for _, d := range same {
			if d.Topic == first {
				also := "The same applies to " + More(len(others), "topic") + ": " + otherTopicNames(d, others)
				d.Detail = strings.TrimSpace(d.Detail + "\n" + also)
				out = append(out, d)
			}
		}
	}
	return out
}

// isOneLiner reports whether a warning is about an existing grant that matches no topic. These warnings recur
// in every plan, so they share one line.
func isOneLiner(d diag.Diagnostic) bool {
	return d.Code == findings.GrantWithoutTopic && d.Detail == ""
}

// mergeKey returns the same text for diagnostics that differ only in their topic and in numbers. Notices
// about lost data or affected clients are merged only if their numbers and details are equal too, because
// those say what is at stake.
func mergeKey(d diag.Diagnostic) string {
	if isOneLiner(d) {
		return d.Code
	}
	if d.Topic == "" {
		return d.Summary + d.Detail
	}
	if diag.IsLoss(d.Code) || diag.AffectsClients(d.Code) {
		return d.Code + strings.Replace(d.Summary, strconv.Quote(d.Topic), "", 1) + d.Detail
	}
	message := d.Summary
	if d.Severity == diag.SeverityError {
		// The detail of an error says what to do, so errors with different details stay apart.
		message += d.Detail
	}
	return string(d.Severity) + d.Code + digits.ReplaceAllString(strings.ReplaceAll(message, d.Topic, ""), "")
}

// otherTopicNames lists the other topics of a merged notice. It shortens a long list, unless the topics lose
// data.
func otherTopicNames(d diag.Diagnostic, topics []string) string {
	return layout.Options{Full: severityClass(d) == "loss"}.List(CollapseSequences(topics))
}

// writeNotice writes an error or a warning, with its source line and its advice.
func writeNotice(t *layout.Writer, d diag.Diagnostic) {
	colour := layout.Yellow
	if d.Severity == diag.SeverityError {
		colour = layout.Red
	}
	t.Painted(layout.Plain, t.Paint(colour, noticeWord(d)+": "), "  ", d.Summary+sourceSuffix(d.File, d.Line))
	if d.Detail != "" {
		t.Wrapped("  ", t.CompleteAdvice(d.Detail))
	}
	t.Blank()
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
	for _, same := range lists.GroupBy(list, mergeKey) {
		line := same[0].Summary + sourceSuffix(same[0].File, same[0].Line)
		if len(same) > 1 {
			line += fmt.Sprintf("; %d more like it", len(same)-1)
		}
		t.Painted(layout.Plain, t.Paint(layout.Yellow, "Warning: "), "  ", line)
	}
	if len(list) > 0 {
		t.Line("  %s", t.Paint(layout.Dim, "-full explains them"))
		t.Blank()
	}
}
