package merge

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/planner/plans"
)

func TestOnlyAChangeThatWasSeenUndoneBecomesAConflict(t *testing.T) {
	key := plans.TopicKey("a", plans.FieldConfig, "segment.ms")
	planned := []journal.OpenChange{{Key: key, Started: true}}
	for state, isPending := range map[plans.UnmetState]bool{plans.Conflict: false, plans.Unverified: true} {
		t.Run(string(state), func(t *testing.T) {
			after := Reopen(journal.Cursor{}, planned, []plans.Unmet{{Key: key, State: state}})
			require.Len(t, after.Open, 1)
			assert.Equal(t, isPending, after.Open[0].IsPending(), "%+v", after.Open)
		})
	}
}
