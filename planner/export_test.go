package planner

import (
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// Replay returns a snapshot after a step, with all moves ended.
func Replay(s *state.Snapshot, step plans.Step) *state.Snapshot {
	r := replayAfterMovesInFlight(s, newTopology(&config.Desired{}, s))
	r.apply(&step)
	return r.snapshot()
}
