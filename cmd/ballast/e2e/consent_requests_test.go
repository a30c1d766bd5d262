package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/journal"
	"ballast/internal/phrase"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
	"ballast/workflow"
)

// These tests check that a consent deletes records only together with a request.

const (
	nobodyAsked = "Nobody has asked to delete"
	cutOfA      = "topic.a:retention.ms"

	typingDelete, typingYes = true, false
)

// askingFor returns the flags of a run that covers the whole configuration, and asks for some losses.
func askingFor(targets ...string) []string { return phrase.TargetFlags(append(targets, "*")) }

// applyAskingFor is the command line of such a run.
func applyAskingFor(targets ...string) string {
	return applyAll + " " + strings.Join(askingFor(targets...), " ")
}

// answer writes hcl as main.hcl, and runs apply as a person who gives one answer to a question about a loss, and yes to
// any other. It returns the questions, and the diagnostics of the plan that has run.
func (b *branch) answer(deletes bool, code int, hcl string, targets ...string) string {
	b.Helper()
	return b.repository().Answer(deletes, code, hcl, targets...)
}

func (b *branch) savePlan(flags ...string) (file string) {
	file = filepath.Join(b.TempDir(), "plan")
	b.ballast(exitDone, "", append([]string{"plan", "-out", file}, flags...)...)
	return file
}

func TestAutoApproveAndWideTargetsAskForNoLoss(t *testing.T) {
	b := newSiteWithoutJobs(t)
	b.applyFiles(exitPartWay, "1 topic created", purgeOf("1h")+topicC+`absent_topic "empty" {}`)
	for _, target := range []string{"topic.a", "topic.*", "topic.*:retention.ms", "topic.a:*"} {
		b.apply(exitPartWay, nobodyAsked, target)
	}
	b.applyFiles(exitPartWay, `1.0 MB of topic "a"`, topicWith("a", retentionOf("1h"), withConsent))
	b.checkConfig("a", state.RetentionMs, "")
	b.apply(exitDone, "1 config changed", cutOfA)

	b.applyFiles(exitPartWay, "To keep the topic", aIsAbsent+`absent_topic "c" {}`)
	assert.Nil(t, b.box.Snapshot().Topic("c"), "a topic that must be empty needs no request")
	b.apply(exitDone, "1 topic deleted", "topic.a")
}

func TestThePromptAsksForALoss(t *testing.T) {
	b := newSiteWithoutJobs(t)
	said := b.answer(typingYes, exitPartWay, aIsAbsent+topicC)
	assert.Contains(t, said, `Delete topic "a" (1.0 MB)?`)
	assert.NotContains(t, said, "Apply this plan", "the rest is approved")
	assert.NotNil(t, b.box.Snapshot().Topic("a"))
	assert.NotNil(t, b.box.Snapshot().Topic("c"))

	assert.Contains(t, b.answer(typingYes, exitDone, purgeOf("1h"), cutOfA), `of topic "a". Apply this plan`)
	b.answer(typingDelete, exitDone, aIsAbsent)
	assert.Nil(t, b.box.Snapshot().Topic("a"))
}

func TestYesApprovesNoMoveThatOnlyTheHeldDeletionCauses(t *testing.T) {
	b := newBranch(t, topicA+topicB)
	assert.Contains(t, b.answer(typingYes, exitPartWay, aIsAbsent+topicB+drain1), "Apply this plan")
	assert.False(t, b.box.Snapshot().Topic("a").HasReplicasOn(1), "the drain goes on")
}

func TestACheckoutThatIsBehindAsksOnlyWithATarget(t *testing.T) {
	b := newBranchWith(t, topicA+topicB)
	b.git("reset", "--hard", "HEAD~1")
	assert.Contains(t, b.answer(typingDelete, exitPartWay, purgeOf("1h")), "git pull")
	b.answer(typingDelete, exitDone, purgeOf("1h"), cutOfA)
}

func TestASavedPlanHasTheRequestThatItWasMadeWith(t *testing.T) {
	b := newSiteWithoutJobs(t)
	b.write("main.hcl", purgeOf("2h"))
	b.ballast(exitDone, "1 config changed", "apply", b.savePlan("-target", cutOfA), "-config")

	b.write("main.hcl", purgeOf("1h"))
	saved := b.savePlan()
	b.ballast(exitError, "-target "+cutOfA, "apply", saved, "-config")
	b.ballast(exitError, nobodyAsked, "apply", "-auto-approve", saved, "-config")
	var questions []workflow.LossQuestion
	request := workflow.ApplyRequest{PlanFile: saved, ConfirmLoss: func(q workflow.LossQuestion) (bool, error) {
		questions = append(questions, q)
		return true, nil
	}}
	for range 2 {
		_, err := workflow.Apply(t.Context(), workflow.Options{Dir: b.dir}, request)
		require.NoError(t, err)
	}
	b.checkConfig("a", state.RetentionMs, anHour)
	require.Len(t, questions, 1, "a loss that is made needs no request")
	assert.False(t, questions[0].CanApplyRest)
}

