package clustertest_test

import (
	"fmt"
	"slices"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/test/given"
)

// These checks send the requests with which a new plan takes over a running move.

// demote submits a list for partition 0, and elects its first replica without waiting in between.
func (s *suite) demote(topic string, replicas ...state.BrokerID) {
	s.Helper()
	s.move(topic, 0, replicas)
	s.expectAccepted(s.Cluster.ElectPreferred(s.ctx, []state.TopicPartition{{Topic: topic}}))
}

// awaitMove waits until partition 0 has a leader, and is moving to the target by adding and removing a broker.
func (s *suite) awaitMove(topic string, target []state.BrokerID, leader, adding, removing state.BrokerID) {
	s.Helper()
	s.await(fmt.Sprintf("broker %d leads a move to %v", leader, target), func() error {
		p := s.partition(topic, 0)
		if !p.IsMovingTo(target) || p.Leader != leader || !slices.Equal(p.Adding, given.On(adding)) ||
			!slices.Equal(p.Removing, given.On(removing)) {
			return fmt.Errorf("it is %+v", *p)
		}
		return nil
	})
}

// stalledTopic creates a topic on [1 2 3] whose copies stand still.
func (s *suite) stalledTopic() string {
	s.Helper()
	name := s.create(given.On(1, 2, 3))
	require.NoError(s, s.Fill(s.ctx, name, 0, stalledBytes))
	s.stallCopies(name)
	return name
}

// reorderInFlight checks that a demotion works before and during a move, and that the move then ends in the new
// order.
func reorderInFlight(s *suite) {
	name := s.stalledTopic()
	s.demote(name, 3, 2, 1)
	s.move(name, 0, given.On(4, 2, 3))
	s.awaitMove(name, given.On(4, 2, 3), 3, 4, 1)
	s.demote(name, 2, 4, 3)
	s.awaitMove(name, given.On(2, 4, 3), 2, 4, 1)
	s.releaseCopies(name)
	p := s.awaitReplicas(name, 0, 2, 4, 3)
	assert.Equal(s, state.BrokerID(2), p.Leader)
}

// replaceInFlight checks that a cancel leaves the old replicas in the order of the move, also after a demotion,
// and that the next move knows nothing of the first one.
func replaceInFlight(s *suite) {
	name := s.stalledTopic()
	s.move(name, 0, given.On(4, 2, 3))
	s.demote(name, 3, 4, 2)
	s.move(name, 0, nil)
	s.awaitReplicas(name, 0, 3, 2, 1)
	s.move(name, 0, given.On(5, 2, 3))
	s.awaitMove(name, given.On(5, 2, 3), 3, 5, 1)
	s.move(name, 0, nil)
	s.awaitReplicas(name, 0, 2, 3, 1)
}

// moveToDyingBroker starts a move to broker 6. Call the returned function once that broker is dead. It checks
// that the move can be cancelled, and that its replacement ends without the dead broker.
func (s *suite) moveToDyingBroker() (replace func()) {
	name := s.stalledTopic()
	s.move(name, 0, given.On(6, 2, 3))
	s.awaitMove(name, given.On(6, 2, 3), 1, 6, 1)
	return func() {
		s.move(name, 0, nil)
		s.awaitReplicas(name, 0, 2, 3, 1)
		s.releaseCopies(name)
		s.move(name, 0, given.On(5, 2, 3))
		s.awaitReplicas(name, 0, 5, 2, 3)
	}
}
