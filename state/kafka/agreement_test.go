package kafka_test

import (
	"slices"
	"sync/atomic"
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

func TestASnapshotIsNotThatOfABrokerThatIsCutOff(t *testing.T) {
	s := start(t, topics([]string{"a"}, 3))
	require.NoError(t, s.CutOff(2, 0))
	errs, err := connect(t, s).CreateTopics(t.Context(), []state.NewTopic{newTopic("later")})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	// The client chooses brokers at random, so one read would not be enough.
	for range 8 {
		c := dial(t, kafka.Options{Bootstrap: s.Bootstrap()[1:2]})
		snap, err := c.Snapshot(t.Context())
		require.NoError(t, err)
		require.NotNil(t, snap.Topic("later"))
		require.Empty(t, snap.Unread)
	}
}

func TestASnapshotWaitsForABrokerThatIsBehind(t *testing.T) {
	s, err := sandbox.Start(sandbox.Options{Snapshot: sandbox.Empty(2, 2)})
	require.NoError(t, err)
	t.Cleanup(func() { s.Close() })
	// Connecting uses up some of the four stale responses.
	require.NoError(t, s.CutOff(1, 4))
	writer := dial(t, kafka.Options{Bootstrap: s.Bootstrap()[1:]})
	errs, err := writer.CreateTopics(t.Context(),
		[]state.NewTopic{{Name: "later", Assignments: [][]state.BrokerID{{2, 1}}}})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	snap, err := dial(t, kafka.Options{Bootstrap: s.Bootstrap()[:1]}).Snapshot(t.Context())
	require.NoError(t, err)
	require.NotNil(t, snap.Topic("later"))
	require.Empty(t, snap.Unread)
}

func TestBrokersThatKeepDisagreeingAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, options := startInMemory(t, sandbox.Empty(2, 2))
		require.NoError(t, s.CutOff(1, 0))
		c := dial(t, options)
		errs, err := c.CreateTopics(t.Context(), []state.NewTopic{{Name: "later", Assignments: [][]state.BrokerID{{2, 1}}}})
		require.NoError(t, err)
		require.NoError(t, errs[0])
		snap, err := c.Snapshot(t.Context())
		require.NoError(t, err)
		require.Len(t, snap.Unread, 1)
		require.Equal(t, state.Part("metadata"), snap.Unread[0].What)
		require.Contains(t, snap.Unread[0].Reason, `topic "later": one of them is behind`)
		shownBy := "2"
		if snap.Topic("later") == nil {
			shownBy = "1"
		}
		u := snap.Unread[0]
		assert.Equal(t, shownBy, u.Name)
		assert.Equal(t, state.CauseError, u.Cause)
	})
}

func asksForAllTopics(r kmsg.Request) bool { return r.(*kmsg.MetadataRequest).Topics == nil }

func TestASnapshotWaitsForASlowBrokerIfTheOtherFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, options := startInMemory(t, sandbox.Empty(2, 2))
		s.InjectFault(sandbox.Fault{
			Key: metadataKey, Only: asksForAllTopics, Brokers: []state.BrokerID{1}, Code: kerr.UnknownServerError.Code,
		})
		s.InjectFault(sandbox.Fault{
			Key: metadataKey, Only: asksForAllTopics, Brokers: []state.BrokerID{2}, Delay: 8 * time.Second,
		})
		_, err := dial(t, options).Snapshot(t.Context())
		require.NoError(t, err)
	})
}

func TestBrokersWithDifferentDefaultsAgree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := sandbox.Empty(6, 3)
		topics([]string{"a"}, 1)(cluster)
		cluster.Brokers[0].Config = map[string]state.ConfigValue{
			"log.retention.ms": {Value: "1000", Source: state.SourceStatic},
		}
		_, options := startInMemory(t, cluster)
		c := dial(t, options)
		began := time.Now()
		c.AwaitAgreement(t.Context(), []string{"a"})
		assert.LessOrEqual(t, time.Since(began), time.Second)
	})
}

func TestAStaleBrokerIsNotBelievedBecauseAnotherFails(t *testing.T) {
	for name, fault := range map[string]sandbox.Fault{
		"an error": {Code: kerr.UnknownServerError.Code},
		"a delay":  {Delay: 20 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, options := startInMemory(t, sandbox.Empty(3, 3))
				require.NoError(t, s.CutOff(2, 0))
				_, err := dial(t, options).CreateTopics(t.Context(), []state.NewTopic{newTopic("later")})
				require.NoError(t, err)
				fault.Key = metadataKey
				fault.Only = asksForAllTopics
				fault.Brokers = []state.BrokerID{3}
				s.InjectFault(fault)
				// The client chooses brokers at random, so one read would not be enough.
				for range 10 {
					snap, err := dial(t, options).Snapshot(t.Context())
					require.NoError(t, err)
					if snap.Topic("later") == nil {
						require.NotEmpty(t, snap.Unread, "the snapshot is stale, and does not say so")
					}
				}
			})
		})
	}
}

