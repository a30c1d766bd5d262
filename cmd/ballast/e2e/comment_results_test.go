package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// In these tests, each merge gets its own verdict and result, whichever job does its work.

// results maps commits to the comments on their pull requests.
type results map[string]string

// reportingJob runs a job with -comment, and returns the comments that it has added or changed. Each commit has a pull
// request of its own.
func (b *branch) reportingJob(code int, flags ...string) results {
	b.Helper()
	h, changed := b.hosted("github"), results{}
	for commit := range strings.FieldsSeq(b.git("rev-list", "HEAD")) {
		if h.requestOf[commit] == 0 {
			h.merged(commit)
		}
	}
	for commit, number := range h.requestOf {
		changed[commit] = h.comment(number)
	}
	h.commentingJob(code, flags...)
	for commit, before := range changed {
		if changed[commit] = h.comment(h.requestOf[commit]); changed[commit] == before {
			delete(changed, commit)
		}
	}
	return changed
}

// expectResults checks that exactly the given commits have a result, and that each matches its regular expression.
func (b *branch) expectResults(got, want results) {
	b.Helper()
	for commit, pattern := range want {
		require.Regexp(b, "(?s)"+pattern, got[commit], "the result of %s", commit)
	}
	require.Len(b, got, len(want))
}

const drainOf2 = "broker \"2\" { drain = true }\n"

// newBranchWithPausedDrain returns a branch whose last merge drains broker 2. That copy is in progress, and paused.
func newBranchWithPausedDrain(t *testing.T) (b *branch, drain string) {
	b = newBranch(t, topicA+topicB)
	b.box.StallMove("a", 0)
	drain = b.commit(topicA + topicB + drainOf2)
	b.applyUntil(aMoves, "-changed")(os.Interrupt)
	b.ballast(exitDone, "", "pause")
	b.expectResults(b.reportingJob(exitDone), results{drain: "still pending.*broker 2"})
	return b, drain
}

func TestAWaitingDrainFailsNoOtherMergeAndGetsItsResultInTheEnd(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b, drain := newBranchWithPausedDrain(t)
	other := b.commit(topicA + topicB + drainOf2 + topicC)
	b.expectResults(b.reportingJob(exitDone), results{
		other: `: applied\n.*Created.*An earlier merge is still open[^\n]*broker 2`,
	})
	b.expectResults(b.reportingJob(exitDone), nil)
	b.ballast(exitDone, "", "unpause")
	b.box.ResumeMove("a", 0)
	b.job(exitDone, "") // Somebody runs it by hand. The next job must still post the result.
	b.expectResults(b.reportingJob(exitDone), results{drain: `: applied\n.*broker 2`})
	b.expectResults(b.reportingJob(exitDone), nil)
}

func TestACancelledDrainGetsThatResult(t *testing.T) {
	slow.Test(t, "runs many commands")
	b, drain := newBranchWithPausedDrain(t)
	b.ballast(exitDone, "", "cancel", "-auto-approve")
	b.expectResults(b.reportingJob(exitDone), results{drain: `: cancelled\n.*broker 2`})
	b.expectResults(b.reportingJob(exitDone), nil)
}

func TestTheReviewOfARevertedDrainShowsACancelAndNoCopy(t *testing.T) {
	b, _ := newBranchWithPausedDrain(t)
	b.commit(topicA + topicB)
	out := b.ballast(exitDone, "cancels 1 move", "plan", "-base", "HEAD~1", "-format", "markdown")
	assert.NotContains(t, out, "copies 1 replica", "the review shows a copy")
}

func TestDriftInAnOldCheckoutAdvisesNothingThatUndoesAMerge(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b, _ := newBranchWithPausedDrain(t)
	b.merge(exitDone, "", topicWith("a", segmentOf("1h"))+topicB)
	b.git("checkout", "HEAD~1")
	out := b.ballast(exitChanges, "This checkout lacks the last applied commit", "drift")
	assert.NotContains(t, out, "ballast apply", "drift offers to undo a merge")
}

