package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
	"ballast/workflow"
)

// checkNothingIsOpen runs a job, and checks that it leaves no open change.
func (b *branch) checkNothingIsOpen() {
	b.Helper()
	b.job(exitDone, "")
	b.editCursor(func(c *journal.Cursor) {
		require.Empty(b, c.Open)
	})
}

func TestAConflictStaysOpenUntilTheClusterAgrees(t *testing.T) {
	const conflict, target = `Conflict: topic "a": segment.ms: it is 1 minute`, "topic.a:segment.ms"
	b := newBranch(t, topicA+topicB)
	b.setByHand("a", segment, "60000")
	b.setByHand("a", "retention.ms", "9000000000")
	b.merge(exitPartWay, target, topicWith("a", segmentOf("1h"))+topicWith("b", segmentOf("1h")))
	b.checkConfig("b", segment, anHour)
	b.ballast(exitDone, "incomplete", "history")

	report := filepath.Join(t.TempDir(), "report.md")
	reads := len(b.box.Requests(kmsg.DescribeACLs.Int16()))
	b.job(exitDone, conflict, "-report", report)
	text := read(report)
	assert.Contains(t, text, conflict, "the report of an idle job hides the conflict")
	assert.Contains(t, text, "### lab: nothing to apply\n", "the report of an idle job hides the conflict")
	require.Len(t, b.box.Requests(kmsg.DescribeACLs.Int16()), reads, "an idle job reads no ACLs")

	b.setByHand("a", segment, "")
	b.merge(exitDone, "it is unset, declared 1 hour", topicWith("a", segmentOf("1h"))+topicB)
	b.ballast(exitChanges, target, "drift")
	b.ballast(exitDone, "1 config changed", "apply", "-auto-approve", "-target", target)
	b.checkConfig("a", "retention.ms", "9000000000")
	b.checkNothingIsOpen()
}

func TestAConflictOfSomePartitionsOutlastsTheMovesOfTheOthers(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicWith("a", "replication_factor = 2"))
	require.NoError(t, b.box.ForeignPartitions("a", 2))
	b.moveByHand("a", 0, 1)
	b.merge(exitPartWay, "partition 0 has 1 replica", topicWith("a", "replication_factor = 3"))
	b.ballast(exitChanges, "replication_factor, conflict for", "drift")
	b.moveByHand("a", 0, 1, 2)
	b.job(exitDone, `Conflict: topic "a": replication_factor: partition 0 has 2 replicas`)
	partitions := b.box.Snapshot().Topic("a").Partitions
	require.Len(t, partitions[0].Replicas, 2)
	require.Len(t, partitions[1].Replicas, 3)
}

func TestWhatIsTakenBackDuringItsJobIsAConflict(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA+topicB)
	b.commit(topicWith("a", "replication_factor = 3") + topicWith("b", segmentOf("1h")))
	applied, err := workflow.Apply(t.Context(), workflow.Options{Dir: b.dir},
		workflow.ApplyRequest{Changed: true, Events: func(e event.Event) {
			if e.Kind == event.StepDone && e.Topic == "b" {
				b.setByHand("b", segment, "")
			}
		}})
	require.NoError(t, err)
	require.Equal(t, apply.ExitStopped, applied.Exit)
	b.job(exitDone, `Conflict: topic "b": segment.ms`)
	b.ballast(exitChanges, "1 blocked change", "drift")
	b.checkConfig("b", segment, "")
}

func TestACancelledDrainStaysOpenAndIsNotStartedAgain(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA+topicB)
	b.box.StallMove("a", 0)
	b.commit(topicA + topicB + drain1)
	b.applyUntil(aMoves, "-changed")(os.Interrupt)
	b.ballast(exitDone, "broker 1: drain", "cancel", "-auto-approve")
	b.box.ResumeMove("a", 0)
	b.merge(exitDone, "Cancelled: broker 1: drain", topicA+topicB+topicC+drain1)
	b.ballast(exitChanges, "broker 1: drain, cancelled for", "drift")
	b.ballast(exitDone, "", "apply", "-auto-approve", "-target", "broker.1")
	b.checkNothingIsOpen()
}

