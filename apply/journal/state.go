package journal

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"ballast/apply/temporary"
	"ballast/apply/throttle"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// State is what a journal's records add up to. A run updates its State with every record that it writes,
// so it always knows exactly what the next run would read.
type State struct {
	// The first group of fields outlasts a plan.

	// Moves and LogDirMoves hold the moves that ballast has started, and that may still be in progress.
	Moves       map[state.TopicPartition]plans.Move
	LogDirMoves map[state.AlterLogDir]plans.LogDirMove
	// Retargets has an entry for each of Moves that was submitted during an earlier move.
	Retargets map[state.TopicPartition]Retarget
	// Placements holds the replicas that ballast has recently given to partitions. An entry lasts for state.LagTimeout.
	Placements map[state.TopicPartition]Placement
	// Settings holds the temporary settings that ballast must restore.
	Settings map[temporary.Key]temporary.Setting
	// Cordons holds each broker's cordoned.log.dirs as it was before a drain last added log dirs to that config.
	Cordons map[state.BrokerID]string
	// Lifted holds the cordoned.log.dirs to restore, for each broker whose cordon a demotion may have lifted.
	Lifted map[state.BrokerID]string

	cursors map[string]Cursor
	history history
	// pause is the latest pause, which may have ended.
	pause *Pause
	// finished holds the entries that have recently left Moves and Settings, oldest first.
	finished []finished
	// finishedMoves is set only in a result of Journal.ReadAsOf. It has the moves that have finished or were replaced
	// since the given time. A partition can have several, such as the two stages of a repair.
	finishedMoves map[state.TopicPartition][]plans.Move

	// These hold the JSON fields of newer versions of ballast, so that the next checkpoint keeps them.
	unknownInRecords, unknownInCheckpoint UnknownFields

	// The second group of fields is about the latest plan. Once that plan has ended, a checkpoint drops
	// Begin.Plan, Ended and Outcomes.

	// Begin is nil if no plan has begun.
	Begin *Begin
	// Note says why the last run stopped.
	Note string
	// Ended holds the partitions whose moves have ended as planned.
	Ended map[state.TopicPartition]bool
	// Cancels holds the cancellations that were requested, and are not known to have ended.
	Cancels map[state.TopicPartition]plans.Move
	// Outcomes holds the outcome of the last request for each task. A task that was never sent has no
	// entry.
	Outcomes map[Request]Outcome
	// Pace is the last recorded speed of the current run's copies, or nil.
	Pace *throttle.Pace
	// Spent is how long the earlier runs of the plan have taken.
	Spent time.Duration
	// since is when the current run began.
	since time.Time
	// planEnded is true once the plan has ended. Later records of other commands do not reset it.
	planEnded bool

	// The third group of fields is about the latest records.

	// Last is the latest record.
	Last Record
	// firstWrites marks the settings of the last OpSet write that were not in Settings before it.
	firstWrites map[temporary.Key]bool
	// replaced holds the placements from before the last reassignment, until Kafka has answered it.
	replaced map[state.TopicPartition]Placement
}

// Outcome is what became of the last request for a task.
type Outcome int

// Checkpoints store these numbers, so their order must not change.
const (
	Unanswered Outcome = iota // The request may have been carried out.
	Accepted
	Refused
)

// of returns the outcome of the item at an index of the write's list.
func (a *Answer) of(i int) Outcome {
	if _, refused := a.Refused[i]; refused {
		return Refused
	}
	if _, unknown := a.Unanswered[i]; unknown {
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
		Retargets:   map[state.TopicPartition]Retarget{},
		Placements:  map[state.TopicPartition]Placement{},
		Settings:    map[temporary.Key]temporary.Setting{},
		Cordons:     map[state.BrokerID]string{},
		cursors:     map[string]Cursor{},

		unknownInRecords: UnknownFields{},
	}
	s.begin(nil, time.Time{})
	return s
}

