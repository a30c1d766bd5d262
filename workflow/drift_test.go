package workflow

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/journal"
	"ballast/planner/plans"
)

func TestAPendingChangeIsNoDrift(t *testing.T) {
	pending := []journal.OpenChange{{Key: plans.TopicKey("a", plans.FieldPartitions, ""), Started: true}}
	ws := workspaceOf(t, prodBlock+`topic "a" { partitions = 2 }`)
	useCluster(t, ws, snapshotOf("a"))
	r, _ := Drift(t.Context(), ws.Options)
	require.True(t, r.Drifted, "before the merge")
	require.Empty(t, r.Pending, "before the merge")
	require.NoError(t, ws.open(t.Context()))
	require.NoError(t, ws.Journal.Lock(t.Context(), Holder("apply")))
	require.NoError(t, ws.saveCursor(t.Context(), "prod", journal.Cursor{Cluster: "prod", Dir: ".", Open: pending}))
	r, _ = Drift(t.Context(), ws.Options)
	assert.False(t, r.Drifted)
	assert.Len(t, r.Pending, 1)
}

func TestATargetSelectsOnlyItsOwnOpenChanges(t *testing.T) {
	for _, c := range []struct {
		target, change plans.Address
		want           bool
	}{
		{"topic.orders", "topic.orders", true},
		{"topic.dlq.topic.orders", "topic.orders", false},
		{"team.t.principal.User:app", "principal.User:app", true},
		{"team.t.principal.User:app", "principal.User:other", false},
		{"team.t.principal.User:app.topic.orders", "topic.orders", false},
	} {
		t.Run(fmt.Sprintf("change of %s with target %s", c.change, c.target), func(t *testing.T) {
			assert.Equal(t, c.want, hasInAnyTeam(plans.Only(c.target), c.change))
		})
	}
}

func TestDriftNamesTheTeamThatFailsAPolicyAboutThePlan(t *testing.T) {
	ws := workspaceOf(t, teamsWithPolicy+`
		topic "t1" { partitions = 9 }
		topic "u1" { partitions = 2 }`)
	useSnapshot(t, ws, snapshotOf("t1", "u1"))
	r, compared := Drift(t.Context(), ws.Options)
	assert.True(t, compared)
	assert.Equal(t, []string{"t"}, r.BrokenTeams)
}

func TestDriftReadsTheACLsAlthoughNoneAreDeclared(t *testing.T) {
	ws := workspaceOf(t, prodBlock)
	box := useCluster(t, ws, snapshotOf())
	Drift(t.Context(), ws.Options)
	assert.NotEmpty(t, box.Requests(kmsg.DescribeACLs.Int16()), "the ACLs were not read")
}
