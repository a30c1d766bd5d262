package e2e

import (
	"os"
	"strings"
	"testing"

	"ballast/test/slow"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// apply runs apply by hand and without a question, and checks its result as the method ballast does.
func (b *branch) apply(code int, says string, targets ...string) string {
	b.Helper()
	args := []string{"apply", "-auto-approve"}
	for _, target := range targets {
		args = append(args, "-target", target)
	}
	return b.ballast(code, says, args...)
}

func TestOneLineDrainsTheWholeBroker(t *testing.T) {
	b := newBranch(t, topicA)
	b.write("main.hcl", topicA+drain1)
	b.ballast(exitDone, `moves_undeclared":["b"]`, "plan", "-json")
	b.ballast(exitDone, "Safe to restart broker 1", "check", "-without-broker", "1")
	out := b.apply(exitDone, "Verified: 2 partitions are as planned and in sync.")
	require.Contains(t, out, "\nBroker 1 is empty, and can be removed.\n")
	b.ballast(exitDone, "Safe to restart or remove broker 1", "check", "-without-broker", "1")
	b.ballast(exitDone, "No drift", "drift")
	b.ballast(exitDone, "cordoned", "status")
}

func TestWhatTheFilesExcludeIsNamedAndFailsNothing(t *testing.T) {
	slow.Test(t, "runs many commands")
	b := newBranch(t, topicA)
	b.write("main.hcl", topicA+drain1+`unmanaged { replicas = "keep" }`)
	const rest = "broker 1: it still has replicas of b-0"
	require.NotContains(t, b.apply(exitDone, rest), "can be removed")
	b.ballast(exitDone, rest, "drift")
	b.ballast(exitDone, "Broker 1 is not empty", "check", "-without-broker", "1")

	b.write("main.hcl", topicWith("a", "replication_factor = 1", `replicas { pin = { "0" = [2] } }`))
	b.apply(exitDone, "Done")
	b.write("main.hcl", `broker "2" { leaders = false }`)
	b.apply(exitDone, "it is still the preferred leader of a-0")
	b.ballast(exitDone, "no other replica can ever lead", "drift")
}

func TestATopicThatCannotMoveStopsNoOther(t *testing.T) {
	slow.Test(t, "runs many commands")
	for name, test := range map[string]struct{ rule, target, more string }{
		"too few brokers": {rule: "brokers = [1, 2]", target: "*"},
		"a pin":           {rule: `pin = { "0" = [1, 2] }`, target: "*"},
		"only the broker": {rule: "brokers = [1, 2]", target: "broker.1"},
		"within a team":   {rule: "brokers = [1, 2]", target: "*", more: `team "t" { topics = ["a", "b"] }`},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, "")
			b.write("main.hcl", topicWith("a", "replicas { "+test.rule+" }")+topicB+drain1+test.more)
			const rest = "broker 1: it still has replicas of a-0"
			b.ballast(exitError, "1 change waits", "plan", "-target", test.target)
			out := b.apply(exitPartWay, rest, test.target)
			require.NotContains(t, out, "Done")
			_, fromHold, isHeld := strings.Cut(out, "Waiting: ")
			require.True(t, isHeld, out)
			summary, _, _ := strings.Cut(fromHold, "\n")
			require.Equal(t, 1, strings.Count(strings.Join(strings.Fields(out), " "), summary))
			require.Equal(t, 1, b.box.Snapshot().Loads()[1].Replicas)
			b.ballast(exitDone, "incomplete", "history")
			b.ballast(exitChanges, rest, "drift")
			// Nothing is left to write.
			b.ballast(exitPartWay, `"exit":3`, "apply", "-auto-approve", "-log-format", "json")
		})
	}
}

func TestOtherErrorsStillRefuseADrain(t *testing.T) {
	b := newBranch(t, "")
	b.write("main.hcl", topicWith("a", "replicas { brokers = [1, 2] }")+topicWith("b", "min_insync_replicas = 3")+drain1)
	b.apply(exitError, "cannot be applied")
	b.write("main.hcl", topicWith("a", "replication_factor = 9")+topicC)
	b.apply(exitError, "cannot be applied")
}

func TestAPlanAndARunNameTheJournalThatTheyCreate(t *testing.T) {
	b := newBranch(t, topicC)
	b.write("cluster.hcl", strings.Replace(b.read("cluster.hcl"), `"local"`, `"kafka"`, 1))
	b.ballast(exitDone, `"ballast-journal"`, "plan")
	b.apply(exitDone, `Created topic "ballast-journal"`)
}

func TestARefusalThatHasCreatedTheJournalDoesNotDenyIt(t *testing.T) {
	b := newBranch(t, topicA)
	b.write("cluster.hcl", strings.Replace(b.read("cluster.hcl"), `"local"`, `"kafka"`, 1))
	require.NoError(t, os.RemoveAll(b.dir+"/.ballast"))
	b.commit(topicA)
	report := b.TempDir() + "/report.md"
	out := b.job(exitError, `Created topic "ballast-journal"`, "-report", report)
	written, err := os.ReadFile(report)
	require.NoError(t, err)
	require.NotContains(t, out+string(written), "was written")
}

