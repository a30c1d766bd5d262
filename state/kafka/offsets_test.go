package kafka_test

import (
	"errors"
	"fmt"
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

func TestTheOffsetsOfATopicAreCompleteOrAnError(t *testing.T) {
	oneLeader := refuse(kmsg.ListOffsets, kerr.NotLeaderForPartition)
	oneLeader.Brokers = []state.BrokerID{3}
	for name, c := range map[string]struct {
		faults faults
		want   error
	}{
		"all respond":      {nil, nil},
		"one leader fails": {faults{oneLeader}, kerr.NotLeaderForPartition},
		"hidden":           {faults{failNamedTopics(kerr.TopicAuthorizationFailed)}, kerr.TopicAuthorizationFailed},
		"deleted":          {faults{failNamedTopics(kerr.UnknownTopicOrPartition)}, kerr.UnknownTopicOrPartition},
	} {
		t.Run(name, func(t *testing.T) {
			withFaults(t, c.faults, func(t *testing.T, _ networked, client *kafka.Client) {
				offsets, err := client.Offsets(t.Context(), "a")
				require.ErrorIs(t, err, c.want)
				assert.Equal(t, err == nil, len(offsets) == 6, "%v", offsets)
			})
		})
	}
}

func TestAFirstRecordWithoutATimestampIsUnknown(t *testing.T) {
	for name, c := range map[string]struct {
		offset, timestamp int64
		want              state.FirstRecord
		isKnown           bool
	}{
		"a record": {
			offset: 7, timestamp: 1000, want: state.FirstRecord{Offset: 7, At: time.UnixMilli(1000)}, isKnown: true,
		},
		"no record":    {offset: -1, timestamp: -1, want: state.FirstRecord{}, isKnown: true},
		"no timestamp": {offset: 7, timestamp: -1, want: state.FirstRecord{}, isKnown: false},
	} {
		t.Run(name, func(t *testing.T) {
			response := rewrite(func(r *kmsg.ListOffsetsResponse) {
				p := &r.Topics[0].Partitions[0]
				p.Offset, p.Timestamp = c.offset, c.timestamp
			})
			withFaults(t, faults{response}, func(t *testing.T, n networked, client *kafka.Client) {
				snap := n.Snapshot()
				got, isKnown := client.FirstRecords(t.Context(), snap,
					snap.DayQueries(time.Now()))[state.TopicPartition{Topic: "a"}]
				assert.Equal(t, c.want, got)
				assert.Equal(t, c.isKnown, isKnown)
				assert.Equal(t, !c.isKnown, snap.IsUnread(state.PartOffsets))
			})
		})
	}
}

func TestTheSizeOfALogIsNotThatOfItsCopyToAnotherDisk(t *testing.T) {
	others := rewrite(func(r *kmsg.DescribeLogDirsResponse) {
		r.Dirs = append(r.Dirs,
			kmsg.DescribeLogDirsResponseDir{Dir: "/other", Topics: []kmsg.DescribeLogDirsResponseDirTopic{{
				Topic:      "a",
				Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: 5, IsFuture: true}, {Partition: 2, Size: 5}},
			}}})
	})
	withFaults(t, faults{others}, func(t *testing.T, n networked, c *kafka.Client) {
		snap := n.Snapshot()
		logs := c.ReadLogs(t.Context(), snap, snap.OffsetQueries()[:1])
		require.Len(t, logs, 1)
		assert.Equal(t, state.KnownSize(1000), logs[state.TopicPartition{Topic: "a"}].Size)
	})
}

func TestCommittedOffsetsAreUnknownIfOneGroupFails(t *testing.T) {
	committed := rewrite(func(r *kmsg.OffsetFetchResponse) {
		r.Groups[0].ErrorCode = 0
		r.Groups[0].Topics = []kmsg.OffsetFetchResponseGroupTopic{
			{Topic: "a", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: 1}}},
		}
	})
	for name, c := range map[string]struct {
		fault sandbox.Fault
		want  map[string]int64
	}{
		"it has committed":    {committed, map[string]int64{"g": 1}},
		"it was just deleted": {refuse(kmsg.OffsetFetch, kerr.GroupIDNotFound), map[string]int64{}},
		"it is hidden":        {refuse(kmsg.OffsetFetch, kerr.GroupAuthorizationFailed), nil},
	} {
		t.Run(name, func(t *testing.T) {
			withFaults(t, faults{listGroup, c.fault}, func(t *testing.T, n networked, client *kafka.Client) {
				snap := n.Snapshot()
				require.NoError(t, client.AddOffsets(t.Context(), snap))
				got := snap.Topics[0].Partitions[0].Offsets.Committed
				assert.Equal(t, c.want, got)
				assert.Equal(t, c.want == nil, snap.IsUnread(state.PartGroupOffsets))
			})
		})
	}
}

