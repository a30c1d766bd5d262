package sandbox_test

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
)

// newBusyLab has links of 60 MB/s. Broker 1 leads the topic "live", which has producers and a
// follower on broker 2, and the idle topic "big".
func newBusyLab(t *testing.T, writeRate int64) *lab {
	snapshot := sandbox.Empty(6, 3)
	replicas := state.BrokerIDs(ids(1, 2))
	live := state.Partition{Replicas: replicas, ISR: replicas, Leader: 1, Size: state.KnownSize(1000 * MB)}
	live.WriteRate = state.KnownRate(writeRate)
	live.ReadRate = live.WriteRate
	snapshot.Topics = []state.Topic{{Name: "live", Partitions: []state.Partition{live}}}
	l := newLab(t, from(snapshot), func(o *sandbox.Options) { o.Link = 60 * MB })
	l.create("big", ids(1))
	l.fill("big", 0, 99_990*MB)
	return l
}

// latest asks broker 1 for the end of "live".
func (l *lab) latest(replicaID int32) kmsg.ListOffsetsResponseTopicPartition {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = replicaID
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Timestamp = -1
	req.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: "live", Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	return ask[*kmsg.ListOffsetsResponse](l, 1, req).Topics[0].Partitions[0]
}

// delayIs checks the write delay of "live", and that its high watermark trails by just as much.
func (l *lab) delayIs(least, most time.Duration) {
	l.Helper()
	delay := l.delay()
	require.GreaterOrEqual(l, delay, least)
	require.LessOrEqual(l, delay, most)
	end := l.latest(-2).Offset
	l.pass(delay - time.Millisecond)
	early := l.latest(-1).Offset
	l.pass(time.Millisecond)
	late := l.latest(-1).Offset
	assert.Less(l, early, end)
	assert.GreaterOrEqual(l, late, end)
}

func (l *lab) delay() (d time.Duration) {
	l.Inspect(func(v sandbox.View) { d = v.WriteDelay(state.TopicPartition{Topic: "live"}) })
	return d
}

func (l *lab) throttleLeader(topic string, rate int) {
	l.mustSet(1, brokerRes, "1", state.LeaderRate, strconv.Itoa(rate))
	l.mustSet(1, topicRes, topic, state.LeaderList, "0:1")
}

func TestWritesWaitLongerAsCopiesFillALink(t *testing.T) {
	// Broker 1 sends these writes to a follower and to a consumer.
	l := newBusyLab(t, 10*MB)
	l.delayIs(5*time.Millisecond, 15*time.Millisecond)

	l.throttleLeader("big", 25*MB)
	l.move("big", 0, 3)
	l.delayIs(30*time.Millisecond, 80*time.Millisecond)

	l.ScaleTraffic(2)
	l.delayIs(2*time.Second, 3*time.Second)

	l.SetLink(600*MB, 1, 3)
	l.delayIs(5*time.Millisecond, 15*time.Millisecond)
}

func TestCopiesGetWhatClientsLeaveButAtLeastAQuarter(t *testing.T) {
	for writeRate, want := range map[int64]int64{10 * MB: 400 * MB, 40 * MB: 150 * MB} {
		t.Run(fmt.Sprint("writeRate=", writeRate), func(t *testing.T) {
			l := newBusyLab(t, writeRate)
			l.move("big", 0, 3)
			l.pass(10 * time.Second)
			l.copied("big", 0, 3, want)
		})
	}
}

func TestTheFullLinkOfAFollowerDelaysEvenASlowProducer(t *testing.T) {
	l := newBusyLab(t, 10)
	l.delayIs(2*time.Millisecond, 3*time.Millisecond)
	l.create("other", ids(4))
	l.fill("other", 0, 10_000*MB)
	l.move("other", 0, 2)
	l.delayIs(2*time.Second, 3*time.Second)
}

func TestAThrottleIsNotLimitedByTheRateOfUnthrottledCopies(t *testing.T) {
	l := newBusyLab(t, 0)
	l.SetLink(l.WideLink(800 * MB))
	l.throttleLeader("big", 800*MB)
	l.move("big", 0, 3)
	l.pass(10 * time.Second)
	l.copied("big", 0, 3, 8000*MB)
}

func TestWritesWaitForARestartedFollowerThatAThrottleHoldsBack(t *testing.T) {
	for _, listed := range []bool{true, false} {
		t.Run(fmt.Sprintf("listed=%v", listed), func(t *testing.T) {
			l := newBusyLab(t, MB)
			if listed {
				l.throttleLeader("live", MB)
			}
			require.NoError(t, l.StopBroker(2))
			l.pass(15 * time.Second)
			l.restart(2)
			end := l.latest(-2).Offset
			l.pass(10 * time.Second)
			stillWaits := l.latest(-1).Offset < end && l.delay() > 10*time.Second
			assert.Equal(t, listed, stillWaits, "after 10 s")
			l.pass(5 * time.Second)
			assert.GreaterOrEqual(t, l.latest(-1).Offset, end, "it waits 30 s after the follower was in sync")
		})
	}
}

func TestLogEndsCanBeDenied(t *testing.T) {
	l := newBusyLab(t, MB)
	denied := kerr.TopicAuthorizationFailed.Code
	l.InjectFault(sandbox.DenyLogEnds(denied))
	assert.Equal(t, denied, l.latest(-2).ErrorCode)
	assert.Zero(t, l.latest(-1).ErrorCode)
}