func TestASkippedRemovalOfAccessStaysOpen(t *testing.T) {
	slow.Test(t, "runs many jobs")
	const absent = `absent_principal "User:app" {}`
	for name, test := range map[string]struct{ skipped, fix string }{
		"a grant": {appReadsA, absent}, "a principal": {absent, appReadsA},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, "", readACL("User:app", "a"))
			b.commit(test.skipped)
			b.merge(exitPartWay, "Skipped: principal", "")
			b.merge(exitDone, "Skipped: principal", topicA)
			metrics := filepath.Join(t.TempDir(), "metrics")
			b.ballast(exitChanges, "1 blocked change", "drift", "-metrics", metrics)
			require.Contains(t, read(metrics), `kind="blocked_access"`)
			b.commit(test.fix)
			b.checkNothingIsOpen()
		})
	}
}

func TestAPendingChangeThatNeedsAPersonIsDrift(t *testing.T) {
	slow.Test(t, "runs many jobs")
	for name, hcl := range map[string]string{
		"no consent":       topicWith("a", `config = { "retention.ms" = "1h" }`),
		"too few brokers":  topicWith("c", "partitions = 1", "replication_factor = 6"),
		"a topic has data": `absent_topic "a" {}`,
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, topicA)
			b.commit(hcl)
			b.ballast(exitChanges, "1 blocked change", "drift")
			b.job(exitPartWay, "Pending")
			b.ballast(exitChanges, "1 blocked change", "drift")
		})
	}
}

func TestDriftKnowsWhatKafkaHasRefusedAJob(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, "")
	allow := b.box.InjectFault(sandbox.Fault{Key: kmsg.CreateTopics.Int16(), Code: kerr.PolicyViolation.Code})
	b.merge(exitPartWay, "Pending", topicC)
	allow() // A principal that can only read gets no such response.
	b.ballast(exitChanges, "1 blocked change", "drift")
	b.checkNothingIsOpen()
}

func TestANewBlockMakesOnlyHarmlessChanges(t *testing.T) {
	slow.Test(t, "runs many jobs")
	for _, line := range []string{
		"partitions = 2", "replication_factor = 1", `replicas { pin = { "0" = [1] } }`, "replicas { per_rack = { r1 = 1 } }",
		segmentOf("1h"),
	} {
		t.Run(line, func(t *testing.T) {
			b := newBranch(t, "")
			b.setByHand("a", segment, "60000")
			hcl := topicWith("a", line) + topicWith("b", "replication_factor = 3", segmentOf("1h"))
			b.propose(exitDone, "likely conflict: in the snapshot, the topic already exists", hcl)
			b.job(exitPartWay, `Conflict: topic "a"`)
			b.merge(exitDone, `Conflict: topic "a"`, hcl+topicC)
			s := b.box.Snapshot()
			require.Len(t, s.Topic("a").Partitions, 1)
			require.Equal(t, 2, s.Topic("a").ReplicationFactor())
			require.Equal(t, 3, s.Topic("b").ReplicationFactor())
			b.checkConfig("a", segment, "60000")
			b.checkConfig("b", segment, anHour)
		})
	}
}

func TestANewBlockLowersNoMinISRAndReplacesNoQuota(t *testing.T) {
	slow.Test(t, "runs many jobs")
	const defaults = "broker_defaults { config = { \"min.insync.replicas\" = 2 } }\n"
	b := newBranch(t, "")
	b.merge(exitDone, "", defaults)
	b.setValueByHand(quotaKey, "5000")
	b.merge(exitPartWay, "its min ISR is 2",
		defaults+topicWith("a", "min_insync_replicas = 1")+`quota "User:app" { producer_byte_rate = "1MB/s" }`)
	b.checkConfig("a", state.MinISRConfig, "")
	require.Equal(t, "5000", liveValue(b.box.Snapshot(), quotaKey))
}

func TestABlockStaysNewWhileItsTopicWaitsToBeCreated(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, "")
	pending := topicWith("c", "partitions = 1", "replication_factor = 6")
	b.merge(exitPartWay, "Pending", pending)
	b.commit(topicWith("c", "partitions = 1", "replication_factor = 3"))
	b.ballast(exitDone, "1 topic created", "apply", "-auto-approve")
	b.merge(exitPartWay, "the topic already exists",
		topicWith("c", "partitions = 1", "replication_factor = 1", `replicas { pin = { "0" = [1] } }`))
	require.Equal(t, 3, b.box.Snapshot().Topic("c").ReplicationFactor())
}

