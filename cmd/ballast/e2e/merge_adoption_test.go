package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

func houseRule(condition string) string {
	return `policy "house rule" {
  condition     = ` + condition + `
  error_message = "See the house rule."
}
`
}

func TestPullRequestsBringAnExistingTopicIntoLine(t *testing.T) {
	rule := houseRule("topic.partitions >= 3")
	b := newBranch(t, rule)
	b.reviewLive(exitDone, rule+topicWith("a", "partitions = 1"), "Warning: Policy", "already violates")
	b.job(exitDone, "")
	b.reviewLive(exitDone, rule+topicWith("a", "partitions = 3"), "!house rule")
	b.job(exitDone, "")
	assert.Len(t, b.box.Snapshot().Topic("a").Partitions, 3)
}

func TestAnAdoptionExcusesOnlyLiveValues(t *testing.T) {
	slow.Test(t, "reviews many pull requests")
	t.Parallel()
	large := houseRule("topic.partitions >= 3")
	keyed := houseRule("topic.keyed")
	invalid := houseRule(`topic.config["missing"] == "1"`)
	for name, c := range map[string]struct{ base, head string }{
		"a new policy":           {"", large + topicA},
		"a stricter policy":      {houseRule("topic.partitions >= 2"), large + topicA},
		"a changed topic":        {large, large + topicWith("a", segmentOf("1d"))},
		"a new topic":            {large, large + topicC},
		"a declared value":       {keyed, keyed + topicWith("a", "keyed = false")},
		"an error of evaluation": {invalid, invalid + topicA},
	} {
		t.Run(name, func(t *testing.T) { newBranch(t, c.base).reviewLive(exitError, c.head, "!already violates") })
	}
}

func TestAReviewNamesTheConfigsThatANewBlockOmits(t *testing.T) {
	const line = `config = { "retention.ms" = "30d", "segment.ms" = "1h" }`
	b := newBranch(t, "")
	b.setByHand("a", state.RetentionMs, thirtyDays)
	b.setByHand("a", segment, anHour)
	b.reviewLive(exitDone, topicA, line)
	b.git("reset", "--quiet", "--hard", "HEAD~1")
	b.reviewLive(exitDone, topicWith("a", `ignore_config = ["*.ms"]`), "!omits")
	b.git("reset", "--quiet", "--hard", "HEAD~1")
	b.reviewLive(exitDone, topicWith("a", line), "!omits")
	b.job(exitDone, "")
	b.ballast(exitDone, "", "drift")
}

func TestAnImportThatAwaitsItsReviewCanBeUpdated(t *testing.T) {
	b := newBranch(t, "")
	b.setByHand("a", segment, anHour)
	b.reviewLive(exitError, topicWith("a", segmentOf("1d")), "ballast import -update", "!First merge")
	b.ballast(exitDone, "", "import", "-update")
	b.git("commit", "--quiet", "--all", "--amend", "--no-edit")
	b.ballast(exitDone, "", "plan", "-base", "HEAD~1")
}

func TestAnAdoptedTopicCanOptOutOfAShorterDefault(t *testing.T) {
	const defaults = `defaults { config = { "retention.ms" = "1d" } }` + "\n"
	const line = `"retention.ms" = null`
	b := newBranch(t, defaults)
	b.reviewLive(exitError, defaults+topicA, line)
	b.git("reset", "--quiet", "--hard", "HEAD~1")
	b.reviewLive(exitDone, defaults+topicWith("a", "config = { "+line+" }"))
	b.job(exitDone, "")
}

func TestOneCommandEndsAllConflictsWithATopicThatAProducerCreated(t *testing.T) {
	rule := houseRule("topic.partitions >= 3 && topic.replication_factor >= 3")
	lines := []string{"partitions = 3", "replication_factor = 3", retentionOf("1d")}
	b := newBranch(t, rule)
	out := b.merge(exitPartWay, "Conflict", rule+topicWith("a", lines...))
	assert.NotContains(t, out, state.AutoCreateConfig)
	consent, command := printedRemedy("if you agree to the loss", outcome{out: out})
	b.write("main.hcl", rule+topicWith("a", append(lines, consent)...))
	b.ballast(exitDone, "", "apply", "-auto-approve", "-target", command)
	b.ballast(exitDone, "", "plan", "-detailed-exitcode")
}

func TestAConflictWithANewTopicNamesAutoCreation(t *testing.T) {
	t.Parallel()
	snap := sandbox.Empty(3, 1)
	snap.Brokers[0].Config = map[string]state.ConfigValue{
		state.AutoCreateConfig: {Value: "true", Source: state.SourceStatic},
	}
	snap.Topics = []state.Topic{given.SizedTopic("a", 1e6, given.On(1)), given.SizedTopic("b", 1e6, given.On(1))}
	b := startBranch(t, snap)
	b.commit(topicB)
	b.job(exitDone, "", "-since", "HEAD")
	a := topicWith("a", "partitions = 3", "replication_factor = 2", retentionOf("1d"), withConsent)
	out := b.merge(exitPartWay, "Conflict", topicB+a)
	assert.Contains(t, unwrapped(out), "A client has probably created the topic, because auto.create.topics.enable")
	_, command := printedRemedy("or overwrite it", outcome{out: out})
	assert.Contains(t, command, "-target topic.a:partitions -target topic.a:retention.ms")
	b.apply(exitDone, "", "topic.a:partitions", "topic.a:retention.ms")
	b.ballast(exitDone, "", "plan", "-detailed-exitcode")

	b.setByHand("b", state.RetentionMs, thirtyDays)
	out = b.merge(exitPartWay, "Conflict", topicWith("b", retentionOf("1d"), withConsent)+a)
	assert.NotContains(t, out, state.AutoCreateConfig, "b was declared before")
}

func TestAReviewShowsTheMinISRThatANewTopicInherits(t *testing.T) {
	b := newBranch(t, "")
	b.reviewLive(exitDone, newTopic("c", 3), "min.insync.replicas 1 (default)", "!Warning")
	b.git("reset", "--quiet", "--hard", "HEAD~1")
	b.reviewLive(exitDone, newTopic("c", 3)+defaultsWith(`"min.insync.replicas" = 2`), "min.insync.replicas 2 (default)")
}

func TestACorrectedTypoInASkippedCommitGetsNoNote(t *testing.T) {
	b := newBranch(t, "")
	files := newTopic("refunds", 3) + `principal "User:shop" { writes = ["refunds"] }`
	b.commit(strings.ReplaceAll(files, "refunds", "refnuds"))
	assert.NotContains(t, b.merge(exitDone, "", files), "Skipped")
}
