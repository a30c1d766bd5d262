package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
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

// Keys of requests, for the sandbox's faults and log.
const (
	metadataKey     = int16(kmsg.Metadata)
	apiVersionsKey  = int16(kmsg.ApiVersions)
	createTopicsKey = int16(kmsg.CreateTopics)
	configsKey      = int16(kmsg.DescribeConfigs)
	logDirsKey      = int16(kmsg.DescribeLogDirs)
	alterConfigsKey = int16(kmsg.IncrementalAlterConfigs)
	reassignKey     = int16(kmsg.AlterPartitionAssignments)
)

func TestUnauthorizedConfigsAreListedAsUnread(t *testing.T) {
	s := start(t, topics([]string{"a", "secret"}, 1))
	s.DenyConfigs("secret")
	c := connect(t, s)
	snap, err := c.Snapshot(t.Context())
	require.NoError(t, err)
	assert.Nil(t, snap.Topic("secret").Config)
	assert.NotNil(t, snap.Topic("a").Config)
	require.Len(t, snap.Unread, 1)
	assert.Equal(t, state.PartTopicConfig, snap.Unread[0].What)
	assert.Equal(t, "secret", snap.Unread[0].Name)
	assert.Contains(t, snap.Unread[0].Reason, "needs DescribeConfigs")
}

func TestUnauthorizedLogDirsAndMovesAreListedAsUnread(t *testing.T) {
	s := start(t, topics([]string{"a"}, 1))
	s.InjectFault(sandbox.Fault{Key: logDirsKey, Code: kerr.ClusterAuthorizationFailed.Code})
	s.InjectFault(sandbox.Fault{Key: kmsg.ListPartitionReassignments.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
	snap, err := connect(t, s).Snapshot(t.Context())
	require.NoError(t, err)
	reasons := map[state.Part]int{}
	for _, u := range snap.Unread {
		if strings.Contains(u.Reason, "CLUSTER_AUTHORIZATION_FAILED") &&
			strings.Contains(u.Reason, "needs Describe on the cluster") {
			reasons[u.What]++
		}
	}
	assert.Equal(t, 6, reasons["log_dirs"])
	assert.Equal(t, 1, reasons["reassignments"])
	assert.Nil(t, snap.Brokers[0].LogDirs)
	assert.False(t, snap.Topics[0].Partitions[0].Size.Known)
}

func TestASilentBrokerDelaysASnapshotOnlyUntilTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := sandbox.Empty(6, 3)
		topics([]string{"a"}, 6)(cluster)
		s, options := startInMemory(t, cluster)
		s.InjectFault(sandbox.Fault{Key: logDirsKey, Brokers: []state.BrokerID{3}, Delay: time.Hour})
		options.Timeout = time.Second
		c := dial(t, options)
		began := time.Now()
		snap, err := c.Snapshot(t.Context())
		require.NoError(t, err)
		require.LessOrEqual(t, time.Since(began), time.Minute)
		assert.NotEmpty(t, snap.Unread)
		for _, u := range snap.Unread {
			assert.Equal(t, "3", u.Name)
			assert.Equal(t, state.CauseTimeout, u.Cause)
		}
		ps := snap.Topics[0].Partitions
		assert.Equal(t, state.BrokerID(3), ps[2].Leader)
		assert.False(t, ps[2].Size.Known)
		assert.True(t, ps[0].Size.Known)
	})
}

func TestRequestsDoNotGrowWithTopics(t *testing.T) {
	count := func(n int) int {
		var names []string
		for i := range n {
			names = append(names, fmt.Sprintf("t%03d", i))
		}
		s := start(t, topics(names, 3))
		c := connect(t, s)
		// The first snapshot opens the connections.
		_, err := c.Snapshot(t.Context())
		require.NoError(t, err)
		s.ForgetRequests()
		_, err = c.Snapshot(t.Context())
		require.NoError(t, err)
		n = 0
		for _, r := range s.Requests() {
			// If responses are slow, the client opens more connections, each with an ApiVersions
			// request.
			if r.Key != apiVersionsKey {
				n++
			}
		}
		return n
	}
	few, many := count(1), count(200)
	assert.Equal(t, few, many)
}