func TestATargetForOneSettingNamesTheOtherThatItNeeds(t *testing.T) {
	const factor, minISR = "topic.a:replication_factor", "topic.a:min.insync.replicas"
	b := newBranch(t, topicA)
	for _, test := range []struct{ replicas, given, missing string }{{"3", minISR, factor}, {"1", factor, minISR}} {
		b.commit(topicWith("a", "replication_factor = "+test.replicas, "min_insync_replicas = "+test.replicas))
		require.NotContains(t, b.ballast(exitDone, "No changes", "plan", "-target", "topic.a:partitions"), "matches")
		b.ballast(exitError, test.missing, "plan", "-target", test.given)
		b.ballast(exitDone, "1 config", "apply", "-auto-approve", "-target", test.given, "-target", test.missing)
	}
}

// rewriteHistory gives the commits after a base new ids, and keeps their files.
func (b *branch) rewriteHistory(base string) {
	b.git("rebase", "--quiet", "--signoff", "--force-rebase", base)
	b.git("reflog", "expire", "--expire=now", "--all")
	b.git("prune")
}

func TestMergesContinueInARewrittenHistory(t *testing.T) {
	slow.Test(t, "runs many jobs")
	for name, from := range map[string]string{"a force push": "HEAD~3", "a new repository": "--root"} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, topicA+topicB)
			changed := topicWith("a", segmentOf("1h"))
			b.merge(exitDone, "", changed+topicB)
			b.merge(exitPartWay, "is not empty", changed+`absent_topic "b" {}`)
			b.setByHand("a", segment, "")
			b.commit(changed + topicC + `absent_topic "b" {}`)
			b.rewriteHistory(from)
			b.followAdvice("has the same files", exitDone, "1 topic created")
			b.checkConfig("a", segment, "")
			b.merge(exitDone, "1 topic deleted", changed+topicC+`absent_topic "b" { max_bytes = "1TB" }`)
		})
	}
}

func TestADirectoryCanBecomeARepository(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA)
	moved := newRepository(t)
	moved.box, moved.journal, moved.dir = b.box, b.dir, moved.root
	moved.write("cluster.hcl", b.read("cluster.hcl"))
	moved.commit(topicA)
	moved.commit(topicA + topicC)
	moved.followAdvice("has the same files", exitDone, "1 topic created")
	moved.checkNothingIsOpen()
	b.job(exitError, "belongs to another repository")
}

func TestTheAdviceOfAnOldJobUndoesNoRevert(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, "")
	b.merge(exitDone, "Granted", appReadsA)
	b.merge(exitDone, "Revoked", "")
	b.git("checkout", "--quiet", "HEAD~1")
	b.followAdvice("is newer than the checkout", exitDone, "")
	require.Empty(t, b.box.Snapshot().ACLs())
}

func TestAnAppliedCommitCanNameAWarningThatNoLongerExists(t *testing.T) {
	b := newBranch(t, appReadsA, readACL("User:app", "a"))
	old := b.commit(appReadsA + "ignore_warning \"retired\" {}\n" +
		blockWith(`policy "p"`, `condition = !contains(plan.risks, "retired")`, `error_message = "No."`))
	b.editCursor(func(c *journal.Cursor) { c.Commit = old })
	b.merge(exitDone, "Revoked", "")
}

func TestATypoCanBeRevertedBeforeItsJob(t *testing.T) {
	slow.Test(t, "runs many jobs")
	for correct, typo := range map[string]string{
		"partitions = 1": "partitions = 60", "": `config = { "retention.ms" = "700d" }`,
	} {
		t.Run(typo, func(t *testing.T) {
			b := newBranch(t, topicWith("a", correct))
			b.propose(exitDone, "", topicWith("a", typo))
			b.propose(exitDone, "That holds only if the job", topicWith("a", correct))
			b.checkNothingIsOpen()
			b.merge(exitDone, "", topicWith("a", typo))
			b.propose(exitError, "", topicWith("a", correct))
		})
	}
}

func TestAReviewSaysThatItsMergeStopsLaterOnes(t *testing.T) {
	b := newBranch(t, "")
	b.takeSnapshot()
	b.declareLabels(map[string]string{"test": "elsewhere"}, "lab", "test")
	b.commit("")
	b.review(exitError, "stops later merges", "-cluster", "lab", "-format", "markdown")
	b.write("cluster.hcl", strings.Replace(b.read("cluster.hcl"), `"local"`, `"kafka"`, 1))
	b.commit("")
	assert.NotContains(t, b.review(exitDone, "", "-cluster", "lab"), "-since", "the next job carries the commit over")
	b.write("cluster.hcl", strings.Replace(b.read("cluster.hcl"), `"kafka"`, `"local"`, 1))
	b.commit("")
	b.review(exitDone, "This merge switches to a journal that has no record of the last applied commit", "-cluster", "lab")
}

