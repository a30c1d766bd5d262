package merge

import (
	"testing"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/planner/plans"
	"ballast/state"
)

func TestWhichUnfinishedRunsPass(t *testing.T) {
	drain := journal.OpenChange{Key: plans.BrokerKey(6, plans.FieldDrain, ""), Started: true, Copying: true}
	factor := journal.OpenChange{Key: factorKey, Started: true, Copying: true}
	config := journal.OpenChange{Key: segmentKey, Started: true}
	type open = []journal.OpenChange
	moveOfA := []apply.Left{{Address: factorKey.Address, Topic: "a", Partitions: []int32{0}}}
	paused := func(gates ...string) (r apply.Result) {
		r.OnlyPostponed, r.Pause = true, &journal.Pause{}
		for _, gate := range gates {
			r.Blockers = append(r.Blockers, event.Blocker{Gate: gate})
		}
		return r
	}
	undoneBy := func(cause journal.OpenChange) apply.Result {
		return apply.Result{Finished: true, Remainder: []plans.Unmet{{Key: cause.Key, State: plans.Conflict}}}
	}
	for name, test := range map[string]struct {
		// The first change before the run is the job's own, unless the job has no new commit.
		before, after open
		run           apply.Result
		isRetry, want bool
	}{
		"an earlier drain waits":        {open{config, drain}, open{drain}, apply.Result{Deferred: moveOfA}, false, true},
		"an earlier drain fails":        {open{config, drain}, open{drain}, apply.Result{Failed: moveOfA}, false, true},
		"an earlier drain is undone":    {open{config, drain}, open{drain}, undoneBy(drain), false, true},
		"a move by hand is stuck":       {open{config}, nil, apply.Result{InFlight: make([]state.OngoingReassignment, 1)}, false, true},
		"its own change waits, too":     {open{config, drain}, open{config, drain}, apply.Result{}, false, false},
		"its own change is undone":      {open{config, drain}, open{drain}, undoneBy(config), false, false},
		"its own election is left":      {open{factor, drain}, open{drain}, apply.Result{Left: moveOfA}, false, false},
		"its own throttle is left":      {open{factor, drain}, open{drain}, apply.Result{Throttles: make([]event.ThrottleChange, 1)}, false, false},
		"harmful copies continue":       {open{config, drain}, open{drain}, apply.Result{GaveUpCopies: true, InFlight: make([]state.OngoingReassignment, 1)}, false, false},
		"it has no earlier work":        {open{config}, nil, apply.Result{}, false, false},
		"it has lost the journal":       {open{config, drain}, open{drain}, apply.Result{JournalLost: true}, false, false},
		"hourly, the drain waits":       {open{drain}, open{drain}, apply.Result{OnlyPostponed: true}, true, false},
		"hourly, in a pause":            {open{drain}, open{drain}, paused(event.PauseGate), true, true},
		"hourly, stopped by a pause":    {open{drain}, open{drain}, apply.Result{StoppedBy: "pause"}, true, true},
		"hourly, not only in the pause": {open{drain}, open{drain}, paused(event.PauseGate, "min_isr"), true, false},
	} {
		d := Decision{Cursor: journal.Cursor{Open: test.before}, isRetry: test.isRetry}
		d.isNew = map[plans.Key]bool{test.before[0].Key: !test.isRetry}
		test.run.Exit = apply.ExitStopped
		expectEqual(t, name, d.Passes(&test.run, journal.Cursor{Open: test.after}), test.want)
	}
}
