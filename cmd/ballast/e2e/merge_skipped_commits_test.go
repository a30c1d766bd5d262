package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/planner/plans"
	"ballast/test/slow"
	"ballast/test/wait"
	"ballast/workflow"
)

// These tests have a cluster that is not at the checked-out commit, or that differs from it in other ways.

func TestWhatOnlySkippedCommitsDeclareIsReported(t *testing.T) {
	slow.Test(t, "runs many jobs")
	const absent, quota = `absent_principal "User:app" {}`, `quota "User:app" { producer_byte_rate = "1MB/s" }`
	for name, test := range map[string]struct {
		base, skipped, head string
		// byPerson is true if somebody applies the skipped commit.
		byPerson bool
		code     int
		// note follows "Skipped: ". It is "" if nothing must be reported.
		note string
	}{
		"an adopted grant": {
			skipped: appReadsA, code: exitPartWay, note: `principal "User:app": Read on topic "a"`,
		},
		"an absent principal":          {skipped: absent, code: exitPartWay, note: `principal "User:app": commit`},
		"an applied absent principal":  {skipped: absent, byPerson: true},
		"access that the diff revokes": {base: appReadsA, skipped: absent},
		"a deletion": {
			base: topicA, skipped: `absent_topic "a" {}`, code: exitPartWay, note: `topic "a": commit`,
		},
		"a reverted deletion": {
			base: topicA, skipped: `absent_topic "a" {}`, head: topicA, note: `topic "a": commit`,
		},
		"an applied quota": {skipped: quota, byPerson: true, code: exitPartWay, note: "quota"},
		"an applied config": {
			base:     topicA,
			skipped:  topicWith("a", segmentOf("1h")),
			head:     topicA,
			byPerson: true,
			code:     exitPartWay,
			note:     `topic "a": segment.ms`,
		},
		"a reverted config":    {base: topicA, skipped: topicWith("a", segmentOf("1h")), head: topicA},
		"a topic":              {skipped: topicC},
		"a drain":              {skipped: drain1, note: "broker 1: drain"},
		"a commit with errors": {skipped: "topic {"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, test.base, readACL("User:app", "a"))
			b.commit(test.skipped)
			if test.byPerson {
				b.ballast(exitDone, "Done", "apply", "-auto-approve")
			}
			b.commit(test.head)
			// The two commits can also be one pull request, which CI checks out as a merge commit.
			head := b.git("rev-parse", "HEAD")
			b.git("reset", "--quiet", "--hard", b.git("commit-tree", "-m", "merge", "-p", "HEAD~2", "-p", head, "HEAD^{tree}"))
			review := b.ballast(exitDone, "", "plan", "-base", "HEAD~1")
			assert.Equal(t, test.code != exitDone, strings.Contains(review, "Squash"), "after a rebase merge: %s", review)
			b.git("reset", "--quiet", "--hard", head)
			out := b.job(test.code, "")
			if test.note == "" {
				assert.NotContains(t, out, "Skipped: ")
			} else {
				assert.Contains(t, out, "Skipped: "+test.note)
				assert.Contains(t, out, "No changes")
			}
			b.job(exitDone, "Nothing to do")
		})
	}
}

func TestSkippedCommitsAreFoundBehindAFastForwardedMerge(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, "", readACL("User:app", "a"))
	fork := b.git("rev-parse", "HEAD")
	b.merge(exitDone, "", topicA)
	b.commit(topicA + `absent_principal "User:app" {}`)
	main := b.commit(topicA)

	b.git("checkout", "--quiet", "--detach", fork)
	b.commit(`absent_topic "b" {}`)
	b.commit("")
	b.git("merge", "--quiet", "--no-edit", main)
	out := b.job(exitPartWay, `Skipped: principal "User:app": commit`)
	assert.NotContains(t, out, `topic "b"`, "the job reports a draft of the older branch")
}

