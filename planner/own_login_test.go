package planner_test

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/state"
	"ballast/test/given"
)

func TestAnOperatorCannotRemoveAnAdminThatCanBeTheUserOfCI(t *testing.T) {
	const files = `
variable "user" {}
cluster "prod" {
  sasl {
    mechanism = "SCRAM-SHA-512"
    username  = var.user
    password  = env("KAFKA_PASSWORD")
  }
}
absent_principal "User:admin" {}
`
	s := &state.Snapshot{Brokers: []state.Broker{{ID: 1, Alive: true}}}
	s.Access = &state.Access{Authorizer: true, Reader: []string{"User:operator"}}
	for _, name := range []string{"User:admin", "User:operator"} {
		acl := state.ACL{Principal: name, Host: state.Wildcard, Resource: state.WholeCluster, Operation: state.OpAlter}
		s.Access.ACLs = append(s.Access.ACLs, acl)
	}
	diagnostics := func(vars ...string) string {
		o := config.Options{CallerSuppliesLogin: true, Vars: vars, Edited: map[string][]byte{"main.hcl": []byte(files)}}
		loaded := config.Load(t.TempDir(), o)
		require.Empty(t, loaded.Diagnostics)
		return fmt.Sprint(planner.Make(loaded.Desired, s, planner.Options{}).Diagnostics)
	}
	assert.Contains(t, diagnostics(), "lock ballast out")
	assert.NotContains(t, diagnostics("user=ci"), "lock ballast out")
}

func TestOnlyAGuessedUserCanLeaveWithConsent(t *testing.T) {
	const (
		consent                   = "allow_cluster_lockout = true"
		isKnown, isGuess, allowed = "error: known", "error: guess", "warning"
		anyUser, plainName        = `env("KAFKA_USER")`, `"old"`
	)
	var acls []state.ACL
	for _, name := range []string{"User:old", "User:new", "User:operator"} {
		for _, r := range []state.Resource{state.WholeCluster, {Kind: state.OnTopic, Name: "shop.orders"}} {
			acls = append(acls, state.ACL{Principal: name, Host: state.Wildcard, Resource: r, Operation: state.OpAlter})
		}
	}
	for name, c := range map[string]struct{ login, user, block, consent, want string }{
		"a review":                      {"reader", anyUser, "absent_principal", "", isGuess},
		"a review with consent":         {"reader", anyUser, "absent_principal", consent, allowed},
		"a review of fewer permissions": {"reader", anyUser, "principal", consent, allowed},
		"a review of a plain name":      {"reader", plainName, "principal", consent, isKnown},
		"the user's own job":            {"old", anyUser, "principal", consent, isKnown},
		"its successor's job":           {"new", anyUser, "absent_principal", "", ""},
		"an operator":                   {"operator", anyUser, "principal", "", isGuess},
		"an operator with consent":      {"operator", anyUser, "absent_principal", consent, allowed},
		"an operator, and a plain name": {"operator", plainName, "principal", consent, isKnown},
	} {
		t.Run(name, func(t *testing.T) {
			files := fmt.Sprintf(`
				cluster "prod" {
					tls {}
					sasl {
						mechanism = "SCRAM-SHA-512"
						username  = %s
						password  = env("KAFKA_PASSWORD")
					}
				}
				team "shop" { topics = ["shop.*"] }
				%s "User:old" { %s }
			`, c.user, c.block, c.consent)
			loaded := config.Load(t.TempDir(), config.Options{
				Offline: true, CallerSuppliesLogin: c.login == "operator", Edited: map[string][]byte{"main.hcl": []byte(files)},
			})
			require.False(t, diag.HasErrors(loaded.Diagnostics), "%v", loaded.Diagnostics)
			s := given.Cluster(1, 0, given.Topic("shop.orders", given.On(1)))
			s.Access = &state.Access{Authorizer: true, Reader: []string{"User:" + c.login}, ACLs: state.SortedACLs(acls)}
			verdict := ""
			for _, d := range planner.Make(loaded.Desired, s, planner.Options{}).Diagnostics {
				switch {
				case d.Code == "locks_out_ballast" && strings.Contains(d.Detail, "ballast's own principal"):
					verdict = isKnown
				case d.Code == "locks_out_ballast":
					verdict = isGuess
				case d.Code == "limits_ballast":
					verdict = cmp.Or(verdict, allowed)
				}
			}
			assert.Equal(t, c.want, verdict)
		})
	}
}
