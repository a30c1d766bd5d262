package merge

import (
	"testing"

	"ballast/apply/journal"
	"ballast/planner/plans"
)

func TestOnlyAChangeThatWasSeenUndoneBecomesAConflict(t *testing.T) {
	key := plans.TopicKey("a", plans.FieldConfig, "segment.ms")
	planned := []journal.OpenChange{{Key: key, Started: true}}
	for state, isPending := range map[plans.UnmetState]bool{plans.Conflict: false, plans.Unverified: true} {
		after := Reopen(journal.Cursor{}, planned, []plans.Unmet{{Key: key, State: state}})
		if len(after.Open) != 1 || after.Open[0].IsPending() != isPending {
			t.Errorf("%s: got %+v, want one open change, pending = %v", state, after.Open, isPending)
		}
	}
}
