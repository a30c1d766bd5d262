package e2e

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
	"ballast/test/slow"
)

const (
	evenA        = "topic \"a\" {\nreplicas { balance = \"topic\" }\n}\n"
	heavyBroker3 = "broker \"3\" { weight = 3 }\n"

	canCopyMore    = "can copy more than this review shows"
	leavesMovesOut = "Jobs leave those out, because "
)

// newEvenBranch returns a branch whose topic "a" has two replicas on each of four brokers.
func newEvenBranch(t *testing.T, hcl string) *branch {
	return newBranchInRacks(t, "r r r r", hcl,
		given.Topic("a", given.On(1, 2), given.On(2, 3), given.On(3, 4), given.On(4, 1)))
}

func (b *branch) listsOfA() [][]state.BrokerID {
	return lists.Map(b.box.Snapshot().Topic("a").Partitions, func(p state.Partition) []state.BrokerID { return p.Replicas })
}

// mergeWithoutMoves merges hcl, checks that topic "a" stays where it is, and returns the job's output.
func (b *branch) mergeWithoutMoves(hcl string) string {
	b.Helper()
	before := b.listsOfA()
	out := b.merge(exitDone, "", hcl)
	require.Equal(b, before, b.listsOfA(), out)
	return unwrapped(out)
}

// mergeInPause leaves the copies of a merge pending. The pause goes on.
func (b *branch) mergeInPause(hcl string) {
	b.Helper()
	b.ballast(exitDone, "", "pause")
	b.merge(exitPartWay, "pause", hcl)
}

// mergeAndCancel leaves the copies of a merge cancelled, before any has begun.
func (b *branch) mergeAndCancel(hcl string) {
	b.Helper()
	b.mergeInPause(hcl)
	b.ballast(exitDone, "cancelled", "cancel", "-auto-approve")
	b.ballast(exitDone, "", "unpause")
}

func TestAJobFinishesWhatItsMergeCauses(t *testing.T) {
	b := newEvenBranch(t, evenA)
	b.takeSnapshot()
	b.reviewLive(exitDone, evenA+heavyBroker3, "copies 2 replicas", "!"+canCopyMore)
	b.review(exitDone, canCopyMore)
	b.ballast(exitDone, "pending", "drift")
	assert.NotContains(t, unwrapped(b.job(exitDone, "2 replicas")), leavesMovesOut)
	b.ballast(exitDone, "No drift", "drift")
}

func TestAnEditThatCannotCopyGetsNoWarning(t *testing.T) {
	b := newEvenBranch(t, topicA+`broker "9" { drain = true }`)
	b.takeSnapshot()
	b.commit(topicA + heavyBroker3 + demoted(1))
	assert.NotContains(t, b.review(exitDone, ""), canCopyMore)
}

func TestAReviewWarnsOfABrokerThatCanHaveJoinedSinceItsSnapshot(t *testing.T) {
	b := newEvenBranch(t, topicA)
	b.takeSnapshot()
	b.commit(topicA + `broker "9" { drain = true }`)
	b.commit(topicA)
	assert.Contains(t, unwrapped(b.review(exitDone, "")), canCopyMore)
}

func TestADrainThatEndsRefillsOnlyARunningBroker(t *testing.T) {
	t.Parallel()
	t.Run("running", func(t *testing.T) {
		b := newEvenBranch(t, evenA)
		b.merge(exitDone, "Broker 1 is empty", evenA+drain1)
		b.merge(exitDone, "2 replicas", evenA)
		b.ballast(exitDone, "No drift", "drift")
	})
	t.Run("stopped", func(t *testing.T) {
		b := newEvenBranch(t, evenA)
		b.merge(exitDone, "Broker 4 is empty", evenA+`broker "4" { drain = true }`)
		require.NoError(t, b.box.StopBroker(4))
		before := b.listsOfA()
		b.merge(exitPartWay, "cordon", evenA)
		assert.Equal(t, before, b.listsOfA())
	})
}

func TestPendingDependentMovesAreNoErrorOfTheBaseBranch(t *testing.T) {
	b := newEvenBranch(t, evenA)
	b.mergeInPause(evenA + heavyBroker3)
	b.reviewLive(exitDone, evenA+`broker "2" { weight = 3 }`, "!have errors")
}

func TestDependentMovesOutlastTheirJob(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	for name, next := range map[string]string{
		"a retry": evenA + heavyBroker3, "a revert": evenA, "a demotion": evenA + heavyBroker3 + demoted(1),
	} {
		t.Run(name, func(t *testing.T) {
			b := newEvenBranch(t, evenA)
			b.box.StallMove("a", 0)
			b.commit(evenA + heavyBroker3)
			b.applyUntil(aMoves, "-changed")(os.Kill)
			b.box.ResumeMove("a", 0)
			assert.NotContains(t, b.merge(exitDone, "", next), "Dropped")
			b.ballast(exitDone, "No drift", "drift")
			b.checkNothingIsOpen()
		})
	}
}

