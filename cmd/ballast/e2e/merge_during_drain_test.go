package e2e

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/temporary"
	"ballast/config"
	"ballast/state"
	"ballast/state/sandbox"
)

const (
	aKeepsAnHour = `
topic "a" {
  config          = { "retention.ms" = "1h" }
  allow_data_loss = { "retention.ms" = "1h" }
}
`
	aIsAbsent = `absent_topic "a" { max_bytes = "1GB" }` + "\n"
	bIsAbsent = `absent_topic "b" { max_bytes = "1GB" }` + "\n"
)

// newBranchInDrain returns a branch whose job was interrupted while it drained broker 1. The copy of topic "a" stands
// still, and topic "b" has yet to move.
func newBranchInDrain(t *testing.T) *branch {
	b := newBranch(t, topicA+topicB)
	b.box.StallMove("a", 0)
	b.commit(topicA + topicB + drain1)
	b.applyUntil(aMoves, "-changed")(os.Interrupt)
	return b
}

func TestAMergeFreesSpaceDuringADrain(t *testing.T) {
	b := newBranchInDrain(t)
	b.commit(aKeepsAnHour + bIsAbsent + drain1)
	b.applyUntil(func(s *state.Snapshot) bool {
		return s.Topic("b") == nil && s.Topic("a").Overrides()[state.RetentionMs] == anHour
	}, "-changed")(os.Interrupt)
	b.box.ResumeMove("a", 0)
	b.job(exitDone, "")
	b.ballast(exitDone, "", "plan", "-detailed-exitcode")
	assert.Empty(t, temporary.Throttles(b.box.Snapshot()))
}

func TestADeletionThatWaitsHoldsNoDrain(t *testing.T) {
	b := newBranch(t, topicA+topicB)
	b.merge(exitPartWay, "Broker 1 is empty", topicB+drain1+`absent_topic "a" {}`)
	assert.NotNil(t, b.box.Snapshot().Topic("a"))
}

func TestAMergedCutThatKafkaRefusesHoldsNoMove(t *testing.T) {
	b := newBranch(t, topicA+topicB)
	b.box.InjectFault(sandbox.Fault{
		Key: kmsg.IncrementalAlterConfigs.Int16(), Code: kerr.PolicyViolation.Code,
		Only: func(r kmsg.Request) bool { return strings.Contains(string(r.AppendTo(nil)), state.RetentionMs) },
	})
	b.merge(exitPartWay, "Broker 1 is empty", aKeepsAnHour+topicB+drain1)
}

func TestAReviewSaysThatNewPartitionsWaitForMoves(t *testing.T) {
	const waits = "wait until its moves have ended"
	grown := func(name string) string { return topicWith(name, "partitions = 2") }
	t.Run("of a drain that has not reached the topic", func(t *testing.T) {
		newBranchInDrain(t).reviewLive(exitDone, topicA+grown("b")+drain1, waits)
	})
	t.Run("of another tool", func(t *testing.T) {
		b := newBranch(t, topicA+topicB)
		b.box.StallMove("a", 0)
		require.NoError(t, b.box.ForeignReassignment("a", 0, 3, 2))
		b.reviewLive(exitDone, grown("a")+grown("b"), `"a" `+waits, `!"b" `+waits)
	})
}

func TestAnEndedPauseIsNotBlamed(t *testing.T) {
	b := newBranchInDrain(t)
	b.ballast(exitDone, "", "pause")
	assert.NotContains(t, b.job(exitDone, "because copies are paused"), "Nothing to do")
	b.ballast(exitDone, "", "unpause")
	assert.NotContains(t, b.ballast(exitDone, "the next job continues it", "drift"), "pause")
	assert.NotContains(t, b.ballast(exitDone, "2 moves left", "status"), "pause")
}

func TestOneCronJobPerHourOutlastsTheTimeouts(t *testing.T) {
	var cron struct{ Spec struct{ Schedule string } }
	parseYAML(t, "../../../examples/kubernetes/apply.yaml", &cron)
	var minutes []int
	for text := range strings.SplitSeq(strings.TrimSuffix(cron.Spec.Schedule, " * * * *"), ",") {
		minute, err := strconv.Atoi(text)
		require.NoError(t, err)
		minutes = append(minutes, minute)
	}
	lastJob := time.Duration(60+slices.Min(minutes)-slices.Max(minutes)) * time.Minute
	const lockTimeout = 5 * time.Minute
	limits := config.DefaultApply()
	assert.Greater(t, lastJob, lockTimeout+max(limits.GateTimeout, 2*limits.StallTimeout).Duration())
}
