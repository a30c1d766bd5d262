package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/kafka/connection"
	"ballast/state/sandbox"
	"ballast/test/wait"
)

func openLog(t *testing.T, c *kafka.Client) *kafka.Log {
	t.Helper()
	l, err := c.OpenLog(t.Context(), kafka.LogOptions{Topic: "journal", Session: 6 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

// take locks a log, waiting for another's session to expire.
func take(t *testing.T, l *kafka.Log) {
	t.Helper()
	wait.UntilNil(t, "the lock is free", func() error {
		err := l.Lock(t.Context(), []byte("us"))
		if !errors.As(err, new(*kafka.LogHeldError)) {
			must(t, err)
		}
		return err
	})
}

func TestAppendFailsIfTheRecordIsNotStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, options := startInMemory(t, sandbox.Empty(6, 3))
		c := dial(t, options)
		l := openLog(t, c)
		take(t, l)
		must(t, l.Checkpoint(t.Context(), []byte("a")))
		undo := s.InjectFault(sandbox.Fault{Key: kmsg.Produce.Int16(), Code: kerr.NotEnoughReplicas.Code})
		defer undo()
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		if err := l.Append(ctx, []byte("b")); err == nil {
			t.Error("a record that was not stored was acknowledged")
		}
	})
}

func TestALogsTopicIsSpreadOverRacks(t *testing.T) {
	c := connect(t, start(t, nil))
	take(t, openLog(t, c))
	snap, err := c.Snapshot(t.Context())
	must(t, err)
	topic := snap.Topic("journal")
	racks := map[string]bool{}
	for _, id := range topic.Partitions[0].Replicas {
		racks[snap.Broker(id).Rack] = true
	}
	want := state.ConfigValue{Value: "compact", Source: state.SourceTopic}
	if len(topic.Partitions) != 1 || len(racks) != 3 || topic.Config["cleanup.policy"] != want || topic.Config["min.insync.replicas"].Value != "2" {
		t.Errorf("the topic is %+v, want one compacted partition in 3 racks, with a min ISR of 2", topic)
	}
}

func TestALogNeedsATopicOfOnePartition(t *testing.T) {
	c := connect(t, start(t, topics([]string{"journal"}, 2)))
	if err := openLog(t, c).Lock(t.Context(), nil); err == nil {
		t.Fatal("no error")
	}
}

func TestALogNeedsATopicThatKeepsItsRecords(t *testing.T) {
	c := connect(t, start(t, topics([]string{"journal"}, 1)))
	if err := openLog(t, c).Lock(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "cleanup.policy=delete") {
		t.Fatalf("got %v, want an error and %q in the error", err, "cleanup.policy=delete")
	}
}

func TestATopicThatABrokerShowsLateMustKeepItsRecordsToo(t *testing.T) {
	for policy, isUsable := range map[string]bool{"delete": false, "compact,delete": false, "compact": true} {
		cluster := sandbox.Empty(3, 3)
		topics([]string{"journal"}, 1)(cluster)
		cluster.Topic("journal").Config = map[string]state.ConfigValue{
			state.CleanupPolicy: {Value: policy, Source: state.SourceTopic},
		}
		withJournal(t, cluster, func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
			showTopic := s.InjectFault(failNamedTopics(kerr.UnknownTopicOrPartition))
			time.AfterFunc(time.Second, showTopic) // The time is simulated.
			err := l.Lock(t.Context(), nil)
			if isUsable {
				must(t, err)
			} else if err == nil || !strings.Contains(err.Error(), "cleanup.policy="+policy) {
				t.Errorf("got %v, want an error about cleanup.policy=%s", err, policy)
			}
		})
	}
}

func TestALockIsHeldWhileOthersTryForIt(t *testing.T) {
	s := start(t, nil)
	c := connect(t, s)
	holder := openLog(t, c)
	take(t, holder)
	must(t, holder.Checkpoint(t.Context(), []byte("a")))
	// The others cannot see the holder, so they join the group and cause a rebalance.
	s.InjectFault(sandbox.Fault{Key: kmsg.DescribeGroups.Int16(), Code: kerr.NotCoordinator.Code})
	for range 3 {
		if err := openLog(t, c).Lock(t.Context(), []byte("other")); !errors.As(err, new(*kafka.LogHeldError)) {
			t.Fatalf("got %v, want a *kafka.LogHeldError", err)
		}
		must(t, holder.Held(t.Context()))
	}
	must(t, holder.Append(t.Context(), []byte("b")))
}

