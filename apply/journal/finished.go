package journal

import (
	"maps"
	"slices"
	"time"

	"ballast/apply/temporary"
	"ballast/plans"
)

// keepFinished is how long a state remembers the moves and settings that a run has finished with.
// Reading a cluster takes less than that.
const keepFinished = 2 * time.Minute

// finished is what one record has removed from a state.
type finished struct {
	At          time.Time           `json:"at"`
	Moves       []plans.Move        `json:"moves,omitempty"`
	LogDirMoves []plans.LogDirMove  `json:"log_dir_moves,omitempty"`
	Settings    []temporary.Setting `json:"settings,omitempty"`
}

// noteFinished remembers what a record of the kind ended or released is about to remove.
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

// WithFinishedSince returns a copy of the state that still has the moves that have ended since a recent
// time, and the settings that were released. A reading of the cluster that began then can show them.
// The copy is for reports only.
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
