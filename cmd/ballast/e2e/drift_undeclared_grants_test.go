package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

const sharesACLs = `ignore_warning "acl_undeclared" {}`

func TestWhichGrantsOfUndeclaredPrincipalsAreDifferences(t *testing.T) {
	allowed := func(op state.Operation) state.ACL {
		acl := readACL("User:eve", "pay.events")
		acl.Operation = op
		return acl
	}
	byPrefix := readACL("User:eve", "pa")
	byPrefix.Prefixed = true
	twoUndeclared := func(s *state.Snapshot) {
		s.Topics = append(s.Topics, given.Topic("x", given.On(1, 2, 3)), given.Topic("y", given.On(1, 2, 3)))
	}
	for name, c := range map[string]struct {
		edit func(*state.Snapshot)
		hcl  string
		// teams are those for which the change is drift.
		teams string
	}{
		"reading":             {edit: addingACLs(allowed(state.OpRead)), teams: "pay"},
		"altering configs":    {edit: addingACLs(allowed(state.OpAlterConfigs)), teams: "pay"},
		"describing":          {edit: addingACLs(allowed(state.OpDescribe), allowed(state.OpDescribeConfigs))},
		"a prefix":            {edit: addingACLs(byPrefix), teams: "pay"},
		"a shorter name":      {edit: addingACLs(readACL("User:eve", "pay.event"))},
		"all topics":          {edit: addingACLs(readACL("User:eve", "*")), teams: "pay shop"},
		"half are undeclared": {edit: together(twoUndeclared, addingACLs(readACL("User:eve", "*")))},
		"a broker":            {edit: addingACLs(readACL("User:eve", "*"), onCluster("User:eve", state.OpClusterAction))},
		"ballast's own login": {edit: addingACLs(readACL("User:ANONYMOUS", "*"))},
		"another tool's user": {edit: addingACLs(readACL("User:eve", "*")), hcl: sharesACLs},
		"one shared topic": {
			addingACLs(readACL("User:eve", "*")), `ignore_warning "acl_undeclared" { topics = "pay.*" }`, "shop",
		},
		"everybody":                     {together(twoUndeclared, addingACLs(readACL(state.AnyUser, "*"))), sharesACLs, "pay shop"},
		"everybody as an administrator": {addingACLs(onCluster(state.AnyUser, state.OpAlter)), sharesACLs, "pay shop"},
	} {
		t.Run(name, func(t *testing.T) {
			b := importTeams(t, c.edit)
			b.write("main.hcl", c.hcl)
			codeIf := map[bool]int{false: exitDone, true: exitChanges}
			b.ballast(codeIf[c.teams != ""], `principal "User:`, "drift")
			for _, team := range []string{"pay", "shop"} {
				b.ballast(codeIf[strings.Contains(c.teams, team)], "", "drift", "-target", "team."+team)
			}
		})
	}
}

func TestATopicThatNoBlockGrantsHasNoUndeclaredPrincipals(t *testing.T) {
	b := importTeams(t, addingACLs(readACL("User:eve", "pay.events")))
	require.NoError(t, os.Remove(filepath.Join(b.dir, "teams/pay/principals.hcl")))
	b.ballast(exitDone, "User:eve", "drift")
}

func TestManyUndeclaredPrincipalsAreFoldedAndHideNothing(t *testing.T) {
	b := importTeams(t, func(s *state.Snapshot) {
		for i := range 300 {
			s.Access.ACLs = append(s.Access.ACLs, readACL(fmt.Sprint("User:app", 100+i), "pay.events"))
		}
		s.Access.ACLs = append(s.Access.ACLs, readACL(state.AnyUser, "shop.events"))
		limitProducers(s, "User:pay")
	})
	report := b.ballast(exitChanges, "275 more items", "drift")
	assert.Contains(t, report, `principal "User:*"`)
	assert.Contains(t, report, state.ProducerRate)
	assert.Less(t, strings.Index(report, sharesACLs), strings.Index(report, "User:app100"))
	b.ballast(exitChanges, "User:app399", "drift", "-full")
}

