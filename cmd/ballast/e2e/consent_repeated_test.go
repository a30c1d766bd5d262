package e2e

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/journal"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
	"ballast/workflow"
)

const wasRestored = "somebody has undone it"

// purgeOf returns the block of topic a with a retention and its consent.
func purgeOf(limit string) string {
	return topicWith("a", retentionOf(limit), `allow_data_loss = { "retention.ms" = "`+limit+`" }`)
}

// newSiteWithoutJobs returns a branch with topic a, on which no job runs, and that has no repository.
func newSiteWithoutJobs(t *testing.T) *branch {
	t.Parallel()
	snap := sandbox.Empty(2, 1)
	snap.Topics = []state.Topic{given.SizedTopic("a", 1e6, given.On(1, 2))}
	b := startBranch(t, snap)
	require.NoError(t, os.RemoveAll(b.root+"/.git"))
	return b
}

func (b *branch) applyFiles(code int, says, hcl string, flags ...string) {
	b.Helper()
	b.write("main.hcl", hcl)
	b.ballast(code, says, append([]string{"apply", "-auto-approve"}, flags...)...)
}

func TestOnlyATargetRepeatsACut(t *testing.T) {
	b := newSiteWithoutJobs(t)
	b.answer(typingDelete, exitDone, purgeOf("1d"))
	b.restoreA()
	assert.Contains(t, b.answer(typingDelete, exitPartWay, purgeOf("1d")), wasRestored)
	b.checkConfig("a", state.RetentionMs, thirtyDays)
	b.applyFiles(exitDone, "", purgeOf("1d"), "-target", cutOfA)

	b.applyFiles(exitDone, "", topicWith("a", retentionOf("30d")), "-target", cutOfA)
	assert.Contains(t, b.answer(typingDelete, exitPartWay, purgeOf("1d")), wasRestored)
	b.applyFiles(exitDone, "Nothing to do", topicWith("a", retentionOf("30d"))) // This accepts the restored value.
	b.answer(typingDelete, exitDone, purgeOf("1d"))

	b.restoreA()
	b.answer(typingDelete, exitDone, purgeOf("2d"))
}

func TestOnlyATargetRepeatsADeletion(t *testing.T) {
	b := newSiteWithoutJobs(t)
	b.answer(typingDelete, exitDone, aIsAbsent)
	b.applyFiles(exitDone, "", "")
	b.applyFiles(exitDone, "", newTopic("a", 1), "-target", "topic.a")
	assert.Contains(t, b.answer(typingDelete, exitPartWay, aIsAbsent), wasRestored)
	b.applyFiles(exitDone, "", newTopic("a", 1))
	b.answer(typingDelete, exitDone, aIsAbsent)
	assert.Nil(t, b.box.Snapshot().Topic("a"))
}

func TestTheLossOfAKilledRunIsRemembered(t *testing.T) {
	b := newSiteWithoutJobs(t)
	b.applyFiles(exitDone, "", purgeOf("1d"), "-target", cutOfA)
	b.editJournal(func(j *journal.Journal, s *journal.State) error { // The run now ends before Kafka's answer.
		write := &journal.Write{Op: "set_config", Items: []journal.Item{{Address: "topic.a", Step: 1}}}
		require.NoError(t, j.Append(t.Context(), journal.Record{Kind: journal.KindLosses}))
		return j.Append(t.Context(), journal.Record{Kind: journal.KindWrite, Write: write})
	})
	b.box.ForgetRequests()
	b.applyFiles(exitDone, "", purgeOf("1d"))
	assert.Zero(t, b.box.Loads()[kmsg.IncrementalAlterConfigs.Int16()])
	b.restoreA()
	assert.Contains(t, b.answer(typingDelete, exitPartWay, purgeOf("1d")), wasRestored)
}

func TestAJobWithAnOlderSinceRepeatsNoLoss(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA)
	b.merge(exitDone, "", topicWith("a", retentionOf("30d")))
	b.merge(exitDone, "", purgeOf("1d"))
	b.setByHand("a", state.RetentionMs, thirtyDays)
	b.job(exitPartWay, "conflict", "-since", "HEAD~1")
	b.checkConfig("a", state.RetentionMs, thirtyDays)

	b.merge(exitDone, "", topicWith("a", retentionOf("30d")))
	b.merge(exitDone, "", purgeOf("1d"))
}

func TestAPendingChangeRepeatsNoLossThatAPersonHasApplied(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranchWith(t, topicWith("a", retentionOf("30d")))
	b.merge(exitPartWay, "Pending", purgeOf("1d")+policyOf("!change.deletes_records"))
	b.applyFiles(exitDone, "1 config changed", purgeOf("1d"), "-target", cutOfA)
	b.restoreA()
	b.merge(exitDone, "Conflict", purgeOf("1d"))
	b.checkConfig("a", state.RetentionMs, thirtyDays)
}

