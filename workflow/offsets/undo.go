package offsets

import (
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// IsRestorable reports whether the change has an old offset that a later reset would accept. A log that cannot be read
// now may return.
func (c Change) IsRestorable() bool {
	if c.LogErr != nil {
		return c.Old != None && !c.IsGone()
	}
	return c.Log.Earliest <= c.Old && c.Old <= c.Log.Latest
}

// Unrestorable returns the changes that overwrite or delete an offset for good.
func (p *Plan) Unrestorable() []Change {
	return lists.Filter(p.Changed(), func(c Change) bool { return c.Old != None && !c.IsRestorable() })
}

// OldOffsets returns the offsets for an undo. It is empty if the undo would restore nothing.
func (p *Plan) OldOffsets() map[state.TopicPartition]int64 {
	old := map[state.TopicPartition]int64{}
	for _, c := range lists.Filter(p.Changed(), Change.IsRestorable) {
		old[c.TopicPartition] = c.Old
	}
	return old
}

// UndoOfFirstOffsets returns the command that deletes the offsets of partitions that had none before, or nil.
func (p *Plan) UndoOfFirstOffsets() phrase.Command {
	first := lists.Filter(p.Changed(), func(c Change) bool { return c.Old == None })
	switch {
	case len(first) == 0:
		return nil
	case p.Before.IsMissing:
		return Command(p.Group).With("-delete")
	}
	return Command(p.Group, PartitionsOf(first)...).With("-delete")
}
