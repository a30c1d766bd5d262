package journal

import (
	"slices"
	"testing"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

func TestAPrincipalsNameAddsNoTargetToTheCommandForAStalePlan(t *testing.T) {
	const name = "User:x topic.orders:retention.ms"
	grant := plans.AccessChange{Grantee: config.Grantee{Principal: name}, Grants: []state.ACL{{Principal: name}}}
	got := commandForStalePlan(&plans.Plan{Access: []plans.AccessChange{grant}}).Targets()
	if want := []string{"principal.User:x?topic.orders:retention.ms"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