func TestReadsFailOverToAnotherBroker(t *testing.T) {
	s := start(t, topics([]string{"a"}, 1))
	c := connect(t, s)
	for id := state.BrokerID(1); id <= 6; id++ {
		s.DropConnections(id)
		_, err := c.Metadata(t.Context(), nil)
		require.NoError(t, err, "with its connections to %d cut", id)
	}
	s.InjectFault(sandbox.Fault{Key: metadataKey, NoRequest: true, Times: 2})
	_, err := c.Metadata(t.Context(), nil)
	require.NoError(t, err)
	for id := state.BrokerID(1); id <= 5; id++ {
		require.NoError(t, s.KillBroker(id))
	}
	snap, err := c.Snapshot(t.Context())
	require.NoError(t, err)
	require.NotNil(t, snap.Broker(1))
}

func TestAResponseThatIsNotKafkasIsRefused(t *testing.T) {
	for name, response := range map[string]string{
		"too long": "\xff\xff\xff\xff", "too short": "\x00\x00\x00\x00",
		"another correlation id": "\x00\x00\x00\x06\x7f\x00\x00\x00\x00\x00", "cut off": "\x00\x00\x00\x0a\x00\x00",
		"nothing but an id": "\x00\x00\x00\x04\x00\x00\x00\x01",
	} {
		t.Run(name, func(t *testing.T) {
			addr := serve(t, func(c net.Conn) {
				c.Read(make([]byte, 100))
				c.Write([]byte(response))
				c.Close()
			})
			_, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: []string{addr}, Timeout: 2 * time.Second})
			require.Error(t, err)
		})
	}
}

// BenchmarkSnapshot reads 100,000 partitions. The goal is two seconds.
func BenchmarkSnapshot(b *testing.B) {
	var names []string
	for i := range 2000 {
		names = append(names, fmt.Sprintf("topic-%04d", i))
	}
	s := start(b, topics(names, 50))
	c := dial(b, kafka.Options{Bootstrap: s.Bootstrap()})
	for b.Loop() {
		snap, err := c.Snapshot(b.Context())
		require.NoError(b, err)
		require.Len(b, snap.Topics, 2000)
		require.Empty(b, snap.Unread)
	}
}

func TestEligibleLeadersThatCannotBeReadAreUnknown(t *testing.T) {
	s := start(t, topics([]string{"a"}, 1))
	require.NoError(t, s.StopBroker(1))
	s.InjectFault(sandbox.Fault{Key: kmsg.DescribeTopicPartitions.Int16(), Code: kerr.UnknownServerError.Code})
	snap, err := connect(t, s).Snapshot(t.Context())
	require.NoError(t, err)
	assert.True(t, slices.ContainsFunc(snap.Unread, func(u state.Unread) bool { return u.What == "elr" && u.Name == "a" }),
		"%v", snap.Unread)
}

// Without Describe on the cluster, ListGroups leaves out groups and returns no error.
func TestCommittedOffsetsAreUnknownIfGroupsCanBeHidden(t *testing.T) {
	s := start(t, topics([]string{"a"}, 1))
	noPermissions := func(r kmsg.Response) { r.(*kmsg.DescribeClusterResponse).ClusterAuthorizedOperations = 0 }
	s.InjectFault(sandbox.Fault{Key: kmsg.DescribeCluster.Int16(), Rewrite: noPermissions})
	snap := s.Snapshot()
	require.NoError(t, connect(t, s).AddOffsets(t.Context(), snap))
	assert.Nil(t, snap.Topics[0].Partitions[0].Offsets.Committed)
	assert.True(t, snap.IsUnread(state.PartGroups))
}

func TestASnapshotKeepsABrokersOverridesAndThoseThatPlansNeed(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		require.NoError(t, n.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "1"}, "log.segment.bytes",
			new("2000000")))
		snap, err := c.Snapshot(t.Context())
		require.NoError(t, err)
		own, other := snap.Broker(1).Config, snap.Broker(2).Config
		assert.Equal(t, "2000000", own["log.segment.bytes"].Value)
		assert.Equal(t, "1073741824", other["log.segment.bytes"].Value, "the other side of a disagreement")
		assert.Equal(t, "1073741824", snap.Broker(1).Fallbacks["log.segment.bytes"].Value)
		assert.NotContains(t, other, "log.index.interval.bytes", "the brokers agree on it")
		assert.NotEmpty(t, other[state.MinISRConfig].Value)
	})
}

func TestTheMinISRIsCappedSinceKafka37(t *testing.T) {
	for produce, want := range map[int16]bool{9: false, 10: true} {
		t.Run(fmt.Sprintf("produce=%v", produce), func(t *testing.T) {
			withFaults(t, faults{limitVersion(kmsg.Produce, produce)}, func(t *testing.T, _ networked, c *kafka.Client) {
				snap, err := c.Metadata(t.Context(), nil)
				require.NoError(t, err)
				assert.Equal(t, want, snap.CapsMinISR())
			})
		})
	}
}

