package e2e

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/journal"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
	"ballast/test/wait"
)

const (
	dead3  = "broker \"3\" { dead = true }\n"
	dead5  = "broker \"5\" { dead = true }\n"
	drain4 = "broker \"4\" { drain = true }\n"
)

// newBranchWithLoneRack returns a branch whose topic "a" spans three racks. Broker 3 is alone in its rack.
func newBranchWithLoneRack(t *testing.T) *branch {
	return newBranchInRacks(t, "x y z x y", topicA, given.Topic("a", given.On(1, 2, 3), given.On(4, 5, 3)))
}

// newBranchWithPairs returns a branch whose topic "a" spans three racks of two brokers each.
func newBranchWithPairs(t *testing.T) *branch {
	return newBranchInRacks(t, "x x y y z z", topicA, given.Topic("a", given.On(1, 3, 5), given.On(2, 4, 5)))
}

// newBranchWithoutRacks returns a branch whose three brokers report no racks. Topic "a" is on brokers 1 and 2.
func newBranchWithoutRacks(t *testing.T, hcl string) *branch {
	snap := sandbox.Empty(3, 0)
	snap.Topics = []state.Topic{given.SizedTopic("a", 1000, given.On(1, 2))}
	b := startBranch(t, snap)
	b.commit(hcl)
	b.job(exitDone, "", "-since", "HEAD")
	return b
}

func (b *branch) stopBrokers(ids ...state.BrokerID) {
	for _, id := range ids {
		require.NoError(b, b.box.StopBroker(id))
	}
}

// startBroker starts a stopped broker, and waits until its replicas of topic "a" are in sync.
func (b *branch) startBroker(id state.BrokerID) {
	require.NoError(b, b.box.RestartBroker(id))
	wait.Until(b, "the broker is in sync", func() bool {
		s := b.box.Snapshot()
		lags := func(p state.Partition) bool { return slices.Contains(p.OutOfSync(), id) }
		return s.Broker(id).Alive && !slices.ContainsFunc(s.Topic("a").Partitions, lags)
	})
}

func (b *branch) checkRacksOfA(want int) {
	b.Helper()
	for partition := range b.listsOfA() {
		assert.Equal(b, want, b.racksOf("a", partition), "partition %d", partition)
	}
}

// checkNextJobSpreadsA checks that one job without a commit leaves topic "a" in three racks, and nothing open.
func (b *branch) checkNextJobSpreadsA() {
	b.Helper()
	b.job(exitDone, "")
	b.checkRacksOfA(3)
	b.checkNothingIsOpen()
}

func TestAnOrdinaryDrainLeavesNothingPending(t *testing.T) {
	b := newBranchWithPairs(t)
	b.takeSnapshot()
	b.reviewLive(exitDone, topicA+drain3, "!"+canCopyMore)
	assert.NotContains(t, unwrapped(b.review(exitDone, "")), canCopyMore)
	assert.NotContains(t, b.job(exitDone, "Broker 3 is empty"), "Pending")
	b.checkNothingIsOpen()
}

func TestARepairWithoutItsRackIsSpreadLater(t *testing.T) {
	b := newBranchWithPairs(t)
	b.stopBrokers(5, 6)
	b.reviewLive(exitDone, topicA+dead5, canCopyMore)
	assert.Contains(t, unwrapped(b.job(exitDone, "2 replicas copied")), aIsPending)
	assert.Contains(t, unwrapped(b.job(exitDone, "")), "broker 6 is down")
	b.ballast(exitDone, "pending", "drift")
	b.editCursor(func(c *journal.Cursor) { c.Open[0].Opened = c.Open[0].Opened.Add(-24 * time.Hour) })
	assert.Contains(t, unwrapped(b.ballast(exitChanges, "", "drift")), "Start it, or declare it dead")
	b.startBroker(6)
	b.checkNextJobSpreadsA()
}

func TestARepairIsSpreadLaterIfItsTopicHasJustGrown(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b, grown := newBranchWithPairs(t), topicWith("a", "partitions = 3")
	b.stopBrokers(5, 6)
	b.merge(exitPartWay, aIsPending, grown)
	b.merge(exitDone, "2 replicas copied", grown+dead5)
	b.startBroker(6)
	b.checkNextJobSpreadsA()
}

// Before Kafka 4.0, a cluster does not report the racks of its stopped brokers.
func TestARepairIsSpreadLaterIfTheStoppedRackIsUnknown(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newBranchInRacks(t, "x x y y z z", topicA, given.Topic("a", given.On(1, 3, 5), given.On(2, 4, 6)))
	b.stopBrokers(5, 6)
	b.box.InjectFault(sandbox.Fault{Key: kmsg.DescribeCluster.Int16(), Rewrite: func(r kmsg.Response) {
		brokers := r.(*kmsg.DescribeClusterResponse).Brokers
		for i := range brokers {
			if brokers[i].IsFenced {
				brokers[i].Rack = nil
			}
		}
	}})
	b.merge(exitDone, "Pending", topicA+dead5)
	b.job(exitDone, "broker 6 is down")
	b.startBroker(6)
	b.checkNextJobSpreadsA()
}

