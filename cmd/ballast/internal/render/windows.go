package render

import (
	"ballast/apply"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/workflow/report/status"
)

// This file has the words for copies that wait for a window.

const copiesAwaitWindow = "copies wait for a window"

// writeWindow writes when copies can start, if the files limit that.
func writeWindow(t *layout.Writer, d *status.Report) {
	if d.NextWindow.IsZero() {
		return
	}
	words := "The next window for copies opens on " + phrase.LocalTime(d.NextWindow) + "."
	if !d.WindowCloses.IsZero() {
		words = "A window is open until " + phrase.LocalTime(d.WindowCloses) + ". " + words
	}
	if d.JobAwaitsWindow {
		words += " Merged changes wait for it, and the scheduled job will continue them."
	}
	t.Wrapped("", words)
	t.Blank()
}

// windowWait is what a run has left that waits only for a window. Unless a job continues it, it has the ways on.
func windowWait(o layout.Options, r apply.Result) outline {
	left := append(sentence("Waiting: "+r.Reason+"."), remainderLists(o, r)...)
	if r.Next == nil {
		return left
	}
	return append(left, passage{sentence: "No job will continue this run."}, passage{remedies: []diag.Remedy{
		{Purpose: "To continue in the window", Command: r.Next, Continues: true},
		{Purpose: "To start the copies now", Command: r.Next.With("-ignore-pause"), Continues: true, EndsWait: true},
	}})
}

// writeWindowWait writes the result of a run that waits only for a window.
func writeWindowWait(t *layout.Writer, r apply.Result) {
	if done := describeCounts(r.Counts); done != "" {
		t.Wrapped("", "Done so far, in "+elapsed(r.Elapsed)+": "+done+".")
	}
	if r.WriteDelay != nil {
		t.Wrapped("", r.WriteDelay.String())
	}
	writeOutline(t, "", windowWait(t.Options, r))
}
