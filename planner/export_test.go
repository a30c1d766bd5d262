package planner

import (
	"ballast/config"
	"ballast/planner/internal/replay"
	"ballast/planner/internal/topology"
	"ballast/plans"
	"ballast/state"
)

// Replay returns a snapshot after a step, with all moves ended.
func Replay(s *state.Snapshot, step plans.Step) *state.Snapshot {
	r := replay.New(s, topology.New(&config.Desired{}, s))
	r.Apply(&step)
	return r.Snapshot()
}
