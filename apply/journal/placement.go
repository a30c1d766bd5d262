package journal

import (
	"maps"
	"slices"
	"time"

	"ballast/planner/plans"
	"ballast/state"
)

// A reassignment names all replicas of a partition. If it is based on the metadata of a broker that is behind, it
// undoes the last move. So State.Placements remembers where ballast has put each partition. A placement is kept for
// as long as a broker can be behind (state.LagTimeout), even if the move, the run or the plan ends sooner.

// Placement is the set of replicas that ballast has last given to a partition.
type Placement struct {
	state.TopicPartition
	Replicas []state.BrokerID `json:"replicas"`
	// At is when the move was requested, cancelled, or seen to finish.
	At time.Time `json:"at"`
	// Unanswered is true if the request for the move has got no answer, so it may never have reached Kafka.
	Unanswered bool `json:"unanswered,omitempty"`
}

// IsRecent reports whether a lagging broker can still show the replicas from before this placement. It uses the
// absolute time difference, because At can come from a machine whose clock is ahead.
func (p Placement) IsRecent(now time.Time) bool { return now.Sub(p.At).Abs() < state.LagTimeout }

// addPlacements updates Placements with the next record, and drops the placements that are no longer recent.
// s.Last must still be the record before r.
func (s *State) addPlacements(r Record) {
	switch {
	case r.Kind == KindWrite && r.Write.Op == opReassign:
		s.placeRequested(r.Write.Moves, r.At)
	case r.Kind == KindAnswer && s.Last.Write != nil:
		s.answerPlacements(s.Last.Write, r)
	case r.showsMovesOnTarget():
		for _, move := range r.Moves {
			s.place(move, move.After, r.At)
		}
	}
	maps.DeleteFunc(s.Placements, func(_ state.TopicPartition, p Placement) bool { return !p.IsRecent(r.At) })
}

// showsMovesOnTarget reports whether the record says that the partitions in r.Moves have reached their targets.
func (r Record) showsMovesOnTarget() bool { return r.Kind == KindEnded || r.Arrived }

// placeRequested sets the placements for a reassignment that is about to be sent. Kafka can still refuse a move, so
// the overwritten placements are saved in s.placementsBeforeWrite until the answer is recorded.
func (s *State) placeRequested(moves []plans.Move, at time.Time) {
	s.placementsBeforeWrite = map[state.TopicPartition]Placement{}
	for _, move := range moves {
		tp := move.Key()
		if previous, ok := s.Placements[tp]; ok {
			s.placementsBeforeWrite[tp] = previous
		}
		s.Placements[tp] = Placement{TopicPartition: tp, Replicas: move.After, At: at, Unanswered: true}
	}
}

// answerPlacements confirms the placements of accepted moves, and takes back those of refused and cancelled moves.
// If Kafka has not answered for a move, its placement stays as it is.
func (s *State) answerPlacements(w *Write, r Record) {
	for i, move := range w.Moves {
		switch outcome := r.Answer.outcomeOf(i); {
		case w.Op == opReassign && outcome == Accepted:
			s.place(move, move.After, r.At)
		case w.Op == opReassign && outcome == Refused:
			s.restorePlacement(move.Key())
		case w.Op == OpCancel && outcome == Accepted:
			s.place(move, move.Before, r.At)
		}
	}
	s.placementsBeforeWrite = nil
}

// restorePlacement gives a partition the placement that it had before the last request, if it had one.
func (s *State) restorePlacement(tp state.TopicPartition) {
	if previous, ok := s.placementsBeforeWrite[tp]; ok {
		s.Placements[tp] = previous
	} else {
		delete(s.Placements, tp)
	}
}

func (s *State) place(move plans.Move, replicas []state.BrokerID, at time.Time) {
	s.Placements[move.Key()] = Placement{TopicPartition: move.Key(), Replicas: replicas, At: at}
}

func (s *State) sortedPlacements() []Placement {
	return slices.SortedFunc(maps.Values(s.Placements), func(a, b Placement) int { return a.Compare(b.TopicPartition) })
}