func TestBrokerWorkLosesNoRack(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	t.Run("a dead broker is replaced", func(t *testing.T) {
		b := newBranchWithLoneRack(t)
		b.stopBrokers(3)
		assert.NotContains(t, b.merge(exitDone, "2 replicas copied", topicA+dead3), "Pending")
		b.startBroker(3)
		b.commit(topicA)
		b.checkNextJobSpreadsA()
	})
	t.Run("a drain ends while another broker restarts", func(t *testing.T) {
		b := newBranchWithLoneRack(t)
		b.merge(exitDone, "Broker 3 is empty", topicA+drain3)
		b.stopBrokers(4)
		b.merge(exitDone, "Pending", topicA)
		b.startBroker(4)
		b.checkNextJobSpreadsA()
	})
	t.Run("a drain ends, and the next one begins", func(t *testing.T) {
		b := newBranchWithLoneRack(t)
		b.merge(exitDone, "Broker 3 is empty", topicA+drain3)
		b.merge(exitDone, "Broker 4 is empty", topicA+drain4)
		b.checkNextJobSpreadsA()
	})
	t.Run("an empty broker stops while moves to it are pending", func(t *testing.T) {
		b := newBranchWithLoneRack(t)
		b.merge(exitDone, "Broker 3 is empty", topicA+drain3)
		b.mergeInPause(topicA)
		b.stopBrokers(3)
		b.ballast(exitDone, "", "unpause")
		b.job(exitDone, "broker 3 is down")
		b.startBroker(3)
		b.checkNextJobSpreadsA()
	})
	t.Run("a rack goes down between two jobs of a drain", func(t *testing.T) {
		b := newBranchWithPairs(t)
		b.mergeInPause(topicA + `broker "5" { drain = true }`)
		b.stopBrokers(6)
		b.ballast(exitDone, "", "unpause")
		b.job(exitDone, "Broker 5 is empty")
		b.startBroker(6)
		b.checkNextJobSpreadsA()
	})
	t.Run("the job of a repair is killed, and the dead broker's block goes", func(t *testing.T) {
		b := newBranchWithPairs(t)
		b.stopBrokers(5, 6)
		b.box.StallMove("a", 0)
		b.commit(topicA + dead5)
		b.applyUntil(aMoves, "-changed")(os.Kill)
		b.box.ResumeMove("a", 0)
		b.job(exitDone, "")
		assert.NotContains(t, b.merge(exitDone, "Pending", topicA), "Dropped")
		b.startBroker(6)
		b.checkNextJobSpreadsA()
	})
	t.Run("declared racks are corrected", func(t *testing.T) {
		racks := func(of2, of3 string) string {
			return topicA + `broker "1" { rack = "x" }
				broker "2" { rack = "` + of2 + `" }
				broker "3" { rack = "` + of3 + `" }`
		}
		b := newBranchWithoutRacks(t, racks("y", "x"))
		b.reviewLive(exitDone, racks("x", "y"), "copies 1 replica")
		b.job(exitDone, "1 replica copied")
		assert.Contains(t, b.listsOfA()[0], state.BrokerID(3))
	})
}

func TestDependentMovesDoNotWaitForABrokerThatTheyDoNotNeed(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	for name, block := range map[string]string{"without a block": "", "that is drained": `broker "6" { drain = true }`} {
		t.Run(name, func(t *testing.T) {
			b := newBranchInRacks(t, "x y z x y x", topicA+drain3+block, given.Topic("a", given.On(1, 2, 4)))
			b.stopBrokers(6)
			b.merge(exitDone, "1 replica copied", topicA+block)
			b.checkRacksOfA(3)
			b.checkNothingIsOpen()
		})
	}
}

func TestAWaitForABrokerEnds(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	waiting := func(t *testing.T) *branch {
		b := newBranchWithPairs(t)
		b.stopBrokers(5, 6)
		b.merge(exitDone, "Pending", topicA+dead5)
		return b
	}
	t.Run("if it is declared dead", func(t *testing.T) {
		b := waiting(t)
		b.merge(exitDone, "", topicA+dead5+`broker "6" { dead = true }`)
		b.checkNothingIsOpen()
	})
	t.Run("by cancel", func(t *testing.T) {
		b := waiting(t)
		b.ballast(exitDone, "cancelled", "cancel", "-auto-approve")
		b.startBroker(6)
		b.job(exitDone, "Cancelled")
		b.checkRacksOfA(2)
	})
}

func TestARepairSpreadsNoTopicThatSomebodyHasPlaced(t *testing.T) {
	b := newBranchWithPairs(t)
	b.moveByHand("a", 0, 1, 2, 3)
	b.stopBrokers(5, 6)
	assert.NotContains(t, b.merge(exitDone, "1 replica copied", topicA+dead5), "Pending")
	b.startBroker(6)
	b.job(exitDone, "Nothing to do")
	b.ballast(exitChanges, "ballast apply -target topic.a", "drift")
}