func TestDependentRulesMoveNoTopicThatSomebodyHasPlaced(t *testing.T) {
	t.Parallel()
	t.Run("by hand", func(t *testing.T) {
		b := newEvenBranch(t, evenA)
		b.moveByHand("a", 1, 2, 1)
		b.forgeKey(topicKey("a", plans.FieldReplicas), b.git("rev-parse", "HEAD"), "prod")
		assert.Contains(t, b.mergeWithoutMoves(evenA+topicC), "Dropped")
		assert.NotContains(t, b.mergeWithoutMoves(evenA+heavyBroker3), leavesMovesOut)
	})
	t.Run("by cancel", func(t *testing.T) {
		b := newEvenBranch(t, evenA)
		b.mergeAndCancel(evenA + heavyBroker3)
		assert.Contains(t, b.mergeWithoutMoves(evenA+heavyBroker3+`broker "4" { weight = 2 }`), "Cancelled")
	})
}

func TestAJobSaysWhichMovesItLeavesOut(t *testing.T) {
	t.Parallel()
	cancelDrain := func(b *branch) { b.mergeAndCancel(evenA + drain1) }
	for name, c := range map[string]struct {
		prepare   func(*branch)
		more, why string
	}{
		"a pending drain":   {func(b *branch) { b.mergeInPause(evenA + drain1) }, drain1, "a drain of broker 1 is unfinished"},
		"a cancelled drain": {cancelDrain, drain1, "a drain of broker 1 was cancelled"},
		"its revert":        {cancelDrain, "", "a drain of broker 1 was cancelled"},
		"a stopped broker":  {func(b *branch) { require.NoError(b, b.box.StopBroker(4)) }, "", "broker 4 is down"},
	} {
		t.Run(name, func(t *testing.T) {
			b := newEvenBranch(t, evenA)
			c.prepare(b)
			b.reviewLive(exitDone, evenA+heavyBroker3+c.more, canCopyMore, leavesMovesOut+c.why, "!no changes")
			assert.Contains(t, b.mergeWithoutMoves(evenA+heavyBroker3+c.more), leavesMovesOut+c.why)
			assert.NotContains(t, b.mergeWithoutMoves(evenA+heavyBroker3+c.more), leavesMovesOut)
		})
	}
	t.Run("a repair", func(t *testing.T) {
		b := newEvenBranch(t, evenA)
		require.NoError(t, b.box.StopBroker(4))
		out := b.merge(exitDone, "", evenA+heavyBroker3+`broker "4" { dead = true }`)
		assert.Contains(t, unwrapped(out), leavesMovesOut+"a repair of broker 4 is unfinished")
	})
	t.Run("the last moves of a drain", func(t *testing.T) {
		b := newEvenBranch(t, evenA)
		b.box.StallMove("a", 0)
		b.commit(evenA + drain1)
		b.applyUntil(func(s *state.Snapshot) bool { return !s.Topic("a").HasReplicasOn(1) }, "-changed")(os.Interrupt)
		b.reviewLive(exitDone, evenA+heavyBroker3+drain1, canCopyMore, leavesMovesOut+"a drain of broker 1 is unfinished")
	})
	t.Run("a policy, in the result of the right pull request", func(t *testing.T) {
		base := evenA + houseRule("plan.replicas_added == 0")
		b := newEvenBranch(t, base)
		weight, other := b.commit(base+heavyBroker3), b.commit(base+heavyBroker3+topicC)
		got := b.reportingJob(exitDone)
		b.expectResults(got, results{weight: "can leave drift.*Policy.*ballast drift", other: "Created"})
		assert.NotContains(t, got[other], "drift")
		b.ballast(exitChanges, "not spread evenly", "drift")
	})
}

func TestReorderingTheExcludedTopicsStartsNoRebalance(t *testing.T) {
	const balanced = topicA + topicB + "balance { by = [\"replicas\"] }\n"
	b := newBranch(t, balanced+`unmanaged { exclude = ["x", "y"] }`)
	b.merge(exitDone, "Nothing to do", balanced+`unmanaged { exclude = ["y", "x"] }`)
}

func TestCancellingDependentMovesCancelsNoOtherMerge(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newEvenBranch(t, evenA)
	for p := range int32(4) {
		b.box.StallMove("a", p)
	}
	b.commit(evenA + heavyBroker3)
	b.commit(topicWith("a", `replicas { balance = "topic" }`, "partitions = 5", "min_insync_replicas = 2") + heavyBroker3)
	b.applyUntil(func(s *state.Snapshot) bool { return s.Topic("a").InFlight() }, "-changed")(os.Interrupt)
	b.ballast(exitDone, "cancelled", "cancel", "-auto-approve")
	b.job(exitDone, "1 partition added")
	b.checkShape(2, 2)
}

func TestDependentMovesReplaceNoPendingRequest(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	for name, first := range map[string]string{
		"an edited rule":   topicWith("a", "replicas {\nbalance = \"topic\"\nbrokers = [2, 3, 4]\n}"),
		"a dependent rule": evenA + "broker \"4\" { weight = 3 }\n",
	} {
		t.Run(name, func(t *testing.T) {
			b := newEvenBranch(t, evenA)
			b.ballast(exitDone, "", "pause")
			earlier := b.commit(first)
			b.reportingJob(exitPartWay)
			b.ballast(exitDone, "", "unpause")
			later := b.commit(first + heavyBroker3)
			b.expectResults(b.reportingJob(exitDone), results{earlier: ": applied", later: ": applied"})
		})
	}
}
