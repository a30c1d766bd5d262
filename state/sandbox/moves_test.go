package sandbox_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state/sandbox"
)

// The claims of this file were measured on Apache Kafka 4.3.0.

func TestAMoveEndsWithItsTarget(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	l.move("t", 0, 3, 4)
	replicas, adding, removing := l.ongoing("t", 0)
	assert.Equal(t, ids(3, 4, 1, 2), replicas, "replicas in flight")
	assert.Equal(t, ids(3, 4), adding)
	assert.Equal(t, ids(1, 2), removing)
	l.is("t", 0, ids(3, 4, 1, 2), ids(1, 2))
	l.leads("t", 0, 1)
	epoch := l.metadata("t", 0).LeaderEpoch
	l.pass(time.Second)
	l.is("t", 0, ids(3, 4), ids(3, 4))
	l.leads("t", 0, 3)
	assert.Equal(t, epoch+1, l.metadata("t", 0).LeaderEpoch)
	replicas, _, _ = l.ongoing("t", 0)
	assert.Nil(t, replicas)
	assert.Equal(t, int64(-1), l.size("t", 0, 1))
}

func TestAPureAdditionKeepsTheLeaderEpoch(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	epoch := l.metadata("t", 0).LeaderEpoch
	l.move("t", 0, 1, 2, 3)
	l.pass(time.Second)
	l.is("t", 0, ids(1, 2, 3), ids(1, 2, 3))
	assert.Equal(t, epoch, l.metadata("t", 0).LeaderEpoch)
}

func TestARetainedLeaderStaysAndARemovedOneIsReplacedByTheFirstTarget(t *testing.T) {
	for _, c := range []struct {
		from, to []int32
		leader   int32
	}{
		{ids(1, 2, 3), ids(4, 2, 3), 4},
		{ids(1, 2, 3), ids(5, 6, 1), 1},
		{ids(1, 2, 3), ids(2, 3), 2},
		{ids(6, 2, 5), ids(2, 6, 5), 6},
	} {
		t.Run(fmt.Sprint(c.from, " to ", c.to), func(t *testing.T) {
			l := newLab(t)
			l.create("t", c.from)
			l.move("t", 0, c.to...)
			l.pass(time.Second)
			l.leads("t", 0, c.leader)
		})
	}
}

func TestAReorderEndsAtOnceAndMovesNoLeader(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2, 3))
	l.move("t", 0, 3, 1, 2)
	l.is("t", 0, ids(3, 1, 2), ids(1, 2, 3))
	l.leads("t", 0, 1)
	replicas, _, _ := l.ongoing("t", 0)
	assert.Nil(t, replicas)
}

func TestAShrinkEndsAtOnce(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(2, 1, 3, 4))
	l.move("t", 0, 1)
	l.is("t", 0, ids(1), ids(1))
	l.leads("t", 0, 1)
}

func TestACancelRestoresTheSetAndNotTheOrder(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	l.move("t", 0, 2, 3)
	l.cancel("t", 0)
	l.is("t", 0, ids(2, 1), ids(1, 2))
	l.leads("t", 0, 1)
	assert.Equal(t, int64(-1), l.size("t", 0, 3), "the partial copy is still there")
}

func TestACancelTakesAnAddedReplicaOutThatIsInSync(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	l.kill(6)
	l.move("t", 0, 3, 6)
	l.pass(time.Second)
	l.is("t", 0, ids(3, 6, 1, 2), ids(1, 2, 3))
	l.cancel("t", 0)
	l.is("t", 0, ids(1, 2), ids(1, 2))
}

func TestARetargetMergesWithTheMoveInFlight(t *testing.T) {
	l := newLab(t)
	l.create("run", ids(1, 2))
	l.move("run", 0, 1, 3)
	l.move("run", 0, 1, 4)
	replicas, adding, removing := l.ongoing("run", 0)
	assert.Equal(t, ids(1, 4, 2, 3), replicas)
	assert.Equal(t, ids(4), adding)
	assert.Equal(t, ids(2, 3), removing)
	l.pass(time.Second)
	l.is("run", 0, ids(1, 4), ids(1, 4))

	l.create("cancelled", ids(1, 2))
	l.move("cancelled", 0, 1, 3)
	l.move("cancelled", 0, 1, 4)
	l.cancel("cancelled", 0)
	l.is("cancelled", 0, ids(1, 2, 3), ids(1, 2))
}

func TestASupersetRetargetEndsWithTheOldTarget(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	l.move("t", 0, 1, 3)
	l.move("t", 0, 1, 2, 3)
	replicas, adding, removing := l.ongoing("t", 0)
	assert.Equal(t, ids(1, 2, 3), replicas)
	assert.Equal(t, ids(3), adding)
	assert.Equal(t, ids(2), removing)
	l.pass(time.Second)
	l.is("t", 0, ids(1, 3), ids(1, 3))
}

