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
	"ballast/findings"
	"ballast/internal/lists"
	"ballast/plans"
)

// This file orders, merges and writes notices: errors, warnings and losses of data.

// allNotices returns what to read before a plan is applied, the most severe first:
// errors, what deletes data, what affects clients, risks of single topics, other warnings.
func allNotices(p *plans.Plan) []diag.Diagnostic {
	var out []diag.Diagnostic
	diagnosed := map[[2]string]bool{} // a finding about a topic is also a risk of its change
	for _, d := range p.Diagnostics {
		diagnosed[[2]string{d.Topic, d.Code}] = true
	}
	lowered := map[string]bool{} // these topics need no second warning about their few replicas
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

// notices is allNotices with the notices that differ only in their topic merged.
func notices(p *plans.Plan) []diag.Diagnostic { return MergeSimilar(allNotices(p)) }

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

// noticeRank orders notices. Warnings about remapped keys come last, since there can be
// thousands of them.
func noticeRank(d diag.Diagnostic) int {
	if d.Code == "keys_remapped" {
		return len(noticeWords)
	}
	return slices.Index(noticeWords, noticeWord(d))
}

// severityClass returns how severe a notice is. The result is also its CSS class.
func severityClass(d diag.Diagnostic) string {
	switch {
	case d.Severity == diag.SeverityError:
		return "error"
	case diag.IsLoss(d.Code):
		return "loss"
	}
	return "warning"
}

// noticeWords begin the notices in every view, the most severe first.
var noticeWords = []string{"Error", "Deletes data", "Affects clients", "Warning"}

func noticeWord(d diag.Diagnostic) string {
	if severityClass(d) == "warning" && diag.AffectsClients(d.Code) {
		return "Affects clients"
	}
	return map[string]string{"error": "Error", "loss": "Deletes data", "warning": "Warning"}[severityClass(d)]
}

// minTopicsToMerge is the number of topics from which equal notices are shown as one.
const minTopicsToMerge = 3

var digits = regexp.MustCompile(`[0-9]+`)

// MergeSimilar merges diagnostics that say the same about several topics. The first
// stays and names the other topics.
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
		others = slices.Compact(others) // one topic can have several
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

// isOneLiner reports whether a warning is about an old grant. Every plan has these, so they share one line.
func isOneLiner(d diag.Diagnostic) bool {
	return d.Code == findings.GrantWithoutTopic && d.Detail == ""
}

// mergeKey is equal for diagnostics that differ only in their topic and in numbers. For a
// loss and for clients, the numbers and details must be equal, too: they say what is at stake.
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
		message += d.Detail // has what to do
	}
	return string(d.Severity) + d.Code + digits.ReplaceAllString(strings.ReplaceAll(message, d.Topic, ""), "")
}

// otherTopicNames names the other topics of a notice. Those that lose data are never left out.
func otherTopicNames(d diag.Diagnostic, topics []string) string {
	return layout.Options{Full: severityClass(d) == "loss"}.List(CollapseSequences(topics))
}

// writeNotice writes an error or a warning with its place and what to do.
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

// sourceSuffix returns a place in the configuration, to follow what it is about.
func sourceSuffix(file string, line int) string {
	if file == "" {
		return ""
	}
	return fmt.Sprintf(" (%s:%d)", file, line)
}

// writeBriefNotices writes a line for each warning, or for several that are alike. Reports that are read
// every day use it: they have the advice only with Full.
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
