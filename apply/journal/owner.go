package journal

import (
	"slices"

	"ballast/apply/temporary"
	"ballast/planner/plans"
	"ballast/state"
)

// This file decides whose move or setting something is. It is ballast's if the journal has it. If not, it is another
// tool's, or its owner is unknown: see State.HasAllRuns. Ballast leaves both alone, so only the messages differ.

// MoveOwner returns who has started a partition's move to the given target.
func (s *State) MoveOwner(tp state.TopicPartition, target []state.BrokerID) plans.Owner {
	return s.Owner(s.OwnsMove(tp, target))
}

// LogDirMoveOwner returns who has started a move between log dirs.
func (s *State) LogDirMoveOwner(request state.AlterLogDir) plans.Owner {
	return s.Owner(s.HasLogDirMove(request))
}

// SettingOwner returns who has set a throttle or a min ISR, given all effective configs of its broker or topic.
func (s *State) SettingOwner(key temporary.Key, configs map[string]state.ConfigValue) plans.Owner {
	return s.Owner(s.Settings[key].IsOurs(key.Override(configs)))
}

// Owner returns the owner of something that the journal has, or lacks.
func (s *State) Owner(isRecorded bool) plans.Owner {
	switch {
	case isRecorded:
		return plans.Ballast
	case s.HasAllRuns:
		return plans.AnotherTool
	}
	return plans.UnknownOwner
}

// OwnsMove reports whether a partition's move to the given target is one that ballast has started. It is false if
// another tool has since redirected the partition to other replicas. The order of the replicas does not matter, since
// a demotion changes the order during the move.
func (s *State) OwnsMove(tp state.TopicPartition, target []state.BrokerID) bool {
	latest, isRecorded := s.Moves[tp]
	if !isRecorded {
		return false
	}
	hasTarget := func(m plans.Move) bool { return state.SameSet(m.After, target) }
	if hasTarget(latest) || s.isTargetBeforeUnansweredRetarget(tp, target) {
		return true
	}
	// The caller may have read the cluster while a move was running that has finished since. See Journal.ReadAsOf.
	return slices.ContainsFunc(s.finishedMoves[tp], hasTarget)
}

// HasLogDirMove reports whether ballast has sent a request to move a replica to another log
// dir, and that move is not known to have ended.
func (s *State) HasLogDirMove(request state.AlterLogDir) bool {
	_, ok := s.LogDirMoves[request]
	return ok
}