func TestAgreementIsAwaitedFromABrokerThatRespondsWithAnError(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		behind := failNamedTopics(kerr.LeaderNotAvailable)
		behind.Brokers = []state.BrokerID{3}
		time.AfterFunc(2*time.Second, n.InjectFault(behind))
		began := time.Now()
		c.AwaitAgreement(t.Context(), []string{"a"})
		took := time.Since(began)
		assert.GreaterOrEqual(t, took, 2*time.Second)
		assert.LessOrEqual(t, took, 3*time.Second)
	})
}

func TestASnapshotDoesNotWaitLongForASecondOpinion(t *testing.T) {
	for _, brokers := range []int{2, 6} {
		synctest.Test(t, func(t *testing.T) {
			s, options := startInMemory(t, sandbox.Empty(brokers, 2))
			asked := 0
			s.InjectFault(sandbox.Fault{Key: metadataKey, Delay: time.Hour, Only: func(r kmsg.Request) bool {
				if !asksForAllTopics(r) {
					return false
				}
				asked++
				return asked > 1
			}})
			began := time.Now()
			_, err := dial(t, options).Snapshot(t.Context())
			require.NoError(t, err, "brokers %d", brokers)
			assert.LessOrEqual(t, time.Since(began), silenceCost, "brokers %d", brokers)
		})
	}
}

func TestASlowResponseIsKeptIfTheSecondOpinionTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, options := startInMemory(t, sandbox.Empty(2, 2))
		s.InjectFault(sandbox.Fault{
			Key: metadataKey, Only: asksForAllTopics, Brokers: []state.BrokerID{1}, Delay: time.Minute,
		})
		s.InjectFault(sandbox.Fault{Key: metadataKey, Only: asksForAllTopics, Brokers: []state.BrokerID{2}, Delay: time.Hour})
		_, err := dial(t, options).Snapshot(t.Context())
		require.NoError(t, err)
	})
}

// churnLeaders makes two brokers always differ in a leader of the first topic, each time in another partition.
func churnLeaders() sandbox.Fault {
	var responses atomic.Int64
	f := rewrite(func(r *kmsg.MetadataResponse) {
		r.Topics = slices.Clone(r.Topics)
		partitions := slices.Clone(r.Topics[0].Partitions)
		p := &partitions[int(responses.Add(1))%len(partitions)]
		p.Leader = p.Replicas[1]
		r.Topics[0].Partitions = partitions
	})
	f.Only = asksForAllTopics
	return f
}

func TestLeaderChurnDoesNotHideAStaleBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := sandbox.Empty(6, 3)
		topics([]string{"a"}, 50)(cluster)
		s, options := startInMemory(t, cluster)
		require.NoError(t, s.DelayMetadata(2, time.Hour))
		c := dial(t, options)
		_, err := c.CreateTopics(t.Context(), []state.NewTopic{newTopic("later")})
		require.NoError(t, err)
		s.InjectFault(churnLeaders())
		// The client chooses brokers at random, so one read would not be enough.
		for range 100 {
			snap, err := c.Snapshot(t.Context())
			require.NoError(t, err)
			if snap.Topic("later") == nil {
				require.NotEmpty(t, snap.Unread, "the snapshot is stale, and does not say so")
			}
		}
	})
}

func TestLeaderChurnAloneDoesNotHoldUpASnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := sandbox.Empty(6, 3)
		topics([]string{"a"}, 50)(cluster)
		s, options := startInMemory(t, cluster)
		c := dial(t, options)
		s.InjectFault(churnLeaders())
		began := time.Now()
		snap, err := c.Snapshot(t.Context())
		require.NoError(t, err)
		assert.LessOrEqual(t, time.Since(began), time.Second)
		assert.Empty(t, snap.Unread)
	})
}

func TestASnapshotLacksATopicThatIsDeletedDuringTheRead(t *testing.T) {
	s := start(t, topics([]string{"a"}, 1))
	s.InjectFault(sandbox.Fault{Key: metadataKey, Only: asksForAllTopics, Rewrite: func(resp kmsg.Response) {
		m := resp.(*kmsg.MetadataResponse)
		deleted := m.Topics[0]
		deleted.Topic = new("deleted")
		m.Topics = append(slices.Clip(m.Topics), deleted)
	}})
	snap, err := connect(t, s).Snapshot(t.Context())
	require.NoError(t, err)
	assert.NotNil(t, snap.Topic("a"))
	assert.Nil(t, snap.Topic("deleted"))
	assert.Empty(t, snap.Unread)
}

func TestASnapshotKeepsATopicThatOnlyOneResponseLacks(t *testing.T) {
	s := start(t, topics([]string{"a"}, 1))
	s.InjectFault(sandbox.Fault{Key: kmsg.DescribeConfigs.Int16(), Code: kerr.UnknownTopicOrPartition.Code})
	snap, err := connect(t, s).Snapshot(t.Context())
	require.NoError(t, err)
	assert.NotNil(t, snap.Topic("a"))
	_, isUnread := snap.FindUnread(state.PartTopicConfig, "a")
	assert.True(t, isUnread)
}
