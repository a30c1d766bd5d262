package kafka_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
)

func TestASnapshotIsNotThatOfABrokerThatIsCutOff(t *testing.T) {
	s := start(t, topics([]string{"a"}, 3))
	if err := s.CutOff(2, 0); err != nil {
		t.Fatal(err)
	}
	if errs, err := connect(t, s).CreateTopics(t.Context(), []state.NewTopic{newTopic("later")}); err != nil || errs[0] != nil {
		t.Fatalf("got %v, %v, want no error and errs[0] = nil", errs, err)
	}
	// The client chooses brokers at random, so one read would not be enough.
	for range 8 {
		c := dial(t, kafka.Options{Bootstrap: s.Bootstrap()[1:2]})
		snap, err := c.Snapshot(t.Context())
		if err != nil || snap.Topic("later") == nil || len(snap.Unread) > 0 {
			t.Fatalf("got %v, %+v, want no error, snap.Topic(later) other than nil and snap.Unread empty", err, snap)
		}
	}
}

func TestASnapshotWaitsForABrokerThatIsBehind(t *testing.T) {
	s, err := sandbox.Start(sandbox.Options{Snapshot: sandbox.Empty(2, 2)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	// Connecting uses up some of the four stale answers.
	if err := s.CutOff(1, 4); err != nil {
		t.Fatal(err)
	}
	writer := dial(t, kafka.Options{Bootstrap: s.Bootstrap()[1:]})
	if errs, err := writer.CreateTopics(t.Context(), []state.NewTopic{{Name: "later", Assignments: [][]state.BrokerID{{2, 1}}}}); err != nil || errs[0] != nil {
		t.Fatalf("got %v, %v, want no error and errs[0] = nil", errs, err)
	}
	snap, err := dial(t, kafka.Options{Bootstrap: s.Bootstrap()[:1]}).Snapshot(t.Context())
	if err != nil || snap.Topic("later") == nil || len(snap.Unread) > 0 {
		t.Fatalf("got %v, %+v, want no error, snap.Topic(later) other than nil and snap.Unread empty", err, snap)
	}
}

func TestBrokersThatKeepDisagreeingAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, options := startInMemory(t, sandbox.Empty(2, 2))
		if err := s.CutOff(1, 0); err != nil {
			t.Fatal(err)
		}
		c := dial(t, options)
		if errs, err := c.CreateTopics(t.Context(), []state.NewTopic{{Name: "later", Assignments: [][]state.BrokerID{{2, 1}}}}); err != nil || errs[0] != nil {
			t.Fatalf("got %v, %v, want no error and errs[0] = nil", errs, err)
		}
		snap, err := c.Snapshot(t.Context())
		if err != nil || len(snap.Unread) != 1 || snap.Unread[0].What != "metadata" || !strings.Contains(snap.Unread[0].Reason, `topic "later": one of them is behind`) {
			t.Fatalf("got %v, %+v, want no error, len(snap.Unread) = 1, snap.Unread[0].What = %q and %q in snap.Unread[0].Reason",
				err, snap, "metadata", `topic "later": one of them is behind`)
		}
		shownBy := "2"
		if snap.Topic("later") == nil {
			shownBy = "1"
		}
		if u := snap.Unread[0]; u.Name != shownBy || u.Cause != state.CauseError {
			t.Errorf("the topics are those of broker %s: %+v", shownBy, u)
		}
	})
}

func asksForAllTopics(r kmsg.Request) bool { return r.(*kmsg.MetadataRequest).Topics == nil }

func TestASnapshotWaitsForASlowBrokerIfTheOtherFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, options := startInMemory(t, sandbox.Empty(2, 2))
		s.InjectFault(sandbox.Fault{Key: metadataKey, Only: asksForAllTopics, Brokers: []state.BrokerID{1}, Code: kerr.UnknownServerError.Code})
		s.InjectFault(sandbox.Fault{Key: metadataKey, Only: asksForAllTopics, Brokers: []state.BrokerID{2}, Delay: 8 * time.Second})
		_, err := dial(t, options).Snapshot(t.Context())
		must(t, err)
	})
}

