package planner

import (
	"slices"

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

// MakeHolding is Make with one more guard, which holds some keys. No other test may plan at the same time.
func MakeHolding(d *config.Desired, s *state.Snapshot, o Options, keys ...plans.Key) *plans.Plan {
	defer func(usual []guard) { guards = usual }(guards)
	guards = append(slices.Clip(guards), func(*clusterModel, *plans.Plan, *state.Snapshot) []plans.Hold {
		h := plans.Hold{Until: plans.UntilLater, IsAlone: true}
		h.Why.Code, h.Why.Summary = "may_stay_pending", "The test holds a change"
		for _, key := range keys {
			h.Add(key, "the test holds it")
		}
		return []plans.Hold{h}
	})
	return Make(d, s, o)
}
