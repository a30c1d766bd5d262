package merge

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/planner/plans"
	"ballast/state"
)

// resultsAfter returns the results of a job that has done nothing, and has left the given cursor.
func resultsAfter(c journal.Cursor) *Results {
	return JobState{Decision: &Decision{}, After: &c}.Results()
}

func TestTheEndOfOneCommitDoesNotHideTheConflictOfAnotherInItsPullRequest(t *testing.T) {
	results := resultsAfter(journal.Cursor{
		Merges: []journal.Merge{{Commit: "a"}, {Commit: "b"}},
		Open:   []journal.OpenChange{{Merge: "a", Cause: journal.CauseConflict}},
	})
	assert.Len(t, results.Of("a", "b").Open.With(Conflict), 1)
	assert.True(t, results.Of("b").IsFinal())
}

func TestAPullRequestDoesNotReplaceItself(t *testing.T) {
	results := resultsAfter(journal.Cursor{Merges: []journal.Merge{{Commit: "a", ReplacedBy: "b"}, {Commit: "b"}}})
	assert.Empty(t, results.Of("a", "b").ReplacedBy)
	assert.Equal(t, "b", results.Of("a").ReplacedBy)
}

func TestACancelledRebalanceIsNotReportedAsApplied(t *testing.T) {
	c, _ := Cancelled(journal.Cursor{
		Merges: []journal.Merge{{Commit: "a"}},
		Open:   []journal.OpenChange{{Key: plans.BalanceKey, Merge: "a", Copying: true}},
	})
	assert.True(t, resultsAfter(c).Of("a").IsUnfinished())
}

func TestJobsWithoutCommentsKeepOnlyOpenPromisedAndRecentResults(t *testing.T) {
	kept := []journal.Merge{{Commit: "open", Job: "open"}, {Commit: "promised", Job: "promised", IsPromised: true}}
	c := journal.Cursor{Merges: kept, Open: []journal.OpenChange{{Merge: "open"}}}
	for i := range 2 * maxUnpromised {
		changing := journal.Merge{Job: strconv.Itoa(i), Changed: []plans.Address{segmentKey.Address}}
		c.Merges = append(c.Merges, changing, journal.Merge{})
	}
	c = Undelivered(c, nil)
	require.Len(t, c.Merges, len(kept)+maxUnpromised)
	assert.Equal(t, kept, c.Merges[:len(kept)])
}

func TestTheResultOfAChangeDuringItsRun(t *testing.T) {
	demotion := plans.BrokerKey(1, plans.FieldLeaders, "")
	plan := &plans.Plan{Changes: []plans.Change{{Topic: "a", Action: plans.Update, Assignments: []plans.Assignment{{
		Before: []state.BrokerID{1, 2}, After: []state.BrokerID{2, 1}, Causes: []plans.Address{demotion.Address},
	}}}}}
	decision := &Decision{Plan: plan, Cursor: journal.Cursor{
		Merges: []journal.Merge{{Commit: "c"}},
		Open:   []journal.OpenChange{{Key: demotion, Merge: "c", Started: true}},
	}}
	unfinished := map[plans.Address][]plans.Kind{"topic.a": {plans.ElectLeaders}}
	task := []apply.Left{{Topic: "a", Partitions: []int32{0}, Why: "Kafka has refused it"}}
	for name, test := range map[string]struct {
		run           apply.Result
		running, open int
	}{
		"verified":        {},
		"sent":            {run: apply.Result{Unfinished: unfinished}, running: 1},
		"refused":         {run: apply.Result{Unfinished: unfinished, Failed: task}, open: 1},
		"postponed":       {run: apply.Result{Unfinished: unfinished, Deferred: task}, open: 1},
		"refused in part": {run: apply.Result{Unfinished: unfinished, Failed: task, Left: task}, running: 1},
	} {
		t.Run(name, func(t *testing.T) {
			test.run.Plan = plan
			result := JobState{Decision: decision, Run: test.run}.Results().Of("c")
			assert.Len(t, result.Running, test.running)
			assert.Len(t, result.Open, test.open)
			assert.Equal(t, result.IsFinal(), len(result.Done) > 0)
		})
	}
}
