package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

const retentionIsLimited = `policy "limited" {
  condition     = lookup(topic.config, "retention.ms", "") != "-1"
  error_message = "Limit the retention."
}
`

// reviewLive is like reviewOf, but ignores how the output is wrapped. A text that begins with "!" must not appear.
func (b *branch) reviewLive(code int, hcl string, texts ...string) {
	b.Helper()
	b.repository().ReviewLive(code, hcl, texts...)
}

func TestTheAdviceForAConflictWorks(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	const noKeep, noUndo = "!First merge", "!To undo"
	a := func(lines ...string) string { return topicWith("a", lines...) }
	setting := func(name, value string) func(*branch) { return func(b *branch) { b.setByHand("a", name, value) } }
	for name, c := range map[string]struct {
		base, head string
		byHand     func(*branch)
		says       []string
		// The test follows one way: it merges kept, applies the target undo on the base, or applies overwrite on the head.
		kept, undo, overwrite string
	}{
		"both ways": {
			base: a(segmentOf("1d")), head: a(segmentOf("2d")), byHand: setting(segment, anHour),
			says: []string{"is 1 hour on the cluster, but 1 day in your files", "would not set 2 days", `"segment.ms" = "1h"`},
			undo: "topic.a:segment.ms",
		},
		"an undo would spend an old consent": {
			base: a(retentionOf("10d"), withConsent), head: a(retentionOf("60d"), withConsent),
			byHand: setting(state.RetentionMs, thirtyDays),
			says:   []string{`"retention.ms" = "30d"`, noUndo}, kept: a(retentionOf("30d"), withConsent),
		},
		"the live value would not load": {
			base: a("replication_factor = 2"), head: a("replication_factor = 2", "min_insync_replicas = 2"),
			byHand: setting(state.MinISRConfig, "3"), says: []string{noKeep}, undo: "topic.a:min.insync.replicas",
		},
		"neither way": {
			base: retentionIsLimited + a(retentionOf("10d")), head: retentionIsLimited + a(retentionOf("60d"), consentTo("60d")),
			byHand: setting(state.RetentionMs, "-1"),
			says:   []string{noKeep, noUndo, "deletes records older than 60 days"}, overwrite: "topic.a:retention.ms",
		},
		"limits that depend on each other": {
			head: a(`config = { "cleanup.policy" = "compact", "retention.ms" = "1d" }`, withConsent), byHand: func(*branch) {},
			says:      []string{"deletes all but the latest", "!Declare that value"},
			overwrite: "topic.a:cleanup.policy,topic.a:retention.ms",
		},
		"an adoption that deletes records": {
			head: a(retentionOf("1d"), withConsent), byHand: func(*branch) {}, says: []string{"would not set 1 day"}, kept: a(),
		},
		"too few replicas for the min ISR": {
			base: a("replication_factor = 2"), head: a("replication_factor = 2", "min_insync_replicas = 2"),
			byHand: func(b *branch) { b.moveByHand("a", 0, 1) }, undo: "topic.a:replication_factor",
		},
		"partitions": {
			base: a("partitions = 1"), head: a("partitions = 3"),
			byHand: func(b *branch) { require.NoError(b, b.box.ForeignPartitions("a", 2)) },
			says:   []string{"`partitions = 2`", noUndo}, kept: a("partitions = 2"),
		},
		"a replication factor": {
			base: a("replication_factor = 2"), head: a("replication_factor = 4"),
			byHand: func(b *branch) { b.moveByHand("a", 0, 1, 2, 3) },
			says:   []string{"`replication_factor = 3`"}, undo: "topic.a:replication_factor",
		},
		"a deleted topic": {
			base: topicC, head: strings.Replace(topicC, "1", "2", 1),
			byHand: func(b *branch) { require.NoError(b, b.box.ForeignDelete("c")) },
			says:   []string{"but not on the cluster", "removes the topic's block"}, undo: "topic.c",
		},
		"an adoption": {
			head: a(segmentOf("2d")), byHand: setting(segment, anHour),
			says: []string{`"segment.ms" = "1h"`, noUndo}, kept: a(segmentOf("1h")),
		},
		"a removed quota": {
			base: quotaOf("5MB/s"), byHand: func(b *branch) { b.setValueByHand(quotaKey, "9000000") },
			says: []string{"`producer_byte_rate = 9000000`"}, undo: "quota.User:app",
		},
		"an inherited default": {
			base:   a() + defaultsWith(`"log.retention.ms" = "10d"`),
			head:   a(retentionOf("2d"), withConsent) + defaultsWith(`"log.retention.ms" = "10d"`),
			byHand: func(b *branch) { b.setValueByHand(defaultKey, thirtyDays) },
			says:   []string{"`\"log.retention.ms\" = \"30d\"` in broker_defaults", noUndo},
			kept:   a() + defaultsWith(`"log.retention.ms" = "30d"`),
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, "")
			b.merge(exitDone, "", c.base)
			c.byHand(b)
			if target := c.undo + c.overwrite; target != "" {
				c.says = append(c.says, "ballast apply -target "+strings.ReplaceAll(target, ",", " -target ")+" ")
			}
			b.reviewLive(exitError, c.head, c.says...)
			if c.overwrite != "" {
				b.ballast(exitDone, "", "apply", "-auto-approve", "-target", c.overwrite)
			}
			b.git("reset", "--quiet", "--hard", "HEAD~1")
			if c.undo != "" {
				b.ballast(exitDone, "", "apply", "-auto-approve", "-target", c.undo)
			} else if c.kept != "" {
				b.reviewLive(exitDone, c.kept)
				b.job(exitDone, "")
				c.head = strings.Replace(c.head, `"log.retention.ms" = "10d"`, `"log.retention.ms" = "30d"`, 1)
			}
			b.reviewLive(exitDone, c.head)
			b.job(exitDone, "")
		})
	}
}