func TestADeadBrokerIsUnregisteredOnlyIfTheListOfFencedBrokersLacksIt(t *testing.T) {
	unlisted := rewrite(func(r *kmsg.DescribeClusterResponse) { r.Brokers = nil })
	for name, c := range map[string]struct {
		faults               faults
		unregistered, unread bool
	}{
		"listed":             {},
		"not listed":         {faults: faults{unlisted, limitVersion(kmsg.DescribeCluster, 2)}, unregistered: true},
		"before Kafka 4.0":   {faults: faults{unlisted, limitVersion(kmsg.DescribeCluster, 1)}},
		"an unreadable list": {faults: faults{refuse(kmsg.DescribeCluster, kerr.UnknownServerError)}, unread: true},
	} {
		t.Run(name, func(t *testing.T) {
			withFaults(t, c.faults, func(t *testing.T, n networked, client *kafka.Client) {
				require.NoError(t, n.StopBroker(6))
				snap, err := client.Metadata(t.Context(), nil)
				require.NoError(t, err)
				b := snap.Broker(6)
				assert.False(t, b.Alive)
				assert.Equal(t, c.unregistered, b.Unregistered)
				assert.Equal(t, c.unread, snap.IsUnread(state.PartFencedBrokers))
			})
		})
	}
}

func TestEligibleLeadersAreNotRequestedWhileAllReplicasAreInSync(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		_, err := c.Snapshot(t.Context())
		sent := n.Requests(kmsg.DescribeTopicPartitions.Int16())
		require.NoError(t, err)
		assert.Empty(t, sent)
	})
}

func TestAReadFromALiveBrokerNeedsNoMetadata(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		n.ForgetRequests()
		_, errs, _ := c.LogDirs(t.Context(), []state.BrokerID{3})
		sent := n.Requests(metadataKey)
		require.NoError(t, errs[0])
		assert.Empty(t, sent)
	})
}

func TestAMoveThatBeginsWhileTheTopicsAreReadIsListed(t *testing.T) {
	notYet := rewrite(func(r *kmsg.ListPartitionReassignmentsResponse) { r.Topics = nil })
	notYet.Times = 1
	withFaults(t, faults{notYet}, func(t *testing.T, n networked, c *kafka.Client) {
		n.StallMove("a", 0)
		require.NoError(t, n.ForeignReassignment("a", 0, 1, 3, 6))
		snap, err := c.Metadata(t.Context(), nil)
		require.NoError(t, err)
		p := snap.Topics[0].Partitions[0]
		assert.Equal(t, []state.BrokerID{6}, p.Adding)
		assert.Equal(t, []state.BrokerID{5}, p.Removing)
	})
}

func TestRefreshedMetadataEqualsAFreshReadAndLeavesThePreviousOneAlone(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		n.StallMove("a", 0)
		previous, err := c.RefreshMetadata(t.Context(), nil)
		require.NoError(t, err)
		for i, change := range []func() error{
			func() error { return nil },
			func() error { return n.StopBroker(3) },
			func() error { return n.RestartBroker(3) },
			func() error { return n.ForeignReassignment("a", 0, 1, 3, 6) },
			func() error { return n.ForeignReassignment("a", 0, 5, 3, 1) },
		} {
			was := fmt.Sprint(previous.Topics)
			require.NoError(t, change())
			got, err := c.RefreshMetadata(t.Context(), previous)
			require.NoError(t, err)
			want, err := c.Metadata(t.Context(), nil)
			require.NoError(t, err)
			assert.Equal(t, want.Topics, got.Topics, "after change %d", i)
			assert.Equal(t, was, fmt.Sprint(previous.Topics), "after change %d", i)
			if i == 0 {
				assert.Same(t, &previous.Topics[0].Partitions[0], &got.Topics[0].Partitions[0],
					"an unchanged topic has new partitions, want those of the previous result")
			}
			previous = got
		}
	})
}

