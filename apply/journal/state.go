package journal

import (
	"maps"
	"slices"
	"time"

	"ballast/apply/temporary"
	"ballast/plans"
	"ballast/state"
)

// State is what a journal's records add up to. A run adds each record that it
// writes, so that it knows the same as the next run would read.
type State struct {
	Begin    *Begin
	Note     string // why the last run stopped
	Moves    map[state.TopicPartition]plans.Move
	Settings map[temporary.Key]temporary.Setting
	Ended    map[state.TopicPartition]bool       // moves of the plan that ended as submitted
	Cancels  map[state.TopicPartition]plans.Move // that were asked for, and are not known to have ended
	Spent    time.Duration                       // by the runs before the present one

	LogDirMoves map[state.AlterLogDir]plans.LogDirMove // of ours, that may be in flight
	Cordons     map[state.BrokerID]string              // cordoned.log.dirs before the last drain that extended it
	Approvals   []Approval                             // oldest first

	Outcomes map[Request]Outcome // what became of each part of the plan; none: it was not asked for
	Last     Record              // the last one

	ended bool // the last apply has: what other commands write later does not change that

	firstWrites map[temporary.Key]bool // the settings of the last write that had no record before

	since   time.Time // when the present run began
	history history
}

// Request is a kind of write for one part of a plan.
type Request struct {
	Op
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

// Replay adds records up.
func Replay(records []Record) *State {
	m := &State{
		Moves:    map[state.TopicPartition]plans.Move{},
		Settings: map[temporary.Key]temporary.Setting{},
		Ended:    map[state.TopicPartition]bool{},
		Cancels:  map[state.TopicPartition]plans.Move{},
		Outcomes: map[Request]Outcome{},

		LogDirMoves: map[state.AlterLogDir]plans.LogDirMove{},
		Cordons:     map[state.BrokerID]string{},
	}
	for _, r := range records {
		m.Add(r)
	}
	return m
}

// Unfinished reports whether the journal is about an apply that has not ended.
func (m *State) Unfinished() bool {
	return m.Begin != nil && !m.ended && len(m.Begin.Plan) > 0
}

// Complete reports whether the journal says that nothing is left to do.
func (m *State) Complete() bool { return m.ended }

// Outstanding reports whether something of ours may be left in the cluster.
func (m *State) Outstanding() bool {
	return len(m.Moves) > 0 || len(m.LogDirMoves) > 0 || len(m.Settings) > 0
}

// Add adds a record.
func (m *State) Add(r Record) {
	switch r.Kind {
	case KindBegin:
		m.Begin = r.Begin
		m.Approvals = r.Begin.Approvals
		m.since = r.At
		m.ended = false
		for _, v := range r.Begin.Moves {
			m.Moves[v.Key()] = v
		}
		for _, t := range r.Begin.Settings {
			m.Settings[t.Key] = t
		}
	case KindResume:
		m.Spent += m.Last.At.Sub(m.since) // the time between two runs does not count
		m.since = r.At
		m.ended = false
	case KindWrite:
		m.addWrite(r.Write)
	case KindAnswer:
		if w := m.Last.Write; w != nil {
			m.addAnswer(w, r.Answer)
		}
	case KindEnded:
		for _, v := range r.Moves {
			delete(m.Moves, v.Key())
			m.Ended[v.Key()] = true
		}
	case KindLost:
		for _, v := range r.Moves {
			delete(m.Moves, v.Key())
			delete(m.Cancels, v.Key())
			delete(m.Outcomes, Request{opReassign, Item{Address: plans.TopicAddress(v.Topic), N: v.Partition}})
		}
	case KindReleased:
		for _, key := range r.Released {
			delete(m.Settings, key)
		}
	case KindApprovals:
		m.Approvals = WithUpdates(m.Approvals, r.Approvals)
	case KindStop:
		m.Note = r.Note
	case KindEnd:
		m.ended = true
	case KindCordons: // see addLogDirs
	}
	m.history.add(r)
	m.addLogDirs(r)
	m.Last = r
}

func (m *State) addWrite(w *Write) {
	for _, item := range w.Items {
		m.Outcomes[Request{w.Op, item}] = Unanswered
	}
	for _, v := range w.Moves {
		switch w.Op {
		case opReassign:
			m.Moves[v.Key()] = v
			delete(m.Ended, v.Key())
		case OpCancel:
			m.Cancels[v.Key()] = v
		default: // the others start and cancel no moves
		}
	}
	if w.Op == OpSet {
		m.firstWrites = map[temporary.Key]bool{}
		for _, t := range w.Settings {
			m.firstWrites[t.Key] = m.Setting(t.Key) == nil
			m.Settings[t.Key] = t
		}
	}
}

func (m *State) addAnswer(w *Write, a *Answer) {
	for i, item := range w.Items {
		m.Outcomes[Request{w.Op, item}] = a.of(i)
	}
	for i, move := range w.Moves {
		if w.Op == opReassign && a.of(i) == Refused {
			delete(m.Moves, move.Key())
		}
	}
	for i, written := range w.Settings {
		// A first value that Kafka has refused needs no restore, which it could refuse, too.
		neverSet := w.Op == OpSet && a.of(i) == Refused && m.firstWrites[written.Key]
		s := m.Setting(written.Key)
		switch {
		case neverSet:
			delete(m.Settings, written.Key)
		case s != nil && w.Op == OpRestore && a.of(i) == Accepted:
			s.Restored = true
			m.Settings[s.Key] = *s
		}
	}
}

// Setting returns the record of a temporary setting, or nil.
func (m *State) Setting(key temporary.Key) *temporary.Setting {
	if s, ok := m.Settings[key]; ok {
		return &s
	}
	return nil
}

// SortedMoves lists the moves of ours by topic and partition.
func (m *State) SortedMoves() []plans.Move {
	return slices.SortedFunc(maps.Values(m.Moves), func(a, b plans.Move) int { return a.Key().Compare(b.Key()) })
}

// SortedSettings lists the temporary settings, brokers' before topics'.
func (m *State) SortedSettings() []temporary.Setting {
	return slices.SortedFunc(maps.Values(m.Settings), func(a, b temporary.Setting) int { return a.Key.Compare(b.Key) })
}

// HasMove reports whether ballast has started a move of a partition that is not known to have ended.
func (m *State) HasMove(topic string, partition int32) bool {
	_, ok := m.Moves[state.TopicPartition{Topic: topic, Partition: partition}]
	return ok
}