func TestABrokenHeadDoesNotHideTheLastAppliedCommitOfAnotherLabel(t *testing.T) {
	b := newBranch(t, topicA)
	b.relabel("lab", "renamed")
	b.merge(exitDone, "", topicWith("a", segmentOf("1h")))
	b.git("checkout", "HEAD~1")
	b.git("checkout", "--orphan", "unborn")
	b.apply(exitError, "Cannot check whether this checkout has commit")
}

func TestAConflictBehindTheBaseAdvisesAnUpdate(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA)
	b.merge(exitDone, "", topicWith("a", segmentOf("2h")))
	main := b.git("rev-parse", "HEAD")
	b.git("checkout", "HEAD~1")
	b.commit(topicWith("a", segmentOf("3h")))
	out := b.ballast(exitError, "Update the branch first", "plan", "-base", main)
	assert.NotContains(t, out, "First merge", "the review asks for a pull request that the base already has")
}

func TestAConflictSaysWhetherItsOverwriteHasConsent(t *testing.T) {
	slow.Test(t, "runs many jobs")
	for consent, says := range map[string]string{
		"": "needs allow_data_loss", "allow_data_loss = true": "already allows that",
	} {
		retention := func(days string) string { return topicWith("a", consent, `config = { "retention.ms" = "`+days+`" }`) }
		t.Run(says, func(t *testing.T) {
			b := newBranch(t, retention("30d"))
			b.setByHand("a", "retention.ms", "-1")
			b.merge(exitPartWay, says, retention("5d"))
		})
	}
}

func TestAJobThatFinishesAPersonsDrainLeavesNoUnfinishedApply(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA+topicB)
	b.box.StallMove("a", 0)
	b.commit(topicA + topicB + drainOf2)
	b.applyUntil(aMoves, "-auto-approve", "-target", "broker.2")(os.Interrupt)
	b.box.ResumeMove("a", 0)
	out := b.job(exitDone, "Broker 2 is empty") + b.ballast(exitDone, "", "status")
	assert.NotContains(t, out, "To continue", "the drain is still shown as unfinished")
}

func TestARevertedDrainGetsThatResult(t *testing.T) {
	slow.Test(t, "runs many commands")
	b, drain := newBranchWithPausedDrain(t)
	b.ballast(exitDone, "", "unpause")
	revert := b.commit(topicA + topicB)
	b.expectResults(b.reportingJob(exitDone), results{
		drain: ": reverted or replaced.*" + revert[:12], revert: ": applied",
	})
}

func TestMergesThatShareAJobGetTheirOwnResults(t *testing.T) {
	b := newBranch(t, topicA+topicB)
	b.setByHand("a", segment, "60000")
	fine := b.commit(topicA + topicB + topicC)
	conflicting := b.commit(topicWith("a", segmentOf("1h")) + topicB + topicC)
	b.commit(topicWith("a", segmentOf("1h")) + topicB + topicC + "# a comment\n")
	b.expectResults(b.reportingJob(exitPartWay), results{
		fine: ": applied\n.*Created `c`", conflicting: "1 conflict",
	})
	b.setByHand("a", segment, anHour)
	b.expectResults(b.reportingJob(exitDone, "-since", fine), results{conflicting: ": applied\n"})
}

func TestAMergeThatBreaksTheTopFolderGetsTheResultOfItsRepair(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA+topicB)
	b.setByHand("a", segment, "60000")
	files := topicWith("a", segmentOf("1h")) + topicB + topicC
	broken := b.commit(files + "{")
	b.job(exitError, "")
	repair := b.commit(files)
	b.expectResults(b.reportingJob(exitPartWay), results{
		broken: "1 conflict.*includes the changes of " + repair[:12],
		repair: "1 conflict.*includes the changes of " + broken[:12],
	})
	b.setByHand("a", segment, anHour)
	const applied = `: applied\n.*topic "c"`
	b.expectResults(b.reportingJob(exitDone, "-since", repair), results{broken: applied, repair: applied})
}

