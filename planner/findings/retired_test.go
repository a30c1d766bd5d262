package findings_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
)

// withQuotas gives a snapshot quotas, by the name of their entity.
func withQuotas(s *state.Snapshot, quotas map[string]map[string]string) *state.Snapshot {
	s.Values = map[string]*state.ValueSet{state.Quotas.Block: {Entities: quotas}}
	return s
}

func TestWhatAnAbsentPrincipalKeeps(t *testing.T) {
	read, ofAnother := acl("User:a", state.OpRead, "fares"), acl("User:b", state.OpRead, "fares")
	limited := func(principal string) *state.Snapshot {
		return withQuotas(clusterWithACLs(), map[string]map[string]string{principal: {"producer_byte_rate": "1"}})
	}
	unknown := clusterWithACLs(acl("User:a", "Teleport", "fares"))
	for name, test := range map[string]struct {
		before, after *state.Snapshot
		code, detail  string
	}{
		"its access goes": {
			before: clusterWithACLs(read), after: clusterWithACLs(), code: "password_stays", detail: "use kafka-configs.\n",
		},
		"its quota goes": {
			before: limited("User:a"), after: clusterWithACLs(), code: "password_stays", detail: "use kafka-configs.\n",
		},
		"its DENY rule stays": {
			before: clusterWithACLs(read, deny(read)),
			after:  clusterWithACLs(deny(read)),
			code:   "password_stays",
			detail: "Its DENY rules stay, too: DENY Read",
		},
		"a rule is unknown":      {before: unknown, after: unknown, code: "principal_keeps_access", detail: "kafka-acls"},
		"it is already gone":     {before: clusterWithACLs(), after: clusterWithACLs(), detail: ""},
		"it gets a DENY rule":    {before: clusterWithACLs(), after: clusterWithACLs(deny(read)), detail: ""},
		"another loses access":   {before: clusterWithACLs(ofAnother), after: clusterWithACLs(), detail: ""},
		"another loses its rate": {before: limited("User:b"), after: clusterWithACLs(), detail: ""},
		"it keeps an unknown rule as well": {
			before: clusterWithACLs(append(slices.Clone(unknown.ACLs()), read)...),
			after:  unknown,
			code:   "principal_keeps_access; password_stays",
			detail: "kafka-acls",
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := &config.Desired{AbsentPrincipals: []config.AbsentPrincipal{{Name: "User:a", Source: line(5)}}}
			found := findingsOfPlan(d, test.before, test.after)
			assert.Equal(t, test.code, each(found, code))
			if got := textOfPlan(d, test.before, test.after); test.detail == "" {
				assert.Empty(t, got)
			} else {
				assert.Contains(t, got, test.detail)
			}
			for _, f := range found {
				expectLocation(t, f, diag.Ineffective, "principal.User:a", line(5))
			}
		})
	}
}

func TestLeavingOneTeamDoesNotRetireAPrincipal(t *testing.T) {
	type acls = []state.ACL
	carts := acl("User:a", state.OpWrite, "shop.carts")
	orders := acl("User:a", state.OpWrite, "shop.orders")
	fares := acl("User:a", state.OpWrite, "fares")
	d := &config.Desired{
		Teams: []config.Team{{Name: "shop", Topics: []string{"shop.*"}}},
		Principals: []config.Principal{
			{Name: "User:0", Folder: "shop", Source: line(1)}, {Name: "User:a", Source: line(2)},
			{Name: "User:a", Folder: "shop", Source: line(3)},
		},
	}
	for name, test := range map[string]struct {
		stay, revoked, granted acls
		warns                  bool
	}{
		"it keeps other access":     {stay: acls{fares}, revoked: acls{carts}, warns: true},
		"it also gets a DENY rule":  {stay: acls{fares}, revoked: acls{carts}, granted: acls{deny(orders)}, warns: true},
		"it stays in the team":      {stay: acls{fares, orders}, revoked: acls{carts}},
		"it gets new access":        {revoked: acls{carts}, granted: acls{fares}},
		"it gets access and a DENY": {revoked: acls{carts}, granted: acls{fares, deny(orders)}},
		"it keeps nothing":          {revoked: acls{carts}},
		"it keeps only a DENY rule": {stay: acls{deny(fares)}, revoked: acls{carts}},
		"it loses only a DENY rule": {stay: acls{carts}, revoked: acls{deny(fares)}},
		"another keeps access":      {stay: acls{acl("User:b", state.OpWrite, "fares")}, revoked: acls{carts}},
	} {
		t.Run(name, func(t *testing.T) {
			found := findingsOfPlan(d, clusterWithACLs(slices.Concat(test.stay, test.revoked)...),
				clusterWithACLs(slices.Concat(test.stay, test.granted)...))
			if !test.warns {
				assert.Empty(t, withCode("principal_keeps_access", found))
				return
			}
			f := only(t, "principal_keeps_access", found)
			expectLocation(t, f, diag.Ineffective, "team.shop.principal.User:a", line(3))
			assert.Equal(t, `Principal "User:a" keeps Write on topic "fares"`, f.Summary)
			assert.Empty(t, f.Remedies, "the top folder still declares the user")
		})
	}
}

func TestAnAbsentPrincipalIsNotAdvisedToBeDeclaredAbsent(t *testing.T) {
	d := &config.Desired{
		Teams:            []config.Team{{Name: "shop", Topics: []string{"shop.*"}}},
		AbsentPrincipals: []config.AbsentPrincipal{{Name: "User:a"}},
	}
	unknown := acl("User:a", "Teleport", "fares")
	found := findingsOfPlan(d, clusterWithACLs(unknown, acl("User:a", state.OpWrite, "shop.carts")),
		clusterWithACLs(unknown))
	assert.Contains(t, only(t, "principal_keeps_access", found).Detail, "kafka-acls")
}

func TestWhatOneAbsentPrincipalKeepsHidesNothingOfAnother(t *testing.T) {
	old, added := acl("User:a", "Teleport", "fares"), acl("User:b", "Teleport", "fares")
	d := &config.Desired{AbsentPrincipals: []config.AbsentPrincipal{{Name: "User:a"}, {Name: "User:b"}}}
	found := findingsOutsideThePlan(d, clusterWithACLs(old), clusterWithACLs(old, added))
	assert.Equal(t, plans.Address("principal.User:b"), only(t, "principal_keeps_access", found).Address)
}