// begin resets the fields about the latest plan, for the plan that b begins.
func (s *State) begin(b *Begin, at time.Time) {
	s.Begin = b
	s.Note = ""
	s.Ended = map[state.TopicPartition]bool{}
	s.Cancels = map[state.TopicPartition]plans.Move{}
	s.Outcomes = map[Request]Outcome{}
	s.Pace = nil
	s.Spent = 0
	s.since = at
	s.planEnded = false
}

// resume updates the fields about the latest plan, for the run that continues it.
func (s *State) resume(r Record) {
	s.Pace = nil
	s.Spent += s.Last.At.Sub(s.since) // The time between two runs does not count.
	s.since = r.At
	s.planEnded = false
	if r.Throttle != nil && s.Begin != nil {
		begin := *s.Begin // The begin record must not change.
		begin.Throttle = r.Throttle
		s.Begin = &begin
	}
}

// Unfinished reports whether the journal is about an apply that has not ended.
func (s *State) Unfinished() bool {
	return s.Begin != nil && !s.planEnded && len(s.Begin.Plan) > 0
}

// NextCommand returns the command that continues the unfinished apply, or nil if all have ended. The snapshot
// needs only metadata, and can be nil.
//
// A plan that applies only what its commits have changed continues with the same kind of apply. Any other plan is
// resumed, unless another plan, such as a demotion, has changed the replicas of its partitions. The command is then a
// new apply with -target flags, because a full apply would also undo manual fixes. If there are too many targets, the
// command is `ballast plan`.
func (s *State) NextCommand(live *state.Snapshot) phrase.Command {
	if !s.Unfinished() {
		return nil
	}
	p, err := s.Begin.DecodePlan("")
	if err != nil {
		return phrase.PlanCommand
	}
	appliesOnlyChanged := p.Scope.ByKeys // The plan has only the values that its commits have changed.
	targetsSingleSettings := !appliesOnlyChanged && len(p.Scope.Keys) > 0
	switch {
	case appliesOnlyChanged:
		return phrase.ApplyChangedCommand
	case live == nil || !plans.HasStaleReplicas(p, live):
		return phrase.ResumeCommand
	case targetsSingleSettings: // Targeting whole addresses would also reset other settings.
		return phrase.ApplyCommand.With(phrase.TargetFlags(p.Targets)...)
	}
	const maxTargets = 10
	targets := slices.Sorted(maps.Keys(p.Work()))
	if len(targets) > 0 && len(targets) <= maxTargets {
		return phrase.ApplyCommand.With(phrase.TargetFlags(targets)...)
	}
	return phrase.PlanCommand
}

// Complete reports whether the latest plan has ended, because it is done or was cancelled.
func (s *State) Complete() bool { return s.planEnded }

// Outstanding reports whether a move or a temporary setting of ballast may be left in the cluster.
func (s *State) Outstanding() bool {
	return len(s.Moves) > 0 || len(s.LogDirMoves) > 0 || len(s.Settings) > 0 || len(s.Lifted) > 0
}