func TestATeamsErrorIsNotInTheResultOfAnotherTeam(t *testing.T) {
	const teams = "team \"one\" { topics = [\"a*\"] }\nteam \"two\" { topics = [\"c*\"] }\n"
	b := newBranch(t, teams)
	b.write("teams/one/main.hcl", `topic "a" {`)
	broken := b.commit(teams)
	b.write("teams/two/main.hcl", topicC)
	fine := b.commit(teams)
	b.expectResults(b.reportingJob(exitPartWay), results{broken: "team.one: Unclosed", fine: ": applied\n.*Created `c`"})
	b.ballast(exitChanges, "errors in the files of team one", "drift")
}

func TestAChangeThatALaterErrorHidesIsNotReportedAsApplied(t *testing.T) {
	slow.Test(t, "runs many commands")
	for name, edit := range map[string]string{
		"a new topic": topicA + topicC, "a config": topicWith("a", segmentOf("1h")),
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, topicA)
			hidden := b.commit(edit)
			fine := b.commit(edit + topicWith("d", "partitions = 1", "replication_factor = 2"))
			b.write("twice.hcl", edit)
			broken := b.commit(edit + topicWith("d", "partitions = 1", "replication_factor = 2"))
			const waits = `: (not applied|applied in part).*Duplicate`
			b.expectResults(b.reportingJob(exitPartWay), results{
				hidden: "not applied.*a later commit has errors", fine: `: applied\n`, broken: waits,
			})
		})
	}
}

func TestASkippedCommitGetsTheResultOfItsRulesForUndeclaredTopics(t *testing.T) {
	b := newBranch(t, topicA)
	const rules = `
		defaults "rest" {
			topics = ["b*"]
			undeclared = true
			replication_factor = 3
		}
	`
	skipped := b.commit(topicA + rules)
	b.commit("# a comment\n" + topicA + rules)
	b.expectResults(b.reportingJob(exitDone), results{skipped: `: applied`})
}

func TestADrainThatEndsDuringARestartBalancesOnceItsBrokerIsBack(t *testing.T) {
	slow.Test(t, "runs many commands")
	files := topicWith("a", "partitions = 10", "replication_factor = 2") + topicB + "balance { by = [\"replicas\"] }\n"
	b := newBranch(t, topicA+topicB)
	b.commit(files + `broker "5" { drain = true }`)
	b.reportingJob(exitDone)
	require.NoError(t, b.box.StopBroker(5))
	ended := b.commit(files + `broker "5" { drain = false }`)
	b.commit("# a comment\n" + files + `broker "5" { drain = false }`)
	b.expectResults(b.reportingJob(exitPartWay), results{ended: "broker 5 is down"})
	require.NoError(t, b.box.RestartBroker(5))
	b.expectResults(b.reportingJob(exitDone), results{ended: `: applied\n.*balance`})
	assert.NotZero(t, b.box.Snapshot().Loads()[5].Replicas, "broker 5 stays empty")
}

func TestAForgedJournalNamesNoCommitOutsideOfTheBranch(t *testing.T) {
	b := newBranch(t, topicA)
	unmerged := b.git("commit-tree", "-p", "HEAD", "-m", "Merged into another branch", "HEAD^{tree}")
	b.hosted("github").merged(unmerged)
	b.editCursor(func(c *journal.Cursor) {
		c.Merges = []journal.Merge{{Commit: unmerged, GivenUp: "forged"}, {Commit: "HEAD"}, {Commit: "../x"}}
	})
	b.expectResults(b.reportingJob(exitDone), nil)
}

