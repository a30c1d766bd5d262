package kafka_test

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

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
		"all answer":       {nil, nil},
		"one leader fails": {faults{oneLeader}, kerr.NotLeaderForPartition},
		"hidden":           {faults{failNamedTopics(kerr.TopicAuthorizationFailed)}, kerr.TopicAuthorizationFailed},
		"deleted":          {faults{failNamedTopics(kerr.UnknownTopicOrPartition)}, kerr.UnknownTopicOrPartition},
	} {
		withFaults(t, c.faults, func(t *testing.T, _ networked, client *kafka.Client) {
			if offsets, err := client.Offsets(t.Context(), "a"); !errors.Is(err, c.want) || (len(offsets) == 6) != (err == nil) {
				t.Errorf("%s: got %v, %v, want the error %v, and 6 offsets only without one", name, offsets, err, c.want)
			}
		})
	}
}

func TestAFirstRecordWithoutATimestampIsUnknown(t *testing.T) {
	for name, c := range map[string]struct {
		offset, timestamp int64
		want              state.FirstRecord
		isKnown           bool
	}{
		"a record":     {7, 1000, state.FirstRecord{Offset: 7, At: time.UnixMilli(1000)}, true},
		"no record":    {-1, -1, state.FirstRecord{}, true},
		"no timestamp": {7, -1, state.FirstRecord{}, false},
	} {
		answer := rewrite(func(r *kmsg.ListOffsetsResponse) {
			p := &r.Topics[0].Partitions[0]
			p.Offset, p.Timestamp = c.offset, c.timestamp
		})
		withFaults(t, faults{answer}, func(t *testing.T, n networked, client *kafka.Client) {
			snap := n.Snapshot()
			got, isKnown := client.FirstRecords(t.Context(), snap, snap.DayQueries(time.Now()))[state.TopicPartition{Topic: "a"}]
			if got != c.want || isKnown != c.isKnown || snap.IsUnread(state.PartOffsets) == c.isKnown {
				t.Errorf("%s: got %v, known: %t, unread: %v; want %v, known: %t, and unread offsets only if unknown",
					name, got, isKnown, snap.Unread, c.want, c.isKnown)
			}
		})
	}
}

func TestTheSizeOfALogIsNotThatOfItsCopyToAnotherDisk(t *testing.T) {
	others := rewrite(func(r *kmsg.DescribeLogDirsResponse) {
		r.Dirs = append(r.Dirs, kmsg.DescribeLogDirsResponseDir{Dir: "/other", Topics: []kmsg.DescribeLogDirsResponseDirTopic{{
			Topic: "a", Partitions: []kmsg.DescribeLogDirsResponseDirTopicPartition{{Size: 5, IsFuture: true}, {Partition: 2, Size: 5}},
		}}})
	})
	withFaults(t, faults{others}, func(t *testing.T, n networked, c *kafka.Client) {
		snap := n.Snapshot()
		logs := c.ReadLogs(t.Context(), snap, snap.OffsetQueries()[:1])
		if len(logs) != 1 || logs[state.TopicPartition{Topic: "a"}].Size != state.KnownSize(1000) {
			t.Errorf("got %+v, want length = 1 and logs[state.TopicPartition{Topic: a}].Size = %v", logs, state.KnownSize(1000))
		}
	})
}

func TestCommittedOffsetsAreUnknownIfOneGroupFails(t *testing.T) {
	committed := rewrite(func(r *kmsg.OffsetFetchResponse) {
		r.Groups[0].ErrorCode = 0
		r.Groups[0].Topics = []kmsg.OffsetFetchResponseGroupTopic{{Topic: "a", Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: 1}}}}
	})
	for name, c := range map[string]struct {
		fault sandbox.Fault
		want  map[string]int64
	}{
		"it has committed":    {committed, map[string]int64{"g": 1}},
		"it was just deleted": {refuse(kmsg.OffsetFetch, kerr.GroupIDNotFound), map[string]int64{}},
		"it is hidden":        {refuse(kmsg.OffsetFetch, kerr.GroupAuthorizationFailed), nil},
	} {
		withFaults(t, faults{listGroup, c.fault}, func(t *testing.T, n networked, client *kafka.Client) {
			snap := n.Snapshot()
			must(t, client.AddOffsets(t.Context(), snap))
			got := snap.Topics[0].Partitions[0].Offsets.Committed
			if !reflect.DeepEqual(got, c.want) || snap.IsUnread(state.PartGroupOffsets) != (c.want == nil) {
				t.Errorf("%s: got %#v, unread: %v; want %#v, and unread group offsets only if nil", name, got, snap.Unread, c.want)
			}
		})
	}
}

func TestALeaderThatReturnsNoOffsetsIsListedAsUnread(t *testing.T) {
	oneLeader := refuse(kmsg.ListOffsets, kerr.NotLeaderForPartition)
	oneLeader.Brokers = []state.BrokerID{3}
	withFaults(t, faults{oneLeader}, func(t *testing.T, n networked, c *kafka.Client) {
		snap := n.Snapshot()
		must(t, c.AddOffsets(t.Context(), snap))
		if _, isUnread := snap.FindUnread(state.PartOffsets, "3"); !isUnread || len(snap.Unread) != 1 {
			t.Errorf("the unread parts are %v, want only the offsets of broker 3", snap.Unread)
		}
	})
}

