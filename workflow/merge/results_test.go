package merge

import (
	"testing"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

// reportedBy ends a job, and returns the commits whose results it reports.
func reportedBy(j EndedJob, c *journal.Cursor) []string {
	j.Run = &apply.Result{}
	var results []Result
	results, *c = j.Results(*c)
	return append([]string{}, lists.Map(results, func(r Result) string { return r.Commit })...)
}

func TestTheFinalResultOfAnInterruptedJobIsRepeatedOnce(t *testing.T) {
	c := journal.Cursor{Merges: []journal.Merge{{Commit: "a"}}}
	expectEqual(t, "its own job", reportedBy(EndedJob{IsInterrupted: true}, &c), []string{"a"})
	expectEqual(t, "another interrupted job", reportedBy(EndedJob{IsInterrupted: true}, &c), []string{})
	expectEqual(t, "a job that ends", reportedBy(EndedJob{}, &c), []string{"a"})
	expectEqual(t, "the next one", reportedBy(EndedJob{}, &c), []string{})
}

func TestAConflictThatAnInterruptedJobHasReportedIsRepeatedOnce(t *testing.T) {
	c := journal.Cursor{
		Merges: []journal.Merge{{Commit: "a"}},
		Open:   []journal.OpenChange{{Merge: "a", Cause: journal.CauseConflict}},
	}
	expectEqual(t, "its own job", reportedBy(EndedJob{IsInterrupted: true}, &c), []string{"a"})
	expectEqual(t, "another interrupted job", reportedBy(EndedJob{IsInterrupted: true}, &c), []string{})
	expectEqual(t, "a job that ends", reportedBy(EndedJob{}, &c), []string{"a"})
	expectEqual(t, "a later interrupted job", reportedBy(EndedJob{IsInterrupted: true}, &c), []string{})
	expectEqual(t, "the next job that ends", reportedBy(EndedJob{}, &c), []string{})
}

func TestTheEndOfOneCommitDoesNotHideTheConflictOfAnotherInItsPullRequest(t *testing.T) {
	c := journal.Cursor{
		Merges: []journal.Merge{{Commit: "a", Job: "b"}, {Commit: "b", Job: "b"}, {Commit: "c", Job: "c"}},
		Open:   []journal.OpenChange{{Merge: "a"}, {Merge: "b", Cause: journal.CauseConflict}, {Merge: "c"}},
	}
	reportedBy(EndedJob{}, &c)
	c.Open = c.Open[1:]
	expectEqual(t, "the results", reportedBy(EndedJob{}, &c), []string{"b", "a"})
}

func TestACancelledRebalanceIsNotReportedAsApplied(t *testing.T) {
	c, _ := Cancelled(journal.Cursor{
		Merges: []journal.Merge{{Commit: "a"}},
		Open:   []journal.OpenChange{{Key: plans.BalanceKey, Merge: "a", Copying: true}},
	})
	expectEqual(t, "unfinished", resultsOf(c)[0].IsUnfinished(), true)
}

func TestJobsWithoutAReportKeepOnlyTheLatestResults(t *testing.T) {
	c := journal.Cursor{Merges: []journal.Merge{{Commit: "open"}}, Open: []journal.OpenChange{{Merge: "open"}}}
	for range 2 * maxUnreported {
		c.Merges = append(c.Merges, journal.Merge{Changed: []plans.Address{segmentKey.Address}}, journal.Merge{})
	}
	c = WithoutReport(c)
	expectEqual(t, "the number", len(c.Merges), 1+maxUnreported)
	expectEqual(t, "the first", c.Merges[0].Commit, "open")
}
