package render

import (
	"io"
	"slices"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/workflow"
	"ballast/workflow/merge"
)

// This file shows the merged changes that are not applied.

// MergeNotes writes a line for each change that `apply -changed` does not apply, such as a conflict. It writes:
//  1. all notes that are not in the second list, such as those about this merge
//  2. the changes that earlier merges left open (merged, but not yet applied), the newest first
//
// The second list is shortened, so that one team cannot flood the CI logs of all others. The first one is
// shortened only if many changes are pending for the same reason, such as a pause.
func MergeNotes(w io.Writer, notes merge.Notes, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		writeOutline(t, "", noteList(o, "", notes))
		if len(notes) > 0 {
			t.Blank()
		}
	})
}

// noteList lists the notes as MergeNotes describes.
func noteList(o layout.Options, heading string, notes merge.Notes) outline {
	earlier := lists.Filter(notes, merge.Note.IsOfEarlierMerge)
	slices.SortStableFunc(earlier, func(a, b merge.Note) int { return b.Opened.Compare(a.Opened) })
	shown := o.ShownCount(len(earlier), layout.FoldTopics)
	others := slices.DeleteFunc(slices.Clone(notes), merge.Note.IsOfEarlierMerge)
	list := passage{heading: heading, style: oneLine, folded: len(earlier) - shown, noun: "open change"}
	timesGiven := map[string]int{}
	for _, note := range slices.Concat(others, earlier[:shown]) {
		timesGiven[note.Reason]++
		if note.Label == merge.Pending && timesGiven[note.Reason] > layout.FoldTopics && !o.Full {
			list.folded++
			continue
		}
		list.items = append(list.items, listItem{text: phrase.OneLine(note.String())})
	}
	if len(earlier) > 0 {
		list.remedies = []diag.Remedy{{Purpose: "To check the open changes of earlier merges", Command: phrase.DriftCommand}}
	}
	return outline{list}
}

// RemainingWork writes the work that a job has left without failing for it: that of earlier merges, and what no job
// does.
func RemainingWork(w io.Writer, a workflow.Applied, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		if words := describeEarlierWork(a.LeftOpen, a.Result, o); words != "" {
			t.Wrapped("", words)
		}
		for _, words := range describeLeftOut(a) {
			t.Paragraph(layout.Yellow, words)
		}
	})
}

func describeLeftOut(a workflow.Applied) []string {
	texts := lists.Map(a.Merges, func(m journal.Merge) string { return phrase.OneLine(m.LeftOut) })
	return slices.Compact(NonEmpty(texts...))
}

// describeEarlierWork describes the open changes of earlier merges, or else what a passing run has left, or returns "".
func describeEarlierWork(notes merge.Notes, r apply.Result, o layout.Options) string {
	if len(notes) == 0 {
		if r.Exit == apply.ExitDone && r.Reason != "" && !r.WaitsOnlyForWindow() {
			return "Earlier work is not finished: " + phrase.JoinLines(r.Reason) + ". `ballast status` shows it."
		}
		return ""
	}
	addresses := lists.SortedUnique(lists.Map(notes, func(n merge.Note) plans.Address { return n.Address }))
	if len(addresses) == 1 {
		return "An earlier merge is still open. " + phrase.OneLine(notes[0].String())
	}
	names := phrase.Fold(addresses, o.ShownCount(len(addresses), layout.FoldSimilar), plans.Address.Describe)
	return "Earlier merges are still open: " + phrase.OneLine(names) + ". `ballast drift` says why."
}

// CancelledChanges writes the merged changes that `ballast cancel` has stopped.
func CancelledChanges(w io.Writer, keys []plans.Key, o layout.Options) error {
	if len(keys) == 0 {
		return nil
	}
	return layout.Write(w, o, func(t *layout.Writer) {
		t.Line("These merged changes are cancelled. No job starts them again:")
		n := t.ShownCount(len(keys), layout.FoldTopics)
		for _, key := range keys[:n] {
			t.Line("  %s", key.Describe())
		}
		t.Folded("  ", len(keys)-n, "change")
	})
}
