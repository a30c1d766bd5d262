package kafka_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
)

// lateCluster has three brokers, and a topic whose retention was raised a moment ago.
type lateCluster struct {
	*testing.T
	box    *sandbox.Sandbox
	client *kafka.Client
}

const raisedRetention = "2592000000"

// withLags runs a test on a lateCluster. lags has the delays of the brokers from 1 on.
func withLags(t *testing.T, lags []time.Duration, injected faults, test func(lateCluster)) {
	synctest.Test(t, func(t *testing.T) {
		snap := sandbox.Empty(3, 1)
		onAll := []state.BrokerID{1, 2, 3}
		snap.Topics = []state.Topic{{Name: "a", Partitions: []state.Partition{{Replicas: onAll, ISR: onAll, Leader: 1}}}}
		box, options := startInMemory(t, snap)
		for i, lag := range lags {
			require.NoError(t, box.DelayMetadata(state.BrokerID(i+1), lag))
		}
		for _, f := range injected {
			box.InjectFault(f)
		}
		resource := state.ConfigResource{Type: state.TopicResource, Name: "a"}
		require.NoError(t, box.ForeignConfig(resource, state.RetentionMs, new(raisedRetention)))
		test(lateCluster{T: t, box: box, client: dial(t, options)})
	})
}

// await checks whether a broker passes the barrier, and how long that takes.
func (c lateCluster) await(passes bool, least, most time.Duration) {
	c.Helper()
	began := time.Now()
	assert.Equal(c, passes, c.client.AwaitBarrier(c.Context(), time.Minute))
	took := time.Since(began)
	assert.GreaterOrEqual(c, took, least)
	assert.LessOrEqual(c, took, most)
}

// read reports whether a snapshot shows the raise, and whether it says that it is behind.
func (c lateCluster) read() (showsRaise, saysBehind bool) {
	snap, err := c.client.Snapshot(c.Context())
	require.NoError(c.T, err)
	return snap.Topic("a").Config[state.RetentionMs].Value == raisedRetention, snap.WhyBehind() != ""
}

// expectCurrentReads reads several times, because the client chooses brokers at random.
func (c lateCluster) expectCurrentReads() {
	c.Helper()
	for range 20 {
		showsRaise, saysBehind := c.read()
		require.True(c, showsRaise)
		require.False(c, saysBehind)
	}
}

func sendingEpoch(epoch func() int64) sandbox.Fault {
	return sandbox.Fault{Key: kmsg.ApiVersions.Int16(), Rewrite: func(resp kmsg.Response) {
		resp.(*kmsg.ApiVersionsResponse).FinalizedFeaturesEpoch = epoch()
	}}
}

func endingAt(offset func() int64) sandbox.Fault {
	return sandbox.Fault{Key: kmsg.DescribeQuorum.Int16(), Rewrite: func(resp kmsg.Response) {
		resp.(*kmsg.DescribeQuorumResponse).Topics[0].Partitions[0].HighWatermark = offset() + 1
	}}
}

func always(n int64) func() int64 { return func() int64 { return n } }

func TestReadsAvoidBrokersThatAreBehind(t *testing.T) {
	const stuck = 100 * time.Hour
	denied := sandbox.Fault{Key: kmsg.DescribeQuorum.Int16(), Code: kerr.ClusterAuthorizationFailed.Code}
	for name, c := range map[string]struct {
		lags        []time.Duration
		faults      faults
		least, most time.Duration
	}{
		"none is late":  {},
		"one is stuck":  {lags: []time.Duration{stuck}, most: time.Second},
		"two are stuck": {lags: []time.Duration{stuck, stuck}, most: time.Second},
		"all are late": {
			lags: []time.Duration{stuck, 20 * time.Second, 50 * time.Second}, least: 20 * time.Second, most: 25 * time.Second,
		},
		"no permission to describe": {lags: []time.Duration{stuck, stuck}, faults: faults{denied}, most: time.Second},
		"the log does not grow":     {faults: faults{sendingEpoch(always(5000)), endingAt(always(5000))}, most: 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			withLags(t, c.lags, c.faults, func(late lateCluster) {
				late.await(true, c.least, c.most)
				late.expectCurrentReads()
				time.Sleep(time.Hour) // A long command must not forget who is stuck.
				late.expectCurrentReads()
			})
		})
	}
}

func TestASnapshotSaysThatAllBrokersAreBehindUntilOneCatchesUp(t *testing.T) {
	withLags(t, []time.Duration{2 * time.Minute, time.Hour, time.Hour}, nil, func(c lateCluster) {
		c.await(false, time.Minute, time.Minute+time.Second)
		showsRaise, saysBehind := c.read()
		assert.False(c, showsRaise)
		assert.True(c, saysBehind)
		time.Sleep(2 * time.Minute)
		c.expectCurrentReads()

		require.NoError(c.T, c.box.StopBroker(1))
		// The read that finds the broker stopped can fail, since it has chosen no other broker.
		if first, err := c.client.Snapshot(c.Context()); err == nil {
			assert.NotEmpty(c, first.WhyBehind())
		}
		_, saysBehind = c.read()
		assert.True(c, saysBehind, "the only current broker has stopped, and the snapshot does not say that it is behind")
	})
}

func TestABrokerMustMoveOnAfterItShowsTheLastOffset(t *testing.T) {
	var began time.Time
	noOps := func() int64 { return 5000 + int64(time.Since(began)/(500*time.Millisecond)) }
	const batchTakes = 15 * time.Second
	afterBatch := func() int64 {
		if time.Since(began) < batchTakes {
			return 5000
		}
		return noOps()
	}
	withLags(t, nil, nil, func(c lateCluster) {
		began = time.Now()
		c.box.InjectFault(sendingEpoch(afterBatch))
		c.box.InjectFault(endingAt(noOps))
		c.await(true, batchTakes, batchTakes+2*time.Second)
	})
}

func TestBrokersThatSendNoOffsetsAreNotWaitedFor(t *testing.T) {
	for name, injected := range map[string]faults{
		"no epoch":                  {sendingEpoch(always(-1))},
		"no epoch, no quorum":       {sendingEpoch(always(-1)), lack(kmsg.DescribeQuorum)},
		"no epoch, a silent quorum": {sendingEpoch(always(-1)), hang(kmsg.DescribeQuorum)},
		"a small constant":          {sendingEpoch(always(7))},
		"a time as their epoch":     {sendingEpoch(always(1_700_000_000_000))},
	} {
		t.Run(name, func(t *testing.T) {
			withLags(t, nil, injected, func(c lateCluster) {
				c.await(true, 0, 0)
				c.expectCurrentReads()
			})
		})
	}
}

func TestNoBrokerPassesWhileTheControllerDoesNotTellItsOffset(t *testing.T) {
	noLeader := sandbox.Fault{Key: kmsg.DescribeQuorum.Int16(), Code: kerr.NotLeaderForPartition.Code}
	withLags(t, nil, faults{noLeader}, func(c lateCluster) {
		c.await(false, time.Minute, time.Minute+time.Second)
		_, saysBehind := c.read()
		assert.True(c, saysBehind, "the snapshot does not say that it can be behind")
	})
}
