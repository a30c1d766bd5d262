package apply_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/config"
	"ballast/state"
)

// These tests run whole scenarios on real Kafka. stories_test.go has more scenarios, which run on
// the embedded cluster.

func TestKafkaCopiesUnderAThrottle(t *testing.T) {
	r := newRealLab(t)
	const size = 30 * mb
	r.createTopic("raised", size, list(1), list(3))
	d := desiredState(5*mb, pinnedTopic("raised", list(3, 1), list(3, 5)))
	p := r.plan(d)
	during := ""
	r.once(copying, func() { during = r.throttles() })
	res := r.expectDone(p)
	for _, want := range []string{"follower.replication.throttled.replicas=0:3,1:5", "leader.replication.throttled.replicas=0:1,1:3", "leader.replication.throttled.rate=5000000"} {
		if !strings.Contains(during, want) {
			t.Errorf("no %s during the move:\n%s", want, during)
		}
	}
	if res.Counts != p.Summary || res.Elapsed < 2 {
		t.Errorf("counted %+v in %.1f s\nwant    %+v in at least 2 s", res.Counts, res.Elapsed, p.Summary)
	}
	r.expectConverged(d, "")
	r.expectCompleteCopy("raised", 0, 3, size)
}

// expectCompleteCopy waits until the given broker leads a partition, and checks that all records
// can be read from it without gaps.
func (r *realLab) expectCompleteCopy(topic string, partition int32, leader state.BrokerID, bytes int) {
	r.Helper()
	r.await("the copy to lead", func(s *state.Snapshot) bool { return s.Topic(topic).Partitions[partition].Leader == leader })
	offsets, err := r.client.Offsets(r.Context(), topic)
	r.must(err)
	reader, err := kgo.NewClient(kgo.SeedBrokers(r.cluster.Bootstrap()...),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
	r.must(err)
	defer reader.Close()
	ctx, cancel := context.WithTimeout(r.Context(), time.Minute)
	defer cancel()
	next, read := int64(0), 0
	for next < offsets[partition].Latest {
		fetched := reader.PollFetches(ctx)
		r.must(fetched.Err())
		fetched.EachRecord(func(rec *kgo.Record) {
			if rec.Offset != next {
				r.Errorf("offset %d follows %d", rec.Offset, next-1)
			}
			next, read = rec.Offset+1, read+len(rec.Value)
		})
	}
	// Only the values are counted, so a tenth is allowed for the overhead of the records.
	if read < bytes*9/10 {
		r.Errorf("%d bytes were read of %d", read, bytes)
	}
}

func TestKafkaCopiesThenPartitions(t *testing.T) {
	r := newRealLab(t)
	r.createTopic("deep", 5*mb, list(1, 3), list(3, 5), list(5, 1))
	d := desiredState(2*mb, declaredTopic("deep", 10, 3))
	d.Topics[0].Config["retention.ms"], d.Topics[0].AllowDataLoss.Any = "3600000", true
	p := r.plan(d)
	if res := r.expectDone(p); res.Counts != p.Summary {
		t.Errorf("counts %+v\nsummary %+v", res.Counts, p.Summary)
	}
	s := r.await("ten partitions", func(s *state.Snapshot) bool { return len(s.Topic("deep").Partitions) == 10 })
	for _, q := range s.Topic("deep").Partitions {
		if len(q.Replicas) != 3 {
			t.Errorf("partition %d is %+v, want 3 replicas", q.ID, q)
		}
	}
	r.expectConverged(d, "")
}

// Partitions must be added while another tool's move is in flight. That tool's own throttle keeps
// its move slow.
func TestKafkaGrowthMeetsAMoveOfAnotherTool(t *testing.T) {
	r := newRealLab(t)
	r.createTopic("grown", 10*mb, list(1, 3))
	r.setConfig(state.BrokerResource, "6", followerRate, "1000000")
	r.setConfig(state.TopicResource, "grown", "follower.replication.throttled.replicas", "0:6")
	before := r.throttles()
	r.mustAll(r.client.Reassign(t.Context(), []state.Reassignment{{TopicPartition: state.TopicPartition{Topic: "grown"}, Replicas: list(1, 3, 6)}}))
	d := desiredState(50*mb, declaredTopic("grown", 4, 3))
	if res := r.expectDone(r.plan(d)); res.Counts.PartitionsAdded != 3 || r.submitted() > 0 {
		t.Errorf("want Counts.PartitionsAdded = 3 and r.submitted() at most 0, got %+v\n%s", res.Counts, r.eventLog())
	}
	r.expectConverged(d, before)
}

func TestKafkaLeadersByOrderAlone(t *testing.T) {
	r := newRealLab(t)
	r.createTopic("led", mb, list(1, 3), list(1, 5), list(1, 3))
	topic := declaredTopic("led", 3, 2)
	topic.Leaders.Balance = config.BalanceTopic
	d := desiredState(mb, topic)
	p := r.plan(d)
	if res := r.expectDone(p); res.Counts != p.Summary || res.Counts.ReplicasAdded != 0 || res.Counts.LeadersMoved == 0 {
		t.Errorf("counts %+v\nsummary %+v", res.Counts, p.Summary)
	}
	r.expectConverged(d, "")
}

// The throttle stays until the last move ends. The list of throttled replicas then gets back its
// earlier value "*".
func TestKafkaAStarComesBack(t *testing.T) {
	r := newRealLab(t)
	r.createTopic("starred", 5*mb, list(1), list(1))
	r.setConfig(state.TopicResource, "starred", "follower.replication.throttled.replicas", "*")
	before := r.throttles()
	d := desiredState(4*mb, pinnedTopic("starred", list(1, 4), list(1, 4)))
	d.Apply.MaxBatchPartitions = 1
	var between []string
	r.onEvent = func(e event.Event) {
		if e.Kind == event.StepDone {
			between = append(between, r.throttles())
		}
	}
	r.expectDone(r.plan(d))
	if len(between) != 2 || !strings.Contains(between[0], "follower.replication.throttled.rate=") {
		t.Errorf("the throttles after each move are\n%s\nwant 2 moves, and a follower rate after the first",
			strings.Join(between, "\n--\n"))
	}
	r.expectConverged(d, before)
}

// An interrupted run is either continued or cancelled.
func TestKafkaInterrupted(t *testing.T) {
	for _, cancel := range []bool{false, true} {
		t.Run(fmt.Sprintf("cancelled: %t", cancel), func(t *testing.T) {
			r := newRealLab(t)
			name := fmt.Sprintf("interrupted-%t", cancel)
			r.createTopic(name, 30*mb, list(1))
			d := desiredState(2*mb, pinnedTopic(name, list(1, 4)))
			r.stop = make(chan struct{})
			r.once(copying, func() { close(r.stop) })
			if res := r.apply(r.plan(d)); res.Exit != apply.ExitStopped || len(res.InFlight) != 1 || len(res.Throttles) == 0 || res.Next == nil {
				t.Fatalf("want Exit = %v, len(InFlight) = 1, Throttles not empty and a command in Next, got %+v\n%s",
					apply.ExitStopped, res, r.eventLog())
			}
			r.stop, r.onEvent = nil, nil
			if !cancel {
				r.expectDone(r.plan(d))
				r.expectConverged(d, "")
				return
			}
			j := r.journal()
			defer j.Close()
			res, err := apply.Cancel(t.Context(), apply.Env{Cluster: r.client, Journal: j}, false)
			r.must(err)
			s := r.await("the old list", func(s *state.Snapshot) bool { return slices.Equal(s.Topic(name).Partitions[0].Replicas, list(1)) })
			if len(res.Canceled) != 1 || s.Topic(name).Partitions[0].InFlight() || r.throttles() != "" {
				t.Errorf("got %+v, want len(Canceled) = 1, Topic(name).Partitions[0].InFlight() = false and an empty r.throttles()", res)
			}
		})
	}
}

// The cluster default is min.insync.replicas = 2, and a topic has one replica. Apply must add the
// replicas before it sets the topic's own min.insync.replicas.
func TestKafkaMinISRTogetherWithCopies(t *testing.T) {
	r := newRealLab(t)
	r.setConfig(state.BrokerResource, "", "min.insync.replicas", "2")
	r.createTopic("single", 5*mb, list(1), list(3))
	topic := declaredTopic("single", 2, 3)
	topic.Config["min.insync.replicas"] = "2"
	d := desiredState(10*mb, topic)
	if res := r.expectDone(r.plan(d)); res.Elapsed > 60 {
		t.Errorf("took %.0f s, want at most 60\n%s", res.Elapsed, r.eventLog())
	}
	r.expectConverged(d, "")
}

// A dead broker is drained. An old throttle on it blocks neither this run nor later ones.
func TestKafkaABrokerThatNeverReturns(t *testing.T) {
	r := newRealLab(t)
	r.createTopic("lasting", 20*mb, list(1, 5), list(5, 1))
	stop := desiredState(2*mb, pinnedTopic("lasting", list(1, 3), list(3, 1)))
	r.stop = make(chan struct{})
	r.once(copying, func() { close(r.stop) })
	r.apply(r.plan(stop)) // leaves a throttle on broker 3
	r.stop, r.onEvent = nil, nil
	restart := r.kill(3)
	d := desiredState(20*mb, declaredTopic("lasting", 2, 2))
	d.Brokers = []config.Broker{{ID: 3, Drain: true, Rack: "r2", Weight: 1}}
	j := r.journal()
	_, err := apply.Cancel(t.Context(), apply.Env{Cluster: r.client, Journal: j}, false)
	r.must(err)
	r.must(j.Close())
	r.expectDone(r.plan(d))
	r.expectDone(r.plan(d))
	r.expectMessage("Broker 3 is down and keeps its throttle")
	restart()
	r.awaitAlive(3, true)
	r.expectDone(r.plan(d))
	r.expectConverged(d, "")
	r.uncordon(d)
}

// uncordon lets later tests use the brokers that a configuration drained.
func (r *realLab) uncordon(d *config.Desired) {
	for i := range d.Brokers {
		d.Brokers[i].Drain, d.Brokers[i].Undrain = false, true
	}
	r.expectDone(r.plan(d))
}

// The only replica of one partition is on a dead broker. All other moves finish, and the run exits
// with 3 and names only that partition.
func TestKafkaOneLostPartition(t *testing.T) {
	r := newRealLab(t)
	r.createTopic("lost", mb, list(5))
	r.createTopic("others", 5*mb, list(1), list(3))
	d := desiredState(20*mb, pinnedTopic("lost", list(1)), pinnedTopic("others", list(1, 3), list(3, 1)))
	restart := r.kill(5)
	r.await("lost-0 to lose its leader", func(s *state.Snapshot) bool { return s.Topic("lost").Partitions[0].Leader == state.NoLeader })
	p := r.plan(d)
	res := r.apply(p)
	if res.Exit != apply.ExitStopped || res.Moves.Done != 2 || len(res.Blockers) != 1 || res.Blockers[0].Topic != "lost" {
		t.Errorf("want Exit = %v, Moves.Done = 2, len(Blockers) = 1 and Blockers[0].Topic = %q, got %+v\n%s",
			apply.ExitStopped, "lost", res, r.eventLog())
	}
	restart()
	r.awaitAlive(5, true)
	r.expectDone(r.plan(d))
	r.expectConverged(d, "")
}

// The move of a partition waits until its replica has caught up. Other moves continue meanwhile.
func TestKafkaAReplicaThatCatchesUp(t *testing.T) {
	r := newRealLab(t)
	r.createTopic("behind", 5*mb, list(1, 5))
	r.createTopic("beside", mb, list(2))
	restart := r.kill(5)
	r.must(r.cluster.Fill(t.Context(), "behind", 0, 20*mb))
	r.setConfig(state.BrokerResource, "1", "leader.replication.throttled.rate", "1000000")
	r.setConfig(state.TopicResource, "behind", "leader.replication.throttled.replicas", "0:1")
	before := r.throttles()
	restart()
	r.awaitAlive(5, true)
	d := desiredState(20*mb, pinnedTopic("behind", list(3, 5)), pinnedTopic("beside", list(4)))
	var order []string
	r.onEvent = func(e event.Event) {
		for _, tp := range e.Partitions {
			if e.Kind != event.Submitted {
				continue
			}
			order = append(order, tp.Topic)
			s, err := r.client.Metadata(t.Context(), []string{"behind"})
			r.must(err)
			if tp.Topic == "behind" && !slices.Contains(s.Topic("behind").Partitions[0].ISR, 5) {
				t.Errorf("behind-0 moved before its replica on broker 5 was in sync\n%s", r.eventLog())
			}
		}
	}
	if res := r.expectDone(r.plan(d)); !slices.Equal(order, []string{"beside", "behind"}) {
		t.Errorf("moved %v: %+v\n%s", order, res, r.eventLog())
	}
	r.expectConverged(d, before)
}

// A drained broker can be removed even if its disk still has directories of partitions that are no
// longer assigned to it.
func TestKafkaADrainedBrokerIsSafeToStop(t *testing.T) {
	r := newRealLab(t)
	r.createTopic("drained", mb, list(6, 1), list(1, 6))
	d := desiredState(20*mb, declaredTopic("drained", 2, 2))
	d.Brokers = []config.Broker{{ID: 6, Drain: true, Weight: 1}}
	d.Unmanaged.Replicas = config.UnmanagedDrain
	r.expectDone(r.plan(d))
	r.expectMessage("can be removed")
	r.expectConverged(d, "")
	r.uncordon(d)
}