func TestASkippedRevocationCanBeRepeatedAsAdvised(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA, readACL("User:app", "a"))
	b.setByHand("a", segment, "60000")
	b.commit(topicWith("a", segmentOf("1h")) + appReadsA)
	b.moveTo("clusters/prod")
	out := b.merge(exitPartWay, "Declare it again", topicA)
	assert.NotContains(t, out, segment, "the job blames a change by hand on a skipped commit")
	b.merge(exitDone, "Nothing to do", topicA+appReadsA)
	b.merge(exitDone, "Revoked", topicA)
}

func TestAPendingRemovalThatIsTidiedAwayIsReported(t *testing.T) {
	b := newBranch(t, "", readACL("User:app", "a"))
	b.commit(`absent_principal "User:app" {}`)
	b.stopJobAt(1, os.Kill, true)
	b.merge(exitDone, `Skipped: principal "User:app": its removal was still pending`, "")
}

func TestDriftCountsAMergeWithoutAJobAsPending(t *testing.T) {
	b := newBranch(t, topicA+appReadsA, readACL("User:app", "a"))
	b.commit(topicWith("a", segmentOf("1h")))
	out := b.ballast(exitDone, "No drift, 2 pending changes", "drift")
	assert.NotContains(t, out, "Undeclared principals", "drift advises importing a grant whose revocation is pending")
	b.takeSnapshot()
	b.ballast(exitDone, "No drift, 2 pending changes", "drift", "-snapshot", b.snapshotFile())
	b.setByHand("a", segment, "60000")
	b.ballast(exitChanges, "1 difference, 1 blocked change, 1 pending change", "drift")
	b.makeShallow()
	b.ballast(exitChanges, "Cannot compare the checkout", "drift")
}

// makeShallow cuts off the history before HEAD.
func (b *branch) makeShallow() {
	require.NoError(b,
		os.WriteFile(filepath.Join(b.root, ".git", "shallow"), []byte(b.git("rev-parse", "HEAD")+"\n"), 0o644))
}

func TestAnOldCheckoutIsNotAppliedWithoutConfirmation(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, appReadsA+`broker "1" { leaders = false }`, readACL("User:app", "a"))
	applied := b.commit("")[:12]
	b.job(exitDone, "Revoked")
	b.git("checkout", "--quiet", "HEAD~1")
	b.ballast(exitError, "Error: This checkout lacks commit "+applied, "apply", "-auto-approve")
	b.ballast(exitError, "Warning: This checkout lacks commit "+applied, "apply") // Nobody confirms.
	b.ballast(exitError, applied, "apply", "-auto-approve", "-target", "broker.1,principal.*")
	b.ballast(exitDone, applied, "apply", "-auto-approve", "-target", "broker.1")
	require.Empty(t, b.box.Snapshot().ACLs())
	b.makeShallow()
	b.ballast(exitDone, "may lack commit "+applied, "apply", "-auto-approve")
}

func TestACheckoutThatGitCannotReadIsNotAppliedWithoutConfirmation(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, appReadsA+`broker "1" { leaders = false }`, readACL("User:app", "a"))
	b.merge(exitDone, "Revoked", "")
	b.git("checkout", "--quiet", "HEAD~1")
	require.NoError(t, os.WriteFile(filepath.Join(b.root, ".git", "config"), []byte("[broken"), 0o644))
	b.ballast(exitError, "Error: Cannot check whether", "apply", "-auto-approve")
	b.ballast(exitError, "Warning: Cannot check whether", "apply") // Nobody confirms.
	b.ballast(exitDone, "rev-parse", "apply", "-auto-approve", "-target", "broker.1")
	b.ballast(exitChanges, "rev-parse", "drift", "-full")
	require.Empty(t, b.box.Snapshot().ACLs())
	require.NoError(t, os.RemoveAll(filepath.Join(b.root, ".git")))
	b.ballast(exitDone, "Granted", "apply", "-auto-approve")
}