func TestTheWorkflowsPostEachResultOnItsOwnRequest(t *testing.T) {
	slow.Test(t, "runs many jobs")
	for name, r := range map[string]runner{"GitHub": (*forge).github, "GitLab": (*forge).gitlab} {
		t.Run(name, func(t *testing.T) {
			d, box := startDay(t, r)
			d.expectJob(exitDone, job{name: "drift"})
			apply := func(code int, schedule string) { d.expectJob(code, job{name: "apply", schedule: schedule}) }
			const onBroker5 = "replicas { brokers = [1, 3, 5] }"
			waiting := d.review(exitDone, "teams/search/waiting.hcl", topicWith("search.waiting", onBroker5))
			skipped := d.review(exitDone, "teams/search/skipped.hcl", topicWith("search.skipped"))
			open := d.review(exitDone, "teams/search/open.hcl", topicWith("search.open"))
			require.NoError(t, box.StopBroker(5))
			d.merge(skipped)
			d.merge(waiting)
			apply(exitPartWay, "")
			d.checkComments(skipped, "1 to create", ": applied\n")
			d.checkComments(waiting, "1 to create", ": still pending")

			require.NoError(t, box.RestartBroker(5))
			d.await("all replicas are in sync", func(s *state.Snapshot) bool {
				for _, p := range s.Partitions {
					if len(p.ISR) < len(p.Replicas) {
						return false
					}
				}
				return true
			})
			apply(exitDone, "apply")
			d.checkComments(waiting, "1 to create", ": applied\n")

			// Somebody runs the old jobs again.
			d.expectJob(exitDone, job{name: "review", request: waiting})
			d.kafka = "127.0.0.1:1"
			apply(exitError, "")
			d.checkComments(waiting, "1 to create", ": applied\n")
			d.checkComments(open, "1 to create")
		})
	}
}

func TestEveryWorkflowReviewsTheMergeOfABranchThatIsBehind(t *testing.T) {
	slow.Test(t, "runs many commands")
	t.Parallel()
	box := startChecked(t, sandbox.Options{Snapshot: sandbox.Empty(3, 1), Speed: 1})
	for _, r := range []runner{(*forge).oneFileOnGitHub, (*forge).oneFileOnGitLab, (*forge).gitlab} {
		d := &day{
			forge: newForge(t, box.Bootstrap(), map[string]string{"kafka/v.hcl": `variable "width" { default = 3 }`}), runner: r,
		}
		request := d.propose("Use it", map[string]string{
			"kafka/main.hcl": d.oneFileCluster() + topicWith("c", "partitions = var.width"),
		})
		d.commit("Remove it", map[string]string{"kafka/v.hcl": ""})
		d.expectJob(exitError, job{name: "review", request: request, unmerged: true})
		d.checkComments(request, "width")
	}
}

// Only a rebase merge would show the job these two commits, so the review has nothing but that warning.
func TestAReviewOfCommitsThatCancelEachOtherNeedsAComment(t *testing.T) {
	b := newBranch(t, topicA, readACL("User:app", "a"))
	b.commit(topicA + "# only a comment\n")
	h := b.hosted("github")
	number := h.forge.Open("")
	h.review(exitDone, number, "HEAD~1")
	assert.Empty(t, h.comment(number))
	b.commit(topicA + `principal "User:app" { reads = ["a"] }`)
	b.commit(topicA)
	h.review(exitDone, number, "HEAD~2")
	assert.Contains(t, h.comment(number), "do not merge by rebase")
}

func TestWhereLeadersEndAfterARevert(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA+topicB)
	leaders := func() []state.BrokerID {
		s := b.box.Snapshot()
		return []state.BrokerID{s.Topic("a").Partitions[0].Leader, s.Topic("b").Partitions[0].Leader}
	}
	b.merge(exitDone, "", topicWith("a", "leaders { brokers = [2] }")+topicB)
	b.merge(exitDone, "", topicA+topicB)
	require.Equal(t, given.On(2, 1), leaders())
	b.merge(exitDone, "", topicA+topicB+`broker "1" { leaders = false }`)
	require.Equal(t, given.On(2, 2), leaders())
	b.merge(exitDone, "", topicA+topicB)
	got := leaders()
	assert.NotEqual(t, got[1], got[0], "want one of them back on broker 1")
}
