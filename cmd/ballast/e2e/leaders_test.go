package e2e

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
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
