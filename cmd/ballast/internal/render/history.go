package render

import (
	"io"
	"regexp"
	"time"

	"ballast/apply/journal"
	"ballast/internal/phrase"
	"ballast/plans"
)

// History writes the runs of a journal, each with its result, its author and its changes.
func History(w io.Writer, journalName string, runs []journal.Run, o Options) error {
	return write(w, o, func(t *text) {
		for _, run := range runs {
			t.run(run)
		}
		t.line("%s in %s.", phrase.Count(len(runs), "run"), journalName)
	})
}

var resultColours = map[journal.Result]style{
	journal.Done:       green,
	journal.Running:    bold,
	journal.Incomplete: yellow,
	journal.Cancelled:  yellow,
	journal.Stopped:    red,
	journal.Aborted:    red,
}

// hashTail matches a hash, and captures the beginning by which people know it.
var hashTail = regexp.MustCompile(`([0-9a-f]{12})[0-9a-f]{28,}`)

func (t *text) run(r journal.Run) {
	result := string(r.Result)
	if r.Ended.After(r.Started) {
		result += " after " + elapsed(r.Ended.Sub(r.Started).Seconds())
	}
	who := quoteIfNeeded(r.User) + " on " + quoteIfNeeded(r.Host)
	t.line("%s  %s by %s: %s", r.Started.UTC().Format(time.RFC3339), r.Command, who, t.paint(resultColours[r.Result], result))
	if r.Reason != "" {
		t.wrapped("  reason:  ", r.Reason)
	}
	if len(r.Plan.LeftOut) > 0 {
		t.wrapped("  without: ", phrase.List("%s", r.Plan.LeftOut)+" (has errors, conflicts, or stays open)")
	}
	source := "plan " + r.Plan.Digest
	if r.Commit != "" {
		source = "commit " + r.Commit + ", " + source
	}
	if !t.Full {
		source = hashTail.ReplaceAllString(source, "$1")
	}
	t.wrapped("  from:    ", source)
	if n := len(r.Plan.Addresses); n > 0 {
		shown := r.Plan.Addresses[:t.shownCount(n, foldNames)]
		t.wrapped("  changes: ", phrase.Fold(shown, n, func(a plans.Address) string { return string(a) }))
		if rest := r.Plan.AddressCount - len(shown); rest > 0 {
			t.line("           … %s", more(rest, "address"))
		}
	}
	if planned := countWords(r.Plan.Summary); planned != "" {
		t.wrapped("  planned: ", planned)
	}
	t.blank()
}
