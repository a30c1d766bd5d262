package render

import (
	"io"
	"slices"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/workflow/merge"
)

// This file shows the merged changes that are not applied.

// MergeNotes writes a line for each change that `apply -changed` does not apply, such as a conflict. It writes:
//  1. all notes that are not in the second list, such as those about this merge
//  2. the changes that earlier merges left open (merged, but not yet applied), the newest first
//
// The second list is shortened, so that one team cannot flood the CI logs of all others.
func MergeNotes(w io.Writer, notes merge.Notes, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) { writeMergeNotes(t, "", notes) })
}

func writeMergeNotes(t *layout.Writer, bullet string, notes merge.Notes) {
	earlier := lists.Filter(notes, isOfEarlierMerge)
	slices.SortStableFunc(earlier, func(a, b merge.Note) int { return b.Opened.Compare(a.Opened) })
	shown := t.ShownCount(len(earlier), layout.FoldTopics)
	others := slices.DeleteFunc(slices.Clone(notes), isOfEarlierMerge)
	for _, note := range slices.Concat(others, earlier[:shown]) {
		t.Line("%s%s", bullet, phrase.OneLine(note.String()))
	}
	t.Folded("", len(earlier)-shown, "open change")
	if len(earlier) > 0 {
		t.Command("To check the open changes of earlier merges", phrase.DriftCommand)
	}
	if len(notes) > 0 {
		t.Blank()
	}
}

// isOfEarlierMerge reports whether a note is about a change that an earlier merge left open, and that this run is not
// responsible for. An example is another team's change that has been in conflict since last week.
func isOfEarlierMerge(n merge.Note) bool {
	isOpenChange := !n.Opened.IsZero()
	isOfThisRun := n.Own // The change is new in this run, or this run's plan includes it.
	return isOpenChange && !isOfThisRun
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
			t.Line("  %s", key.Words())
		}
		t.Folded("  ", len(keys)-n, "change")
	})
}
