package journal

import (
	"maps"
	"slices"

	"ballast/planner/plans"
	"ballast/state"
)

// addLogDirs updates LogDirMoves and Cordons with a record. A move between log dirs is added before its
// request is sent, and removed when Kafka refuses it or when it is over.
func (s *State) addLogDirs(r Record) {
	switch {
	case r.Write != nil:
		for _, move := range r.Write.LogDirMoves {
			s.LogDirMoves[move.Request()] = move
		}
	case r.Answer != nil && s.Last.Write != nil: // An answer directly follows the record of its write.
		for i, move := range s.Last.Write.LogDirMoves {
			if r.Answer.of(i) == Refused {
				delete(s.LogDirMoves, move.Request())
			}
		}
	}
	endedOrLost := r.LogDirMoves // Only the records of ended and lost moves have this field.
	for _, move := range endedOrLost {
		delete(s.LogDirMoves, move.Request())
		if r.Kind == KindLost {
			// Forget the request, so that -resume sends it again.
			delete(s.Outcomes, Request{Op: Op(plans.MoveLogDir), Item: LogDirItem(&move)})
		}
	}
	maps.Copy(s.Cordons, r.Cordons)
}

// HasLogDirMove reports whether ballast has sent a request to move a replica to another log
// dir, and that move is not known to have ended.
func (s *State) HasLogDirMove(request state.AlterLogDir) bool {
	_, ok := s.LogDirMoves[request]
	return ok
}

// SortedLogDirMoves returns LogDirMoves, sorted by broker and partition.
func (s *State) SortedLogDirMoves() []plans.LogDirMove {
	return slices.SortedFunc(maps.Values(s.LogDirMoves), plans.CompareLogDirMoves)
}
