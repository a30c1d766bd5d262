package merge

import (
	"testing"

	"github.com/stretchr/testify/assert"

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
		"an earlier drain waits": {
			before: open{config, drain}, after: open{drain}, run: apply.Result{Deferred: moveOfA}, want: true,
		},
		"an earlier drain fails": {
			before: open{config, drain}, after: open{drain}, run: apply.Result{Failed: moveOfA}, want: true,
		},
		"an earlier drain is undone": {before: open{config, drain}, after: open{drain}, run: undoneBy(drain), want: true},
		"a move by hand is stuck": {
			before: open{config}, run: apply.Result{InFlight: make([]state.OngoingReassignment, 1)}, want: true,
		},
		"its own change waits, too": {
			before: open{config, drain}, after: open{config, drain}, run: apply.Result{}, want: false,
		},
		"its own change is undone": {
			before: open{config, drain}, after: open{drain}, run: undoneBy(config), want: false,
		},
		"its own election is left": {
			before: open{factor, drain}, after: open{drain}, run: apply.Result{Left: moveOfA}, want: false,
		},
		"its own throttle is left": {
			before: open{factor, drain},
			after:  open{drain},
			run:    apply.Result{Throttles: make([]event.ThrottleChange, 1)},
			want:   false,
		},
		"harmful copies continue": {
			before: open{config, drain},
			after:  open{drain},
			run:    apply.Result{GaveUpCopies: true, InFlight: make([]state.OngoingReassignment, 1)},
			want:   false,
		},
		"it has no earlier work": {before: open{config}, run: apply.Result{}, want: false},
		"it has lost the journal": {
			before: open{config, drain}, after: open{drain}, run: apply.Result{JournalLost: true}, want: false,
		},
		"hourly, the drain waits": {
			before: open{drain}, after: open{drain}, run: apply.Result{OnlyPostponed: true}, isRetry: true, want: false,
		},
		"hourly, in a pause": {
			before: open{drain}, after: open{drain}, run: paused(event.PauseGate), isRetry: true, want: true,
		},
		"hourly, stopped by a pause": {
			before: open{drain}, after: open{drain}, run: apply.Result{StoppedBy: "pause"}, isRetry: true, want: true,
		},
		"hourly, not only in the pause": {
			before: open{drain}, after: open{drain}, run: paused(event.PauseGate, "min_isr"), isRetry: true, want: false,
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := Decision{Cursor: journal.Cursor{Open: test.before}, isRetry: test.isRetry}
			d.isNew = map[plans.Key]bool{test.before[0].Key: !test.isRetry}
			test.run.Exit = apply.ExitStopped
			assert.Equal(t, test.want, d.Passes(&test.run, journal.Cursor{Open: test.after}))
		})
	}
}
