package journal

import (
	"context"
	"maps"
	"slices"
	"time"
)

// This file lets a journal in a topic continue where a local one has ended.

// Inherit makes State.Cursors include those cursors of a former journal that j lacks, until HandOver stores them. The
// argument can be nil.
func (j *Journal) Inherit(former *State) {
	if former != nil {
		j.state.inherited = former.Cursors()
	}
}

// addInherited adds the inherited cursors whose names and labels are both new.
func (s *State) addInherited(cursors map[string]Cursor) {
	own := slices.Collect(maps.Values(cursors))
	for name, c := range s.inherited {
		_, hasName := cursors[name]
		if !hasName && !slices.ContainsFunc(own, func(other Cursor) bool { return other.Cluster == c.Cluster }) {
			c.Stale = len(c.Open) > 0 // This journal has not tracked their requests.
			cursors[name] = deepCopy(c)
		}
	}
}

// HandOver stores the cursors that a successor inherits from j, the losses, and a pause that is in effect. It then
// removes the cursors from j. The caller must hold both locks. After a kill, the same call finishes the work.
func (j *Journal) HandOver(ctx context.Context, successor *Journal, now time.Time) error {
	former, err := j.Read(ctx)
	if err != nil {
		return err
	}
	successor.Inherit(former)
	for name, c := range successor.state.Cursors() {
		if err := successor.SaveCursor(ctx, name, c, now); err != nil {
			return err
		}
	}
	if all := former.Losses.With(successor.state.Losses); len(all) > len(successor.state.Losses) {
		if err := successor.Append(ctx, Record{At: now.UTC(), Kind: KindLosses, Losses: all}); err != nil {
			return err
		}
	}
	if pause := former.PauseAt(now); pause != nil && !successor.state.WasPaused() {
		if err := successor.Append(ctx, Record{At: now.UTC(), Kind: KindPause, Pause: pause}); err != nil {
			return err
		}
	}
	clear(former.cursors)
	return j.checkpoint(ctx)
}