func TestAMergeDuringTheConfirmationStopsAPlainApply(t *testing.T) {
	b := newBranch(t, appReadsA)
	_, err := workflow.Apply(t.Context(), workflow.Options{Dir: b.dir}, workflow.ApplyRequest{Confirm: func(string) error {
		b.merge(exitDone, "", "")
		b.git("checkout", "--quiet", "HEAD~1")
		return nil
	}})
	require.ErrorContains(t, err, "lacks commit")
	assert.Regexp(t, `run the command again\.$`, err.Error(), "want advice that does not mention -auto-approve")
	require.Empty(t, b.box.Snapshot().ACLs())
}

func TestAGrantByHandAcrossTeamsIsDriftButIsNotPlanned(t *testing.T) {
	b := newBranch(t, "", readACL("User:app", "b"), readACL("User:other", "b"))
	b.write(folderOne, appReadsA)
	b.merge(exitDone, "Granted", twoTeams)
	b.ballast(exitChanges, `principal "User:app" (team two): Read on topic "b" is allowed, but not declared`, "drift")
	b.ballast(exitChanges, "1 difference", "drift")
	b.ballast(exitDone, "No drift", "drift", "-target", "team.one")
	b.ballast(exitDone, "No changes", "plan", "-detailed-exitcode")
}

func TestAPostponedChangeFailsItsOwnJobAndTheHourlyOne(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA+topicB)
	require.NoError(t, b.box.StopBroker(2))
	const stricter = "min_insync_replicas = 2"
	b.merge(exitPartWay, "Postponed", topicWith("a", stricter)+topicB)
	b.merge(exitDone, "1 topic created", topicWith("a", stricter)+topicB+topicC)
	b.ballast(exitDone, "1 pending change", "drift")
	b.job(exitPartWay, "Postponed")
	b.merge(exitPartWay, "Postponed", topicWith("a", stricter)+topicWith("b", stricter)+topicC)
	require.NoError(t, b.box.RestartBroker(2))
	wait.Until(b, "broker 2 is in sync", func() bool { return len(b.box.Snapshot().Topic("a").Partitions[0].ISR) == 2 })
	b.job(exitDone, "2 configs changed")
}

func TestAMergedDrainIsNotDoneWhileAnotherToolEmptiesItsBroker(t *testing.T) {
	slow.Test(t, "runs many jobs")
	for name, declared := range map[string]string{"declared": topicA, "undeclared": ""} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, declared)
			b.box.StallMove("a", 0)
			require.NoError(t, b.box.ForeignReassignment("a", 0, 3, 2))
			b.commit(declared + drain1)
			b.job(exitPartWay, "a-0", "-max-duration", "1s")
			require.Equal(t, map[plans.Key]bool{plans.BrokerKey(1, plans.FieldDrain, ""): true}, b.pendingInJournal())
		})
	}
}

func TestNoDefaultKeepsTheJournalFromBeingWritten(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, "")
	b.write("cluster.hcl", strings.Replace(b.read("cluster.hcl"), `"local"`, `"kafka"`, 1))
	withLimit := func(size string) string {
		return fmt.Sprintf(`broker_defaults { config = { "message.max.bytes" = %q } }`, size)
	}
	b.propose(exitError, "from writing its journal", withLimit("4095B"))
	b.job(exitPartWay, "from writing its journal", "-since", "HEAD~1")
	b.merge(exitDone, "1 broker default changed", withLimit("4KiB"))
	b.merge(exitDone, "1 broker default changed", withLimit("1MB"))
}