func TestTheResultInAJSONLogHasTheExitCode(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranch(t, topicA)
	b.ballast(exitDone, `"result":{"exit":0`, "pause", "-log-format", "json")
	b.commit(topicA + drain1)
	b.job(exitPartWay, `"result":{"exit":3`, "-log-format", "json")
	// The run stops again, but only the first job fails for that.
	b.job(exitDone, `"result":{"exit":0`, "-log-format", "json")
}

func TestATargetCanNameOneSetting(t *testing.T) {
	slow.Test(t, "runs many commands")
	both := `config = { "segment.ms" = "1h", "flush.ms" = "1h" }`
	b := newBranch(t, topicWith("a", both, "partitions = 2")+topicC+`absent_topic "b" { max_bytes = "1GB" }`)
	b.apply(exitDone, "1 setting is as planned", "topic.*:segment.ms")
	b.checkConfig("a", segment, anHour)
	live := b.box.Snapshot()
	require.Len(t, live.Topic("a").Overrides(), 1)
	require.Len(t, live.Topic("a").Partitions, 1)
	require.NotNil(t, live.Topic("b"))
	require.Nil(t, live.Topic("c"))
	b.ballast(exitDone, "No drift", "drift", "-target", "topic.a:segment.ms")
	b.apply(exitError, "Nothing matches", "topic.a:segmnt.ms")
	b.apply(exitError, "Nothing matches", "topic.c:partitions")
	b.apply(exitDone, "1 partition added", "topic.a:partitions", "topic.c")
	b.apply(exitDone, "1 config changed", "topic.a:partitions", "topic.a")
}

func TestAnOldConsentUndoesAFixByHandOnlyOnPurpose(t *testing.T) {
	slow.Test(t, "runs many jobs")
	const ninetyDays = "7776000000"
	keeps := func(value string) string { return topicWith("a", retentionOf(value), "allow_data_loss = true") }
	b := newBranch(t, keeps("3d"))
	b.setByHand("a", "retention.ms", ninetyDays)
	for _, targets := range [][]string{nil, {"topic.a"}, {"topic.*:retention.ms"}, {"topic.a:*"}} {
		b.apply(exitPartWay, nobodyAsked, targets...)
	}
	b.setByHand("a", "retention.bytes", "1000000000")
	b.apply(exitError, "retention.bytes is not as declared", "topic.a:retention.ms")
	b.checkConfig("a", "retention.ms", ninetyDays)
	b.apply(exitDone, "2 configs changed", "topic.a:retention.ms", "topic.a:retention.bytes")

	// Nothing repeats a loss that a person has applied before its job, not even a saved plan.
	b.commit(keeps("2d"))
	b.apply(exitDone, "1 config changed", cutOfA)
	b.setByHand("a", "retention.ms", ninetyDays)
	b.apply(exitPartWay, wasRestored)
	b.job(exitPartWay, "Conflict")
	b.apply(exitPartWay, nobodyAsked)
	file := b.TempDir() + "/saved.plan"
	b.ballast(exitDone, "", "plan", "-out", file)
	code, _, _ := ballast("apply", "-auto-approve", "-config", b.dir, file)
	require.Equal(t, exitError, code)
	b.checkConfig("a", "retention.ms", ninetyDays)
}

func TestAnOldDeletionReachesANewTopicOnlyOnPurpose(t *testing.T) {
	slow.Test(t, "runs many jobs")
	const absent = `absent_topic "a" { max_bytes = "1GB" }`
	b := newBranch(t, topicA)
	createAgain := func(declared string) {
		b.write("main.hcl", strings.Replace(topicC, `"c"`, `"a"`, 1))
		b.apply(exitDone, "1 topic created")
		b.write("main.hcl", declared)
	}
	b.commit(absent)
	b.apply(exitDone, "1 topic deleted", "topic.a") // The deletion is merged, and no job has applied it.
	b.job(exitDone, "")

	createAgain(absent)
	require.NoError(t, b.box.Fill("a", 0, 1000))
	for _, targets := range [][]string{nil, {"topic.*"}} {
		b.apply(exitPartWay, nobodyAsked, targets...)
	}
	b.job(exitDone, "")
	b.apply(exitPartWay, nobodyAsked)
	b.apply(exitDone, "1 topic deleted", "topic.a")

	// A block that deletes only an empty topic loses no records.
	b.merge(exitDone, "", `absent_topic "a" {}`)
	createAgain(`absent_topic "a" {}`)
	b.apply(exitDone, "1 topic deleted")
}

