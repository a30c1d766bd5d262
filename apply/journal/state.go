package journal

import (
	"maps"
	"slices"
	"time"

	"ballast/apply/temporary"
	"ballast/apply/throttle"
	"ballast/plans"
	"ballast/state"
)

// State is what a journal's records add up to. A run adds each record that it
// writes, so that it knows the same as the next run would read.
type State struct {
	Begin    *Begin                              // nil if the journal is empty
	Note     string                              // why the last run stopped
	Moves    map[state.TopicPartition]plans.Move // that ballast has started, and that may be in flight
	Settings map[temporary.Key]temporary.Setting // that ballast must restore
	Ended    map[state.TopicPartition]bool       // moves of the plan that ended as submitted
	Cancels  map[state.TopicPartition]plans.Move // that were asked for, and are not known to have ended
	Pace     *throttle.Pace                      // the last one of the present run, or nil
	Spent    time.Duration                       // by the runs before the present one

	LogDirMoves map[state.AlterLogDir]plans.LogDirMove // of ours, that may be in flight
	Cordons     map[state.BrokerID]string              // cordoned.log.dirs before the last drain that extended it
	Cursors     map[string]Cursor                      // by the path of a directory in its repository

	Outcomes map[Request]Outcome // what became of each part of the plan; none: it was not asked for
	Last     Record              // the last one

	ended bool // the last apply has ended. Later records of other commands do not change that

	firstWrites map[temporary.Key]bool // the settings of the last write that had no record before

	since   time.Time // when the present run began
	history history
}

// Request is a kind of write for one part of a plan.
type Request struct {
	Op `json:"op"`
	Item
}

// Outcome is what the cluster answered to the last write for a part of a plan.
type Outcome int

// The outcomes.
const (
	Unanswered Outcome = iota // it may have been carried out
	Accepted
	Refused
)

// of returns the outcome of the item at an index of the write's list.
func (a *Answer) of(i int) Outcome {
	if _, refused := a.Refused[i]; refused {
		return Refused
	}
	if _, unknown := a.Unknown[i]; unknown {
		return Unanswered
	}
	return Accepted
}

const opReassign = Op(plans.Reassign)

// Replay returns the state after some records, oldest first.
func Replay(records []Record) *State {
	s := &State{
		Moves:    map[state.TopicPartition]plans.Move{},
		Settings: map[temporary.Key]temporary.Setting{},
		Ended:    map[state.TopicPartition]bool{},
		Cancels:  map[state.TopicPartition]plans.Move{},
		Outcomes: map[Request]Outcome{},

		LogDirMoves: map[state.AlterLogDir]plans.LogDirMove{},
		Cordons:     map[state.BrokerID]string{},
		Cursors:     map[string]Cursor{},
	}
	for _, r := range records {
		s.Add(r)
	}
	return s
}

// Unfinished reports whether the journal is about an apply that has not ended.
func (s *State) Unfinished() bool {
	return s.Begin != nil && !s.ended && len(s.Begin.Plan) > 0
}

// Complete reports whether the journal says that nothing is left to do.
func (s *State) Complete() bool { return s.ended }

// Outstanding reports whether something of ours may be left in the cluster.
func (s *State) Outstanding() bool {
	return len(s.Moves) > 0 || len(s.LogDirMoves) > 0 || len(s.Settings) > 0
}

// Add adds a record.
func (s *State) Add(r Record) {
	switch r.Kind {
	case KindBegin:
		s.Begin = r.Begin
		s.since = r.At
		s.ended = false
		for _, move := range r.Begin.Moves {
			s.Moves[move.Key()] = move
		}
		for _, setting := range r.Begin.Settings {
			s.Settings[setting.Key] = setting
		}
	case KindResume:
		s.Pace = nil
		s.Spent += s.Last.At.Sub(s.since) // the time between two runs does not count
		s.since = r.At
		s.ended = false
	case KindWrite:
		s.addWrite(r.Write)
	case KindAnswer:
		if w := s.Last.Write; w != nil {
			s.addAnswer(w, r.Answer)
		}
	case KindEnded:
		for _, move := range r.Moves {
			delete(s.Moves, move.Key())
			s.Ended[move.Key()] = true
		}
	case KindLost:
		for _, move := range r.Moves {
			delete(s.Moves, move.Key())
			delete(s.Cancels, move.Key())
			delete(s.Outcomes, MoveRequest(plans.Reassign, move.Topic, move.Partition))
		}
	case KindReleased:
		for _, key := range r.Released {
			delete(s.Settings, key)
		}
	case KindPace:
		s.Pace = r.Pace
	case KindStop:
		s.Note = r.Note
	case KindEnd:
		s.ended = true
	case KindCordons, KindCursor: // see below
	}
	s.history.add(r)
	s.addLogDirs(r)
	s.addCursors(r)
	s.Last = r
}

func (s *State) addWrite(w *Write) {
	for _, item := range w.Items {
		s.Outcomes[Request{w.Op, item}] = Unanswered
	}
	for _, move := range w.Moves {
		switch w.Op {
		case opReassign:
			s.Moves[move.Key()] = move
			delete(s.Ended, move.Key())
		case OpCancel:
			s.Cancels[move.Key()] = move
		default: // the others start and cancel no moves
		}
	}
	if w.Op == OpSet {
		s.firstWrites = map[temporary.Key]bool{}
		for _, setting := range w.Settings {
			s.firstWrites[setting.Key] = s.Setting(setting.Key) == nil
			s.Settings[setting.Key] = setting
		}
	}
}

func (s *State) addAnswer(w *Write, a *Answer) {
	for i, item := range w.Items {
		s.Outcomes[Request{w.Op, item}] = a.of(i)
	}
	for i, move := range w.Moves {
		if w.Op == opReassign && a.of(i) == Refused {
			delete(s.Moves, move.Key())
		}
	}
	for i, written := range w.Settings {
		// A first value that Kafka has refused needs no restore, which it could refuse, too.
		neverSet := w.Op == OpSet && a.of(i) == Refused && s.firstWrites[written.Key]
		setting := s.Setting(written.Key)
		switch {
		case neverSet:
			delete(s.Settings, written.Key)
		case setting != nil && w.Op == OpRestore && a.of(i) == Accepted:
			setting.Restored = true
			s.Settings[setting.Key] = *setting
		}
	}
}

// Setting returns the record of a temporary setting, or nil.
func (s *State) Setting(key temporary.Key) *temporary.Setting {
	if setting, ok := s.Settings[key]; ok {
		return &setting
	}
	return nil
}

// SortedMoves lists the moves of ours by topic and partition.
func (s *State) SortedMoves() []plans.Move {
	return slices.SortedFunc(maps.Values(s.Moves), func(a, b plans.Move) int { return a.Key().Compare(b.Key()) })
}

// SortedSettings lists the temporary settings, brokers' before topics'.
func (s *State) SortedSettings() []temporary.Setting {
	return slices.SortedFunc(maps.Values(s.Settings), func(a, b temporary.Setting) int { return a.Key.Compare(b.Key) })
}

// HasMove reports whether ballast has started a move of a partition that is not known to have ended.
func (s *State) HasMove(topic string, partition int32) bool {
	_, ok := s.Moves[state.TopicPartition{Topic: topic, Partition: partition}]
	return ok
}