func TestALockSurvivesAnOutageOnlyIfNobodyElseHasWritten(t *testing.T) {
	for _, c := range []struct{ firstWrites, otherWrites bool }{{true, false}, {true, true}, {false, false}, {false, true}} {
		synctest.Test(t, func(t *testing.T) {
			s, options := startInMemory(t, sandbox.Empty(1, 1))
			var offline atomic.Bool
			unreliable := options
			unreliable.Proxy = func(ctx context.Context, network, address string) (net.Conn, error) {
				if offline.Load() {
					return nil, syscall.ENETUNREACH
				}
				return options.Proxy(ctx, network, address)
			}
			earlier := openLog(t, dial(t, options))
			take(t, earlier)
			must(t, errors.Join(earlier.Checkpoint(t.Context(), []byte("earlier")), earlier.Close()))
			first := openLog(t, dial(t, unreliable))
			take(t, first)
			if c.firstWrites {
				must(t, first.Checkpoint(t.Context(), []byte("first")))
			}

			offline.Store(true)
			s.DropConnections(1)
			second := openLog(t, dial(t, options))
			take(t, second)
			if c.otherWrites {
				must(t, second.Checkpoint(t.Context(), []byte("second")))
			}
			second.Close()
			offline.Store(false)

			if err := first.Checkpoint(t.Context(), []byte("first again")); (err != nil) != c.otherWrites {
				t.Errorf("%+v: Checkpoint returns %v", c, err)
			}
		})
	}
}

// frozenConn is a connection to a process that can be paused: it then accepts bytes, and answers nothing.
type frozenConn struct {
	net.Conn
	frozen *atomic.Bool
}

func (c frozenConn) Write(b []byte) (int, error) {
	if c.frozen.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// Each broker hangs in turn while it is the first address. One of them also leads the topic, and
// one coordinates the lock.
func TestALogContinuesWhileOneBrokerHangs(t *testing.T) {
	const failover = 15 * time.Second
	for i := range 3 {
		synctest.Test(t, func(t *testing.T) {
			s, options := startInMemory(t, sandbox.Empty(3, 3))
			hanging, connect := options.Bootstrap[i], options.Proxy
			var frozen atomic.Bool
			options.Bootstrap = []string{hanging}
			options.Proxy = func(ctx context.Context, network, address string) (net.Conn, error) {
				if address == hanging && frozen.Load() {
					conn, _ := net.Pipe()
					return frozenConn{conn, &frozen}, nil
				}
				conn, err := connect(ctx, network, address)
				if err == nil && address == hanging {
					conn = frozenConn{conn, &frozen}
				}
				return conn, err
			}
			l, err := dial(t, options).OpenLog(t.Context(), kafka.LogOptions{Topic: "journal"})
			must(t, err)
			defer l.Close()
			take(t, l)
			must(t, l.Checkpoint(t.Context(), []byte("a")))

			began := time.Now()
			frozen.Store(true)
			time.AfterFunc(failover, func() { s.StopBroker(state.BrokerID(i + 1)) })
			appended := 0
			for ; time.Since(began) < 75*time.Second; appended++ {
				start := time.Now()
				must(t, l.Append(t.Context(), []byte("b")))
				if took := time.Since(start); took > 3*failover {
					t.Errorf("broker %d hangs: a record takes %s, want at most %s", i+1, took, 3*failover)
				}
				time.Sleep(time.Second) // The clock is fake.
			}
			frozen.Store(false)
			if records, err := l.Records(t.Context()); err != nil || len(records) != 1+appended {
				t.Errorf("broker %d hangs: got %d records and the error %v, want %d records", i+1, len(records), err, 1+appended)
			}
		})
	}
}

func TestAJournalThatIsHiddenIsNotEmpty(t *testing.T) {
	s := start(t, nil)
	s.InjectFault(sandbox.Fault{Key: metadataKey, Rewrite: func(r kmsg.Response) {
		topics := r.(*kmsg.MetadataResponse).Topics
		for i := range topics {
			topics[i].ErrorCode = kerr.TopicAuthorizationFailed.Code
		}
	}})
	if _, err := openLog(t, connect(t, s)).Records(t.Context()); err == nil || !strings.Contains(err.Error(), "--operation Read --topic journal") {
		t.Errorf("got %v, want an error and %q in the error", err, "--operation Read --topic journal")
	}
}

func TestAJournalInTwoSitesSurvivesTheLossOfEither(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		empty := sandbox.Empty(6, 6)
		_, options := startInMemory(t, empty)
		client := dial(t, options)
		l := openLog(t, client)
		inEast := func(rack string) bool { return rack <= empty.Broker(3).Rack }
		l.PlaceTopic(nil, func(rack string) string { return strconv.FormatBool(inEast(rack)) }, false)
		take(t, l)
		s, err := client.Snapshot(t.Context())
		must(t, err)
		topic := s.Topic("journal")
		replicas := topic.Partitions[0].Replicas
		east := slices.DeleteFunc(slices.Clone(replicas), func(id state.BrokerID) bool { return !inEast(s.Broker(id).Rack) })
		if minISR, _ := topic.MinISR(); len(replicas) != 4 || len(east) != 2 || minISR != 2 {
			t.Errorf("it is on %v with a min ISR of %d, want 2 replicas in each site and a min ISR of 2", replicas, minISR)
		}
	})
}

