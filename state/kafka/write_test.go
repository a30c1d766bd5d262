package kafka_test

import (
	"context"
	"errors"
	"fmt"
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

func newTopic(name string) state.NewTopic {
	return state.NewTopic{Name: name, Assignments: [][]state.BrokerID{{1, 3}}}
}

func TestAWriteWithoutAnAnswerIsNotRepeated(t *testing.T) {
	for name, order := range map[string]func(*sandbox.Sandbox){
		"carried out": func(s *sandbox.Sandbox) { s.InjectFault(sandbox.Fault{Key: createTopicsKey, NoAnswer: true, Times: 1}) },
		"not carried out": func(s *sandbox.Sandbox) {
			s.InjectFault(sandbox.Fault{Key: createTopicsKey, NoRequest: true, Times: 1})
		},
	} {
		s := start(t, nil)
		c := connect(t, s)
		order(s)
		errs, err := c.CreateTopics(t.Context(), []state.NewTopic{newTopic("a")})
		var uncertain *kafka.UncertainError
		if !errors.As(err, &uncertain) || uncertain.Request != "CreateTopics" || errs[0] == nil {
			t.Errorf("%s: got %v %v, want an uncertain CreateTopics, also for its item", name, errs, err)
		}
		if n := len(s.Requests(createTopicsKey)); n != 1 {
			t.Errorf("%s: it was sent %d times, want once", name, n)
		}
	}
}

func TestAWriteGoesToTheController(t *testing.T) {
	s := start(t, nil)
	c := connect(t, s)
	s.InjectFault(sandbox.Fault{Key: createTopicsKey, Code: kerr.NotController.Code, Times: 2})
	if errs, err := c.CreateTopics(t.Context(), []state.NewTopic{newTopic("a")}); err != nil || errs[0] != nil {
		t.Fatalf("got %v, %v, want no error and errs[0] = nil", errs, err)
	}
	if n := len(s.Requests(createTopicsKey)); n != 3 {
		t.Errorf("it was sent %d times, want 3", n)
	}
}

func TestAWriteGoesToABrokerThatCanBeReached(t *testing.T) {
	s := start(t, nil)
	c := connect(t, s)
	for id := state.BrokerID(1); id <= 5; id++ {
		if err := s.KillBroker(id); err != nil {
			t.Fatal(err)
		}
	}
	errs, err := c.CreateTopics(t.Context(), []state.NewTopic{{Name: "a", Assignments: [][]state.BrokerID{{6}}}})
	if err != nil || errs[0] != nil {
		t.Fatalf("got %v, %v, want no error and errs[0] = nil", errs, err)
	}
}

func TestAQuotaIsWaitedFor(t *testing.T) {
	s := start(t, nil)
	c := connect(t, s)
	s.InjectFault(sandbox.Fault{Key: createTopicsKey, Throttle: 300 * time.Millisecond, Times: 1})
	began := time.Now()
	for _, name := range []string{"a", "b"} {
		if errs, err := c.CreateTopics(t.Context(), []state.NewTopic{newTopic(name)}); err != nil || errs[0] != nil {
			t.Fatalf("got %v, %v, want no error and errs[0] = nil", errs, err)
		}
	}
	if took := time.Since(began); took < 300*time.Millisecond {
		t.Errorf("a throttle of 300 ms was waited for %v", took)
	}
}

func TestItemsHaveTheirOwnErrors(t *testing.T) {
	s := start(t, topics([]string{"a"}, 2))
	c := connect(t, s)
	tp := func(n int32) state.TopicPartition { return state.TopicPartition{Topic: "a", Partition: n} }
	errs, err := c.Reassign(t.Context(), []state.Reassignment{
		{TopicPartition: tp(0), Replicas: []state.BrokerID{5, 3, 1}}, {TopicPartition: tp(9), Replicas: []state.BrokerID{1}},
		{TopicPartition: tp(0), Replicas: []state.BrokerID{1, 3, 5}}, {TopicPartition: tp(1)},
	})
	if err != nil || errs[0] != nil || !errors.Is(errs[1], kerr.UnknownTopicOrPartition) || !errors.Is(errs[2], kerr.InvalidRequest) || !errors.Is(errs[3], kerr.NoReassignmentInProgress) {
		t.Errorf("got %v %v, want no error, errs[0] = nil, the error %v, the error %v and the error %v",
			errs, err, kerr.UnknownTopicOrPartition, kerr.InvalidRequest, kerr.NoReassignmentInProgress)
	}
}

func TestValuesThatKafkaWouldLoseAreNotSent(t *testing.T) {
	s := start(t, topics([]string{"a"}, 1))
	c := connect(t, s)
	res := state.ConfigResource{Type: state.TopicResource, Name: "a"}
	for _, value := range []string{"", strings.Repeat("x", 32768)} {
		errs, err := c.AlterConfigs(t.Context(), []state.AlterConfigs{{Resource: res, Changes: []state.ConfigChange{{Name: "follower.replication.throttled.replicas", Value: &value}}}})
		if err != nil || !errors.Is(errs[0], kerr.InvalidRequest) {
			t.Errorf("%d bytes: %v %v", len(value), errs, err)
		}
	}
	errs, err := c.CreateTopics(t.Context(), []state.NewTopic{{Name: "b", Assignments: [][]state.BrokerID{{1}}, Config: map[string]string{"cleanup.policy": strings.Repeat("x", 70000)}}})
	if err != nil || errs[0] == nil {
		t.Errorf("got %v %v, want no error and errs[0] other than nil", errs, err)
	}
	if n := len(s.Requests(createTopicsKey, alterConfigsKey)); n != 0 {
		t.Errorf("%d requests were sent", n)
	}
}

func TestManyItemsGoInSeveralRequests(t *testing.T) {
	s := start(t, topics([]string{"a"}, 2500))
	c := connect(t, s)
	var moves []state.Reassignment
	for n := range int32(2500) {
		moves = append(moves, state.Reassignment{TopicPartition: state.TopicPartition{Topic: "a", Partition: n}, Replicas: []state.BrokerID{1}})
	}
	moves[2499].Partition = 9999
	errs, err := c.Reassign(t.Context(), moves)
	if err != nil || !errors.Is(errs[2499], kerr.UnknownTopicOrPartition) {
		t.Fatalf("got %v, %v, want no error and the error %v", err, errs[2499], kerr.UnknownTopicOrPartition)
	}
	for i, err := range errs[:2499] {
		if err != nil {
			t.Fatal(i, err)
		}
	}
	if n := len(s.Requests(reassignKey)); n != 3 {
		t.Errorf("it took %d requests, want 3", n)
	}
}

func TestAfterARequestWithoutAnswerNothingMoreIsSent(t *testing.T) {
	s := start(t, nil)
	c := connect(t, s)
	second := func(r kmsg.Request) bool { return r.(*kmsg.CreateTopicsRequest).Topics[0].Topic == "t1000" }
	s.InjectFault(sandbox.Fault{Key: createTopicsKey, Only: second, NoAnswer: true})
	var many []state.NewTopic
	for i := range 2500 {
		many = append(many, newTopic(fmt.Sprintf("t%d", i)))
	}
	errs, err := c.CreateTopics(t.Context(), many)
	var uncertain *kafka.UncertainError
	if !errors.As(err, &uncertain) || errs[999] != nil || !errors.As(errs[1000], &uncertain) || errs[2499] == nil {
		t.Errorf("got %v; %v; %v; %v, want 1,000 items done, and the rest failed after an uncertain request",
			err, errs[999], errs[1000], errs[2499])
	}
	if n := len(s.Requests(createTopicsKey)); n != 2 {
		t.Errorf("%d requests were sent, want 2", n)
	}
}

func TestAWriteIsUncertainOnlyIfItWasSent(t *testing.T) {
	withFaults(t, faults{lack(kmsg.CreateTopics)}, func(t *testing.T, _ networked, c *kafka.Client) {
		_, err := c.CreateTopics(t.Context(), []state.NewTopic{newTopic("b")})
		if !errors.Is(err, kerr.UnsupportedVersion) || errors.As(err, new(*kafka.UncertainError)) {
			t.Errorf("an unknown request: %v", err)
		}
	})
	withFaults(t, faults{hang(kmsg.CreateTopics)}, func(t *testing.T, _ networked, c *kafka.Client) {
		time.AfterFunc(time.Second, func() { c.Close() })
		if _, err := c.CreateTopics(t.Context(), []state.NewTopic{newTopic("b")}); !errors.As(err, new(*kafka.UncertainError)) {
			t.Errorf("a client that is closed meanwhile: %v", err)
		}
	})
}

func TestAWriteIsRepeatedWhileTheMetadataNamesNoController(t *testing.T) {
	once := refuse(kmsg.CreateTopics, kerr.NotController)
	once.Times = 1
	withFaults(t, faults{once, rewrite(func(r *kmsg.MetadataResponse) { r.ControllerID = -1 })}, func(t *testing.T, _ networked, c *kafka.Client) {
		errs, err := c.CreateTopics(t.Context(), []state.NewTopic{newTopic("b")})
		must(t, errors.Join(err, errs[0]))
	})
}

func TestAWriteForOneBrokerGoesToNoOther(t *testing.T) {
	withFaults(t, nil, func(t *testing.T, n networked, c *kafka.Client) {
		must(t, n.StopBroker(3))
		change := []state.ConfigChange{{Name: state.LeaderRate, Value: new("1000")}}
		errs, _ := c.AlterConfigs(t.Context(), []state.AlterConfigs{{Resource: state.ConfigResource{Type: state.BrokerResource, Name: "3"}, Changes: change}})
		if state.CauseOf(errs[0]) != state.CauseDown || len(n.Writes()) > 0 {
			t.Errorf("%v, after %d writes", errs[0], len(n.Writes()))
		}
	})
}

func TestAWriteGoesToTheNamedControllerUnlessItCannotBeReached(t *testing.T) {
	for outage, toController := range map[sandbox.Outage]bool{sandbox.NoOutage: true, sandbox.Refused: false} {
		withFaults(t, faults{rewrite(func(r *kmsg.MetadataResponse) { r.ControllerID = 3 })}, func(t *testing.T, n networked, c *kafka.Client) {
			n.network.Fail(n.address(3), outage)
			errs, err := c.CreateTopics(t.Context(), []state.NewTopic{newTopic("b")})
			must(t, errors.Join(err, errs[0]))
			if writes := n.Writes(); len(writes) != 1 || (writes[0].Broker == 3) != toController {
				t.Errorf("with outage %d, the writes are %+v; want one, sent to the controller: %t", outage, writes, toController)
			}
		})
	}
}

func TestAWriteSurvivesMetadataThatBrieflyLeavesOutItsBroker(t *testing.T) {
	withFaults(t, faults{{Key: alterConfigsKey, Delay: time.Second}}, func(t *testing.T, n networked, c *kafka.Client) {
		written := make(chan error, 1)
		go func() {
			broker := state.ConfigResource{Type: state.BrokerResource, Name: "6"}
			change := []state.ConfigChange{{Name: state.LeaderRate, Value: new("1000")}}
			errs, err := c.AlterConfigs(t.Context(), []state.AlterConfigs{{Resource: broker, Changes: change}})
			written <- errors.Join(err, errs[0])
		}()
		synctest.Wait()
		undo := n.InjectFault(rewrite(func(r *kmsg.MetadataResponse) { r.Brokers = r.Brokers[:5] }))
		_, without := c.Metadata(t.Context(), []string{})
		undo()
		_, with := c.Metadata(t.Context(), []string{})
		must(t, errors.Join(without, with, <-written))
	})
}

func TestADeadlineBetweenTwoAttemptsKeepsTheRefusal(t *testing.T) {
	withFaults(t, faults{refuse(kmsg.CreateTopics, kerr.NotController)}, func(t *testing.T, _ networked, c *kafka.Client) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if errs, _ := c.CreateTopics(ctx, []state.NewTopic{newTopic("b")}); !errors.Is(errs[0], kerr.NotController) {
			t.Errorf("got %v, want the error %v", errs[0], kerr.NotController)
		}
	})
}

func TestAWriteThatReachesNoBrokerNamesTheFailureOfTheController(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		n.InjectFault(rewrite(func(r *kmsg.MetadataResponse) { r.ControllerID = 4 }))
		for _, address := range n.Bootstrap() {
			n.network.Fail(address, sandbox.Refused)
		}
		_, err := dial(t, n.options).CreateTopics(t.Context(), []state.NewTopic{newTopic("b")})
		if err == nil || !strings.HasPrefix(err.Error(), "CreateTopics was not sent: broker 4 at "+n.address(4)) {
			t.Errorf("got %v, want an error and %q at the start of the error", err, "CreateTopics was not sent: broker 4 at "+n.address(4))
		}
	})
}
