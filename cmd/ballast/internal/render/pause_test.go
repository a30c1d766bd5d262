package render

import (
	"strings"
	"testing"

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
	if err := PauseResult(&out, r, "", layout.Options{}); err != nil {
		t.Fatal(err)
	}
	got := out.String()
	if !strings.Contains(got, "1 move slowed") || strings.Contains(got, "not slowed") || strings.Contains(got, "cancel") {
		t.Errorf("want one slowed move, and no advice to cancel it; got:\n%s", got)
	}
}