// Broker 1 comes first in the metadata and accepts connections.
func TestALockIsTakenWhileAnotherBrokerDoesNotAnswer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, options := startInMemory(t, sandbox.Empty(6, 3))
		options.Bootstrap = options.Bootstrap[1:2]
		s.InjectFault(sandbox.Fault{Key: kmsg.FindCoordinator.Int16(), Brokers: []state.BrokerID{1}, NoRequest: true})
		take(t, openLog(t, dial(t, options)))
	})
}

func TestAnUnknownHolderIsNotAFreeLock(t *testing.T) {
	s := start(t, nil)
	l := openLog(t, connect(t, s))
	take(t, l)
	rebalancing := func(r kmsg.Response) { r.(*kmsg.DescribeGroupsResponse).Groups[0].Members[0].MemberAssignment = nil }
	for name, fault := range map[string]sandbox.Fault{
		"loading":     {Key: kmsg.DescribeGroups.Int16(), Code: kerr.CoordinatorLoadInProgress.Code},
		"rebalancing": {Key: kmsg.DescribeGroups.Int16(), Rewrite: rebalancing},
	} {
		undo := s.InjectFault(fault)
		if _, held, err := l.Holder(t.Context()); !held && err == nil {
			t.Errorf("%s: nobody holds the lock", name)
		}
		undo()
	}
}

func TestTheJournalSaysWhichRightItLacks(t *testing.T) {
	for want, fault := range map[state.Right]sandbox.Fault{
		{Operation: state.OpCreate, Topic: "journal"}: refuse(kmsg.CreateTopics, kerr.TopicAuthorizationFailed),
		{Operation: state.OpRead, Group: "journal"}:   refuse(kmsg.JoinGroup, kerr.GroupAuthorizationFailed),
		{Operation: state.OpRead, Topic: "journal"}:   refuse(kmsg.Fetch, kerr.TopicAuthorizationFailed),
		{Operation: state.OpWrite, Topic: "journal"}:  refuse(kmsg.Produce, kerr.TopicAuthorizationFailed),
	} {
		withJournal(t, sandbox.Empty(3, 3), func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
			s.InjectFault(fault)
			err := l.Lock(t.Context(), nil)
			if err == nil {
				err = l.Checkpoint(t.Context(), []byte("a"))
			}
			if missing, ok := errors.AsType[*state.MissingRightError](err); !ok || missing.Right != want || missing.Principal != "User:ANONYMOUS" {
				t.Errorf("without %s: %v", want, err)
			}
		})
	}
}

// withJournal runs a test in simulated time, with a log that is not locked yet.
func withJournal(t *testing.T, cluster *state.Snapshot, test func(*testing.T, *sandbox.Sandbox, *kafka.Log)) {
	synctest.Test(t, func(t *testing.T) {
		s, options := startInMemory(t, cluster)
		test(t, s, openLog(t, dial(t, options)))
	})
}

