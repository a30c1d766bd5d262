package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/slow"
)

// aWithFactor declares the topic a. Only broker 3 can get its third replica.
func aWithFactor(factor int, lines ...string) string {
	return topicWith("a", append(lines, fmt.Sprint("replication_factor = ", factor), "replicas { brokers = [1, 2, 3] }")...)
}

var defaultsOf = hcltext.Defaults

// newAppliedBranch is like newBranch, and also applies hcl.
func newAppliedBranch(t *testing.T, hcl string) *branch {
	b := newBranch(t, hcl)
	b.apply(exitDone, "")
	return b
}

func keepsSpareReplica(a *state.Topic) bool {
	minISR, _ := a.MinISR()
	return len(a.Partitions[0].Replicas)-len(a.Partitions[0].Adding) > minISR
}

// dependentPairs has changes of two settings. The commit first has only the one that the other depends on.
var dependentPairs = map[string]struct {
	old, first, both string
	isSafe           func(*state.Topic) bool
}{
	"min ISR": {aWithFactor(2), aWithFactor(3), aWithFactor(3, "min_insync_replicas = 2"), keepsSpareReplica},
	"min ISR in defaults": {
		aWithFactor(2), aWithFactor(3), aWithFactor(3) + "defaults { min_insync_replicas = 2 }", keepsSpareReplica,
	},
	"default min ISR": {
		aWithFactor(2) + defaultsOf(1, "7d"), aWithFactor(3) + defaultsOf(1, "7d"), aWithFactor(3) + defaultsOf(2, "7d"),
		keepsSpareReplica,
	},
	"default retention": {
		aWithFactor(2, retentionOf("30d")) + defaultsOf(1, "7d"),
		aWithFactor(3, retentionOf("30d")) + defaultsOf(2, "30d"),
		aWithFactor(3, withConsent) + defaultsOf(2, "30d"),
		func(a *state.Topic) bool { return a.Config[state.RetentionMs].Value == thirtyDays },
	},
}

func TestJobsRestInNoStateThatIsWorseThanBothCommits(t *testing.T) {
	for name, pair := range dependentPairs {
		for _, reason := range []string{"pause", "cancel", "stopped broker"} {
			for _, merges := range [][]string{{pair.both}, {pair.first, pair.both}} {
				t.Run(fmt.Sprint(name, "/", reason, "/", len(merges)), func(t *testing.T) {
					if reason != "cancel" || len(merges) > 1 {
						slow.Test(t, "runs many jobs")
					}
					b := newAppliedBranch(t, pair.old)
					job := func() {
						code, out := b.applyBesideOthers("-changed")
						require.NotEqual(t, exitError, code, out)
						require.True(t, pair.isSafe(b.box.Snapshot().Topic("a")), out)
					}
					if reason == "stopped broker" {
						require.NoError(t, b.box.StopBroker(3))
					} else {
						b.ballast(exitDone, "", "pause")
					}
					for _, hcl := range merges {
						b.commit(hcl)
						job()
					}
					job()
					b.ballast(exitDone, "pending change", "drift")
					switch reason {
					case "stopped broker":
						require.NoError(t, b.box.RestartBroker(3))
					case "pause":
						b.ballast(exitDone, "", "unpause")
					case "cancel":
						b.ballast(exitDone, "", "cancel", "-auto-approve")
						b.ballast(exitDone, "", "unpause")
						job()
						b.followDrift("Change its declaration, or apply it", "-auto-approve")
					}
					job()
					job()
					assert.NotContains(t, b.ballast(exitDone, "No drift", "drift"), "pending")
				})
			}
		}
	}
}

func TestCancelAlsoCancelsWhatWaitsForTheCopies(t *testing.T) {
	old, both := aWithFactor(2, "partitions = 1"), aWithFactor(3, "partitions = 2", "min_insync_replicas = 2")
	for name, isSecondMerge := range map[string]bool{"one merge": false, "a merge during the copies": true} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, old)
			if isSecondMerge {
				b.box.StallMove("a", 0)
				b.commit(aWithFactor(3, "partitions = 1"))
				b.applyUntil(aMoves, "-changed")(os.Interrupt)
			}
			b.ballast(exitDone, "", "pause")
			b.merge(exitPartWay, "paused", both)
			b.job(exitDone, "paused")
			out := b.ballast(exitDone, `topic "a": partitions`, "cancel", "-auto-approve")
			assert.Contains(t, out, `topic "a": min.insync.replicas`)
			b.ballast(exitDone, "", "unpause")
			b.job(exitDone, "")
			b.reviewOf(exitDone, "", old)
			b.job(exitDone, "")
			b.ballast(exitDone, "No drift", "drift")
		})
	}
}