func TestOldFailuresOfAPolicyStopOnlyRelatedChanges(t *testing.T) {
	slow.Test(t, "runs many jobs")
	wide := func(lines ...string) string {
		return blockWith(`policy "wide"`,
			append(lines, "condition = topic.partitions >= 3", `error_message = "Too few partitions."`)...)
	}
	const failure = "Too few partitions"
	b := newBranch(t, topicA)
	b.propose(exitDone, failure, topicA+wide(`severity = "warning"`))
	b.propose(exitError, failure, topicA+wide())
	b.propose(exitDone, "changes policy", topicA+wide(`topics = ["a", "b"]`))
	b.propose(exitDone, failure, topicWith("a", segmentOf("1h"))+wide())
	b.job(exitDone, "1 config changed")
	b.setByHand("a", segment, "60000")
	out := b.ballast(exitChanges, "Drift: 1 difference", "drift")
	assert.Contains(t, out, `Policy "wide" fails for topic "a"`, "drift does not name the policy")
	b.ballast(exitDone, "1 config changed", "apply", "-auto-approve")
	b.propose(exitError, failure, topicWith("a", "partitions = 2")+wide())
	b.propose(exitDone, "already violates", topicB+wide())
	b.commit(topicA)
	b.propose(exitDone, "partitions  1 -> 3", topicWith("a", "partitions = 3")+wide())
}

func TestANewLabelHidesNoMerge(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, appReadsA, readACL("User:app", "a"))
	b.relabel("lab", "prod")
	applied := b.commit("")[:12]
	b.ballast(exitDone, "1 pending change", "drift")
	b.job(exitDone, "Revoked")
	b.git("checkout", "--quiet", "HEAD~1")
	b.ballast(exitError, "lacks commit "+applied, "apply", "-auto-approve")
	require.Empty(t, b.box.Snapshot().ACLs())
}

func TestASavedPlanOfAnOldCheckoutIsNotAppliedUnnoticed(t *testing.T) {
	b := newBranch(t, appReadsA, readACL("User:app", "a"))
	applied := b.commit("")[:12]
	b.job(exitDone, "Revoked")
	b.git("checkout", "--quiet", "HEAD~1")
	file := filepath.Join(t.TempDir(), "plan.json")
	b.ballast(exitDone, "", "plan", "-out", file)
	code, _, out := ballast("apply", "-auto-approve", "-config", b.dir, file)
	assert.Equal(t, exitError, code)
	assert.Contains(t, out, "lacks commit "+applied)
	require.Empty(t, b.box.Snapshot().ACLs())
}

func TestAWideGrantByHandIsDriftOfTheTeamsThatItReaches(t *testing.T) {
	b := newBranch(t, "", readACL("User:app", "*"))
	b.write(folderTwo, topicB)
	b.write(folderOne, appReadsA)
	b.merge(exitDone, "Granted", twoTeams)
	out := b.ballast(exitChanges, "To keep it, declare this in the top folder", "drift")
	assert.NotContains(t, out, "absent_principal", "drift advises retiring a principal that a team declares")
	b.ballast(exitChanges, "1 difference", "drift", "-target", "team.two")
	b.ballast(exitDone, "No drift", "drift", "-target", "team.one")
}

func TestAReviewSaysWhichWayAccessChanges(t *testing.T) {
	slow.Test(t, "runs many jobs")
	rule := func(kind, operation string) string {
		return fmt.Sprintf(`
			principal "User:app" {
				reads = ["a"]
				%s {
					resources = ["topic:a"]
					operations = [%q]
				}
			}
		`, kind, operation)
	}
	for name, c := range map[string]struct{ before, says string }{
		"a removed DENY":               {rule("deny", "Write"), "is removed, which widens access"},
		"a permission that is implied": {rule("allow", "Describe"), "no changes"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, "")
			b.merge(exitDone, "", c.before)
			out := b.propose(exitDone, c.says, appReadsA, "-format", "markdown")
			assert.NotContains(t, out, "revoke", "the review says that access is revoked")
		})
	}
}

func TestOneEditOfManyTopicsIsOneLineOfAReview(t *testing.T) {
	slow.Test(t, "runs many jobs")
	topics := func(value string) (hcl string) {
		for i := range 8 {
			hcl += topicWith(fmt.Sprint("t", i), "partitions = 1", "replication_factor = 2", segmentOf(value))
		}
		return hcl
	}
	b := newBranch(t, "")
	b.merge(exitDone, "8 topics", topics("1h"))
	b.propose(exitDone, "8 topics\n        segment.ms  1 hour -> 2 hours\n        t0 … t7 (8)", topics("2h"))
}