// add updates the state with the next record. It ignores kinds of records that only newer versions know.
func (s *State) add(r Record) {
	if r.Checkpoint != nil {
		s.restore(r.Checkpoint)
	}
	s.noteFinished(r)
	switch r.Kind {
	case KindBegin:
		s.begin(r.Begin, r.At)
	case KindResume:
		s.resume(r)
	case KindWrite:
		s.addWrite(r.Write)
	case KindAnswer:
		if w := s.Last.Write; w != nil { // An answer belongs to the record right before it.
			s.addAnswer(w, r.Answer)
		}
	case KindEnded:
		for _, move := range r.Moves {
			s.forgetMove(move.Key())
			s.Ended[move.Key()] = true
		}
	case KindLost:
		// Forget each move together with its requests, so that its task counts as never sent.
		for _, move := range r.Moves {
			s.forgetMove(move.Key())
			delete(s.Cancels, move.Key())
			delete(s.Outcomes, MoveRequest(plans.Reassign, move.Topic, move.Partition))
		}
	case KindReleased:
		for _, key := range r.Released {
			delete(s.Settings, key)
		}
	case KindLifted:
		s.Lifted = r.Lifted
	case KindPace:
		s.Pace = r.Pace
	case KindPause:
		// No run is active while a pause is recorded. Spent counts from s.since, so make s.since skip the idle time.
		idle := r.At.Sub(s.Last.At)
		s.since = s.since.Add(idle)
	case KindStop:
		s.Note = r.Note
	case KindEnd:
		s.planEnded = true
	case KindCheckpoint, KindCordons, KindCursor: // restore, addLogDirs and addCursors handle these.
	}
	s.pause = cmp.Or(r.Pause, s.pause)
	maps.Copy(s.unknownInRecords, r.Unknown)
	s.history.add(r)
	s.addLogDirs(r)
	s.addCursors(r)
	s.addPlacements(r)
	s.Last = r
}

func (s *State) addWrite(w *Write) {
	for _, item := range w.Items {
		s.Outcomes[Request{w.Op, item}] = Unanswered
	}
	for _, move := range w.Moves {
		switch w.Op {
		case opReassign: // The new move replaces what is known about the partition's previous move.
			s.Moves[move.Key()] = move
			delete(s.Retargets, move.Key())
			delete(s.Ended, move.Key())
			delete(s.Cancels, move.Key())
		case Op(plans.Demote):
			s.reorderMove(move)
		case OpCancel:
			s.Cancels[move.Key()] = move
		default: // The other operations neither start nor cancel a move.
		}
	}
	s.addRetargets(w.Retargets)
	if w.Op == OpSet {
		s.firstWrites = map[temporary.Key]bool{}
		for _, setting := range w.Settings {
			s.firstWrites[setting.Key] = s.Setting(setting.Key) == nil
			s.Settings[setting.Key] = setting
		}
	}
}

// reorderMove applies a demotion's replica order to the record of a running move, so that a cancel does not put the
// demoted broker first again. For example, demoting broker 1 turns [1 2 3] -> [1 2 4] into [2 1 3] -> [2 4 1].
// If Kafka refuses the demotion, the move continues, and its record keeps the new order.
func (s *State) reorderMove(demotion plans.Move) {
	if !s.OwnsMove(demotion.Key(), demotion.After) {
		return
	}
	m := s.Moves[demotion.Key()]
	added := state.Without(m.After, m.Before)
	keptInNewOrder := state.Without(demotion.After, added)
	leaving := state.Without(m.Before, keptInNewOrder)
	m.Before = append(keptInNewOrder, leaving...)
	m.After = demotion.After
	s.Moves[m.Key()] = m
}

func (s *State) addAnswer(w *Write, a *Answer) {
	for i, item := range w.Items {
		s.Outcomes[Request{w.Op, item}] = a.of(i)
	}
	for i, move := range w.Moves {
		if w.Op == opReassign {
			s.answerMove(move, a.of(i))
		}
	}
	for i, written := range w.Settings {
		// If Kafka has refused the first value of a setting, there is nothing to restore, so forget the
		// setting. Otherwise it would stay in the journal forever if Kafka refused the restore too.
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

// SortedMoves returns Moves, sorted by topic and partition.
func (s *State) SortedMoves() []plans.Move { return sortedMoves(s.Moves) }

func sortedMoves(moves map[state.TopicPartition]plans.Move) []plans.Move {
	return slices.SortedFunc(maps.Values(moves), func(a, b plans.Move) int { return a.Key().Compare(b.Key()) })
}

// SortedSettings returns Settings in a fixed order, with the settings of brokers before those of topics.
func (s *State) SortedSettings() []temporary.Setting {
	return slices.SortedFunc(maps.Values(s.Settings), func(a, b temporary.Setting) int { return a.Key.Compare(b.Key) })
}
