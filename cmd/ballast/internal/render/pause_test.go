package render

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/state"
)

func TestASlowedRepairIsListedOnceAndIsNoReasonToCancel(t *testing.T) {
	repair := []state.TopicPartition{{Topic: "orders"}}
	r := apply.PauseResult{Pause: &journal.Pause{}}
	r.Slowed, r.Repairs = repair, repair
	var out strings.Builder
	require.NoError(t, PauseResult(&out, r, "", layout.Options{}))
	got := out.String()
	assert.Contains(t, got, "1 move slowed")
	assert.NotContains(t, got, "not slowed")
	assert.NotContains(t, got, "cancel")
}
