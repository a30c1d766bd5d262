package session_test

import (
	"context"
	"testing"

	. "ballast/apply/internal/fixture"
	"ballast/apply/journal"
	"ballast/planner/plans"
)

func TestAViewFromBeforeAFinishedMoveIsRecognized(t *testing.T) {
	for _, after := range []string{"1,3", "1,2,3", "1"} {
		f := NewFixture(t, "1,2")
		move := journal.Write{Op: journal.Op(plans.Reassign), Moves: StepTo("1,2", after).Moves}
		_, err := f.Write(move, 1, func(context.Context) ([]error, error) { return []error{nil}, nil })
		f.Must(err)
		for _, view := range []struct {
			replicas string
			isStale  bool
		}{{"1,2", false}, {after, false}, {"1,2", true}, {after, false}} {
			f.SetPartitions(view.replicas)
			f.Must(f.Observe(0))
			Expect(t, "a move to "+after+", shown on "+view.replicas, f.ShowsStateBeforeMove(Orders0), view.isStale)
		}
	}
}