func TestAReadOfTheJournalIsRepeatedOnlyWhileAFailoverCanHelp(t *testing.T) {
	const timeout, givesUp = 6 * time.Second, 12 * time.Second
	twice := refuse(kmsg.Fetch, kerr.NotLeaderForPartition)
	twice.Times = 2
	leaderless := rewrite(func(r *kmsg.MetadataResponse) {
		r.Topics = slices.Clone(r.Topics)
		for i := range r.Topics {
			r.Topics[i].Partitions = []kmsg.MetadataResponseTopicPartition{{Leader: -1, Replicas: []int32{1}}}
		}
	})
	for name, c := range map[string]struct {
		faults   faults
		isLocked bool
		says     string
		takes    time.Duration
	}{
		"a new leader":            {faults{twice}, false, "<nil>", 0},
		"never a new leader":      {faults{refuse(kmsg.Fetch, kerr.NotLeaderForPartition)}, false, "is unavailable: NOT_LEADER", givesUp},
		"no leader":               {faults{twice, leaderless}, false, "LEADER_NOT_AVAILABLE", givesUp},
		"deleted under the lock":  {faults{twice, failNamedTopics(kerr.UnknownTopicOrPartition)}, true, "LEADER_NOT_AVAILABLE", givesUp},
		"a lasting error":         {faults{refuse(kmsg.Fetch, kerr.UnknownServerError)}, true, "UNKNOWN_SERVER_ERROR", 0},
		"refused to a reader":     {faults{closeAt(kmsg.Fetch)}, false, "closes the connection", 0},
		"refused to the holder":   {faults{closeAt(kmsg.Fetch)}, true, "closes the connection", givesUp},
		"a leader that is silent": {faults{{Key: kmsg.Fetch.Int16(), Brokers: []state.BrokerID{1}, Outage: sandbox.Refused}}, false, "refused", connection.SilenceTimeout},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, options := startInMemory(t, sandbox.Empty(2, 2))
			options.Timeout = timeout
			l := openLog(t, dial(t, options))
			take(t, l) // The log stays empty, so that every read sends a Fetch.
			_, err := l.Records(t.Context())
			must(t, err)
			if !c.isLocked {
				l.Close()
			}
			for _, f := range c.faults {
				s.InjectFault(f)
			}
			began := time.Now()
			if _, err := l.Records(t.Context()); !strings.Contains(fmt.Sprint(err), c.says) || time.Since(began).Round(time.Second) != c.takes {
				t.Errorf("%s: after %s: %v", name, time.Since(began), err)
			}
		})
	}
}

func TestAMemberWithoutThePartitionDoesNotHoldTheLock(t *testing.T) {
	withJournal(t, sandbox.Empty(3, 3), func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
		take(t, l)
		waiting := kmsg.DescribeGroupsResponseGroupMember{MemberAssignment: new(kmsg.ConsumerMemberAssignment).AppendTo(nil)}
		s.InjectFault(rewrite(func(r *kmsg.DescribeGroupsResponse) {
			r.Groups[0].Members = slices.Insert(r.Groups[0].Members, 0, waiting)
		}))
		if who, held, err := l.Holder(t.Context()); string(who) != "us" || !held || err != nil {
			t.Errorf("got %q, %t, %v, want who = %q, held = true and no error", who, held, err, "us")
		}
		s.InjectFault(refuse(kmsg.DescribeGroups, kerr.GroupIDNotFound))
		if who, held, err := l.Holder(t.Context()); held || err != nil {
			t.Errorf("without a group: %q, %t, %v", who, held, err)
		}
	})
}

func TestTheJournalIsCreatedOnBrokersThatCanTakeIt(t *testing.T) {
	for name, c := range map[string]struct {
		brokers  int
		cordoned []state.BrokerID
		faults   faults
		want     []state.BrokerID
	}{
		"one is cordoned":  {4, []state.BrokerID{2}, nil, []state.BrokerID{1, 3, 4}},
		"one is silent":    {4, nil, faults{{Key: logDirsKey, Brokers: []state.BrokerID{2}, Outage: sandbox.Refused}}, []state.BrokerID{1, 3, 4}},
		"all are cordoned": {2, []state.BrokerID{1, 2}, nil, []state.BrokerID{2}},
	} {
		cluster := sandbox.Empty(c.brokers, 0)
		for _, id := range c.cordoned {
			cluster.Broker(id).LogDirs[0].Cordoned = true
		}
		withJournal(t, cluster, func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
			for _, f := range append(c.faults, refuse(kmsg.CreateTopics, kerr.InvalidPartitions)) {
				s.InjectFault(f)
			}
			err := l.Lock(t.Context(), nil)
			sent := s.Requests(createTopicsKey)
			if len(sent) != 1 || !errors.Is(err, kerr.InvalidPartitions) {
				t.Fatalf("%s: got %v after %d requests, want the injected error after 1", name, err, len(sent))
			}
			if got := sent[0].Message.(*kmsg.CreateTopicsRequest).Topics[0].ReplicaAssignment[0].Replicas; !slices.Equal(state.BrokerIDs(got), c.want) {
				t.Errorf("%s: it asks for the brokers %v, want %v", name, got, c.want)
			}
		})
	}
}

