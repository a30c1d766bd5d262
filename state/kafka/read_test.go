package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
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
	if err != nil {
		t.Fatal(err)
	}
	if snap.Topic("secret").Config != nil || snap.Topic("a").Config == nil {
		t.Errorf("the configs are %v and %v", snap.Topic("secret").Config, snap.Topic("a").Config)
	}
	if len(snap.Unread) != 1 || snap.Unread[0].What != "topic_config" || snap.Unread[0].Name != "secret" || !strings.Contains(snap.Unread[0].Reason, "needs DescribeConfigs") {
		t.Errorf("what was not read is said to be %v", snap.Unread)
	}
}

func TestUnauthorizedLogDirsAndMovesAreListedAsUnread(t *testing.T) {
	s := start(t, topics([]string{"a"}, 1))
	s.InjectFault(sandbox.Fault{Key: logDirsKey, Code: kerr.ClusterAuthorizationFailed.Code})
	s.InjectFault(sandbox.Fault{Key: kmsg.ListPartitionReassignments.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
	snap, err := connect(t, s).Snapshot(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	reasons := map[state.Part]int{}
	for _, u := range snap.Unread {
		if strings.Contains(u.Reason, "CLUSTER_AUTHORIZATION_FAILED") && strings.Contains(u.Reason, "needs Describe on the cluster") {
			reasons[u.What]++
		}
	}
	if reasons["log_dirs"] != 6 || reasons["reassignments"] != 1 || snap.Brokers[0].LogDirs != nil || snap.Topics[0].Partitions[0].Size.Known {
		t.Errorf("got %v; %+v, want reasons[log_dirs] = 6, reasons[reassignments] = 1, snap.Brokers[0].LogDirs = nil and snap.Topics[0].Partitions[0].Size.Known = false",
			snap.Unread, snap.Brokers[0])
	}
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
		if err != nil || time.Since(began) > time.Minute {
			t.Fatalf("after %v: %v", time.Since(began), err)
		}
		if len(snap.Unread) == 0 || slices.ContainsFunc(snap.Unread, func(u state.Unread) bool { return u.Name != "3" || u.Cause != state.CauseTimeout }) {
			t.Errorf("what was not read is said to be %v", snap.Unread)
		}
		ps := snap.Topics[0].Partitions
		if ps[2].Leader != 3 || ps[2].Size.Known || !ps[0].Size.Known {
			t.Errorf("the partitions are %+v, want a size for partition 0, and none for partition 2, which broker 3 leads", ps)
		}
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
		if _, err := c.Snapshot(t.Context()); err != nil {
			t.Fatal(err)
		}
		s.ForgetRequests()
		if _, err := c.Snapshot(t.Context()); err != nil {
			t.Fatal(err)
		}
		n = 0
		for _, r := range s.Requests() {
			// If answers are slow, the client opens more connections, each with an ApiVersions
			// request.
			if r.Key != apiVersionsKey {
				n++
			}
		}
		return n
	}
	if few, many := count(1), count(200); few != many {
		t.Errorf("1 topic takes %d requests, 200 topics take %d", few, many)
	}
}

func TestReadsFailOverToAnotherBroker(t *testing.T) {
	s := start(t, topics([]string{"a"}, 1))
	c := connect(t, s)
	for id := state.BrokerID(1); id <= 6; id++ {
		s.DropConnections(id)
		if _, err := c.Metadata(t.Context(), nil); err != nil {
			t.Fatalf("with its connections to %d cut: %v", id, err)
		}
	}
	s.InjectFault(sandbox.Fault{Key: metadataKey, NoRequest: true, Times: 2})
	if _, err := c.Metadata(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	for id := state.BrokerID(1); id <= 5; id++ {
		if err := s.KillBroker(id); err != nil {
			t.Fatal(err)
		}
	}
	snap, err := c.Snapshot(t.Context())
	if err != nil || snap.Broker(1) == nil {
		t.Fatalf("got %+v, %v, want no error and snap.Broker(1) other than nil", snap, err)
	}
}

func TestAnAnswerThatIsNotKafkasIsRefused(t *testing.T) {
	for name, answer := range map[string]string{
		"too long": "\xff\xff\xff\xff", "too short": "\x00\x00\x00\x00", "another correlation id": "\x00\x00\x00\x06\x7f\x00\x00\x00\x00\x00", "cut off": "\x00\x00\x00\x0a\x00\x00",
		"nothing but an id": "\x00\x00\x00\x04\x00\x00\x00\x01",
	} {
		addr := serve(t, func(c net.Conn) {
			c.Read(make([]byte, 100))
			c.Write([]byte(answer))
			c.Close()
		})
		if _, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: []string{addr}, Timeout: 2 * time.Second}); err == nil {
			t.Errorf("%s: no error", name)
		}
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
		if err != nil || len(snap.Topics) != 2000 || len(snap.Unread) > 0 {
			b.Fatalf("got %v, want no error, len(snap.Topics) = 2000 and snap.Unread empty", err)
		}
	}
}

func TestEligibleLeadersThatCannotBeReadAreUnknown(t *testing.T) {
	s := start(t, topics([]string{"a"}, 1))
	must(t, s.StopBroker(1))
	s.InjectFault(sandbox.Fault{Key: kmsg.DescribeTopicPartitions.Int16(), Code: kerr.UnknownServerError.Code})
	snap, err := connect(t, s).Snapshot(t.Context())
	must(t, err)
	if !slices.ContainsFunc(snap.Unread, func(u state.Unread) bool { return u.What == "elr" && u.Name == "a" }) {
		t.Errorf("unread: %v", snap.Unread)
	}
}

// Without Describe on the cluster, ListGroups leaves out groups and returns no error.
func TestCommittedOffsetsAreUnknownIfGroupsCanBeHidden(t *testing.T) {
	s := start(t, topics([]string{"a"}, 1))
	noRights := func(r kmsg.Response) { r.(*kmsg.DescribeClusterResponse).ClusterAuthorizedOperations = 0 }
	s.InjectFault(sandbox.Fault{Key: kmsg.DescribeCluster.Int16(), Rewrite: noRights})
	snap := s.Snapshot()
	must(t, connect(t, s).AddOffsets(t.Context(), snap))
	if committed := snap.Topics[0].Partitions[0].Offsets.Committed; committed != nil || !snap.IsUnread(state.PartGroups) {
		t.Errorf("committed offsets: %#v, unread: %v", committed, snap.Unread)
	}
}

func TestASnapshotKeepsABrokersOwnValuesAndThoseThatPlansNeed(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		must(t, n.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "1"}, "log.segment.bytes", new("2000000")))
		snap, err := c.Snapshot(t.Context())
		must(t, err)
		own, other := snap.Broker(1).Config, snap.Broker(2).Config
		if own["log.segment.bytes"].Value != "2000000" || other["log.segment.bytes"].Value != "" || other[state.MinISRConfig].Value == "" {
			t.Errorf("broker 1 has %v, and broker 2 has %v", own, other)
		}
	})
}