func TestAStoppedRunKeepsItsRequest(t *testing.T) {
	b := newSiteWithoutJobs(t)
	b.write("main.hcl", purgeOf("1h")+topicC)
	for targets, want := range map[string]string{"": "", "topic.*": "topic.* " + cutOfA} {
		accept := func() {}
		request := workflow.ApplyRequest{ConfirmLoss: func(workflow.LossQuestion) (bool, error) {
			accept = b.box.InjectFault(sandbox.Fault{Key: kmsg.IncrementalAlterConfigs.Int16(), Code: kerr.PolicyViolation.Code})
			return true, nil
		}}
		applied, err := workflow.Apply(t.Context(), workflow.Options{Dir: b.dir, Targets: strings.Fields(targets)}, request)
		accept()
		require.NoError(t, err)
		assert.Equal(t, want, strings.Join(applied.Result.Next.Targets(), " "))
		assert.Contains(t, slices.Concat(applied.Result.First, applied.Result.Next), cutOfA)
	}
}

func TestTheRevocationsOfAHeldDeletionWait(t *testing.T) {
	const readsBoth, readsNone = `principal "User:app" { reads = ["a", "b"] }` + "\n", `principal "User:app" {}` + "\n"
	for name, run := range map[string][]string{"by hand": {"-auto-approve"}, "a job": {"-changed", "-since", "HEAD~1"}} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWith(t, topicA+readsBoth)
			b.commit(readsNone + aIsAbsent)
			out := b.ballast(exitPartWay, nobodyAsked, append([]string{"apply"}, run...)...)
			assert.Contains(t, b.liveACLs(), `Read on topic "a"`)
			assert.NotContains(t, b.liveACLs(), `Read on topic "b"`)

			_, command := printedRemedy("To delete the records", outcome{out: out})
			words := strings.Fields(strings.TrimSuffix(command, b.dir))[1:]
			b.ballast(exitDone, "1 topic deleted", append(words, "-auto-approve")...)
			b.ballast(exitDone, "1 ACL revoked", "apply", run[0])
			assert.Empty(t, b.liveACLs())
		})
	}
}

func TestCopiesThatNeedTheSpaceOfAHeldDeletionWait(t *testing.T) {
	t.Parallel()
	snap := sandbox.Empty(2, 1)
	snap.Topics = []state.Topic{given.SizedTopic("a", 6e8, given.On(2)), given.SizedTopic("b", 6e8, given.On(1))}
	withDisks(1e9, 1e9)(&sandbox.Options{Snapshot: snap})
	b := startBranch(t, snap)
	b.applyFiles(exitPartWay, "needs the disk space", aIsAbsent+topicWith("b", "replication_factor = 2")+newTopic("c", 1))
	assert.NotNil(t, b.box.Snapshot().Topic("c"), "the rest goes on")
	b.apply(exitDone, "1 topic deleted", "topic.a")
	b.apply(exitDone, "Done")
}

func TestNeitherAFirstJobNorSinceAsksForALoss(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	for name, isJournalLost := range map[string]bool{"a lost journal": true, "an older commit": false} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWith(t, topicWith("a", retentionOf("30d"))+topicB)
			if isJournalLost {
				require.NoError(t, os.RemoveAll(filepath.Join(b.dir, journal.LocalDir)))
			}
			b.commit(purgeOf("1h") + bIsAbsent + topicC)
			b.job(exitPartWay, "1 topic created", "-since", "HEAD~1")
			b.job(exitPartWay, nobodyAsked)
			b.merge(exitDone, "", purgeOf("1h")+bIsAbsent+topicC+"# a comment\n")
			b.checkConfig("a", state.RetentionMs, thirtyDays)
			require.NotNil(t, b.box.Snapshot().Topic("b"))

			wider := strings.Replace(bIsAbsent, "1GB", "2GB", 1)
			b.merge(exitDone, "1 topic deleted", topicWith("a", retentionOf("1h"))+wider+topicC)
			b.reviewLive(exitDone, purgeOf("1h")+wider+topicC, "lets a pending change delete")
			b.job(exitDone, "1 config changed")
		})
	}
}

