package journal

import (
	"maps"
	"slices"
	"time"

	"ballast/apply/temporary"
	"ballast/apply/throttle"
	"ballast/planner/plans"
	"ballast/state"
)

// Checkpoint is the first record of a journal. It holds the State that all earlier records added up to, so
// that they can be dropped. Most fields are documented on the type State.
type Checkpoint struct {
	// Version is the format of this record and of all records after it.
	Version int `json:"version"`
	// Cluster is the id of the cluster that the journal belongs to.
	Cluster string `json:"cluster"`

	Moves       []plans.Move              `json:"moves,omitempty"`
	Retargets   []Retarget                `json:"retargets,omitempty"`
	Placements  []Placement               `json:"placements,omitempty"`
	LogDirMoves []plans.LogDirMove        `json:"log_dir_moves,omitempty"`
	Settings    []temporary.Setting       `json:"settings,omitempty"`
	Cordons     map[state.BrokerID]string `json:"cordons,omitempty"`
	Lifted      map[state.BrokerID]string `json:"lifted,omitempty"`
	Cursors     map[string]Cursor         `json:"cursors,omitempty"`
	History     []historyEntry            `json:"history,omitempty"` // The oldest run comes first.
	Progress    *progress                 `json:"progress,omitempty"`

	Unknown UnknownFields `json:",embed"`
}

// progress is the part of a checkpoint that is about the current plan. It holds what the records since the
// last begin record added up to.
type progress struct {
	Begin    *Begin                 `json:"begin,omitempty"`
	Complete bool                   `json:"complete,omitempty"` // The whole plan has ended. This is State.planEnded.
	Holder   Holder                 `json:"holder"`             // This is the holder of the last run in the history.
	Since    time.Time              `json:"since"`
	Spent    time.Duration          `json:"spent_ns,omitempty"`
	Note     string                 `json:"note,omitempty"`
	Pace     *throttle.Pace         `json:"pace,omitempty"`
	Ended    []state.TopicPartition `json:"ended,omitempty"` // The moves of these partitions ended as planned.
	Cancels  []plans.Move           `json:"cancels,omitempty"`
	Outcomes []requestOutcome       `json:"outcomes,omitempty"`
	Restored []temporary.Key        `json:"restored,omitempty"` // These settings have Setting.Restored set.
	Finished []finished             `json:"finished,omitempty"` // These moves and settings were removed recently.
}

// requestOutcome is an entry of State.Outcomes. Its JSON methods are in item.go.
type requestOutcome struct {
	Request
	Outcome Outcome
}

// checkpoint returns a record that can replace all records so far.
//
// A write to Kafka has two records: the request, and then Kafka's answer. Do not take a checkpoint between the
// two, because the answer refers to the record before it.
func (s *State) checkpoint(cluster string) Record {
	checkpoint := &Checkpoint{
		Version:     Version,
		Cluster:     cluster,
		Moves:       s.SortedMoves(),
		Retargets:   s.sortedRetargets(),
		Placements:  s.sortedPlacements(),
		LogDirMoves: s.SortedLogDirMoves(),
		Settings:    s.SortedSettings(),
		Cordons:     s.Cordons,
		Lifted:      s.Lifted,
		Cursors:     s.cursors,
		History:     s.history.runs,
		Progress:    s.progress(),
		Unknown:     s.unknownInCheckpoint,
	}
	return Record{
		Seq:        1,
		At:         s.Last.At,
		Kind:       KindCheckpoint,
		Pause:      s.pause,
		Unknown:    s.unknownInRecords,
		Checkpoint: checkpoint,
	}
}

// progress returns the state of the current plan for a checkpoint. Once the plan has ended, it leaves out
// the plan document and the outcomes of its tasks, which no later run needs.
func (s *State) progress() *progress {
	p := &progress{
		Begin:    s.Begin,
		Complete: s.planEnded,
		Holder:   s.history.holder,
		Since:    s.since,
		Spent:    s.Spent,
		Note:     s.Note,
		Cancels:  sortedMoves(s.Cancels),
		Finished: s.finished,
	}
	for _, setting := range s.SortedSettings() {
		if setting.Restored {
			p.Restored = append(p.Restored, setting.Key)
		}
	}
	if s.planEnded {
		if s.Begin != nil {
			p.Begin = &Begin{Outline: s.Begin.Outline, Unknown: s.Begin.Unknown}
		}
		return p
	}
	p.Pace = s.Pace
	p.Ended = slices.SortedFunc(maps.Keys(s.Ended), state.TopicPartition.Compare)
	for _, request := range slices.SortedFunc(maps.Keys(s.Outcomes), Request.compare) {
		p.Outcomes = append(p.Outcomes, requestOutcome{request, s.Outcomes[request]})
	}
	return p
}

// restore fills an empty state from a checkpoint.
func (s *State) restore(c *Checkpoint) {
	for _, move := range c.Moves {
		s.Moves[move.Key()] = move
	}
	s.addRetargets(c.Retargets)
	for _, p := range c.Placements {
		s.Placements[p.TopicPartition] = p
	}
	for _, move := range c.LogDirMoves {
		s.LogDirMoves[move.Request()] = move
	}
	for _, setting := range c.Settings {
		s.Settings[setting.Key] = setting
	}
	maps.Copy(s.Cordons, c.Cordons)
	s.Lifted = c.Lifted
	maps.Copy(s.cursors, c.Cursors)
	s.history.runs = slices.Clone(c.History)
	s.unknownInCheckpoint = c.Unknown
	if c.Progress != nil {
		s.restoreProgress(c.Progress)
	}
}

func (s *State) restoreProgress(p *progress) {
	s.Begin = p.Begin
	s.planEnded = p.Complete
	s.since = p.Since
	s.Spent = p.Spent
	s.Note = p.Note
	s.Pace = p.Pace
	s.finished = p.Finished
	s.history.holder = p.Holder
	hasUnfinishedPlan := p.Begin != nil && !p.Complete
	// While history.plan is set, the history adds new records to its last run. So there must be a run.
	if hasUnfinishedPlan && len(s.history.runs) > 0 {
		s.history.plan = p.Begin.Outline
	}
	for _, partition := range p.Ended {
		s.Ended[partition] = true
	}
	for _, move := range p.Cancels {
		s.Cancels[move.Key()] = move
	}
	for _, o := range p.Outcomes {
		s.Outcomes[o.Request] = o.Outcome
	}
	for _, key := range p.Restored {
		s.markRestored(key)
	}
}