func TestTheMinISRIsCappedSinceKafka37(t *testing.T) {
	for produce, want := range map[int16]bool{9: false, 10: true} {
		withFaults(t, faults{limitVersion(kmsg.Produce, produce)}, func(t *testing.T, _ networked, c *kafka.Client) {
			snap, err := c.Metadata(t.Context(), nil)
			must(t, err)
			if snap.CapsMinISR() != want {
				t.Errorf("with version %d of Produce, the min ISR is capped: %t, want %t", produce, snap.CapsMinISR(), want)
			}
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
		withFaults(t, c.faults, func(t *testing.T, n networked, client *kafka.Client) {
			must(t, n.StopBroker(6))
			snap, err := client.Metadata(t.Context(), nil)
			must(t, err)
			if b := snap.Broker(6); b.Alive || b.Unregistered != c.unregistered || snap.IsUnread(state.PartFencedBrokers) != c.unread {
				t.Errorf("%s: %+v, unread: %v", name, b, snap.Unread)
			}
		})
	}
}

func TestEligibleLeadersAreNotRequestedWhileAllReplicasAreInSync(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		_, err := c.Snapshot(t.Context())
		if sent := n.Requests(kmsg.DescribeTopicPartitions.Int16()); err != nil || len(sent) > 0 {
			t.Errorf("%v, after %d requests", err, len(sent))
		}
	})
}

func TestAReadFromALiveBrokerNeedsNoMetadata(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		n.ForgetRequests()
		_, errs, _ := c.LogDirs(t.Context(), []state.BrokerID{3})
		if sent := n.Requests(metadataKey); errs[0] != nil || len(sent) > 0 {
			t.Errorf("%v, after %d requests for metadata", errs[0], len(sent))
		}
	})
}

func TestAMoveThatBeginsWhileTheTopicsAreReadIsListed(t *testing.T) {
	notYet := rewrite(func(r *kmsg.ListPartitionReassignmentsResponse) { r.Topics = nil })
	notYet.Times = 1
	withFaults(t, faults{notYet}, func(t *testing.T, n networked, c *kafka.Client) {
		n.StallMove("a", 0)
		must(t, n.ForeignReassignment("a", 0, 1, 3, 6))
		snap, err := c.Metadata(t.Context(), nil)
		must(t, err)
		if p := snap.Topics[0].Partitions[0]; !slices.Equal(p.Adding, []state.BrokerID{6}) || !slices.Equal(p.Removing, []state.BrokerID{5}) {
			t.Errorf("got %+v, want Adding = [6] and Removing = [5]", p)
		}
	})
}