func TestAnOverrideMovesIntoTheDefaultsInTwoRequests(t *testing.T) {
	kept, moved := aWithFactor(2, retentionOf("30d")), aWithFactor(2, `config = { "segment.ms" = "1d" }`)
	b := newAppliedBranch(t, kept+defaultsOf(1, "7d"))
	b.reviewLive(exitError, moved+defaultsOf(1, "30d"), "broker_defaults first", "!allow_data_loss")
	b.commit(kept + defaultsOf(1, "30d"))
	b.reviewLive(exitDone, moved+defaultsOf(1, "30d"), "!allow_data_loss")
	b.ballast(exitDone, "3 pending changes", "drift")
	b.job(exitPartWay, "counts on a default")
	b.checkConfig("a", state.RetentionMs, thirtyDays)
	b.checkConfig("a", "segment.ms", "86400000")
	b.job(exitDone, "")
	b.checkConfig("a", state.RetentionMs, "")
}

func TestARequestWaitsForAMergedDefault(t *testing.T) {
	b := newAppliedBranch(t, aWithFactor(2, retentionOf("30d"))+defaultsOf(1, "7d"))
	b.ballast(exitDone, "", "pause")
	b.merge(exitPartWay, "-target broker_defaults:log.retention.ms", aWithFactor(3, retentionOf("30d"))+defaultsOf(2, "30d"))
	b.takeSnapshot()
	b.reviewLive(exitDone, aWithFactor(3, "partitions = 2")+defaultsOf(2, "30d"),
		"waits for the default", "!allow_data_loss", "1 -> 2 (cannot be undone)")
	b.review(exitDone, "waits for the default")
	b.job(exitPartWay, "counts on a default")
	b.apply(exitDone, "", "broker_defaults:log.retention.ms")
	b.job(exitDone, "")
	b.checkConfig("a", state.RetentionMs, "")
}

func TestARequestCannotCountOnADefaultThatHasDrifted(t *testing.T) {
	b := newAppliedBranch(t, aWithFactor(2, retentionOf("30d"))+defaultsOf(1, "30d"))
	b.setValueByHand(plans.DefaultKey(state.RetentionMs), "86400000")
	b.reviewLive(exitError, aWithFactor(2)+defaultsOf(1, "30d"),
		"apply broker_defaults", `config of topic "a": "retention.ms" = "30d"`, "!allow_data_loss")
	b.job(exitPartWay, "counts on a default")
	b.followDrift("To undo it", "-auto-approve")
	b.job(exitDone, "")
	b.ballast(exitDone, "No drift", "drift")
}

func TestAReviewReadsNoOffsetsOfATopicThatIsOnlyMerged(t *testing.T) {
	b := newBranch(t, "")
	b.commit(topicWith("new", "partitions = 2", "replication_factor = 2"))
	b.reviewLive(exitDone, topicWith("new", "partitions = 4", "replication_factor = 2"), "2 -> 4", "!Cannot read")
}

func TestAFactorThatPinsRaiseNeedsAChange(t *testing.T) {
	b := newBranch(t, topicWith("a", "replication_factor = 2"))
	b.reviewLive(exitDone, topicWith("a", "replication_factor = 3", "replicas { pin = { 0 = [1, 2, 3] } }"),
		"2 -> 3", "!needs no change")
}

func TestTheResultOfADrainInTwoJobsCountsNoMoves(t *testing.T) {
	b, drain := newBranchWithPausedDrain(t)
	b.ballast(exitDone, "", "unpause")
	b.box.ResumeMove("a", 0)
	comment := b.reportingJob(exitDone)[drain]
	assert.Regexp(t, "Broker 2 .*can be removed", comment)
	assert.NotContains(t, comment, " moved")
}

func TestASavedMinISRNeedsTheReplicasThatItWasPlannedFor(t *testing.T) {
	b := newAppliedBranch(t, aWithFactor(3))
	saved := filepath.Join(t.TempDir(), "saved.plan")
	b.commit(aWithFactor(3, "min_insync_replicas = 2"))
	b.ballast(exitDone, "", "plan", "-out", saved)
	b.moveByHand("a", 0, 1, 2)
	b.ballast(exitPartWay, "fewer replicas than declared", "apply", saved, "-config")
}
