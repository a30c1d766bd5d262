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
	// These outlast a plan.
	Moves       map[state.TopicPartition]plans.Move    // ballast has started these, and they can be in flight
	LogDirMoves map[state.AlterLogDir]plans.LogDirMove // likewise
	Settings    map[temporary.Key]temporary.Setting    // ballast must restore these
	Cordons     map[state.BrokerID]string              // cordoned.log.dirs before the last drain that extended it
	cursors     map[string]Cursor                      // see Cursors
	history     history

	unknownInRecords, unknownInCheckpoint UnknownFields

	// These are about the last plan. Once it has ended, a checkpoint drops Begin.Plan, Ended and Outcomes.
	Begin    *Begin                              // nil if no plan has begun
	Note     string                              // why the last run stopped
	Ended    map[state.TopicPartition]bool       // moves of the plan that ended as submitted
	Cancels  map[state.TopicPartition]plans.Move // these were requested, and are not known to have ended
	Outcomes map[Request]Outcome                 // what became of each part of the plan; none: it was not asked for
	Pace     *throttle.Pace                      // the last one of the present run, or nil
	Spent    time.Duration                       // by the runs before the present one
	since    time.Time                           // when the present run began
	ended    bool                                // the plan has ended. Later records of other commands do not change that
	finished []finished                          // oldest first

	Last        Record                 // the last one
	firstWrites map[temporary.Key]bool // the settings of the last write that had no record before
}

// Request is a kind of write for one part of a plan.
type Request struct {
	Op `json:"op"`
	Item
}

// Outcome is what the cluster answered to the last write for a part of a plan.
type Outcome int

// The outcomes. Checkpoints have their numbers.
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

// Empty returns the state of a journal without records.
func Empty() *State {
	s := &State{
		Moves:       map[state.TopicPartition]plans.Move{},
		LogDirMoves: map[state.AlterLogDir]plans.LogDirMove{},
		Settings:    map[temporary.Key]temporary.Setting{},
		Cordons:     map[state.BrokerID]string{},
		cursors:     map[string]Cursor{},

		unknownInRecords: UnknownFields{},
	}
	s.begin(nil, time.Time{})
	return s
}

// begin forgets all that is about the last plan.
func (s *State) begin(b *Begin, at time.Time) {
	s.Begin = b
	s.Note = ""
	s.Ended = map[state.TopicPartition]bool{}
	s.Cancels = map[state.TopicPartition]plans.Move{}
	s.Outcomes = map[Request]Outcome{}
	s.Pace = nil
	s.Spent = 0
	s.since = at
	s.ended = false
	s.finished = nil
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

// add adds a record. It ignores the kinds of newer versions.
func (s *State) add(r Record) {
	if r.Checkpoint != nil {
		s.restore(r.Checkpoint)
	}
	switch r.Kind {
	case KindBegin:
		s.begin(r.Begin, r.At)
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
		s.noteFinished(r)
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
		s.noteFinished(r)
		for _, key := range r.Released {
			delete(s.Settings, key)
		}
	case KindPace:
		s.Pace = r.Pace
	case KindStop:
		s.Note = r.Note
	case KindEnd:
		s.ended = true
	case KindCheckpoint, KindCordons, KindCursor: // these are added by their fields
	}
	maps.Copy(s.unknownInRecords, r.Unknown)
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
		switch {
		case neverSet:
			delete(s.Settings, written.Key)
		case w.Op == OpRestore && a.of(i) == Accepted:
			s.markRestored(written.Key)
		}
	}
}

func (s *State) markRestored(key temporary.Key) {
	if setting, ok := s.Settings[key]; ok {
		setting.Restored = true
		s.Settings[key] = setting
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
func (s *State) SortedMoves() []plans.Move { return sortedMoves(s.Moves) }

func sortedMoves(moves map[state.TopicPartition]plans.Move) []plans.Move {
	return slices.SortedFunc(maps.Values(moves), func(a, b plans.Move) int { return a.Key().Compare(b.Key()) })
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