func TestEarlierMergesAndOtherDriftFailNoLiveReview(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA)
	b.setByHand("a", "flush.ms", anHour)
	b.commit(topicWith("a", segmentOf("1h")))
	b.reviewLive(exitDone, topicWith("a", segmentOf("2h")), "!conflict")
	b.job(exitDone, "")

	b.merge(exitPartWay, "Pending", topicWith("a", retentionOf("1d")))
	b.reviewLive(exitDone, topicWith("a", retentionOf("30d")), "!conflict")
	b.job(exitDone, "")

	require.NoError(t, b.box.StopBroker(5))
	b.reviewLive(exitError, newTopic("c", 6))
	b.commit("")
	b.reviewLive(exitDone, newTopic("c", 5), "stays pending", "cannot be created yet")
	b.job(exitPartWay, "Pending")
	b.reviewLive(exitDone, strings.Replace(newTopic("c", 5), "2", "3", 1), "has not created", "!conflict")
	b.ballast(exitDone, "### lab: may have to wait", "plan", "-base", "HEAD~1", "-format", "markdown")
	b.reviewLive(exitError, newTopic("c", 9), "!has not created")
}

func TestAMinISRWaitsForTheReplicasOfAnEarlierMerge(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicWith("a", "replication_factor = 2"))
	b.commit(topicWith("a", "replication_factor = 4"))
	b.stopJobAt(1, os.Interrupt, false)
	b.reviewLive(exitDone, topicWith("a", "replication_factor = 4", "min_insync_replicas = 3"), "waits for it")
	b.job(exitDone, "")
}

func TestALiveReviewFailsIfOneJobWouldMissItsRevert(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA)
	b.commit(topicWith("a", segmentOf("1h")) + appReadsA)
	b.reviewLive(exitDone, topicA)
	b.git("reset", "--quiet", "--hard", "HEAD~1")
	b.ballast(exitDone, "", "apply", "-auto-approve")
	b.reviewLive(exitError, topicA, "earlier merge of topic", "earlier merge of principal")
	b.git("reset", "--quiet", "--hard", "HEAD~1")
	b.job(exitDone, "")
	b.reviewLive(exitDone, topicA)
	b.job(exitDone, "")
	require.Empty(t, b.box.Snapshot().ACLs())
}

func TestConsentForAPendingChangeMeetsItsConflict(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA)
	b.merge(exitPartWay, "Pending", topicWith("a", retentionOf("2d")))
	b.setByHand("a", state.RetentionMs, thirtyDays)
	b.reviewLive(exitError, topicWith("a", retentionOf("2d"), withConsent), `"retention.ms" = "30d"`, "!To undo")
	b.git("reset", "--quiet", "--hard", "HEAD~1")
	b.reviewLive(exitDone, topicWith("a", retentionOf("30d")))
	b.job(exitDone, "")
}