func TestTheJournalUnderATopicPolicy(t *testing.T) {
	withJournal(t, sandbox.Empty(3, 0), func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
		allowName := s.InjectFault(refuse(kmsg.CreateTopics, kerr.PolicyViolation))
		if err := l.Lock(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "journal { topic") {
			t.Errorf("got %v, want the advice to choose another name", err)
		}
		allowName()

		throws := refuse(kmsg.CreateTopics, kerr.UnknownServerError)
		throws.Only = func(r kmsg.Request) bool { return r.(*kmsg.CreateTopicsRequest).Topics[0].ReplicationFactor < 0 }
		s.InjectFault(throws)
		if err := l.Lock(t.Context(), nil); err != nil {
			t.Errorf("with a policy that needs a replication factor: %v", err)
		}
	})
}

func TestTheJournalGetsNoSingleReplicaBecauseOfAnOutage(t *testing.T) {
	const refusal = "only one replica without brokers 2, 3"
	others := []state.BrokerID{2, 3}
	for name, c := range map[string]struct {
		down, unreachable, avoid []state.BrokerID
		isRefused                bool
	}{
		"two are down":              {down: others, isRefused: true},
		"two are unreachable":       {unreachable: others, isRefused: true},
		"one is down":               {down: others[:1]},
		"two are down, and avoided": {down: others, avoid: others},
	} {
		withJournal(t, sandbox.Empty(3, 0), func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
			for _, id := range c.down {
				must(t, s.StopBroker(id))
			}
			if c.unreachable != nil {
				s.InjectFault(sandbox.Fault{Key: logDirsKey, Brokers: c.unreachable, Outage: sandbox.Refused})
			}
			l.PlaceTopic(c.avoid, nil, false)
			err := l.Lock(t.Context(), nil)
			isCreated := s.Snapshot().Topic("journal") != nil
			if isCreated == c.isRefused || strings.Contains(fmt.Sprint(err), refusal) != c.isRefused {
				t.Errorf("%s: created: %t, error: %v, want a refusal: %t", name, isCreated, err, c.isRefused)
			}
		})
	}
}

func TestAJournalWithFewerReplicasThanItsMinISRWorksOnlySinceKafka37(t *testing.T) {
	for _, isCapped := range []bool{true, false} {
		cluster := sandbox.Empty(1, 1)
		cluster.MinISRCapped = &isCapped
		synctest.Test(t, func(t *testing.T) {
			_, options := startInMemory(t, cluster)
			client := dial(t, options)
			errs, err := client.CreateTopics(t.Context(), []state.NewTopic{{
				Name:        "journal",
				Assignments: [][]state.BrokerID{{1}},
				Config:      map[string]string{state.CleanupPolicy: "compact", state.MinISRConfig: "2"},
			}})
			must(t, errors.Join(err, errs[0]))
			err = openLog(t, client).Lock(t.Context(), nil)
			if isCapped {
				must(t, err)
			} else if want := "it has 1 replica, but min.insync.replicas=2"; !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("before Kafka 3.7: got %v, want an error with %q", err, want)
			}
		})
	}
}

func TestAHostedJournalHasThreeReplicasInTwoSites(t *testing.T) {
	withJournal(t, sandbox.Empty(4, 2), func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
		l.PlaceTopic(nil, func(rack string) string { return rack }, true)
		take(t, l)
		if replicas := s.Snapshot().Topic("journal").Partitions[0].Replicas; len(replicas) != 3 {
			t.Errorf("the journal is on %v, want 3 replicas", replicas)
		}
	})
}