func TestAnImportSkipsWhatIsLeftToAnotherTool(t *testing.T) {
	b := importTeams(t, func(s *state.Snapshot) {
		s.Access.ACLs = append(s.Access.ACLs, readACL("User:eve", "pay.events"), readACL("User:pay", "pay.new"))
		s.Topics = append(s.Topics, given.Topic("pay.new", given.On(1, 2, 3)))
		limitProducers(s, "User:pay")
	})
	b.ballast(exitDone, "The import leaves 2 differences", "import", "-update")
	assert.Contains(t, b.read("teams/pay/principals.hcl"), "pay.new")

	b.write("main.hcl", sharesACLs+"\nignore_warning \"quota_undeclared\" {}\n")
	out := b.ballast(exitDone, `Not imported: principal "User:eve"`, "import")
	assert.Contains(t, out, `Not imported: quota "User:pay"`)
	assert.NotContains(t, b.read("teams/pay/principals.hcl"), "User:eve")
	assert.NoFileExists(t, filepath.Join(b.dir, "quotas.hcl"))
	b.ballast(exitDone, "Principals that another tool manages", "drift", "-include", "undeclared")
}

func TestTheAdviceAcceptsSomethingOnlyOnItsCluster(t *testing.T) {
	b := importTeams(t, together(
		addingACLs(readACL("User:eve", "pay.events")), override(brokerRetention, anHour, 2),
		func(s *state.Snapshot) { limitProducers(s, "User:pay") },
	))
	b.write("other.hcl", `cluster "prod" { cluster_id = "other" }`)
	report := unwrapped(b.ballast(exitChanges, "", "drift", "-cluster", "lab"))
	for _, code := range []string{"acl_undeclared", "quota_undeclared", "default_hidden"} {
		assert.Contains(t, report, fmt.Sprintf(`ignore_warning %q { clusters = ["lab"] }`, code))
	}
}

func TestEverybodysGrantIsUndoneWithoutItsPowerOverTheCluster(t *testing.T) {
	b := importTeams(t, addingACLs(readACL(state.AnyUser, "*"), onCluster(state.AnyUser, state.OpAll)))
	assert.NotContains(t, b.ballast(exitChanges, "--remove --topic '*'", "drift"), "ballast apply")
}

func TestAPendingRevocationIsNoDriftOfATeam(t *testing.T) {
	b := importTeams(t, addingACLs(readACL("User:mirror", "*")))
	b.commit(`principal "User:mirror" { reads = ["*"] }`)
	b.job(exitDone, "", "-since", "HEAD")
	b.commit("")
	b.ballast(exitDone, "1 pending change", "drift", "-target", "team.pay")
}

func TestAnotherTeamsErrorsHideNoUndeclaredPrincipal(t *testing.T) {
	b := importTeams(t, func(s *state.Snapshot) {
		s.Access.ACLs = append(s.Access.ACLs, readACL("User:eve", "*"))
		s.Topics = append(s.Topics, given.Topic("x", given.On(1, 2, 3)))
	})
	b.write("teams/pay/broken.hcl", "topic {")
	b.ballast(exitChanges, "User:eve", "drift", "-target", "team.shop")
}

func TestTheResultOfAnEmptyBlockSaysThatTheGrantStays(t *testing.T) {
	b := newBranch(t, topicA+`principal "User:app" { reads = ["a"] }`, readACL("User:app", "a"), readACL("User:bob", "a"))
	b.reportingJob(exitDone)
	assert.Equal(t, 1, strings.Count(b.ballast(exitChanges, `operations = ["Read"]`, "drift"), "only a first step"))
	b.write("bob.hcl", `principal "User:bob" {}`)
	merge := b.commit(topicA + `principal "User:app" { reads = ["a"] }`)
	b.expectResults(b.reportingJob(exitDone), results{merge: `can leave drift.*grant of principal .*User:bob.* stays`})
	b.expectResults(b.reportingJob(exitDone), results{})
}

func TestDriftSeesATopicThatATenantHasMadeByHand(t *testing.T) {
	t.Parallel()
	owner := func(name string) state.ACL {
		acl := allowed("User:"+name, state.OpAll, state.OnTopic, name+".")
		acl.Prefixed = true
		return acl
	}
	snap := given.WithACLs(sandbox.Empty(3, 1), owner("app"), owner("tenant"))
	for _, name := range []string{"app.cache", "tenant.byhand", "tenant.calls", "tenant.sum-store-changelog"} {
		snap.Topics = append(snap.Topics, given.Topic(name, given.On(1, 2, 3)))
	}
	b := startBranch(t, snap)
	b.commit(topicWith("tenant.calls"))
	out := b.ballast(exitChanges, "tenant.byhand", "drift", "-include", "undeclared")
	assert.NotContains(t, out, "app.cache")
	assert.NotContains(t, out, "changelog")
}
