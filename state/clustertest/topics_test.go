package clustertest_test

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
)

// topics checks that a new topic has the requested replicas, in the requested order.
func topics(s *suite) {
	name := s.create(ids(3, 1, 5), ids(6, 2, 4))
	t := s.topic(name)
	for i, want := range [][]state.BrokerID{ids(3, 1, 5), ids(6, 2, 4)} {
		if p := s.awaitReplicas(name, int32(i), want...); p.Leader != want[0] {
			s.Errorf("%s-%d is led by %d, not by its first replica", name, i, p.Leader)
		}
	}
	if t.Internal {
		s.Errorf("%s is internal", name)
	}
	s.mustAll(s.Cluster.AddPartitions(s.ctx, []state.NewPartitions{{Topic: name, Count: 4, Assignments: [][]state.BrokerID{ids(5, 4, 2), ids(1, 6, 3)}}}))
	s.await("the topic grows", func() error {
		if n := len(s.topic(name).Partitions); n != 4 {
			return fmt.Errorf("it has %d partitions", n)
		}
		return nil
	})
	s.awaitReplicas(name, 2, 5, 4, 2)
	s.awaitReplicas(name, 3, 1, 6, 3)
	s.awaitReplicas(name, 0, 3, 1, 5)
	s.expectInEveryRead(name)
	s.mustAll(s.Cluster.DeleteTopics(s.ctx, []string{name}))
	s.await("the topic goes", func() error {
		if s.topic(name) != nil {
			return errors.New("it is in the metadata")
		}
		return nil
	})
}

// expectInEveryRead checks that the topic also shows in a snapshot and in the metadata of several
// topics.
func (s *suite) expectInEveryRead(name string) {
	s.Helper()
	all, err := s.Cluster.Metadata(s.ctx, nil)
	s.must(err)
	if all.Topic(name) == nil {
		s.Errorf("%s is missing from the metadata of all topics", name)
	}
	snap, err := s.Cluster.Snapshot(s.ctx)
	s.must(err)
	if t := snap.Topic(name); t == nil || t.Config == nil || len(t.Partitions) != 4 {
		s.Errorf("in the snapshot, %s is %+v, want its config and 4 partitions", name, t)
	}
	mixed, err := s.Cluster.Metadata(s.ctx, []string{name, name + "-not"})
	s.must(err)
	if len(mixed.Topics) != 1 || mixed.Topics[0].Name != name {
		s.Errorf("asked for one topic and one that does not exist, there is %+v", mixed.Topics)
	}
}

// topicErrors checks that each item of a request has its own error, and that valid items succeed
// next to invalid ones.
func topicErrors(s *suite) {
	name := s.create(ids(1, 3), ids(2, 4))
	good := name + "-good"
	var ask []state.NewTopic
	var codes []error
	expect := func(want error, topic string, config map[string]string, assignments ...[]state.BrokerID) {
		ask = append(ask, state.NewTopic{Name: topic, Assignments: assignments, Config: config})
		codes = append(codes, want)
	}
	expect(kerr.TopicAlreadyExists, name, nil, ids(1, 2))
	expect(nil, good, nil, ids(1, 2))
	expect(kerr.InvalidReplicaAssignment, name+"-twice", nil, ids(1, 1))
	expect(kerr.InvalidReplicaAssignment, name+"-uneven", nil, ids(1, 2), ids(3))
	expect(kerr.InvalidTopicException, "no/slash", nil, ids(1))
	expect(kerr.InvalidConfig, name+"-config", map[string]string{"no.such.key": "1"}, ids(1))
	expect(kerr.InvalidConfig, name+"-value", map[string]string{"retention.ms": "soon"}, ids(1))
	// With ZooKeeper, Kafka accepts both requests.
	if !s.ZooKeeper {
		expect(kerr.InvalidReplicaAssignment, name+"-99", nil, ids(1, 99))
		expect(kerr.InvalidReplicaAssignment, name+"-none", nil, ids())
	}
	errs, err := s.Cluster.CreateTopics(s.ctx, ask)
	s.mustAll(s.Cluster.DeleteTopics(s.ctx, []string{good}))
	s.expectErrors("creating", codes, errs, err)

	add := func(count int32, a ...[]state.BrokerID) {
		s.Helper()
		codes := []error{kerr.InvalidReplicaAssignment}
		if count <= 2 {
			codes[0] = kerr.InvalidPartitions
		}
		errs, err := s.Cluster.AddPartitions(s.ctx, []state.NewPartitions{{Topic: name, Count: count, Assignments: a}})
		s.expectErrors(fmt.Sprintf("growing to %d with %v", count, a), codes, errs, err)
	}
	add(2)
	add(1)
	add(3, ids(1))
	add(3, ids(1, 99))
	add(3, ids(1, 1))
	add(4, ids(1, 3))
	errs, err = s.Cluster.AddPartitions(s.ctx, []state.NewPartitions{{Topic: name + "-not", Count: 3, Assignments: [][]state.BrokerID{ids(1)}}})
	s.expectErrors("growing what is not there", []error{kerr.UnknownTopicOrPartition}, errs, err)
	errs, err = s.Cluster.DeleteTopics(s.ctx, []string{name + "-not", name})
	s.expectErrors("deleting", []error{kerr.UnknownTopicOrPartition, nil}, errs, err)
}
