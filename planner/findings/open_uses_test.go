package findings_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

func TestOpenUsesAreThoseThatAFirstACLCanStop(t *testing.T) {
	writes, reads := findings.Use{Topic: "fares"}, findings.Use{Topic: "fares", Group: "g"}
	unknownGroup, unknownTopic := findings.Use{Topic: "fares", Group: "*"}, findings.Use{Topic: "*", Group: "g"}
	type uses = []findings.Use
	for name, test := range map[string]struct {
		edit func(*state.Snapshot, *plans.Plan)
		want uses
	}{
		"an open cluster":  {func(*state.Snapshot, *plans.Plan) {}, uses{writes, reads}},
		"a closed cluster": {func(s *state.Snapshot, _ *plans.Plan) { s.Access.Openness = "" }, nil},
		"a broker that cannot be asked": {
			func(s *state.Snapshot, _ *plans.Plan) { s.Access.Openness = state.OpennessUnread }, uses{writes, reads},
		},
		"an internal topic": {func(s *state.Snapshot, _ *plans.Plan) { s.Topics[0].Internal = true }, uses{reads}},
		"dead letters": {func(s *state.Snapshot, _ *plans.Plan) {
			s.Topics[0] = given.WithOverrides(s.Topics[0], state.TakesDeadLettersConfig, "true")
		}, uses{reads}},
		"the journal": {func(_ *state.Snapshot, p *plans.Plan) { p.Journal.Topic = "fares" }, nil},
		"a topic that is deleted": {func(_ *state.Snapshot, p *plans.Plan) {
			p.Changes = []plans.Change{{Topic: "fares", Action: plans.Delete}}
		}, nil},
		"a closed topic with a reader": {func(s *state.Snapshot, _ *plans.Plan) {
			s.Access.ACLs = []state.ACL{acl("User:a", state.OpRead, "fares")}
		}, uses{reads}},
		"a closed topic without a reader": {func(s *state.Snapshot, _ *plans.Plan) {
			s.Access.ACLs = []state.ACL{acl("User:a", state.OpDescribe, "fares")}
		}, nil},
		"a snapshot without traffic and groups": {func(s *state.Snapshot, _ *plans.Plan) {
			p := &s.Topics[0].Partitions[0]
			p.Offsets, p.WriteRate, p.Size = nil, state.Rate{}, state.KnownSize(1e6)
		}, uses{writes, unknownGroup, unknownTopic}},
	} {
		t.Run(name, func(t *testing.T) {
			s := clusterWithACLs()
			s.Access.Openness, s.Access.Groups = state.OpennessSet, []string{"g"}
			consumed(s.Topics[0], offsets{"g": 1}).Partitions[0].WriteRate = state.KnownRate(5)
			p := &plans.Plan{Access: []plans.AccessChange{{Grants: []state.ACL{acl("User:ci", state.OpDescribe, "*")}}}}
			test.edit(s, p)
			open := findings.OpenUses(&config.Desired{}, s, p)
			assert.Equal(t, test.want, lists.Map(open, func(u findings.OpenUse) findings.Use { return u.Use }))
		})
	}
}

func TestAGrantMustCoverTheHostsOfRunningMembers(t *testing.T) {
	use := findings.OpenUse{Use: findings.Use{Topic: "fares", Group: "g"}, Hosts: []string{"192.0.2.1", "192.0.2.9"}}
	for host, denied := range map[string][]string{
		"*":            nil,
		"192.0.2.0/24": nil,
		"192.0.2.1":    {"192.0.2.9"},
		"198.51.100.1": {"192.0.2.1", "192.0.2.9"},
	} {
		t.Run(host, func(t *testing.T) {
			onGroup := acl("User:a", state.OpRead, "g")
			onGroup.Kind = state.OnGroup
			acls := state.NewAuthorizer([]state.ACL{onGroup, from(host, acl("User:a", state.OpRead, "fares"))})
			assert.Equal(t, denied, use.DeniedHosts(acls))
			assert.Equal(t, denied == nil, len(use.Grantees(acls)) > 0)
			assert.NotEmpty(t, findings.OpenUse{Use: use.Use}.Grantees(acls), "any grant counts if no host is known")
		})
	}
}
