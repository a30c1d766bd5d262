package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

func aLedBy(id state.BrokerID) string {
	return topicWith("a", fmt.Sprintf("leaders { brokers = [%d] }", id))
}

func (b *branch) checkLeaderOfA(want state.BrokerID) {
	b.Helper()
	for _, p := range b.box.Snapshot().Topic("a").Partitions {
		require.Equal(b, want, p.Leader)
		require.Equal(b, want, p.Replicas[0])
	}
}

func TestANewLeaderPreferenceNeedsOnlyItsLeader(t *testing.T) {
	b := newRingBranch(t, 3, topicA)
	require.NoError(t, b.box.StopBroker(2))
	b.reviewLive(exitDone, aLedBy(3), "!wait")
	b.job(exitDone, "")
	b.checkLeaderOfA(3)
	b.checkNothingIsOpen()
}

func TestAReviewSaysThatALaggingLeaderMustWait(t *testing.T) {
	b := newRingBranch(t, 3, topicA)
	catchUp := b.restartSlowly(3)
	b.reviewLive(exitDone, aLedBy(3), "may have to wait", `leaders of topic "a" must wait`)
	catchUp()
	b.job(exitDone, "")
	b.checkLeaderOfA(3)
}

const pinnedTo3 = `replicas { pin = { "0" = [3, 1, 2] } }`

func TestAPlainApplyFailsWhileANewLeaderIsDown(t *testing.T) {
	for name, hcl := range map[string]string{
		"a preference":             aLedBy(3),
		"a pin":                    topicWith("a", pinnedTo3),
		"a pin of other followers": topicWith("a", `replicas { pin = { "2" = [3, 2, 1] } }`),
	} {
		t.Run(name, func(t *testing.T) {
			b := newRingBranch(t, 3, topicA)
			require.NoError(t, b.box.StopBroker(3))
			b.write("main.hcl", hcl)
			b.apply(exitPartWay, "")
			assert.NotContains(t, b.ballast(exitDone, "", "plan"), "matches its declaration")
		})
	}
}

func TestNoRunWaitsForAnEarlierOrADemotedLeader(t *testing.T) {
	const demoted = `broker "3" { leaders = false }`
	for name, hcl := range map[string]string{
		"a preference":         aLedBy(3),
		"a pin":                topicWith("a", pinnedTo3),
		"a demoted preference": aLedBy(3) + demoted,
		"a demoted pin":        topicWith("a", pinnedTo3) + demoted,
	} {
		t.Run(name, func(t *testing.T) {
			slow.Test(t, "restarts a broker")
			b := newRingBranch(t, 3, topicA)
			b.write("main.hcl", hcl)
			b.apply(exitDone, "")
			require.NoError(t, b.box.StopBroker(3))
			b.apply(exitDone, "")
			b.ballast(exitDone, "No drift", "drift")
			require.NoError(t, b.box.RestartBroker(3))
			b.restartSlowly(3)
			b.apply(exitDone, "")
			b.ballast(exitDone, "No drift", "drift")
		})
	}
}

// A cluster with ZooKeeper can refuse a list that names a stopped broker.
func TestARefusedReorderStaysPending(t *testing.T) {
	b := newBranch(t, topicA)
	b.merge(exitDone, "", aLedBy(2))
	require.NoError(t, b.box.StopBroker(2))
	accept := b.box.InjectFault(sandbox.Fault{
		Key: kmsg.AlterPartitionAssignments.Int16(), Code: kerr.InvalidReplicaAssignment.Code,
	})
	assert.Regexp(t, "(?i)broker 2", b.merge(exitPartWay, "pending", aLedBy(1)))
	accept()
	b.job(exitDone, "")
	b.checkLeaderOfA(1)
}

func TestListedBrokersShareTheLeadersOnlyWithBalance(t *testing.T) {
	for balance, want := range map[string][]int{"topic": {0, 24, 24}, "keep": {0, 48, 0}} {
		t.Run(balance, func(t *testing.T) {
			b := newRingBranch(t, 3, topicA)
			b.merge(exitDone, "", topicWith("a", "min_insync_replicas = 1",
				"leaders {", "brokers = [2, 3]", `balance = "`+balance+`"`, "}"))
			_, leaders := b.shares()
			assert.Equal(t, want, leaders)
			b.ballast(exitDone, "No drift", "drift")
		})
	}
}

// newBranchInRacks is like newBranch, with one broker for each word of racks, and with the given topics.
func newBranchInRacks(t *testing.T, racks, hcl string, topics ...state.Topic) *branch {
	t.Parallel()
	names := strings.Fields(racks)
	snap := sandbox.Empty(len(names), 1)
	for i, rack := range names {
		snap.Brokers[i].Rack = rack
	}
	for _, topic := range topics {
		snap.Topics = append(snap.Topics, given.WithSize(topic, 1000))
	}
	b := startBranch(t, snap)
	b.write("cluster.hcl", strings.Replace(b.read("cluster.hcl"),
		"max_batch_partitions = 1", `elections = { count = 1000, every = "1s" }`, 1))
	b.commit(hcl)
	b.job(exitDone, "", "-since", "HEAD")
	return b
}