func TestRefreshedMetadataEqualsAFreshReadAndLeavesThePreviousOneAlone(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		n.StallMove("a", 0)
		previous, err := c.RefreshMetadata(t.Context(), nil)
		must(t, err)
		for i, change := range []func() error{
			func() error { return nil },
			func() error { return n.StopBroker(3) },
			func() error { return n.RestartBroker(3) },
			func() error { return n.ForeignReassignment("a", 0, 1, 3, 6) },
			func() error { return n.ForeignReassignment("a", 0, 5, 3, 1) },
		} {
			was := fmt.Sprint(previous.Topics)
			must(t, change())
			got, err := c.RefreshMetadata(t.Context(), previous)
			must(t, err)
			want, err := c.Metadata(t.Context(), nil)
			must(t, err)
			if !reflect.DeepEqual(got.Topics, want.Topics) {
				t.Errorf("after change %d: got %v, want %v", i, got.Topics, want.Topics)
			}
			if now := fmt.Sprint(previous.Topics); now != was {
				t.Errorf("after change %d, the previous result is %s, want %s", i, now, was)
			}
			if i == 0 && &got.Topics[0].Partitions[0] != &previous.Topics[0].Partitions[0] {
				t.Error("an unchanged topic has new partitions, want those of the previous result")
			}
			previous = got
		}
	})
}

func TestOnlyTheTopicOfAMoveThatHasJustEndedIsReadAgain(t *testing.T) {
	during := []int32{1, 3, 5, 6}
	listed := rewrite(func(r *kmsg.ListPartitionReassignmentsResponse) {
		moving := kmsg.ListPartitionReassignmentsResponseTopicPartition{Replicas: during, AddingReplicas: []int32{5}, RemovingReplicas: []int32{6}}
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
		must(t, errors.Join(append(errs, err)...))
		snap, err := c.Metadata(t.Context(), nil)
		must(t, err)
		if p := snap.Topics[0].Partitions[0]; !p.IsOn([]state.BrokerID{1, 3, 5}) {
			t.Errorf("got %+v, want the replicas [1 3 5] without a move", p)
		}
		if len(topicsRead) != 2 || topicsRead[0] == 1 || topicsRead[1] != 1 {
			t.Errorf("the answers have %v topics, want all topics and then one", topicsRead)
		}
	})
}

func TestEligibleLeadersAreUnknownIfTheirRequestIsRefused(t *testing.T) {
	withFaults(t, faults{closeAt(kmsg.DescribeTopicPartitions)}, func(t *testing.T, n networked, c *kafka.Client) {
		must(t, n.StopBroker(6))
		snap, err := c.Snapshot(t.Context())
		must(t, err)
		if _, isUnread := snap.FindUnread(state.PartELR, "a"); !isUnread {
			t.Errorf("unread: %v", snap.Unread)
		}
	})
}

func TestMetadataFailsIfAPartGetsNoAnswerButNotIfItIsRefused(t *testing.T) {
	for key, part := range map[kmsg.Key]state.Part{
		kmsg.ListPartitionReassignments: state.PartReassignments, kmsg.DescribeCluster: state.PartFencedBrokers,
	} {
		withFaults(t, faults{hang(key)}, func(t *testing.T, _ networked, c *kafka.Client) {
			if _, err := c.Metadata(t.Context(), nil); state.CauseOf(err) != state.CauseTimeout {
				t.Errorf("%s gets no answer: %v", key.Name(), err)
			}
		})
		withFaults(t, faults{refuse(key, kerr.ClusterAuthorizationFailed)}, func(t *testing.T, _ networked, c *kafka.Client) {
			if snap, err := c.Metadata(t.Context(), nil); err != nil || !snap.IsUnread(part) {
				t.Errorf("%s is refused: %v, %v", key.Name(), snap, err)
			}
		})
	}
}

func TestMetadataThatIsCancelledDuringItsLastRequestIsAnError(t *testing.T) {
	withFaults(t, faults{hang(kmsg.DescribeCluster)}, func(t *testing.T, _ networked, c *kafka.Client) {
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		time.AfterFunc(time.Second, cancel)
		if _, err := c.Metadata(ctx, nil); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the error %v", err, context.Canceled)
		}
	})
}

func TestMetadataThatContradictsItselfIsAnError(t *testing.T) {
	twice := rewrite(func(r *kmsg.MetadataResponse) { r.Topics = slices.Concat(r.Topics, r.Topics) })
	withFaults(t, faults{twice}, func(t *testing.T, _ networked, c *kafka.Client) {
		if _, err := c.Metadata(t.Context(), nil); err == nil || !strings.Contains(err.Error(), `contradict each other: topic "a" is listed twice`) {
			t.Errorf("got %v, want an error and %q in the error", err, `contradict each other: topic "a" is listed twice`)
		}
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
		must(t, err)
		if p := snap.Topics[0].Partitions[0]; len(p.Removing) > 0 || !slices.Equal(p.Replicas, []state.BrokerID{1, 3, 5}) {
			t.Errorf("got %+v, want Removing empty and Replicas = [1 3 5]", p)
		}
	})
}
