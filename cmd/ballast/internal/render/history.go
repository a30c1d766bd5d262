package render

import (
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"ballast/apply/journal"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/workflow"
)

// History writes the result of `ballast history`: each run in the journal, with its result, its author and its
// changes.
func History(w io.Writer, journalName string, h *workflow.History, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		for _, run := range h.Runs {
			writeRun(t, run)
			writeRunChanges(t, run, h.IsFiltered)
		}
		if len(h.Cut) > 0 {
			t.Wrapped("", "These runs changed more than the history lists, so they can hide a match: "+
				strings.Join(lists.Map(h.Cut, formatStart), ", "))
		}
		line := phrase.Count(h.Total, "run") + " in " + journalName + "."
		if h.IsFiltered {
			line = fmt.Sprint(len(h.Runs), " of ", line)
		}
		if h.Total > 0 {
			line += " The history goes back to " + formatStart(h.Since) + "."
		}
		t.Line("%s", line)
	})
}

func formatStart(at time.Time) string { return at.UTC().Format(time.RFC3339) }

var resultColours = map[journal.Result]layout.Style{
	journal.Done:       layout.Green,
	journal.Running:    layout.Bold,
	journal.Incomplete: layout.Yellow,
	journal.Cancelled:  layout.Yellow,
	journal.Stopped:    layout.Red,
	journal.Aborted:    layout.Red,
}

// longHash matches a long hash, and captures its first 12 digits, which are the usual short form.
var longHash = regexp.MustCompile(`([0-9a-f]{12})[0-9a-f]{28,}`)

func writeRun(t *layout.Writer, r journal.Run) {
	result := string(r.Result)
	if r.Ended.After(r.Started) {
		result += ", took " + elapsed(r.Ended.Sub(r.Started).Seconds())
	}
	who := quoteIfNeeded(r.User) + " on " + quoteIfNeeded(r.Host)
	t.Line("%s  %s by %s: %s", formatStart(r.Started), r.Command, who, t.Paint(resultColours[r.Result], result))
	if r.Login != "" {
		t.Wrapped("  login:   ", quoteIfNeeded(r.Login))
	}
	if r.Reason != "" {
		t.Wrapped("  reason:  ", r.Reason)
	}
	if len(r.Plan.LeftOut) > 0 {
		t.Wrapped("  skipped: ", phrase.List("%s", r.Plan.LeftOut))
	}
	source := "plan " + r.Plan.Digest
	if r.Commit != "" {
		source = "commit " + r.Commit + ", " + source
	}
	if !t.Full {
		source = longHash.ReplaceAllString(source, "$1")
	}
	t.Wrapped("  from:    ", source)
	for _, c := range r.Commits {
		t.Wrapped("  commit:  ", phrase.OneLine(fmt.Sprintf("%.12s by %.60s: %.200s", c.ID, c.Author, c.Subject)))
	}
}

// writeRunChanges writes what a run has changed, or had planned to. The counts are about the whole plan, so a filtered
// history leaves them out.
func writeRunChanges(t *layout.Writer, r journal.Run, isFiltered bool) {
	if n := len(r.Plan.Addresses); n > 0 {
		shown := r.Plan.Addresses[:t.ShownCount(n, layout.FoldNames)]
		names := lists.Map(shown, func(a plans.Address) string { return string(a) })
		t.Wrapped("  changes: ", strings.Join(names, ", "))
		// The journal cuts off a long list of addresses. AddressCount is their full number.
		if rest := r.Plan.AddressCount - len(shown); rest > 0 {
			t.Line("           … %s", more(rest, "address"))
		}
	}
	if planned := describeCounts(r.Plan.Summary); planned != "" && !isFiltered {
		t.Wrapped("  planned: ", planned)
	}
	if len(r.Plan.Settings) > 0 && r.Result != journal.Done {
		t.Line("  These settings were planned, and may not all be applied:")
	}
	for _, s := range r.Plan.Settings {
		t.Line("    %s", phrase.OneLine(describePastSetting(s)))
	}
	if rest := r.Plan.SettingCount - len(r.Plan.Settings); rest > 0 {
		t.Line("    … %s", more(rest, "setting"))
	}
	t.Blank()
}

// describePastSetting writes a setting as a plan does, such as `~ topic "a": retention.ms  7 days -> 30 days`.
func describePastSetting(s journal.Setting) string {
	sign, verb := "+ ", " is granted"
	if s.After == plans.Absent {
		sign, verb = "- ", " is revoked"
	}
	switch {
	case s.Partitions > 0:
		return "~ " + s.Describe() + "  changed for " + phrase.Count(s.Partitions, "partition")
	case s.Field == plans.FieldExists, s.Field == plans.FieldCordon:
		return sign + s.Describe()
	case s.Field == plans.FieldACL:
		return sign + s.Describe() + verb
	}
	before, after := formatPastValue(s.Key, s.Before), formatPastValue(s.Key, s.After)
	if strings.TrimPrefix(before, "about ") == strings.TrimPrefix(after, "about ") && s.Before != s.After {
		before, after = s.Before, s.After // Rounding would hide the change.
	}
	if s.LosesRecords {
		after += " (can delete records)"
	}
	return "~ " + s.Describe() + "  " + arrow(before, after)
}

func formatPastValue(k plans.Key, value string) string {
	if value == plans.Absent {
		return "unset"
	}
	if entity, isEntity := k.Address.Entity(); isEntity {
		return plans.FormatValue(entity, k.Item, &value)
	}
	return plans.FormatConfigValue(k.Item, value)
}
