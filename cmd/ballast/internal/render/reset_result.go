package render

import (
	"fmt"
	"io"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/state"
	"ballast/workflow"
	"ballast/workflow/offsets"
)

// ResetResult writes what a reset or a deletion has done, and how to finish or undo it.
func ResetResult(w io.Writer, r *workflow.ResetResult, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		t.Blank()
		switch done := phrase.Count(len(r.Done), "partition"); {
		case !r.IsVerified():
			writeIncompleteReset(t, r)
		case r.Plan.DeletesGroup():
			t.Paragraph(layout.Bold, "Verified: the group is deleted.")
		case r.Plan.Deletes():
			t.Paragraph(layout.Bold, "Verified: the group's offset is deleted in "+done+".")
		default:
			t.Paragraph(layout.Bold, "Verified: the group has its new offset in "+done+".")
			t.Wrapped("", describeExpiry(r.Plan.Before))
		}
		writeResetUndo(t, r)
	})
}

// describeExpiry follows Kafka's ClassicGroup.offsetExpirationCondition. Other groups count from the commit.
func describeExpiry(g *state.GroupReading) string {
	if g.Type == state.ClassicGroup && g.ProtocolType != "" {
		return "Start the consumers now: the offsets expire offsets.retention.minutes after the last member left. " +
			"A reset does not begin a new period."
	}
	return "Start the consumers soon: the offsets of an empty group expire after offsets.retention.minutes."
}

func writeIncompleteReset(t *layout.Writer, r *workflow.ResetResult) {
	t.Paragraph(layout.Bold, "The "+r.Plan.Noun()+" is incomplete.")
	if r.GroupErr != nil {
		t.Wrapped("", fmt.Sprintf("The group may still exist: %v. Run the same command again.", r.GroupErr))
		return
	}
	for _, c := range r.Plan.Changed() {
		t.Line("  %s: %s", c.TopicPartition.String(), resetOutcome(r, c))
	}
	if r.RestFile != "" {
		t.Command("To reset the remaining partitions", offsets.FileCommand(r.Plan.Group, r.RestFile))
	} else if r.Plan.Deletes() {
		t.Wrapped("", "Fix the cause, and run the same command again.")
	}
}

func resetOutcome(r *workflow.ResetResult, c offsets.Change) string {
	switch err := r.Failed[c.TopicPartition]; {
	case err != nil && c.New == offsets.None:
		return fmt.Sprintf("may still have its offset: %v", err)
	case err != nil:
		return fmt.Sprintf("still needs offset %d: %v", c.New, err)
	case r.Deleted[c.TopicPartition]:
		return fmt.Sprintf("is at offset %d, which has just been deleted. Reset it again", c.New)
	case c.New == offsets.None:
		return "has no offset, as planned"
	}
	return fmt.Sprintf("is at offset %d, as planned", c.New)
}

// writeUnrestorable names the partitions whose old offset no undo of a reset can restore.
func writeUnrestorable(t *layout.Writer, p *offsets.Plan) {
	if lost := p.Unrestorable(); len(lost) > 0 {
		t.Wrapped("", "These partitions have no valid offset, so an undo would leave their new one: "+
			phrase.List("%s", offsets.PartitionsOf(lost)))
	}
}

func writeResetUndo(t *layout.Writer, r *workflow.ResetResult) {
	p := r.Plan
	var commands []phrase.Command
	if r.UndoFile != "" {
		commands = append(commands, offsets.FileCommand(p.Group, r.UndoFile))
	}
	if first := p.UndoOfFirstOffsets(); first != nil {
		commands = append(commands, first)
	}
	if r.IsInCheckout {
		t.Wrapped("", "The saved offsets are an untracked file in this git checkout. Delete it when you are done.")
	}
	switch len(commands) {
	case 1:
		t.Command("To undo the "+p.Noun(), commands[0])
	case 2:
		t.Remedies("", diag.Remedy{Purpose: "To undo the reset", First: commands[0], Command: commands[1]})
	}
}
