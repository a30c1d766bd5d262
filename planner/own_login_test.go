package planner_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/planner"
	"ballast/state"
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
		o := config.Options{HasOwnLogin: true, Vars: vars, Edited: map[string][]byte{"main.hcl": []byte(files)}}
		loaded := config.Load(t.TempDir(), o)
		require.Empty(t, loaded.Diagnostics)
		return fmt.Sprint(planner.Make(loaded.Desired, s, planner.Options{}).Diagnostics)
	}
	assert.Contains(t, diagnostics(), "ballast's own")
	assert.NotContains(t, diagnostics("user=ci"), "ballast's own")
}
