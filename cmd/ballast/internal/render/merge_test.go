package render

import (
	"slices"
	"strings"
	"testing"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/merge"
	"ballast/plans"
)

func TestAJobFoldsThePendingChangesOfEarlierMerges(t *testing.T) {
	note := merge.Note{Key: plans.TopicKey("a", plans.FieldExists, ""), Reason: "it is old"}
	own := merge.Note{Key: plans.TopicKey("b", plans.FieldExists, ""), Reason: "it is new", Own: true}
	var out strings.Builder
	err := MergeNotes(&out, merge.Notes{Waiting: append(slices.Repeat([]merge.Note{note}, layout.FoldTopics+5), own)}, layout.Options{})
	if text := out.String(); err != nil || !strings.HasPrefix(text, `Pending: topic "b"`) || !strings.Contains(text, "5 more pending changes") {
		t.Error(err, text)
	}
}
