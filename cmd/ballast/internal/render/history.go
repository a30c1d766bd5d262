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
)

// History writes the result of `ballast history`: each run in the journal, with its result, its author and its
// changes.
func History(w io.Writer, journalName string, runs []journal.Run, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		for _, run := range runs {
			writeRun(t, run)
		}
		t.Line("%s in %s.", phrase.Count(len(runs), "run"), journalName)
	})
}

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
	started := r.Started.UTC().Format(time.RFC3339)
	t.Line("%s  %s by %s: %s", started, r.Command, who, t.Paint(resultColours[r.Result], result))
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
	if n := len(r.Plan.Addresses); n > 0 {
		shown := r.Plan.Addresses[:t.ShownCount(n, layout.FoldNames)]
		names := lists.Map(shown, func(a plans.Address) string { return string(a) })
		t.Wrapped("  changes: ", strings.Join(names, ", "))
		// The journal cuts off a long list of addresses. AddressCount is their full number.
		if rest := r.Plan.AddressCount - len(shown); rest > 0 {
			t.Line("           … %s", more(rest, "address"))
		}
	}
	if planned := describeCounts(r.Plan.Summary); planned != "" {
		t.Wrapped("  planned: ", planned)
	}
	t.Blank()
}
