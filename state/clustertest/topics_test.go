package clustertest_test

import (
	"errors"
	"fmt"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
	"ballast/test/given"
)

// topics checks that a new topic has the requested replicas, in the requested order.
func topics(s *suite) {
	name := s.create(given.On(3, 1, 5), given.On(6, 2, 4))
	t := s.topic(name)
	for i, want := range [][]state.BrokerID{given.On(3, 1, 5), given.On(6, 2, 4)} {
		p := s.awaitReplicas(name, int32(i), want...)
		assert.Equal(s, want[0], p.Leader, "%s-%d", name, i)
	}
	assert.False(s, t.Internal, "%s is internal", name)
	s.expectAccepted(s.Cluster.AddPartitions(s.ctx, []state.NewPartitions{
		{Topic: name, Count: 4, Assignments: [][]state.BrokerID{given.On(5, 4, 2), given.On(1, 6, 3)}},
	}))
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
	s.expectAccepted(s.Cluster.DeleteTopics(s.ctx, []string{name}))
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
	require.NoError(s, err)
	assert.NotNil(s, all.Topic(name), "%s is missing from the metadata of all topics", name)
	snap, err := s.Cluster.Snapshot(s.ctx)
	require.NoError(s, err)
	t := snap.Topic(name)
	require.NotNil(s, t, "in the snapshot, %s", name)
	assert.NotNil(s, t.Config, "in the snapshot, %s", name)
	assert.Len(s, t.Partitions, 4, "in the snapshot, %s", name)
	mixed, err := s.Cluster.Metadata(s.ctx, []string{name, name + "-not"})
	require.NoError(s, err)
	require.Len(s, mixed.Topics, 1)
	assert.Equal(s, name, mixed.Topics[0].Name)
}

// topicErrors checks that each item of a request has its own error, and that valid items succeed
// next to invalid ones.
func topicErrors(s *suite) {
	name := s.create(given.On(1, 3), given.On(2, 4))
	good := name + "-good"
	var ask []state.NewTopic
	var codes []error
	expect := func(want error, topic string, config map[string]string, assignments ...[]state.BrokerID) {
		ask = append(ask, state.NewTopic{Name: topic, Assignments: assignments, Config: config})
		codes = append(codes, want)
	}
	expect(kerr.TopicAlreadyExists, name, nil, given.On(1, 2))
	expect(nil, good, nil, given.On(1, 2))
	expect(kerr.InvalidReplicaAssignment, name+"-twice", nil, given.On(1, 1))
	expect(kerr.InvalidReplicaAssignment, name+"-uneven", nil, given.On(1, 2), given.On(3))
	expect(kerr.InvalidTopicException, "no/slash", nil, given.On(1))
	expect(kerr.InvalidConfig, name+"-config", map[string]string{"no.such.key": "1"}, given.On(1))
	expect(kerr.InvalidConfig, name+"-value", map[string]string{"retention.ms": "soon"}, given.On(1))
	// With ZooKeeper, Kafka accepts both requests.
	if !s.ZooKeeper {
		expect(kerr.InvalidReplicaAssignment, name+"-99", nil, given.On(1, 99))
		expect(kerr.InvalidReplicaAssignment, name+"-none", nil, given.On())
	}
	errs, err := s.Cluster.CreateTopics(s.ctx, ask)
	s.expectAccepted(s.Cluster.DeleteTopics(s.ctx, []string{good}))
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
	add(3, given.On(1))
	add(3, given.On(1, 99))
	add(3, given.On(1, 1))
	add(4, given.On(1, 3))
	errs, err = s.Cluster.AddPartitions(s.ctx, []state.NewPartitions{
		{Topic: name + "-not", Count: 3, Assignments: [][]state.BrokerID{given.On(1)}},
	})
	s.expectErrors("growing what is not there", []error{kerr.UnknownTopicOrPartition}, errs, err)
	errs, err = s.Cluster.DeleteTopics(s.ctx, []string{name + "-not", name})
	s.expectErrors("deleting", []error{kerr.UnknownTopicOrPartition, nil}, errs, err)
}
