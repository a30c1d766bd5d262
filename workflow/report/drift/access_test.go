package drift

import (
	"testing"

	"ballast/config"
	"ballast/state"
)

func TestAnACLExposesATeamOnlyIfTeamsCanOwnItsKindOfResource(t *testing.T) {
	d := &config.Desired{Teams: []config.Team{{Name: "pay", Topics: []string{"pay*"}}}}
	for kind, want := range map[state.ResourceKind]bool{
		state.OnTopic:           true,
		state.OnGroup:           true,
		state.OnTransactionalID: true,
		state.OnCluster:         false,
		state.OnDelegationToken: false,
		state.OnUser:            false,
	} {
		acl := state.ACL{Principal: "User:shop", Resource: state.Resource{Kind: kind, Name: state.Wildcard}}
		teams := teamsExposedBy(d, acl, []string{"shop"})
		if isExposed := len(teams) > 0; isExposed != want {
			t.Errorf("an ACL on every %s exposes the teams %q, want team pay among them: %t", kind, teams, want)
		}
	}
}
