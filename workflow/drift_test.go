package workflow

import (
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/journal"
	"ballast/planner/plans"
)

func TestAPendingChangeIsNoDrift(t *testing.T) {
	pending := []journal.OpenChange{{Key: plans.TopicKey("a", plans.FieldPartitions, ""), Started: true}}
	ws := workspaceOf(t, prodBlock+`topic "a" { partitions = 2 }`)
	useCluster(t, ws, snapshotOf("a"))
	if r, _ := Drift(t.Context(), ws.Options); !r.Drifted || len(r.Pending) > 0 {
		t.Fatalf("before the merge: got %+v", r)
	}
	must(t, ws.open(t.Context()))
	must(t, ws.Journal.Lock(t.Context(), Holder("apply")))
	must(t, ws.saveCursor(t.Context(), "prod", journal.Cursor{Cluster: "prod", Dir: ".", Open: pending}))
	if r, _ := Drift(t.Context(), ws.Options); r.Drifted || len(r.Pending) != 1 {
		t.Errorf("got %+v, want Drifted = false and len(Pending) = 1", r)
	}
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
		if got := hasInAnyTeam(plans.Only(c.target), c.change); got != c.want {
			t.Errorf("change of %s with target %s: got %v, want %v", c.change, c.target, got, c.want)
		}
	}
}

func TestDriftNamesTheTeamThatFailsAPolicyAboutThePlan(t *testing.T) {
	ws := workspaceOf(t, teamsWithPolicy+"topic \"t1\" { partitions = 9 }\ntopic \"u1\" { partitions = 2 }")
	useSnapshot(t, ws, snapshotOf("t1", "u1"))
	if r, compared := Drift(t.Context(), ws.Options); !compared || !slices.Equal(r.BrokenTeams, []string{"t"}) {
		t.Errorf("got %+v, want compared = true and BrokenTeams = %+v", r, []string{"t"})
	}
}

func TestDriftReadsTheACLsAlthoughNoneAreDeclared(t *testing.T) {
	ws := workspaceOf(t, prodBlock)
	box := useCluster(t, ws, snapshotOf())
	if Drift(t.Context(), ws.Options); len(box.Requests(kmsg.DescribeACLs.Int16())) == 0 {
		t.Error("the ACLs were not read")
	}
}
