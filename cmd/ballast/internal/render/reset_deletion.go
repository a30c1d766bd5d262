package render

import (
	"fmt"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
	"ballast/workflow/offsets"
)

// This file has the parts of a plan that are special to `ballast reset-offsets -delete`.

func deletionEffect(p *offsets.Plan, c offsets.Change) string {
	if c.LogErr != nil {
		return c.LogErr.Error()
	}
	return countRecords(p, c.Standing.Unread(), c) + " unread"
}

func deletionSummary(p *offsets.Plan) string {
	if !p.HasWrites() {
		return "No changes."
	}
	text := "its offsets in " + phrase.Count(len(p.Changed()), "partition")
	if p.DeletesGroup() && len(p.Changes) == 0 {
		return "Plan: deletes the group, which has no offsets."
	} else if p.DeletesGroup() {
		text = "the group, and " + text
	}
	var sum state.Standing
	for _, c := range p.Changes {
		sum = sum.Plus(c.Standing)
	}
	unread := countRecords(p, sum.Unread(), p.Changes...) + " unread"
	if !lists.All(p.Changes, func(c offsets.Change) bool { return c.LogErr == nil || c.IsGone() }) {
		unread = "an unknown number of records unread"
	}
	return "Plan: deletes " + text + ", with " + unread + "."
}

func writeDeletionNotes(t *layout.Writer, p *offsets.Plan) {
	t.Wrapped("", "A consumer that returns starts from its auto.offset.reset, so it skips records or reads them again.")
	if lost := p.Unrestorable(); len(lost) > 0 {
		t.Wrapped("", "An undo cannot restore these offsets, which are not within a log: "+
			phrase.Fold(lost, t.ShownCount(len(lost), 20), func(c offsets.Change) string {
				return fmt.Sprintf("%s at %d", c.TopicPartition, c.Old)
			})+".")
	}
	if p.DeletesGroup() && p.MayHideTopics {
		t.Wrapped("", "Warning: Kafka hides the offsets in topics that you may not describe. "+
			"If the group has any, they are deleted too, and an undo cannot restore them. To keep them, add -topic.")
	}
	if len(p.Before.Members) > 0 && !p.DeletesGroup() {
		t.Wrapped("", "An undo works only while the group has no members.")
	}
}