func TestTheUndoOfADefaultDoesNotCountOnAnotherUndo(t *testing.T) {
	slow.Test(t, "runs many jobs")
	files := func(ofTopic, ofCluster string) string {
		return topicWith("a", retentionOf(ofTopic)) + topicWith("b", retentionOf("90d")) +
			defaultsWith(`"log.retention.ms" = "`+ofCluster+`"`, withConsent)
	}
	b := newBranch(t, "")
	b.merge(exitDone, "", files("60d", "10d"))
	b.setValueByHand(defaultKey, thirtyDays)
	b.write("main.hcl", topicWith("a", withConsent))
	b.ballast(exitDone, "", "apply", "-auto-approve", "-target", "topic.a:retention.ms")
	b.reviewLive(exitError, files("70d", "40d"), "-target topic.a:retention.ms", "!-target broker_defaults")
}

func TestALiveReviewNamesADeletedTopicOnce(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA)
	require.NoError(t, b.box.ForeignDelete("a"))
	const rule, missing = "replicas { brokers = [3, 4] }", "but not on the cluster"
	b.reviewLive(exitDone, topicWith("a", rule), missing)
	b.job(exitDone, "")
	out := b.reviewOf(exitError, "", topicWith("a", "partitions = 2", segmentOf("1h")))
	assert.Equal(t, 1, strings.Count(out, missing), out)
}

func TestAReviewDoesNotAdviseRemovingTheConsentThatItDemands(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, "")
	b.merge(exitDone, "", topicWith("a", retentionOf("30d")))
	b.setByHand("a", state.CleanupPolicy, "compact")
	b.reviewLive(exitDone, topicWith("a", retentionOf("10d"), withConsent), "!does not need it")
}

func TestALiveValueThatIsMergedNeedsItsJobBeforeTheNextEdit(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA)
	b.setByHand("a", segment, anHour)
	b.commit(topicWith("a", segmentOf("1h")))
	b.reviewLive(exitError, topicWith("a", segmentOf("2h")), "Let the job of the base branch finish")
	b.git("reset", "--quiet", "--hard", "HEAD~1")
	b.job(exitDone, "")
	b.reviewLive(exitDone, topicWith("a", segmentOf("2h")))
	b.job(exitDone, "")
}

func TestARevertWinsOverAWriteThatTheBrokersDoNotShowYet(t *testing.T) {
	t.Parallel()
	b := newRepository(t)
	snap := sandbox.Empty(1, 1)
	snap.Access = &state.Access{Authorizer: true}
	b.box = startChecked(t, sandbox.Options{Snapshot: snap, Speed: 1, MetadataLag: 2 * time.Second})
	b.write("cluster.hcl", `
		cluster "lab" { bootstrap = ["`+b.box.Bootstrap()[0]+`"] }
		journal { backend = "local" }
	`)
	b.write(".gitignore", journal.LocalDir)
	b.commit("")
	b.job(exitDone, "", "-since", "HEAD")
	b.commit(appReadsA)
	b.stopJobAt(1, os.Interrupt, false)
	b.merge(exitDone, "", "")
	require.Empty(t, b.box.Snapshot().ACLs())
}

func TestAVerifiedChangeIsClosedAlthoughItsJobIsKilled(t *testing.T) {
	b := newBranch(t, topicA)
	b.commit(topicA + appReadsA)
	b.job(exitDone, "")
	b.commit(topicA + strings.Replace(appReadsA, `"a"`, `"a*"`, 1))
	b.stopJobAt(2, os.Kill, true) // The revocation follows once the brokers show the grant.
	assert.Equal(t, map[plans.Key]bool{aclKey("a"): true}, b.pendingInJournal(), "want only the revocation")
}

const ownerOfA = `team "t" { topics = ["a*"] }`

// newBranchWithBrokenTeam returns a branch whose only applied commit has the given file in the folder of ownerOfA.
func newBranchWithBrokenTeam(t *testing.T, broken string) *branch {
	b := newBranch(t, "", readACL("User:app", "a"))
	require.NoError(b, os.RemoveAll(filepath.Join(b.dir, ".ballast")))
	b.write("teams/t/main.hcl", broken)
	b.commit(ownerOfA)
	b.job(exitDone, "", "-since", "HEAD")
	return b
}