func TestTheOldListAsARollbackNeverEnds(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	l.move("t", 0, 3, 4)
	l.move("t", 0, 1, 2)
	replicas, adding, removing := l.ongoing("t", 0)
	assert.Equal(t, ids(1, 2, 3, 4), replicas)
	assert.Equal(t, ids(3, 4), adding)
	assert.Equal(t, ids(3, 4), removing)
	l.pass(time.Hour)
	l.is("t", 0, ids(1, 2, 3, 4), ids(1, 2, 3, 4))
	l.cancel("t", 0)
	l.is("t", 0, ids(1, 2), ids(1, 2))
}

func TestMovesThatAreRefused(t *testing.T) {
	l := newLab(t)
	l.create("m", ids(1, 2))
	for _, c := range []struct {
		what     string
		topic    string
		p        int32
		replicas []int32
		code     int16
		text     string
	}{
		{what: "nothing to cancel", topic: "m", code: kerr.NoReassignmentInProgress.Code},
		{
			what:  "unknown partition",
			topic: "m",
			p:     7,
			code:  kerr.UnknownTopicOrPartition.Code,
			text:  "Unable to find partition m:7.",
		},
		{
			what:     "negative partition",
			topic:    "m",
			p:        -1,
			replicas: ids(1),
			code:     kerr.UnknownTopicOrPartition.Code,
			text:     "Unable to find partition m:-1.",
		},
		{
			what:     "unknown topic",
			topic:    "nosuch",
			replicas: ids(1),
			code:     kerr.UnknownTopicOrPartition.Code,
			text:     "Unable to find a topic named nosuch.",
		},
		{
			what:     "unknown broker",
			topic:    "m",
			replicas: ids(1, 99),
			code:     kerr.InvalidReplicaAssignment.Code,
			text:     "The manual partition assignment includes broker 99, but no such broker is registered.",
		},
		{
			what:     "negative broker",
			topic:    "m",
			replicas: ids(1, -5),
			code:     kerr.InvalidReplicaAssignment.Code,
			text:     "The manual partition assignment includes broker -5, but no such broker is registered.",
		},
		{
			what:     "a broker twice",
			topic:    "m",
			replicas: ids(1, 2, 1),
			code:     kerr.InvalidReplicaAssignment.Code,
			text:     "The manual partition assignment includes the broker 1 more than once.",
		},
		{
			what:     "empty list",
			topic:    "m",
			replicas: []int32{},
			code:     kerr.InvalidReplicaAssignment.Code,
			text:     "The manual partition assignment includes an empty replica list.",
		},
	} {
		code, text := l.reassign(c.topic, c.p, c.replicas)
		l.refused(c.what, code, text, c.code, c.text)
	}
	code, _ := l.reassign("m", 0, ids(1, 2))
	assert.Zero(t, code, "the current list")
	l.is("m", 0, ids(1, 2), ids(1, 2))
}

func TestACancelThatWouldStrandAPartitionIsRefused(t *testing.T) {
	l := newLab(t)
	l.create("s", ids(5))
	l.StallMove("s", 0)
	l.move("s", 0, 4)
	l.kill(5)
	m := l.metadata("s", 0)
	assert.Equal(t, int32(-1), m.Leader)
	assert.Equal(t, kerr.LeaderNotAvailable.Code, m.ErrorCode)
	assert.Empty(t, m.ISR)
	code, text := l.reassign("s", 0, nil)
	l.refused("cancel", code, text, kerr.InvalidReplicaAssignment.Code,
		"Unable to revert partition assignment for s:0 because it would require an unclean leader election.")
	l.restart(5)
	l.leads("s", 0, 5)
	l.ResumeMove("s", 0)
	l.pass(time.Second)
	l.is("s", 0, ids(4), ids(4))
}

func TestADeadReplicaThatStaysDoesNotHoldAMoveUp(t *testing.T) {
	for _, c := range []struct{ from, to, isr []int32 }{
		{ids(1, 6, 3), ids(1, 6, 4), ids(1, 4)},
		{ids(1, 6), ids(1, 6, 4), ids(1, 4)},
		{ids(1, 6, 3), ids(6, 4, 5), ids(4, 5)},
		{ids(1, 6, 3), ids(1, 4, 3), ids(1, 3, 4)},
		{ids(1, 6, 3), ids(6, 3, 1), ids(1, 3)},
	} {
		t.Run(fmt.Sprint(c.from, " to ", c.to), func(t *testing.T) {
			l := newLab(t)
			l.create("t", c.from)
			l.kill(6)
			l.move("t", 0, c.to...)
			l.pass(time.Second)
			l.is("t", 0, c.to, c.isr)
		})
	}
}

func TestAShrinkThatKeepsADeadReplicaNeverEnds(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 6, 3))
	l.kill(6)
	l.move("t", 0, 1, 6)
	l.pass(time.Hour)
	replicas, _, removing := l.ongoing("t", 0)
	assert.NotNil(t, replicas, "in flight")
	assert.Len(t, removing, 1, "in flight")
	l.cancel("t", 0)
	l.is("t", 0, ids(1, 6, 3), ids(1, 3))
}

