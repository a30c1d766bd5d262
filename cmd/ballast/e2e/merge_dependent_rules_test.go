package e2e

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
	"ballast/test/slow"
	"ballast/workflow/merge"
)

const (
	evenA        = "topic \"a\" {\nreplicas { balance = \"topic\" }\n}\n"
	heavyBroker3 = "broker \"3\" { weight = 3 }\n"

	canCopyMore = "can copy more than this review shows"
	aIsPending  = `Pending: topic "a": replicas: `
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
	assert.NotContains(t, unwrapped(b.job(exitDone, "2 replicas")), aIsPending)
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
		assert.NotContains(t, b.mergeWithoutMoves(evenA+heavyBroker3), aIsPending)
	})
	t.Run("by cancel", func(t *testing.T) {
		b := newEvenBranch(t, evenA)
		b.mergeAndCancel(evenA + heavyBroker3)
		assert.Contains(t, b.mergeWithoutMoves(evenA+heavyBroker3+`broker "4" { weight = 2 }`), "Cancelled")
	})
}

func TestDependentMovesWaitBehindADrain(t *testing.T) {
	t.Parallel()
	const behindDrain = "the drain of broker 1 comes first"
	t.Run("that is new", func(t *testing.T) {
		b := newEvenBranch(t, evenA)
		b.reviewLive(exitDone, evenA+`broker "2" { weight = 3 }`+"\n"+drain1, canCopyMore, behindDrain, "copies 2 replicas")
		assert.Contains(t, unwrapped(b.job(exitDone, "2 replicas copied")), aIsPending+behindDrain)
		b.ballast(exitDone, "pending", "drift")
		b.job(exitDone, "")
		b.checkNothingIsOpen()
		b.ballast(exitDone, "No drift", "drift")
	})
	t.Run("that makes its last moves", func(t *testing.T) {
		b := newEvenBranch(t, evenA)
		b.box.StallMove("a", 0)
		b.commit(evenA + drain1)
		b.applyUntil(func(s *state.Snapshot) bool { return !s.Topic("a").HasReplicasOn(1) }, "-changed")(os.Interrupt)
		b.reviewLive(exitDone, evenA+heavyBroker3+drain1, canCopyMore)
	})
	t.Run("that was cancelled, until a job has applied its revert", func(t *testing.T) {
		b := newEvenBranch(t, evenA)
		b.mergeAndCancel(evenA + drain1)
		b.reviewLive(exitDone, evenA+heavyBroker3+drain1, canCopyMore, behindDrain, "!no changes")
		assert.Contains(t, b.mergeWithoutMoves(evenA+heavyBroker3+drain1), aIsPending+behindDrain)
		assert.Contains(t, b.mergeWithoutMoves(evenA+heavyBroker3), aIsPending+behindDrain)
		b.job(exitDone, "2 replicas copied")
		b.checkNothingIsOpen()
	})
}