func TestTheJournalWaitsAMinuteForTheQuotaOfNewPartitions(t *testing.T) {
	for times, want := range map[int]error{50: nil, 70: kerr.ThrottlingQuotaExceeded} {
		withJournal(t, sandbox.Empty(1, 1), func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
			s.InjectFault(sandbox.Fault{Key: createTopicsKey, Code: kerr.ThrottlingQuotaExceeded.Code, Times: times})
			if err := l.Lock(t.Context(), nil); !errors.Is(err, want) {
				t.Errorf("after %d refusals: got %v, want %v", times, err, want)
			}
		})
	}
}

func TestARecordIsSplitIfItsBatchExceedsASegment(t *testing.T) {
	withJournal(t, sandbox.Empty(1, 1), func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
		take(t, l)
		s.InjectFault(sandbox.Fault{Key: kmsg.Produce.Int16(), Code: kerr.RecordListTooLarge.Code, Times: 1})
		must(t, l.Checkpoint(t.Context(), []byte("a")))
	})
}

func TestTheJournalAvoidsBrokersUnlessThereAreNoOthers(t *testing.T) {
	for _, c := range []struct{ avoid, want []state.BrokerID }{
		{[]state.BrokerID{2}, []state.BrokerID{1, 3, 4}},
		{[]state.BrokerID{1, 2, 3}, []state.BrokerID{4}},
		{[]state.BrokerID{1, 2, 3, 4}, []state.BrokerID{1, 2, 3}},
	} {
		withJournal(t, sandbox.Empty(4, 0), func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
			l.PlaceTopic(c.avoid, nil, false)
			take(t, l)
			if replicas := s.Snapshot().Topic("journal").Partitions[0].Replicas; !slices.Equal(replicas, c.want) {
				t.Errorf("it avoids %v, and is on %v, want %v", c.avoid, replicas, c.want)
			}
		})
	}
}

func TestAReaderGivesUpAtOnceIfTheMetadataFailsAfterAFetch(t *testing.T) {
	for name, c := range map[string]struct {
		fetch, metadata sandbox.Fault
		says            string
	}{
		"the topic is hidden":     {refuse(kmsg.Fetch, kerr.NotLeaderForPartition), failNamedTopics(kerr.TopicAuthorizationFailed), "needs Read"},
		"the leader only greets":  {closeAt(kmsg.Fetch), closeAt(kmsg.Metadata), "is unavailable"},
		"only bootstrap connects": {sandbox.Fault{Key: kmsg.Fetch.Int16(), Outage: sandbox.Refused}, closeAt(kmsg.Metadata), "is unavailable"},
	} {
		withFaults(t, nil, func(t *testing.T, n networked, client *kafka.Client) {
			errs, err := client.CreateTopics(t.Context(), []state.NewTopic{newTopic("journal")})
			must(t, errors.Join(err, errs[0]))
			hasFetched := false
			c.fetch.Only = func(kmsg.Request) bool {
				hasFetched = true
				return true
			}
			c.metadata.Only = func(kmsg.Request) bool { return hasFetched }
			n.InjectFault(c.fetch)
			n.InjectFault(c.metadata)
			began := time.Now()
			if _, err := openLog(t, client).Records(t.Context()); !strings.Contains(fmt.Sprint(err), c.says) || time.Since(began) > time.Second {
				t.Errorf("%s: after %s: %v", name, time.Since(began), err)
			}
		})
	}
}

