package workflow

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
)

// teamsWithPolicy declares the teams t, u and v, and a policy that no topic grows to 9 partitions. The error of
// that policy has no address.
const teamsWithPolicy = `
team "t" { topics = ["t*"] }
team "u" { topics = ["u*"] }
team "v" { topics = ["v*"] }
policy "small" {
  condition     = length([for e in plan.edits : e if e.after == "9"]) == 0
  error_message = "Too many."
}
`

func TestWhichTeamsAPlanLeavesOut(t *testing.T) {
	for name, test := range map[string]struct {
		// partitions has the declared counts of the topics a, t1, u1 and v1.
		partitions [4]int
		want       []plans.Address
	}{
		"nobody has errors":               {[4]int{1, 2, 2, 2}, nil},
		"a block has an error":            {[4]int{1, -1, 2, 1}, []plans.Address{"team.t"}},
		"a team fails the policy":         {[4]int{1, 2, 9, 1}, []plans.Address{"team.u"}},
		"two teams fail it":               {[4]int{1, 9, 2, 9}, []plans.Address{"team.t", "team.v"}},
		"one has an error, one fails it":  {[4]int{1, -1, 9, 2}, []plans.Address{"team.t", "team.u"}},
		"a topic without a team fails it": {[4]int{9, 2, 2, 1}, nil},
		"such a topic has an error":       {[4]int{-1, 2, 2, 1}, nil},
		"the other teams have no changes": {[4]int{1, 9, 1, 1}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			topics, hcl := []string{"a", "t1", "u1", "v1"}, teamsWithPolicy
			for i, topic := range topics {
				hcl += fmt.Sprintf("topic %q { partitions = %d }\n", topic, test.partitions[i])
			}
			ws := workspaceOf(t, hcl)
			useSnapshot(t, ws, snapshotOf(topics...))
			p := Plan(t.Context(), ws.Options).Plan
			assert.Equal(t, test.want, p.LeftOut())
			assert.NotEqual(t, name == "nobody has errors", p.Errored)
		})
	}
}

func TestNoTeamIsLeftOutIfAnObjectionOutlastsIt(t *testing.T) {
	ws := workspaceOf(t, teamsWithPolicy+`topic "u1" { partitions = 2 }`)
	useSnapshot(t, ws, snapshotOf("u1"))
	p, seen := planTargets(t.Context(), ws, extraReads{})
	got := leaveOutTeams(t.Context(), seen, p, func(*plans.Plan) []diag.Diagnostic {
		return []diag.Diagnostic{{Severity: diag.SeverityError, Address: "team.t"}}
	})
	assert.Same(t, p.Plan, got.Plan)
}

func TestARevocationWaitsForTheOverlappingChangesOfATeamThatIsLeftOut(t *testing.T) {
	rule := func(kind, operation, topic string) string {
		return fmt.Sprintf(`
			%s {
				resources = ["topic:%s"]
				operations = [%q]
			}
		`, kind, topic, operation)
	}
	principal := func(rules string) string {
		return `
			principal "User:app" {
				` + rules + `}
		`
	}
	for name, test := range map[string]struct {
		live, declared string
		waits          bool
	}{
		"a DENY limits an ALLOW that the team revokes": {rule("deny", "Write", "*") + rule("allow", "Write", "t1"), "", true},
		"it is about another operation": {
			rule("deny", "Delete", "*") + rule("allow", "Write", "t1"), "", false,
		},
		"the team's grant replaces an ALLOW": {rule("allow", "Write", "*"), rule("allow", "Write", "t1"), true},
		"it is for another topic":            {rule("allow", "Write", "a"), rule("allow", "Write", "t1"), false},
	} {
		t.Run(name, func(t *testing.T) {
			ws := workspaceOf(t, teamsWithPolicy+principal(test.declared)+`topic "t1" { partitions = -1 }`)
			snap := snapshotOf("t1")
			snap.Access = &state.Access{
				Authorizer: true, ACLs: state.SortedACLs(declaredBy(t, principal(test.live)).Principals[0].ACLs),
			}
			useSnapshot(t, ws, snap)
			p := Plan(t.Context(), ws.Options).Plan
			waits := slices.ContainsFunc(p.Diagnostics, func(d diag.Diagnostic) bool { return d.Code == "revocation_waits" })
			assert.Equal(t, test.waits, waits)
			assert.Equal(t, test.waits, len(p.LeftOut()) == 0)
		})
	}
}