func TestALeaderThatReturnsNoOffsetsIsListedAsUnread(t *testing.T) {
	oneLeader := refuse(kmsg.ListOffsets, kerr.NotLeaderForPartition)
	oneLeader.Brokers = []state.BrokerID{3}
	withFaults(t, faults{oneLeader}, func(t *testing.T, n networked, c *kafka.Client) {
		snap := n.Snapshot()
		require.NoError(t, c.AddOffsets(t.Context(), snap))
		_, isUnread := snap.FindUnread(state.PartOffsets, "3")
		assert.True(t, isUnread)
		assert.Len(t, snap.Unread, 1)
	})
}

func TestTheSizeOfALogIsReadOnlyFromALeaderThatHasReportedLogDirs(t *testing.T) {
	for name, forget := range map[string]func(*state.Snapshot){
		"no log dirs":  func(s *state.Snapshot) { s.Broker(1).LogDirs = nil },
		"a new broker": func(s *state.Snapshot) { s.Brokers = s.Brokers[1:] },
	} {
		t.Run(name, func(t *testing.T) {
			withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
				snap := n.Snapshot()
				forget(snap)
				logs := c.ReadLogs(t.Context(), snap, snap.OffsetQueries()[:1])
				assert.Len(t, logs, 1)
				assert.Empty(t, n.Requests(logDirsKey))
			})
		})
	}
}

func TestTheGroupThatFailsIsNamedAndNotThoseThatAreGivenUp(t *testing.T) {
	two := rewrite(func(r *kmsg.ListGroupsResponse) {
		r.Groups = []kmsg.ListGroupsResponseGroup{{Group: "hidden"}, {Group: "slow"}}
	})
	slow := hang(kmsg.OffsetFetch)
	slow.Only = func(r kmsg.Request) bool { return r.(*kmsg.OffsetFetchRequest).Group == "slow" }
	withFaults(t, faults{
		limitVersion(kmsg.OffsetFetch, 7), two, slow, refuse(kmsg.OffsetFetch, kerr.GroupAuthorizationFailed),
	}, func(t *testing.T, n networked, c *kafka.Client) {
		snap := n.Snapshot()
		require.NoError(t, c.AddOffsets(t.Context(), snap))
		require.Len(t, snap.Unread, 1)
		assert.Equal(t, "hidden", snap.Unread[0].Name)
		assert.Equal(t, state.CauseUnauthorized, snap.Unread[0].Cause)
	})
}

func TestASnapshotHasTheTieredBytesThatACopySkipsOnlyIfAllBrokersSkipThem(t *testing.T) {
	const earliestLocal, latest, pendingUpload = -4, -1, -6
	for skipping, want := range map[int]int64{6: 750, 5: 0} {
		t.Run(fmt.Sprintf("skipping=%v", skipping), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := sandbox.Empty(6, 3)
				topics([]string{"a"}, 1)(cluster)
				cluster.Topics[0].Config = map[string]state.ConfigValue{
					state.RemoteStorage: {Value: "true", Source: state.SourceTopic},
				}
				for i := range skipping {
					cluster.Brokers[i].Config = map[string]state.ConfigValue{
						state.SkipTieredConfig: {Value: "true", Source: state.SourceBroker},
					}
				}
				s, options := startInMemory(t, cluster)
				for timestamp, offset := range map[int64]int64{earliestLocal: 100, pendingUpload: 175, latest: 200} {
					response := rewrite(func(r *kmsg.ListOffsetsResponse) { r.Topics[0].Partitions[0].Offset = offset })
					response.Only = func(r kmsg.Request) bool {
						return r.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp == timestamp
					}
					s.InjectFault(response)
				}
				snap, err := dial(t, options).Snapshot(t.Context())
				require.NoError(t, err)
				assert.Equal(t, want, snap.Topics[0].Partitions[0].Skipped)
			})
		})
	}
}

func TestANegativeOffsetIsUnknown(t *testing.T) {
	negative := rewrite(func(r *kmsg.ListOffsetsResponse) { r.Topics[0].Partitions[0].Offset = -1 })
	withFaults(t, faults{negative}, func(t *testing.T, _ networked, c *kafka.Client) {
		_, err := c.HighWatermarks(t.Context(), 1, []state.TopicPartition{{Topic: "a"}})
		require.Error(t, err)
	})
}