func TestCorrectingAnErrorAsksForNoLossThatSinceHasReached(t *testing.T) {
	slow.Test(t, "runs many jobs")
	const team, file = `team "one" { topics = ["a"] }`, "teams/one/main.hcl"
	b := newBranch(t, team)
	b.write(file, topicWith("a", retentionOf("30d")))
	b.merge(exitDone, "1 config changed", team)
	b.write(file, purgeOf("1h"))
	b.commit(team)
	b.write(file, purgeOf("1h")+"topic {")
	b.commit(team)
	b.job(exitPartWay, "Cannot be read", "-since", "HEAD~2")
	b.write(file, purgeOf("1h"))
	b.reviewLive(exitDone, team, nobodyAsked)
	b.job(exitPartWay, nobodyAsked)
	b.checkConfig("a", state.RetentionMs, thirtyDays)
}

func TestNarrowingAConsentAsksForNoLoss(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranchWith(t, topicWith("a", retentionOf("30d")))
	require.NoError(t, os.RemoveAll(filepath.Join(b.dir, journal.LocalDir)))
	b.reviewLive(exitDone, topicWith("a", retentionOf("1h"), withConsent), "first job will not delete")
	b.job(exitPartWay, nobodyAsked, "-since", "HEAD~1")
	b.merge(exitDone, nobodyAsked, purgeOf("1h"))
	b.checkConfig("a", state.RetentionMs, thirtyDays)
}

func TestTheJobOfAFailbackAsksForNoLoss(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA)
	pointTo := func(id string) { b.declareLabels(map[string]string{"lab": id}, "lab") }
	pointTo(b.box.Snapshot().ClusterID)
	b.merge(exitDone, "", topicA)
	pointTo("standby")
	b.commit(topicA)
	b.commit(aIsAbsent)
	pointTo(b.box.Snapshot().ClusterID)
	b.reviewLive(exitDone, aIsAbsent, nobodyAsked)
	b.job(exitPartWay, nobodyAsked)
	assert.NotNil(t, b.box.Snapshot().Topic("a"))
}

func TestWhichEditsAskForALoss(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	keeps := func(days int) string { return retentionOf(fmt.Sprint(days, "d")) }
	for name, c := range map[string]struct {
		before, after []string
		asks          bool
	}{
		"a new consent and a new value":    {[]string{keeps(30)}, []string{keeps(3), consentTo("3d")}, true},
		"a new consent and a reset":        {[]string{keeps(30)}, []string{consentTo("7d")}, true},
		"the value that a consent names":   {[]string{keeps(30), consentTo("3d")}, []string{keeps(3), consentTo("3d")}, true},
		"a value under true":               {[]string{keeps(30), withConsent}, []string{keeps(3), withConsent}, true},
		"a consent that replaces true":     {[]string{keeps(30), withConsent}, []string{consentTo("7d")}, true},
		"a reset under an old consent":     {[]string{keeps(30), consentTo("7d")}, []string{consentTo("7d")}, false},
		"a reset under true":               {[]string{keeps(30), withConsent}, []string{withConsent}, false},
		"an override under an old consent": {[]string{consentTo("3d")}, []string{keeps(3), consentTo("3d")}, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWith(t, topicWith("a", c.before...))
			b.commit(topicWith("a", c.after...))
			review := b.ballast(exitDone, "", "plan", "-base", "HEAD~1")
			assert.Equal(t, !c.asks, strings.Contains(review, nobodyAsked), review)
			if c.asks {
				b.job(exitDone, "1 config changed")
				return
			}
			assert.NotContains(t, review, "An older allow_data_loss lets")
			b.job(exitPartWay, "-target "+cutOfA)
		})
	}
}

func TestAPendingLossKeepsItsRequest(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	for name, edit := range map[string]func(*journal.OpenChange){
		"today's journal":  func(*journal.OpenChange) {},
		"an older journal": func(c *journal.OpenChange) { c.Request = "" },
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWith(t, topicA)
			b.merge(exitPartWay, "Pending", purgeOf("1h")+policyOf("!change.deletes_records"))
			b.editCursor(func(c *journal.Cursor) { edit(&c.Open[0]) })
			b.merge(exitDone, "1 config changed", purgeOf("1h"))
		})
	}
}

func TestTheRefusalOfATopicThatIsNotEmptyHasTheCommandThatWorks(t *testing.T) {
	b := newSiteWithoutJobs(t)
	b.write("main.hcl", `absent_topic "a" {}`)
	_, command := printedRemedy("To delete it anyway", outcome{out: b.apply(exitError, "is not empty")})
	assert.Contains(t, command, "ballast apply -target topic.a -auto-approve")
}