func demoted(id state.BrokerID) string { return fmt.Sprintf("broker \"%d\" { leaders = false }\n", id) }

func TestAJobKeepsListsInTheOrderOfTheRules(t *testing.T) {
	t.Parallel()
	ranked := topicWith("a", "leaders { brokers = [1, 2, 3] }")
	for name, c := range map[string]struct {
		base, head   string
		before, want []state.BrokerID
	}{
		"a drain's copy is preferred": {aLedBy(4), aLedBy(4) + drain1, given.On(2, 1, 3), given.On(4, 2, 3)},
		"a leader was chosen by hand": {aLedBy(3), aLedBy(3) + drain1, given.On(2, 1, 3), given.On(2, 3, 4)},
		"one of two demotions ends":   {topicA + demoted(1) + demoted(2), topicA + demoted(1), given.On(1, 2), given.On(2, 1)},
		"the third place":             {ranked + demoted(3), ranked, given.On(1, 2, 4, 3), given.On(1, 2, 3, 4)},
		"only demoted replicas": {
			topicA + demoted(1), topicWith("a", "replication_factor = 2", "replicas { brokers = [1, 2] }") + demoted(1),
			given.On(1), given.On(2, 1),
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranchInRacks(t, "r r r r", c.base, given.Topic("a", c.before))
			b.merge(exitDone, "", c.head)
			assert.Equal(t, c.want, b.box.Snapshot().Topic("a").Partitions[0].Replicas)
			b.checkLeaderOfA(c.want[0])
		})
	}
}

func TestANewBalanceOfLeadersLeavesNoDriftAmongDemotedBrokers(t *testing.T) {
	demotions := demoted(1) + demoted(3)
	b := newBranchInRacks(t, "r r r r", topicA+demotions,
		given.Topic("a", given.On(3, 1), given.On(3, 1), given.On(3, 1), given.On(2, 4)))
	b.merge(exitDone, "", topicWith("a", `leaders { balance = "topic" }`)+demotions)
	b.ballast(exitDone, "No drift", "drift")
}

func TestALeaderPreferenceWorksUnderTheCordonOfACancelledDrain(t *testing.T) {
	b := newBranchInDrain(t)
	b.reviewLive(exitDone, aLedBy(2)+topicWith("b", "leaders { brokers = [2] }")+drain1, "wait for the copies")
	b.ballast(exitDone, "", "cancel", "-auto-approve")
	b.job(exitDone, "")
	now := b.box.Snapshot()
	assert.Equal(t, given.On(2, 1), now.Topic("b").Partitions[0].Replicas)
	assert.Equal(t, state.BrokerID(2), now.Topic("b").Partitions[0].Leader)
	assert.True(t, now.Broker(1).Cordoned)
}

const pinsA = `replicas { pin = { "0" = [1, 2] } }`

func TestANewPinElectsItsLeader(t *testing.T) {
	b := newBranchInRacks(t, "r r", topicA, given.LedBy(given.Topic("a", given.On(1, 2)), 2))
	b.merge(exitDone, "", topicWith("a", pinsA))
	b.checkLeaderOfA(1)
}

func TestAReviewSaysThatADemotedPinMustWait(t *testing.T) {
	b := newBranchInRacks(t, "r r", topicA+demoted(1), given.Topic("a", given.On(2, 1)))
	b.reviewLive(exitDone, topicWith("a", pinsA)+demoted(1), "may have to wait", "broker 1, is demoted")
}

func TestARequiredLeaderIsSuspendedForTheDrainOfItsOnlyBroker(t *testing.T) {
	required := topicWith("a", "leaders {", "brokers = [1]", "required = true", "}")
	suspended := topicWith("a", "leaders { brokers = [1] }")
	b := newBranchInRacks(t, "r r r", required, given.Topic("a", given.On(1, 2)))
	b.reviewLive(exitDone, required+drain1, "drift` will fail", "required = false", "!-target")
	b.merge(exitDone, "Broker 1 is empty", suspended+drain1)
	b.ballast(exitDone, "No drift", "drift")
	b.merge(exitDone, "1 replica", required)
	b.ballast(exitDone, "No drift", "drift")
}

func TestDriftDoesNotBlameARequiredLeaderForAnUnevenTopic(t *testing.T) {
	hcl := topicWith("a", `replicas { balance = "topic" }`, "leaders {", "brokers = [1]", "required = true", "}")
	b := newBranchInRacks(t, "r r r", hcl, given.Topic("a", given.On(1, 2), given.On(1, 2)))
	assert.Contains(t, unwrapped(b.ballast(exitChanges, "", "drift")), "not spread evenly")
}