func TestALeaderThatLeavesOutPartitionsIsUnreadWithTheirNumber(t *testing.T) {
	onlyFirst := rewrite(func(r *kmsg.ListOffsetsResponse) { r.Topics[0].Partitions = r.Topics[0].Partitions[:1] })
	withFaults(t, faults{onlyFirst}, func(t *testing.T, _ networked, c *kafka.Client) {
		errs, err := c.CreateTopics(t.Context(),
			[]state.NewTopic{{Name: "b", Assignments: [][]state.BrokerID{{1}, {1}, {1}}}})
		require.NoError(t, errors.Join(err, errs[0]))
		snap, err := c.Metadata(t.Context(), []string{"b"})
		require.NoError(t, err)
		require.NoError(t, c.AddOffsets(t.Context(), snap))
		u, _ := snap.FindUnread(state.PartOffsets, "1")
		assert.Contains(t, u.Reason, "none for 2 of the 3 partitions")
	})
}

func TestTheOffsetsOfATopicWithAnOfflinePartitionAreAnError(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		errs, err := c.CreateTopics(t.Context(), []state.NewTopic{{Name: "b", Assignments: [][]state.BrokerID{{1}, {6}}}})
		require.NoError(t, errors.Join(err, errs[0], n.StopBroker(6)))
		_, err = c.Offsets(t.Context(), "b")
		require.Error(t, err)
		assert.Regexp(t, "a partition has no leader$", err.Error())
	})
}

func TestCommittedOffsetsAreUnknownIfAPartitionReturnsAnError(t *testing.T) {
	for code, wantUnread := range map[*kerr.Error]bool{
		kerr.UnknownServerError:      true,
		kerr.UnknownTopicOrPartition: false,
		kerr.UnknownTopicID:          false,
	} {
		t.Run(fmt.Sprint(code), func(t *testing.T) {
			ofConsumers := rewrite(func(r *kmsg.OffsetFetchResponse) {
				failed := []kmsg.OffsetFetchResponseGroupTopicPartition{{ErrorCode: code.Code}}
				r.Groups[0].ErrorCode = 0
				r.Groups[0].Topics = []kmsg.OffsetFetchResponseGroupTopic{{Topic: "a", Partitions: failed}}
			})
			ofShares := rewrite(func(r *kmsg.DescribeShareGroupOffsetsResponse) {
				failed := []kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{{ErrorCode: code.Code}}
				r.Groups[0].ErrorCode = 0
				r.Groups[0].Topics = []kmsg.DescribeShareGroupOffsetsResponseGroupTopic{{Topic: "a", Partitions: failed}}
			})
			for _, kind := range []string{"consumer", "share"} {
				listed := rewrite(func(r *kmsg.ListGroupsResponse) {
					r.Groups = []kmsg.ListGroupsResponseGroup{{Group: "g", ProtocolType: kind, GroupType: kind}}
				})
				withFaults(t, faults{listed, ofConsumers, ofShares}, func(t *testing.T, n networked, c *kafka.Client) {
					snap := n.Snapshot()
					require.NoError(t, c.AddOffsets(t.Context(), snap))
					assert.Equal(t, wantUnread, snap.IsUnread(state.PartGroupOffsets), "%s in a %s group", code.Message, kind)
				})
			}
		})
	}
}

func TestAShareGroupHasTheLagThatKafkaReports(t *testing.T) {
	for name, c := range map[string]struct{ lag, wantAfterStart, wantAcknowledged int64 }{
		"all is acknowledged":  {lag: 0, wantAfterStart: 0},
		"one record is left":   {lag: 1, wantAfterStart: 400, wantAcknowledged: 399},
		"nothing is read":      {lag: 400, wantAfterStart: 400},
		"the log has grown":    {lag: 450, wantAfterStart: 400},
		"Kafka reports no lag": {lag: -1, wantAfterStart: 400},
	} {
		t.Run(name, func(t *testing.T) {
			ends := rewrite(func(r *kmsg.ListOffsetsResponse) {
				for _, topic := range r.Topics {
					for i := range topic.Partitions {
						topic.Partitions[i].Offset = 1000
					}
				}
			})
			listed := rewrite(func(r *kmsg.ListGroupsResponse) {
				r.Groups = []kmsg.ListGroupsResponseGroup{{Group: "g", ProtocolType: "share", GroupType: "share"}}
			})
			described := rewrite(func(r *kmsg.DescribeShareGroupOffsetsResponse) {
				read := []kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{{StartOffset: 600, Lag: c.lag}}
				r.Groups[0].ErrorCode = 0
				r.Groups[0].Topics = []kmsg.DescribeShareGroupOffsetsResponseGroupTopic{{Topic: "a", Partitions: read}}
			})
			withFaults(t, faults{ends, listed, described}, func(t *testing.T, n networked, client *kafka.Client) {
				snap := n.Snapshot()
				require.NoError(t, client.AddOffsets(t.Context(), snap))
				got := snap.Partition(state.TopicPartition{Topic: "a"}).Offsets
				assert.Equal(t, c.wantAfterStart, got.Latest-got.Committed["g"])
				assert.Equal(t, c.wantAcknowledged, got.Acknowledged["g"])
			})
		})
	}
}
