package e2e

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// A min ISR that waits for replicas is set later, without another review. These tests check that it meets the same
// checks as one that is set at once, and that it holds back nothing else.

const lacksSpare = "min_isr_equals_rf"

func policyOf(condition string) string {
	return fmt.Sprintf("policy \"p\" {\ncondition = %s\nerror_message = \"No.\"\n}\n", condition)
}

// newBranchWithPausedCopies has merged a third replica for topic a. Topic b has two replicas.
func newBranchWithPausedCopies(t *testing.T, more string) *branch {
	slow.Test(t, "runs many jobs")
	b := newAppliedBranch(t, aWithFactor(2)+defaultsOf(1, "7d")+more)
	b.ballast(exitDone, "", "pause")
	b.merge(exitPartWay, "paused", aWithFactor(3)+defaultsOf(1, "7d")+more)
	return b
}

// checkShape checks the number of replicas of topic a, and its min ISR.
func (b *branch) checkShape(replicas, minISR int) {
	b.Helper()
	a := b.box.Snapshot().Topic("a")
	live, _ := a.MinISR()
	assert.Equal(b, replicas, a.ReplicationFactor(), "replicas")
	assert.Equal(b, minISR, live, "min ISR")
}

func TestAReviewNamesTheTopicThatAWaitingDefaultHarms(t *testing.T) {
	b := newBranchWithPausedCopies(t, "")
	b.reviewLive(exitDone, aWithFactor(3)+defaultsOf(2, "7d"),
		"cannot rise yet", "broker_failure", `Topic "b" has min.insync.replicas as high`, `!Topic "a" has min.insync.replicas`)
}

func TestAReviewNamesTheMinISRThatARevertedFactorReleases(t *testing.T) {
	b := newBranchWithPausedCopies(t, "")
	b.ballast(exitDone, "", "cancel", "-auto-approve")
	b.merge(exitPartWay, "it waits until", aWithFactor(3, "min_insync_replicas = 2")+defaultsOf(1, "7d"))
	b.reviewLive(exitDone, aWithFactor(2, "min_insync_replicas = 2")+defaultsOf(1, "7d"), lacksSpare)
	b.ballast(exitDone, "### lab: raises an earlier merge's min ISR", "plan", "-base", "HEAD~1", "-format", "markdown")
	b.job(exitDone, "")
	b.checkShape(2, 2)
}

func TestARefusedMinISRDoesNotHoldBackItsReplicas(t *testing.T) {
	t.Parallel()
	keepsSpare := policyOf(fmt.Sprintf("!contains(plan.risks, %q)", lacksSpare))
	for name, hcl := range map[string]string{
		"own":     aWithFactor(3, "min_insync_replicas = 3") + defaultsOf(1, "7d"),
		"default": aWithFactor(3) + defaultsOf(2, "7d"),
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWithPausedCopies(t, keepsSpare)
			b.reviewLive(exitError, hcl+keepsSpare, `Policy "p"`)
			b.ballast(exitDone, "", "unpause")
			b.job(exitPartWay, `Policy "p"`)
			b.checkShape(3, 1)
		})
	}
}

func TestTheBrokersValidateAMinISRThatWaits(t *testing.T) {
	b := newBranchWithPausedCopies(t, "")
	b.box.InjectFault(sandbox.Fault{Key: kmsg.IncrementalAlterConfigs.Int16(), Code: kerr.PolicyViolation.Code})
	b.reviewLive(exitError, aWithFactor(3, "min_insync_replicas = 2")+defaultsOf(1, "7d"), "Kafka would refuse")
}

func TestAPolicyAcceptsAFactorWithItsMinISRBesideAnotherError(t *testing.T) {
	slow.Test(t, "runs many jobs")
	both := policyOf(`topic.name != "a" || (topic.replication_factor >= 3 && topic.min_insync_replicas >= 2)`)
	b := newAppliedBranch(t, aWithFactor(2)+topicWith("b")+defaultsOf(1, "7d")+both)
	b.merge(exitPartWay, consentTo("1h"), aWithFactor(3)+topicWith("b", retentionOf("1h"))+defaultsOf(2, "7d")+both)
	b.checkShape(3, 2)
}

func TestAPolicyAcceptsASavedPlanWhoseMinISRWaits(t *testing.T) {
	both := policyOf("topic.replication_factor >= 3 && topic.min_insync_replicas >= 2")
	t.Parallel()
	snap := sandbox.Empty(3, 1)
	snap.Topics = []state.Topic{given.SizedTopic("a", 1e6, given.On(1, 2), given.On(2, 3))}
	b := startBranch(t, snap)
	require.NoError(t, b.box.StopBroker(3))
	b.commit(topicWith("a", "replication_factor = 3", "min_insync_replicas = 2") + both)
	saved := filepath.Join(t.TempDir(), "saved.plan")
	b.ballast(exitDone, "cannot rise yet", "plan", "-out", saved)
	b.ballast(exitPartWay, "1 replica copied", "apply", saved, "-config")
	b.checkConfig("a", state.MinISRConfig, "")
	assert.NotContains(t, b.ballast(exitPartWay, "", "apply", saved, "-config"), `Policy "p"`, "the same command again")
}

func TestADefaultMinISRIsCheckedAgainstAResetThatNoJobHasApplied(t *testing.T) {
	b := newAppliedBranch(t, aWithFactor(2, "min_insync_replicas = 2")+defaultsOf(1, "7d"))
	b.setByHand("b", state.MinISRConfig, "1")
	b.commit(aWithFactor(2) + defaultsOf(1, "7d"))
	b.reviewLive(exitError, aWithFactor(2)+defaultsOf(3, "7d"), `is above the replicas of topic "a"`)
	b.job(exitPartWay, `is above the replicas of topic "a"`)
	b.checkValue(plans.DefaultKey(state.MinISRConfig), "1")
}

func TestAJobSaysOnlyOnceWhyAChangeWaits(t *testing.T) {
	b := newBranchWithPausedCopies(t, "")
	out := b.merge(exitPartWay, "Stopped", aWithFactor(3, retentionOf("1h"))+defaultsOf(1, "7d"))
	assert.Equal(t, 1, strings.Count(unwrapped(out), consentTo("1h")), out)

	b.ballast(exitDone, "", "cancel", "-auto-approve")
	out = b.merge(exitPartWay, "Incomplete", aWithFactor(3, "min_insync_replicas = 2")+defaultsOf(1, "7d"))
	assert.Equal(t, 1, strings.Count(unwrapped(out), `until topic "a" has 3 replicas`), out)
}

func TestAJobIsNotBlamedForAWaitingDefault(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newAppliedBranch(t, aWithFactor(2)+topicB+defaultsOf(1, "7d"))
	b.mergeAndCancel(aWithFactor(3) + topicB + defaultsOf(1, "7d"))
	b.merge(exitPartWay, "", aWithFactor(3)+topicB+defaultsOf(2, "7d"))
	require.NoError(t, b.box.StopBroker(2))
	out := unwrapped(b.merge(exitDone, "", aWithFactor(3)+topicWith("b", retentionOf("30d"))+defaultsOf(2, "7d")))
	assert.Contains(t, out, `With the waiting default min ISR: Topic "b" has min.insync.replicas as high`)
	assert.NotContains(t, out, "below min.insync.replicas")
	assert.NotContains(t, out, "without this plan")
}
