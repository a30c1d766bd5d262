package journal

import (
	"maps"
	"slices"
	"time"

	"ballast/apply/temporary"
	"ballast/planner/plans"
)

// Commands such as status and drift read the cluster first and the journal afterwards, without the lock. A
// move or a throttle that they saw in the cluster can have left the journal in between, and would then
// look like another tool's. So the state remembers recently finished moves and settings.

// keepFinished is how long finished items are remembered. Reading a cluster takes less time than this.
const keepFinished = 2 * time.Minute

// finished holds the moves and settings that one record has removed from the state.
type finished struct {
	At          time.Time           `json:"at"`
	Moves       []plans.Move        `json:"moves,omitempty"`
	LogDirMoves []plans.LogDirMove  `json:"log_dir_moves,omitempty"`
	Settings    []temporary.Setting `json:"settings,omitempty"`
}

// noteFinished remembers the moves and settings that an ended, lost or released record is about to remove. It
// forgets those that are older than keepFinished.
func (s *State) noteFinished(r Record) {
	f := finished{At: r.At, Moves: r.Moves, LogDirMoves: r.LogDirMoves}
	for _, key := range r.Released {
		if setting := s.Setting(key); setting != nil {
			f.Settings = append(f.Settings, *setting)
		}
	}
	for len(s.finished) > 0 && r.At.Sub(s.finished[0].At) > keepFinished {
		s.finished = s.finished[1:]
	}
	s.finished = append(s.finished, f)
}

// WithFinishedSince returns a copy of the state that still has the moves and temporary settings that were
// removed after the given time. Pass the time at which a read of the cluster began, to get a state that
// matches that read. Use the copy only for reports.
func (s *State) WithFinishedSince(since time.Time) *State {
	with := *s
	with.Moves = maps.Clone(s.Moves)
	with.LogDirMoves = maps.Clone(s.LogDirMoves)
	with.Settings = maps.Clone(s.Settings)
	for _, f := range slices.Backward(s.finished) {
		if !f.At.After(since) {
			break
		}
		for _, move := range f.Moves {
			addMissing(with.Moves, move.Key(), move)
		}
		for _, move := range f.LogDirMoves {
			addMissing(with.LogDirMoves, move.Request(), move)
		}
		for _, setting := range f.Settings {
			addMissing(with.Settings, setting.Key, setting)
		}
	}
	return &with
}

func addMissing[K comparable, V any](m map[K]V, key K, value V) {
	if _, exists := m[key]; !exists {
		m[key] = value
	}
}