func TestATargetCanNameOneBrokerDefault(t *testing.T) {
	b := newBranch(t, `
		broker_defaults {
			allow_data_loss = true
			config = {
				"log.retention.ms" = "1d"
				"log.retention.bytes" = "1GB"
				"min.insync.replicas" = 1
				"message.max.bytes" = "2MB"
			}
		}`)
	b.apply(exitPartWay, nobodyAsked, "broker_defaults")
	b.apply(exitError, "log.retention.bytes is not as declared", "broker_defaults:log.retention.ms")
	b.apply(exitDone, "2 broker defaults changed", "broker_defaults:log.retention.ms", "broker_defaults:log.retention.bytes")
}

func TestTheLastLineOfAPlanSaysThatApplyWillRefuseIt(t *testing.T) {
	b := newBranch(t, topicWith("a", retentionOf("1h")))
	words := strings.Join(strings.Fields(b.ballast(exitDone, "", "plan")), " ")
	require.Regexp(t, `apply will refuse\.$`, words)
}

func TestALocalJournalDoesNotLoosenConsent(t *testing.T) {
	b := newBranch(t, topicWith("a", retentionOf("3d"), "allow_data_loss = true"))
	b.setByHand("a", "retention.ms", "7776000000")
	local := []string{"apply", "-auto-approve", "-local-journal", t.TempDir()}
	b.ballast(exitPartWay, nobodyAsked, local...)
	b.checkConfig("a", "retention.ms", "7776000000")
	b.ballast(exitDone, "1 config changed", append(local, "-target", "topic.a:retention.ms")...)
}

func TestNoJobInBetweenRenewsASpentConsent(t *testing.T) {
	slow.Test(t, "runs many jobs")
	const absent = `absent_topic "a" { max_bytes = "1GB" }`
	for name, jobInBetween := range map[string]func(*branch){
		"the hourly job before the merge": func(b *branch) {
			b.write("main.hcl", topicA)
			b.job(exitDone, "")
		},
		"a job that cannot read the block": func(b *branch) {
			b.write("twice.hcl", absent)
			b.merge(exitPartWay, "Duplicate", absent)
			b.write("twice.hcl", "")
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, topicA)
			b.write("main.hcl", absent)
			b.apply(exitDone, "1 topic deleted", "topic.a")
			b.write("main.hcl", strings.Replace(topicC, `"c"`, `"a"`, 1))
			b.apply(exitDone, "1 topic created")
			jobInBetween(b)
			b.merge(exitPartWay, "deleted and created again", absent)
			require.NotNil(b, b.box.Snapshot().Topic("a"))
		})
	}
}

func TestAConsentIsSpentEvenBeforeItsJobHasRun(t *testing.T) {
	slow.Test(t, "runs many jobs")
	const absent = `absent_topic "a" { max_bytes = "1GB" }`
	b := newBranch(t, topicA)
	b.commit(absent)
	b.apply(exitDone, "1 topic deleted", "topic.a")
	b.write("main.hcl", strings.Replace(topicC, `"c"`, `"a"`, 1))
	b.apply(exitDone, "1 topic created")
	b.write("main.hcl", absent)
	b.apply(exitPartWay, nobodyAsked)
	b.job(exitPartWay, "deleted and created again")
	b.job(exitDone, "deleted and created again")
	require.NotNil(t, b.box.Snapshot().Topic("a"))
}

func TestAHeldLossPrintsTheTargetsThatRequestIt(t *testing.T) {
	const cut = `config = { "retention.ms" = "1d", "retention.bytes" = "1GB" }`
	b := newBranch(t, topicWith("a", withConsent)+topicB)
	b.write("main.hcl", topicWith("a", cut, withConsent)+topicWith("b", cut, withConsent))
	out := b.ballast(exitPartWay, nobodyAsked,
		"apply", "-auto-approve", "-max-duration", "1h", "-target", "topic.a")
	_, command := printedRemedy("To delete the records", outcome{out: out})
	require.Contains(t, command,
		"-target topic.a -target topic.a:retention.bytes -target topic.a:retention.ms -max-duration 1h0m0s -auto-approve")
	assert.NotContains(t, unwrapped(out), "by hand")
	b.apply(exitDone, "2 configs changed", "topic.a", "topic.a:retention.bytes", "topic.a:retention.ms")
	require.NotContains(t, command, "topic.b")
}

func TestTheRefusalOfAMissingConsentHasTheCommandThatWorks(t *testing.T) {
	b := newBranch(t, topicA)
	b.write("main.hcl", topicWith("a", retentionOf("1d")))
	_, command := printedRemedy("If you agree to the loss", outcome{out: b.apply(exitError, consentTo("1d"))})
	assert.Contains(t, command, "ballast apply -target topic.a:retention.ms -auto-approve")
}

func TestAnInvalidPrincipalGetsOnlyItsError(t *testing.T) {
	b := newBranch(t, `principal "billing" { reads = ["a"] }`)
	out := b.ballast(exitError, "Invalid principal", "plan")
	assert.NotContains(t, out, "Did you mean")
	assert.Contains(t, out, "Plan: cannot be applied, 1 error.\n")
}