func TestAKilledTargetHoldsTheMoveUpUntilItReturns(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	l.fill("t", 0, 490*MB)
	l.move("t", 0, 1, 6)
	l.pass(2 * time.Second)
	copied := l.size("t", 0, 6)
	l.kill(6)
	l.is("t", 0, ids(1, 6, 2), ids(1, 2))
	assert.Equal(t, ids(6), l.metadata("t", 0).OfflineReplicas)
	l.pass(time.Hour)
	l.is("t", 0, ids(1, 6, 2), ids(1, 2))
	l.restart(6)
	assert.GreaterOrEqual(t, l.size("t", 0, 6), copied)
	l.pass(time.Minute)
	l.is("t", 0, ids(1, 6), ids(1, 6))
}

func TestAKilledSourceIsReplacedAndTheMoveEnds(t *testing.T) {
	for _, c := range []struct{ from, to, isr []int32 }{
		{ids(5, 4), ids(5, 3), ids(3)},
		{ids(5, 4), ids(3, 4), ids(3, 4)},
		{ids(4, 5), ids(3, 2), ids(2, 3)},
	} {
		t.Run(fmt.Sprint(c.from, " to ", c.to), func(t *testing.T) {
			l := newLab(t)
			l.create("s", c.from)
			l.fill("s", 0, 990*MB)
			l.move("s", 0, c.to...)
			l.kill(5)
			l.leads("s", 0, 4)
			l.pass(time.Minute)
			l.is("s", 0, c.to, c.isr)
		})
	}
}

func TestMetadataLagsBehindTheListOfReassignments(t *testing.T) {
	l := newLab(t, lagging(200*time.Millisecond))
	l.create("t", ids(1, 2))
	l.pass(time.Second)
	l.move("t", 0, 1, 3)
	l.is("t", 0, ids(1, 2), ids(1, 2))
	replicas, _, _ := l.ongoing("t", 0)
	assert.NotNil(t, replicas, "the move is not listed at once")
	l.pass(200 * time.Millisecond)
	replicas, _, _ = l.ongoing("t", 0)
	assert.Nil(t, replicas, "the move has not ended")
	l.is("t", 0, ids(1, 3, 2), ids(1, 2))
	l.pass(200 * time.Millisecond)
	l.is("t", 0, ids(1, 3), ids(1, 3))
}

func TestOfTwoEntriesForOnePartitionTheLastWins(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	req := reassignment("t", 0, ids(1, 3))
	req.Topics[0].Partitions = append(req.Topics[0].Partitions, reassignment("t", 0, ids(1, 4)).Topics[0].Partitions...)
	_, err := try(l, 1, req)
	require.NoError(t, err)
	l.pass(time.Second)
	l.is("t", 0, ids(1, 4), ids(1, 4))
}

func TestAnEntryIsEvaluatedByTheStateBeforeTheRequest(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	req := reassignment("t", 0, ids(1, 3))
	req.Topics[0].Partitions = append(req.Topics[0].Partitions, reassignment("t", 0, nil).Topics[0].Partitions...)
	out := ask[*kmsg.AlterPartitionAssignmentsResponse](l, 1, req).Topics[0].Partitions
	assert.Zero(t, out[0].ErrorCode)
	assert.Equal(t, kerr.NoReassignmentInProgress.Code, out[1].ErrorCode)
	l.pass(time.Second)
	l.is("t", 0, ids(1, 3), ids(1, 3))
}

func TestACopyMayBeginLate(t *testing.T) {
	l := newLab(t, func(o *sandbox.Options) { o.CopyDelay = 20 * time.Second })
	l.create("t", ids(1, 2))
	l.move("t", 0, 1, 3)
	l.pass(20 * time.Second)
	assert.Zero(t, l.size("t", 0, 3), "bytes after 20 s")
	l.pass(time.Second)
	l.is("t", 0, ids(1, 3), ids(1, 3))
}

// This behavior was measured on Apache Kafka 4.0.2.
func TestBefore43ADeadReplicaThatStaysHoldsAMoveUp(t *testing.T) {
	l := newLab(t, func(o *sandbox.Options) { o.Before43 = true })
	l.create("grow", ids(1, 6))
	l.create("rollback", ids(1, 2))
	l.kill(6)
	l.move("grow", 0, 1, 6, 4)
	l.pass(time.Hour)
	l.is("grow", 0, ids(1, 6, 4), ids(1, 4))
	_, adding, _ := l.ongoing("grow", 0)
	assert.Len(t, adding, 1, "the move has ended")
	l.move("rollback", 0, 3, 4)
	l.move("rollback", 0, 1, 2)
	l.is("rollback", 0, ids(1, 2), ids(1, 2))
}