func TestAReadOfTheJournalEndsWhenItsClientIsClosed(t *testing.T) {
	withFaults(t, faults{hang(kmsg.Fetch)}, func(t *testing.T, _ networked, c *kafka.Client) {
		errs, err := c.CreateTopics(t.Context(), []state.NewTopic{newTopic("journal")})
		must(t, errors.Join(err, errs[0]))
		time.AfterFunc(time.Second, func() { c.Close() })
		began := time.Now()
		if _, err := openLog(t, c).Records(t.Context()); !errors.Is(err, connection.ErrClientClosed) || time.Since(began) != time.Second {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

func TestADeadlineDuringTheWaitForTheQuotaNamesTheQuota(t *testing.T) {
	withJournal(t, sandbox.Empty(1, 1), func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
		s.InjectFault(refuse(kmsg.CreateTopics, kerr.ThrottlingQuotaExceeded))
		ctx, cancel := context.WithTimeout(t.Context(), 2500*time.Millisecond)
		defer cancel()
		if err := l.Lock(ctx, nil); !errors.Is(err, kerr.ThrottlingQuotaExceeded) {
			t.Errorf("got %v, want the error %v", err, kerr.ThrottlingQuotaExceeded)
		}
	})
}

func TestAnAssignmentThatIsCutOffLeavesTheHolderUnknown(t *testing.T) {
	withJournal(t, sandbox.Empty(1, 1), func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
		take(t, l)
		s.InjectFault(rewrite(func(r *kmsg.DescribeGroupsResponse) {
			m := &r.Groups[0].Members[0]
			m.MemberAssignment = m.MemberAssignment[:len(m.MemberAssignment)-1]
		}))
		if who, held, err := l.Holder(t.Context()); held || err == nil {
			t.Errorf("got %q, %t, %v, want held = false and an error", who, held, err)
		}
	})
}

func TestTheLockSaysWhichRightItLacks(t *testing.T) {
	withJournal(t, sandbox.Empty(3, 3), func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
		take(t, l)
		s.InjectFault(refuse(kmsg.DescribeGroups, kerr.GroupAuthorizationFailed))
		_, _, err := l.Holder(t.Context())
		if missing, ok := errors.AsType[*state.MissingRightError](err); !ok || missing.Right != (state.Right{Operation: state.OpRead, Group: "journal"}) {
			t.Errorf("reading the holder: %v", err)
		}
	})
	withJournal(t, sandbox.Empty(3, 3), func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
		s.InjectFault(refuse(kmsg.OffsetCommit, kerr.TopicAuthorizationFailed))
		err := l.Lock(t.Context(), nil)
		if missing, ok := errors.AsType[*state.MissingRightError](err); !ok || missing.Right != (state.Right{Operation: state.OpRead, Topic: "journal"}) {
			t.Errorf("confirming the lock: %v", err)
		}
	})
}

func TestTheLockSaysWhyItsGroupCannotBeJoined(t *testing.T) {
	withJournal(t, sandbox.Empty(3, 3), func(t *testing.T, s *sandbox.Sandbox, l *kafka.Log) {
		s.InjectFault(refuse(kmsg.JoinGroup, kerr.InvalidSessionTimeout))
		if err := l.Lock(t.Context(), nil); !errors.Is(err, kerr.InvalidSessionTimeout) {
			t.Errorf("got %v, want the coordinator's INVALID_SESSION_TIMEOUT", err)
		}
	})
}

func TestALockIsRefusedAtOnceIfNoGroupCanExist(t *testing.T) {
	const key = "offsets.topic.replication.factor"
	synctest.Test(t, func(t *testing.T) {
		s, options := startInMemory(t, sandbox.Empty(1, 1))
		s.InjectFault(refuse(kmsg.FindCoordinator, kerr.CoordinatorNotAvailable))
		s.InjectFault(rewrite(func(r *kmsg.DescribeConfigsResponse) {
			r.Resources[0].Configs = []kmsg.DescribeConfigsResponseResourceConfig{{Name: key, Value: new("3"), Source: kmsg.ConfigSourceDefaultConfig}}
		}))
		err := openLog(t, dial(t, options)).Lock(t.Context(), nil)
		if topics := len(s.Snapshot().Topics); !strings.Contains(fmt.Sprint(err), key+" is 3") || topics > 0 {
			t.Errorf("got %v and %d topics, want an error that names %s, and no topic", err, topics, key)
		}
	})
}

func TestTheJournalIsUnwritableIfItsTopicOrItsLockIs(t *testing.T) {
	for degraded, want := range map[string]bool{"__consumer_offsets": true, "journal": true, "orders": false} {
		s := sandbox.Empty(3, 3)
		for _, name := range []string{"__consumer_offsets", "journal", "orders"} {
			p := state.Partition{Replicas: []state.BrokerID{1, 2, 3}, ISR: []state.BrokerID{1, 2}, Leader: 1}
			if name == degraded {
				p.ISR = p.ISR[:1]
			}
			config := map[string]state.ConfigValue{state.MinISRConfig: {Value: "2", Source: state.SourceTopic}}
			s.Topics = append(s.Topics, state.Topic{Name: name, Config: config, Partitions: []state.Partition{p}})
		}
		if got := kafka.IsLogUnwritable(s, "journal"); got != want {
			t.Errorf("%s is below its min ISR: got %t, want %t", degraded, got, want)
		}
	}
}