func TestBrokersWithDifferentDefaultsAgree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := sandbox.Empty(6, 3)
		topics([]string{"a"}, 1)(cluster)
		cluster.Brokers[0].Config = map[string]state.ConfigValue{"log.retention.ms": {Value: "1000", Source: state.SourceStatic}}
		_, options := startInMemory(t, cluster)
		c := dial(t, options)
		began := time.Now()
		c.AwaitAgreement(t.Context(), []string{"a"})
		if took := time.Since(began); took > time.Second {
			t.Errorf("waited %v for defaults that never become equal", took)
		}
	})
}

func TestAStaleBrokerIsNotBelievedBecauseAnotherFails(t *testing.T) {
	for _, fault := range []sandbox.Fault{{Code: kerr.UnknownServerError.Code}, {Delay: 20 * time.Second}} {
		synctest.Test(t, func(t *testing.T) {
			s, options := startInMemory(t, sandbox.Empty(3, 3))
			must(t, s.CutOff(2, 0))
			_, err := dial(t, options).CreateTopics(t.Context(), []state.NewTopic{newTopic("later")})
			must(t, err)
			fault.Key = metadataKey
			fault.Only = asksForAllTopics
			fault.Brokers = []state.BrokerID{3}
			s.InjectFault(fault)
			// The client chooses brokers at random, so one read would not be enough.
			for range 10 {
				snap, err := dial(t, options).Snapshot(t.Context())
				must(t, err)
				if snap.Topic("later") == nil && len(snap.Unread) == 0 {
					t.Fatal("the snapshot is stale, and does not say so")
				}
			}
		})
	}
}

func TestAgreementIsAwaitedFromABrokerThatAnswersWithAnError(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		behind := failNamedTopics(kerr.LeaderNotAvailable)
		behind.Brokers = []state.BrokerID{3}
		time.AfterFunc(2*time.Second, n.InjectFault(behind))
		began := time.Now()
		c.AwaitAgreement(t.Context(), []string{"a"})
		if took := time.Since(began); took < 2*time.Second || took > 3*time.Second {
			t.Errorf("the broker has recovered after 2s, and the wait took %s", took)
		}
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
			if _, err := dial(t, options).Snapshot(t.Context()); err != nil || time.Since(began) > silenceCost {
				t.Errorf("one of %d brokers answers, after %s: %v", brokers, time.Since(began), err)
			}
		})
	}
}

func TestASlowAnswerIsKeptIfTheSecondOpinionTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, options := startInMemory(t, sandbox.Empty(2, 2))
		s.InjectFault(sandbox.Fault{Key: metadataKey, Only: asksForAllTopics, Brokers: []state.BrokerID{1}, Delay: time.Minute})
		s.InjectFault(sandbox.Fault{Key: metadataKey, Only: asksForAllTopics, Brokers: []state.BrokerID{2}, Delay: time.Hour})
		_, err := dial(t, options).Snapshot(t.Context())
		must(t, err)
	})
}

// churnLeaders makes two brokers always differ in a leader of the first topic, each time in another partition.
func churnLeaders() sandbox.Fault {
	var answers atomic.Int64
	f := rewrite(func(r *kmsg.MetadataResponse) {
		r.Topics = slices.Clone(r.Topics)
		partitions := slices.Clone(r.Topics[0].Partitions)
		p := &partitions[int(answers.Add(1))%len(partitions)]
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
		must(t, s.DelayMetadata(2, time.Hour))
		c := dial(t, options)
		_, err := c.CreateTopics(t.Context(), []state.NewTopic{newTopic("later")})
		must(t, err)
		s.InjectFault(churnLeaders())
		// The client chooses brokers at random, so one read would not be enough.
		for range 100 {
			snap, err := c.Snapshot(t.Context())
			must(t, err)
			if snap.Topic("later") == nil && len(snap.Unread) == 0 {
				t.Fatal("the snapshot is stale, and does not say so")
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
		must(t, err)
		if took := time.Since(began); took > time.Second || len(snap.Unread) > 0 {
			t.Errorf("took %s and left %v unread, want a whole snapshot within a second", took, snap.Unread)
		}
	})
}