func TestDependentMovesThatAPolicyForbidsStayPending(t *testing.T) {
	base := evenA + houseRule("plan.replicas_added == 0")
	b := newEvenBranch(t, base)
	b.reviewLive(exitDone, base+heavyBroker3, "drift fails afterwards", "Change that policy")
	weight, other := b.git("rev-parse", "HEAD"), b.commit(base+heavyBroker3+topicC)
	got := b.reportingJob(exitDone)
	b.expectResults(got, results{weight: "still pending.*Policy", other: "Created"})
	assert.Contains(t, unwrapped(b.job(exitDone, "")), aIsPending+"its moves cannot start")
	assert.Contains(t, unwrapped(b.ballast(exitChanges, "", "drift")), "Change that policy")
	b.merge(exitDone, "2 replicas copied", evenA+heavyBroker3+topicC)
	b.checkNothingIsOpen()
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

const drain3 = "broker \"3\" { drain = true }\n"

// newPausedRefill returns a branch whose topic "a" waits for replicas on broker 3, the only broker of its rack.
func newPausedRefill(t *testing.T, hcl string, others ...state.Topic) *branch {
	slow.Test(t, "runs many jobs")
	a := given.Topic("a", given.On(1, 5, 4), given.On(1, 2, 5), given.On(1, 5, 4))
	b := newBranchInRacks(t, "x y z x y", hcl+drain3, append([]state.Topic{a}, others...)...)
	b.mergeInPause(hcl)
	return b
}

// demoteFromLaptop applies a demotion that no commit has.
func (b *branch) demoteFromLaptop(id state.BrokerID) {
	b.write("slow.hcl", demoted(id))
	b.apply(exitDone, "", string(plans.BrokerAddress(id)))
	b.write("slow.hcl", "")
}

func (b *branch) leadersOn(id state.BrokerID) int { return b.box.Snapshot().Loads()[id].Leaders }

func TestNoDependentRuleUndoesADemotionInAPause(t *testing.T) {
	t.Parallel()
	for name, rule := range map[string]string{
		"a preference": "leaders { brokers = [1] }", "a pin": `replicas { pin = { "0" = [1, 5, 4] } }`,
	} {
		t.Run(name, func(t *testing.T) {
			hcl := topicWith("a", rule)
			b := newPausedRefill(t, hcl)
			b.moveByHand("a", 1, 1, 2, 3) // This part of the refill has ended.
			b.demoteFromLaptop(1)
			b.job(exitDone, "paused")
			b.merge(exitDone, "1 config changed", topicWith("a", rule, segmentOf("1h")))
			assert.Zero(t, b.leadersOn(1))
			b.ballast(exitDone, "paused", "drift")
			b.job(exitDone, "copied", "-ignore-pause")
			b.checkNothingIsOpen()
		})
	}
}

func TestALowerFactorUndoesNoDemotionInAPause(t *testing.T) {
	const rule = "leaders { brokers = [1] }"
	b := newBranchInRacks(t, "x y z", topicWith("a", rule, "replication_factor = 3"), given.Topic("a", given.On(1, 2, 3)))
	b.ballast(exitDone, "", "pause")
	b.demoteFromLaptop(1)
	b.merge(exitPartWay, "paused", topicWith("a", rule, "replication_factor = 2"))
	assert.Zero(t, b.leadersOn(1))
	b.job(exitDone, "", "-ignore-pause")
	b.checkNothingIsOpen()
}

func TestAnEditedPreferenceOvertakesAPausedRefill(t *testing.T) {
	b := newPausedRefill(t, topicA)
	b.merge(exitDone, "3 leaders moved", aLedBy(5))
	b.checkLeaderOfA(5)
}

func TestAnEditedPinGoesAheadInAPause(t *testing.T) {
	b := newEvenBranch(t, topicA)
	b.ballast(exitDone, "", "pause")
	b.merge(exitDone, "1 leader moved", topicWith("a", `replicas { pin = { "0" = [2, 1] } }`))
}

func TestADemotionInAPauseLeavesTheBalanceOfLeadersForLater(t *testing.T) {
	slow.Test(t, "runs many jobs")
	even := topicWith("a", `leaders { balance = "topic" }`)
	b := newEvenBranch(t, even)
	b.ballast(exitDone, "", "pause")
	b.merge(exitDone, "paused", even+demoted(1))
	assert.Zero(t, b.leadersOn(1))
	b.ballast(exitDone, "", "unpause")
	b.job(exitDone, "")
	b.checkNothingIsOpen()
}

func TestARepairComesBeforeARefill(t *testing.T) {
	const dead2 = `broker "2" { dead = true }`
	t.Parallel()
	t.Run("also in its second job", func(t *testing.T) {
		b := newPausedRefill(t, topicA)
		b.ballast(exitDone, "", "unpause")
		require.NoError(t, b.box.StopBroker(2))
		b.box.StallMove("a", 1)
		b.commit(topicA + dead2)
		b.applyUntil(func(s *state.Snapshot) bool { return s.Topic("a").InFlight() }, "-changed")(os.Interrupt)
		b.job(exitPartWay, "the repair of broker 2 comes first", "-max-duration", "1s")
		assert.Equal(t, given.On(1, 5, 4), b.listsOfA()[0])
		b.box.ResumeMove("a", 1)
	})
	t.Run("without failing", func(t *testing.T) {
		b := newPausedRefill(t, topicA)
		b.ballast(exitDone, "", "unpause")
		require.NoError(t, b.box.StopBroker(2))
		b.merge(exitDone, "1 replica copied", topicA+dead2)
		b.ballast(exitDone, "pending", "drift")
		b.editCursor(func(c *journal.Cursor) {
			c.Open[0].Reason = "other words"
			assert.False(t, merge.AsRecorded(*c, b.box.Snapshot())[0].IsBlocked, "without git")
		})
		b.job(exitDone, "2 replicas copied")
		b.checkNothingIsOpen()
	})
	t.Run("unless it can copy nothing", func(t *testing.T) {
		b := newPausedRefill(t, topicA, given.Topic("solo", given.On(2)))
		b.ballast(exitDone, "", "unpause")
		require.NoError(t, b.box.StopBroker(2))
		b.merge(exitPartWay, "1 replica copied", topicA+dead2)
		b.job(exitPartWay, "2 replicas copied")
	})
}

func TestALaterJobReplacesARequiredLeaderThatWasDrained(t *testing.T) {
	required := topicWith("a", "leaders {\nbrokers = [1, 3]\nrequired = true\n}")
	b := newBranchInRacks(t, "x y y x", required, given.Topic("a", given.On(1, 2)))
	b.reviewLive(exitDone, required+drain1, canCopyMore, "!will fail")
	b.job(exitDone, "Broker 1 is empty")
	b.job(exitDone, "")
	b.checkLeaderOfA(3)
}

func TestARequiredLeaderReturnsAfterTheDrainOfItsOnlyBroker(t *testing.T) {
	slow.Test(t, "runs many jobs")
	required := topicWith("a", "leaders {\nbrokers = [1]\nrequired = true\n}")
	b := newBranchInRacks(t, "r r r", required, given.Topic("a", given.On(1, 2)))
	b.merge(exitDone, "Broker 1 is empty", required+drain1)
	b.job(exitDone, "Pending")
	b.ballast(exitChanges, "required", "drift")
	b.merge(exitDone, "1 replica copied", required)
	b.checkLeaderOfA(1)
}

func TestAReviewListsAWeightThatMovesNothing(t *testing.T) {
	b := newEvenBranch(t, topicA)
	b.reviewLive(exitDone, topicA+`broker "3" { weight = 1 }`, "!weight")
	b.reviewLive(exitDone, topicA+heavyBroker3, `changes broker "3"`, "weight = 1", "weight = 3")
	b.reviewLive(exitDone, topicA+`broker "3" { disk = "900GB" }`, `disk = "900GB"`)
}