func TestTheSizeOfALogIsReadOnlyFromALeaderThatHasReportedLogDirs(t *testing.T) {
	for name, forget := range map[string]func(*state.Snapshot){
		"no log dirs":  func(s *state.Snapshot) { s.Broker(1).LogDirs = nil },
		"a new broker": func(s *state.Snapshot) { s.Brokers = s.Brokers[1:] },
	} {
		withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
			snap := n.Snapshot()
			forget(snap)
			logs := c.ReadLogs(t.Context(), snap, snap.OffsetQueries()[:1])
			if len(logs) != 1 || len(n.Requests(logDirsKey)) > 0 {
				t.Errorf("%s: got %+v after %d requests for log dirs, want one log and no such request",
					name, logs, len(n.Requests(logDirsKey)))
			}
		})
	}
}

func TestTheGroupThatFailsIsNamedAndNotThoseThatAreGivenUp(t *testing.T) {
	two := rewrite(func(r *kmsg.ListGroupsResponse) {
		r.Groups = []kmsg.ListGroupsResponseGroup{{Group: "hidden"}, {Group: "slow"}}
	})
	slow := hang(kmsg.OffsetFetch)
	slow.Only = func(r kmsg.Request) bool { return r.(*kmsg.OffsetFetchRequest).Group == "slow" }
	withFaults(t, faults{limitVersion(kmsg.OffsetFetch, 7), two, slow, refuse(kmsg.OffsetFetch, kerr.GroupAuthorizationFailed)}, func(t *testing.T, n networked, c *kafka.Client) {
		snap := n.Snapshot()
		must(t, c.AddOffsets(t.Context(), snap))
		if len(snap.Unread) != 1 || snap.Unread[0].Name != "hidden" || snap.Unread[0].Cause != state.CauseUnauthorized {
			t.Errorf("the unread parts are %v, want only the group \"hidden\", as unauthorized", snap.Unread)
		}
	})
}

func TestASnapshotHasTheTieredBytesThatACopySkipsOnlyIfAllBrokersSkipThem(t *testing.T) {
	const earliestLocal, latest, pendingUpload = -4, -1, -6
	for skipping, want := range map[int]int64{6: 750, 5: 0} {
		synctest.Test(t, func(t *testing.T) {
			cluster := sandbox.Empty(6, 3)
			topics([]string{"a"}, 1)(cluster)
			cluster.Topics[0].Config = map[string]state.ConfigValue{state.RemoteStorage: {Value: "true", Source: state.SourceTopic}}
			for i := range skipping {
				cluster.Brokers[i].Config = map[string]state.ConfigValue{state.SkipTieredConfig: {Value: "true", Source: state.SourceBroker}}
			}
			s, options := startInMemory(t, cluster)
			for timestamp, offset := range map[int64]int64{earliestLocal: 100, pendingUpload: 175, latest: 200} {
				answer := rewrite(func(r *kmsg.ListOffsetsResponse) { r.Topics[0].Partitions[0].Offset = offset })
				answer.Only = func(r kmsg.Request) bool {
					return r.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp == timestamp
				}
				s.InjectFault(answer)
			}
			snap, err := dial(t, options).Snapshot(t.Context())
			must(t, err)
			if got := snap.Topics[0].Partitions[0].Skipped; got != want {
				t.Errorf("if %d brokers skip, a copy skips %d bytes, not %d", skipping, got, want)
			}
		})
	}
}

func TestANegativeOffsetIsUnknown(t *testing.T) {
	negative := rewrite(func(r *kmsg.ListOffsetsResponse) { r.Topics[0].Partitions[0].Offset = -1 })
	withFaults(t, faults{negative}, func(t *testing.T, _ networked, c *kafka.Client) {
		if ends, err := c.HighWatermarks(t.Context(), 1, []state.TopicPartition{{Topic: "a"}}); err == nil {
			t.Errorf("got %v, want an error", ends)
		}
	})
}

func TestALeaderThatLeavesOutPartitionsIsUnreadWithTheirNumber(t *testing.T) {
	onlyFirst := rewrite(func(r *kmsg.ListOffsetsResponse) { r.Topics[0].Partitions = r.Topics[0].Partitions[:1] })
	withFaults(t, faults{onlyFirst}, func(t *testing.T, _ networked, c *kafka.Client) {
		errs, err := c.CreateTopics(t.Context(), []state.NewTopic{{Name: "b", Assignments: [][]state.BrokerID{{1}, {1}, {1}}}})
		must(t, errors.Join(err, errs[0]))
		snap, err := c.Metadata(t.Context(), []string{"b"})
		must(t, err)
		must(t, c.AddOffsets(t.Context(), snap))
		if u, _ := snap.FindUnread(state.PartOffsets, "1"); !strings.Contains(u.Reason, "none for 2 of the 3 partitions") {
			t.Errorf("unread: %v", snap.Unread)
		}
	})
}

func TestTheOffsetsOfATopicWithAnOfflinePartitionAreAnError(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		errs, err := c.CreateTopics(t.Context(), []state.NewTopic{{Name: "b", Assignments: [][]state.BrokerID{{1}, {6}}}})
		must(t, errors.Join(err, errs[0], n.StopBroker(6)))
		if _, err := c.Offsets(t.Context(), "b"); err == nil || !strings.HasSuffix(err.Error(), "a partition has no leader") {
			t.Errorf("got %v, want an error and %q at the end of the error", err, "a partition has no leader")
		}
	})
}

func TestCommittedOffsetsAreUnknownIfAPartitionReturnsAnError(t *testing.T) {
	for code, wantUnread := range map[*kerr.Error]bool{
		kerr.UnknownServerError:      true,
		kerr.UnknownTopicOrPartition: false,
		kerr.UnknownTopicID:          false,
	} {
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
				must(t, c.AddOffsets(t.Context(), snap))
				if got := snap.IsUnread(state.PartGroupOffsets); got != wantUnread {
					t.Errorf("%s in a %s group: offsets are unread: %t, want %t", code.Message, kind, got, wantUnread)
				}
			})
		}
	}
}