func TestARebuiltClusterGetsAllThatItLacks(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, "")
	b.declareLabels(map[string]string{"lab": b.box.Snapshot().ClusterID}, "lab")
	hcl := topicWith("a", "partitions = 2") + topicC
	last := b.commit(hcl)
	b.takeSnapshot()
	b.declareLabels(map[string]string{"lab": "rebuilt"}, "lab")
	b.commit(hcl)

	rebuilt := b.box.Snapshot()
	rebuilt.ClusterID = "rebuilt"
	b.box = startChecked(t, sandbox.Options{Snapshot: rebuilt, Speed: 1000})
	b.declareLabels(map[string]string{"lab": "rebuilt"}, "lab")
	b.commit(hcl)
	b.review(exitDone, "The snapshot is of another cluster")
	b.job(exitDone, "", "-since", "HEAD")
	b.job(exitPartWay, `Conflict: topic "a": partitions`, "-since", last)
	require.NotNil(t, b.box.Snapshot().Topic("c"))
}

// The commands are those of "A rebuilt cluster" in docs/explanations/merges.md.
func TestARebuiltClusterWhoseBlockHadNoIDNeedsAPlainApply(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, "")
	b.declareLabels(nil, "lab")
	b.commit(topicC)

	rebuilt := sandbox.Empty(5, 1)
	rebuilt.ClusterID = "rebuilt"
	b.box = startChecked(t, sandbox.Options{Snapshot: rebuilt, Speed: 1000})
	b.declareLabels(map[string]string{"lab": "rebuilt"}, "lab")
	b.commit(topicC)
	b.apply(exitDone, "1 topic created")
	b.job(exitDone, "", "-since", "HEAD")
	b.ballast(exitDone, "No drift", "drift")
	b.merge(exitDone, "1 topic created", topicC+topicWith("d", "partitions = 1", "replication_factor = 1"))
}

func TestConsentThatFollowsAVariableIsOlderConsent(t *testing.T) {
	slow.Test(t, "runs many jobs")
	keeps := func(time string) string {
		return blockWith("locals", `keep = "`+time+`"`) +
			topicWith("a", `config = { "retention.ms" = local.keep }`, `allow_data_loss = { "retention.ms" = local.keep }`)
	}
	b := newBranch(t, topicA)
	require.NotContains(t, b.propose(exitDone, "deletes", keeps("3d")), "An older")
	b.job(exitDone, "")
	b.propose(exitDone, "An older allow_data_loss", keeps("3m"))
}

func TestANewJournalNeedsItsPermissionsFirst(t *testing.T) {
	b := newBranch(t, "")
	const grant = `principal "User:ci" { writes = ["journal-2"] }`
	switched := strings.Replace(b.read("cluster.hcl"), `{ backend = "local" }`,
		"{\nbackend = \"kafka\"\ntopic = \"journal-2\"\n}", 1)
	b.takeSnapshot()
	b.write("cluster.hcl", switched)
	b.commit(grant)
	b.review(exitError, "Grant the new name first")

	b.git("reset", "--hard", "HEAD~1")
	b.merge(exitDone, "1 ACL granted", grant)
	b.takeSnapshot()
	b.write("cluster.hcl", switched)
	b.commit(grant)
	b.review(exitDone, "changes the journal block")
}

func TestANewEditDoesNotKeepACancelledRuleOpen(t *testing.T) {
	const onOthers, cancelled = "replicas { brokers = [3, 4] }", `Cancelled: topic "a": replicas`
	for name, isApplied := range map[string]bool{"applied by hand": true, "still cancelled": false} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, topicA)
			b.mergeAndCancel(topicWith("a", onOthers))
			if isApplied {
				b.apply(exitDone, "", "topic.a:replicas")
			}
			follower := b.listsOfA()[0][1]
			b.commit(topicWith("a", onOthers, fmt.Sprintf("leaders { brokers = [%d] }", max(3, follower))))
			_, out := b.applyBesideOthers("-changed")
			assert.Equal(t, !isApplied, strings.Contains(out, cancelled), out)
			if isApplied {
				b.checkLeaderOfA(follower)
				b.checkNothingIsOpen()
			}
		})
	}
}
