package journal

import (
	"maps"
	"slices"

	"ballast/plans"
	"ballast/state"
)

// LogDirItem names a move between log dirs.
func LogDirItem(m *plans.LogDirMove) Item {
	return Item{Address: m.Cause, N: int32(m.Broker), Partition: m.TopicPartition.String()}
}

// addLogDirs adds what a record says about moves between log dirs, and about cordons.
func (m *State) addLogDirs(r Record) {
	var started []plans.LogDirMove
	switch {
	case r.Begin != nil:
		started = r.Begin.LogDirMoves
		maps.Copy(m.Cordons, r.Begin.Cordons)
	case r.Write != nil:
		started = r.Write.LogDirMoves
	case r.Answer != nil && m.Last.Write != nil:
		for i, move := range m.Last.Write.LogDirMoves {
			if r.Answer.of(i) == Refused {
				delete(m.LogDirMoves, move.Request())
			}
		}
	}
	for _, move := range started {
		m.LogDirMoves[move.Request()] = move
	}
	for _, move := range r.LogDirMoves {
		delete(m.LogDirMoves, move.Request())
		if r.Kind == KindLost {
			delete(m.Outcomes, Request{Op(plans.MoveLogDir), LogDirItem(&move)}) // -resume tries again
		}
	}
	maps.Copy(m.Cordons, r.Cordons)
}

// HasLogDirMove reports whether ballast has sent a request to move a replica to another log
// dir, and that move is not known to have ended.
func (m *State) HasLogDirMove(request state.AlterLogDir) bool {
	_, ok := m.LogDirMoves[request]
	return ok
}

// SortedLogDirMoves lists those moves by broker and partition.
func (m *State) SortedLogDirMoves() []plans.LogDirMove {
	return slices.SortedFunc(maps.Values(m.LogDirMoves), plans.CompareLogDirMoves)
}