func TestALiveReviewPredictsTheRepairOfAFolderThatWasNeverApplied(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	for name, c := range map[string]struct {
		repaired string
		// target is the block that differs from the cluster, or "".
		target string
	}{
		"as on the cluster": {repaired: topicA + appReadsA},
		"emptied":           {},
		"a new topic":       {repaired: topicA + newTopic("a2", 2)},
		"another config":    {repaired: topicWith("a", segmentOf("1h")), target: "topic.a"},
		"other replicas":    {repaired: topicWith("a", "replicas { brokers = [4, 5] }"), target: "topic.a"},
		"a revocation":      {repaired: `principal "User:app" {}`, target: "team.t.principal.User:app"},
	} {
		repair := func(t *testing.T) *branch {
			b := newBranchWithBrokenTeam(t, "topic {")
			b.write("teams/t/main.hcl", c.repaired)
			return b
		}
		t.Run(name, func(t *testing.T) {
			b := repair(t)
			if c.target != "" {
				b.reviewLive(exitError, ownerOfA, "differs from the corrected files", "ballast apply -target "+c.target)
				b.ballast(exitDone, "", "apply", "-auto-approve", "-target", c.target)
			} else {
				b.commit(ownerOfA)
			}
			b.ballast(exitDone, "", "plan", "-base", "HEAD~1")
			b.job(exitDone, "Repaired")
		})
		if c.target != "" {
			t.Run(name+", merged anyway", func(t *testing.T) { repair(t).merge(exitPartWay, "Conflict", ownerOfA) })
		}
	}
}

func TestARepairIsComparedWithTheClusterUnderItsNewOwner(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	const renamed, revoked = `team "u" { topics = ["a*"] }`, `principal "User:app" {}`
	const brokenFolder, brokenBlock = "topic {", `principal "User:app" { reads = local.missing }`
	moved := topicWith("a", "replicas { brokers = [4, 5] }")
	for name, c := range map[string]struct{ broken, top, folder, target string }{
		"a topic":             {broken: brokenFolder, top: renamed, folder: moved, target: "topic.a"},
		"a principal":         {broken: brokenFolder, top: renamed, folder: revoked, target: "team.u.principal.User:app"},
		"only that principal": {broken: brokenBlock, top: renamed, folder: revoked, target: "team.u.principal.User:app"},
		"a dissolved team":    {broken: brokenFolder, top: moved, target: "topic.a"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWithBrokenTeam(t, c.broken)
			require.NoError(t, os.RemoveAll(filepath.Join(b.dir, "teams")))
			if c.folder != "" {
				b.write("teams/u/main.hcl", c.folder)
			}
			b.reviewLive(exitError, c.top, "differs from the corrected files", "ballast apply -target "+c.target)
			b.job(exitPartWay, "Conflict")
		})
	}
}

func TestARepairThatOnlyRevokesIsNotIdle(t *testing.T) {
	b := newBranch(t, `principal "User:app" { reads = local.missing }`, readACL("User:app", "a"))
	b.reviewLive(exitError, `principal "User:app" { reads = [] }`, "differs from the corrected files")
	b.job(exitPartWay, "Conflict")
}

func TestAnEditWaitsForTheJobOfARepair(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicWith("a", "partitions = local.missing"))
	b.commit(topicA)
	edited := topicWith("a", "replicas { brokers = [4, 5] }")
	b.reviewLive(exitError, edited, "No job has applied an earlier merge")
	b.git("reset", "--quiet", "--hard", "HEAD~1")
	b.job(exitDone, "Repaired")
	b.reviewLive(exitDone, edited)
	b.job(exitDone, "")
}

func TestAPrincipalsNameAddsNoTargetToTheAdvice(t *testing.T) {
	slow.Test(t, "runs many jobs")
	const block = `principal "User:x,topic.b" { reads = %s }`
	const advice = "principal.User:x%2Ctopic.b"
	b := newBranch(t, fmt.Sprintf(block, "local.missing"))
	b.reviewLive(exitError, fmt.Sprintf(block, `["a"]`), "-target "+advice)
	b.job(exitPartWay, "-target "+advice)
	b.ballast(exitChanges, "-target "+advice, "drift")
	b.ballast(exitDone, "", "apply", "-auto-approve", "-target", advice)
	require.Len(t, b.box.Snapshot().ACLs(), 1)
}

func TestAReviewThatCopiesNamesAPause(t *testing.T) {
	const drain = `broker "1" { drain = true }`
	b := newBranch(t, "")
	b.ballast(exitDone, "", "pause")
	b.reviewLive(exitDone, topicC, "!paused")
	b.reviewLive(exitDone, drain, "Copies are paused", "ballast unpause")
	b.ballast(exitDone, "", "unpause")
	b.reviewLive(exitDone, drain+"\n", "!paused")
}