func TestARunThatHasWaitedRepeatsNoLossOfAnother(t *testing.T) {
	b := newSiteWithoutJobs(t)
	b.applyFiles(exitDone, "", topicWith("a", retentionOf("30d")))
	b.write("main.hcl", purgeOf("1d"))
	request := workflow.ApplyRequest{ConfirmLoss: func(workflow.LossQuestion) (bool, error) {
		b.applyFiles(exitDone, "", purgeOf("1d"), "-target", cutOfA)
		b.restoreA()
		return true, nil
	}}
	_, err := workflow.Apply(t.Context(), workflow.Options{Dir: b.dir}, request)
	require.ErrorContains(t, err, wasRestored)
	b.checkConfig("a", state.RetentionMs, thirtyDays)
}

func TestALossAndAPauseMoveToTheTopicWithoutAJob(t *testing.T) {
	b := newSiteWithoutJobs(t)
	b.answer(typingDelete, exitDone, purgeOf("1d"))
	b.ballast(exitDone, "", "pause", "-reason", "from before")
	b.restoreA()
	b.setJournalBlock("")
	_, err := workflow.Apply(t.Context(), workflow.Options{Dir: b.dir}, workflow.ApplyRequest{
		ConfirmLoss: func(workflow.LossQuestion) (bool, error) { return true, nil },
	})
	require.ErrorContains(t, err, wasRestored)
	assert.Contains(t, b.withoutFiles(exitDone, "status"), "from before")

	b.applyFiles(exitDone, "Nothing to do", topicWith("a", retentionOf("30d"))) // The file must not bring the loss back.
	b.answer(typingDelete, exitDone, purgeOf("1d"))
}

func TestAFulfilledConsentOfAnOlderJournalIsNoLoss(t *testing.T) {
	b := newSiteWithoutJobs(t)
	b.applyFiles(exitDone, "", topicWith("a", retentionOf("30d")))
	b.editJournal(func(j *journal.Journal, _ *journal.State) error {
		fulfilled := journal.Loss{
			Key: plans.ConfigKey("a", state.RetentionMs), Written: plans.SetTo(anHour), Value: anHour, Fulfilled: true,
		}
		return j.Append(t.Context(), journal.Record{Kind: journal.KindLosses, Losses: journal.Losses{fulfilled}})
	})
	b.answer(typingDelete, exitDone, purgeOf("1h"))
}

func TestARestoredLossNeedsItsTargetInEveryRun(t *testing.T) {
	t.Parallel()
	for target, c := range map[string]struct {
		hcl     string
		restore func(*branch)
	}{
		cutOfA:    {aKeepsAnHour, (*branch).restoreA},
		"topic.a": {aIsAbsent, (*branch).recreateA},
		defaultKey.Target(): {
			defaultsWith(`"log.retention.ms" = "1d"`, withConsent), func(b *branch) { b.setValueByHand(defaultKey, thirtyDays) },
		},
	} {
		t.Run(target, func(t *testing.T) {
			b := newBranch(t, topicA)
			b.commit(c.hcl)
			saved := b.savePlan("-base", "HEAD~1")
			b.ballast(exitDone, "Done", "apply", saved, "-config")
			b.merge(exitDone, "", c.hcl+topicB)
			b.ballast(exitDone, "Already as planned", "apply", saved, "-config")

			c.restore(b)
			assert.Contains(t, b.answer(typingDelete, exitPartWay, c.hcl+topicB), wasRestored)
			b.ballast(exitError, "-target "+target, "apply", b.savePlan(), "-config")
			b.apply(exitDone, "", target)
		})
	}
}

func TestJobsRememberEveryDeletionOutsideOfCI(t *testing.T) {
	slow.Test(t, "deletes many topics")
	b := newBranchWithTopic(t)
	many := func(block string) string {
		return block + ` "many" {
			for_each = [for i in range(230) : "t${1000 + i}"]
			name     = each.key
		}
		`
	}
	for _, byHand := range []string{many("topic"), many("absent_topic"), topicWith("t1229")} {
		b.write("main.hcl", byHand)
		b.apply(exitDone, "")
	}
	b.merge(exitDone, "", topicC)
	b.merge(exitPartWay, "created again", topicC+many("absent_topic"))
	assert.NotNil(t, b.box.Snapshot().Topic("t1229"))
}

func (b *branch) recreateA() {
	b.write("main.hcl", newTopic("a", 2))
	b.apply(exitDone, "1 topic created", "topic.a")
	b.git("checkout", "--", ".")
}

func (b *branch) restoreA() { b.setByHand("a", state.RetentionMs, thirtyDays) }