func TestOnlyTheTopicOfAMoveThatHasJustEndedIsReadAgain(t *testing.T) {
	during := []int32{1, 3, 5, 6}
	listed := rewrite(func(r *kmsg.ListPartitionReassignmentsResponse) {
		moving := kmsg.ListPartitionReassignmentsResponseTopicPartition{
			Replicas: during, AddingReplicas: []int32{5}, RemovingReplicas: []int32{6},
		}
		r.Topics = append(r.Topics, kmsg.ListPartitionReassignmentsResponseTopic{Topic: "a"})
		r.Topics[0].Partitions = append(r.Topics[0].Partitions, moving)
	})
	listed.Times = 1
	var topicsRead []int
	lagging := rewrite(func(r *kmsg.MetadataResponse) {
		if len(r.Topics) > 0 {
			topicsRead = append(topicsRead, len(r.Topics))
		}
		if len(r.Topics) > 0 && len(topicsRead) == 1 {
			r.Topics[0].Partitions[0].Replicas = during
		}
	})
	withFaults(t, faults{listed, lagging}, func(t *testing.T, _ networked, c *kafka.Client) {
		errs, err := c.CreateTopics(t.Context(), []state.NewTopic{{Name: "b", Partitions: 1, ReplicationFactor: 1}})
		require.NoError(t, errors.Join(append(errs, err)...))
		snap, err := c.Metadata(t.Context(), nil)
		require.NoError(t, err)
		p := snap.Topics[0].Partitions[0]
		assert.True(t, p.IsOn([]state.BrokerID{1, 3, 5}), "want the replicas [1 3 5] without a move: %+v", p)
		require.Len(t, topicsRead, 2)
		require.NotEqual(t, 1, topicsRead[0])
		assert.Equal(t, 1, topicsRead[1], "want all topics and then one")
	})
}

func TestEligibleLeadersAreUnknownIfTheirRequestIsRefused(t *testing.T) {
	withFaults(t, faults{closeAt(kmsg.DescribeTopicPartitions)}, func(t *testing.T, n networked, c *kafka.Client) {
		require.NoError(t, n.StopBroker(6))
		snap, err := c.Snapshot(t.Context())
		require.NoError(t, err)
		_, isUnread := snap.FindUnread(state.PartELR, "a")
		assert.True(t, isUnread)
	})
}

func TestMetadataFailsIfAPartGetsNoResponseButNotIfItIsRefused(t *testing.T) {
	for key, part := range map[kmsg.Key]state.Part{
		kmsg.ListPartitionReassignments: state.PartReassignments, kmsg.DescribeCluster: state.PartFencedBrokers,
	} {
		t.Run(key.Name(), func(t *testing.T) {
			withFaults(t, faults{hang(key)}, func(t *testing.T, _ networked, c *kafka.Client) {
				_, err := c.Metadata(t.Context(), nil)
				assert.Equal(t, state.CauseTimeout, state.CauseOf(err))
			})
			withFaults(t, faults{refuse(key, kerr.ClusterAuthorizationFailed)},
				func(t *testing.T, _ networked, c *kafka.Client) {
					snap, err := c.Metadata(t.Context(), nil)
					require.NoError(t, err)
					assert.True(t, snap.IsUnread(part), "%v", snap)
				})
		})
	}
}

func TestMetadataThatIsCancelledDuringItsLastRequestIsAnError(t *testing.T) {
	withFaults(t, faults{hang(kmsg.DescribeCluster)}, func(t *testing.T, _ networked, c *kafka.Client) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		time.AfterFunc(time.Second, cancel)
		_, err := c.Metadata(ctx, nil)
		require.ErrorIs(t, err, context.Canceled)
	})
}

func TestMetadataThatContradictsItselfIsAnError(t *testing.T) {
	twice := rewrite(func(r *kmsg.MetadataResponse) { r.Topics = slices.Concat(r.Topics, r.Topics) })
	withFaults(t, faults{twice}, func(t *testing.T, _ networked, c *kafka.Client) {
		_, err := c.Metadata(t.Context(), nil)
		require.ErrorContains(t, err, `contradict each other: topic "a" is listed twice`)
	})
}

func TestNoMoveIsInferredIfTheClusterListsItsMoves(t *testing.T) {
	staleISR := rewrite(func(r *kmsg.MetadataResponse) {
		r.Topics = slices.Clone(r.Topics)
		for i := range r.Topics {
			r.Topics[i].Partitions = slices.Clone(r.Topics[i].Partitions)
			r.Topics[i].Partitions[0].ISR = []int32{1, 2, 3, 5}
		}
	})
	withFaults(t, faults{staleISR}, func(t *testing.T, _ networked, c *kafka.Client) {
		snap, err := c.Metadata(t.Context(), nil)
		require.NoError(t, err)
		p := snap.Topics[0].Partitions[0]
		assert.Empty(t, p.Removing)
		assert.Equal(t, []state.BrokerID{1, 3, 5}, p.Replicas)
	})
}
