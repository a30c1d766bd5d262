package clustertest_test

import (
	"fmt"
	"slices"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
	"ballast/test/given"
)

// deaths checks that a dead broker is fenced when its session expires. Its replicas stay, but are
// offline and out of the ISR. Moves onto it wait, and can be cancelled. After its restart,
// everything is as before.
func deaths(s *suite) {
	if s.Kill == nil {
		s.Skip("this cluster's brokers cannot be killed")
	}
	name := s.create(given.On(6, 1), given.On(1, 2), given.On(1, 2))
	require.NoError(s, s.Fill(s.ctx, name, 0, 200_000))
	strict := s.create(given.On(6, 1))
	s.set(topicRes(strict), state.MinISRConfig, "2")
	finishTakeover := s.moveToDyingBroker()
	require.NoError(s, s.Kill(6))
	dead := true
	s.Cleanup(func() {
		if dead {
			_ = s.Restart(6)
		}
	})
	s.await("the broker is known to be dead", func() error { return s.checkReportedDead(name) })
	s.readWithout(6)
	finishTakeover()
	if !s.Before44 {
		s.removedReplicaStaysEligible(strict)
	}
	// With ZooKeeper, Kafka refuses moves onto a dead broker.
	if !s.ZooKeeper {
		s.moveOntoDeadBroker(name)
	}
	errs, err := s.Cluster.ElectPreferred(s.ctx, []state.TopicPartition{{Topic: name}})
	s.expectErrors("electing the dead", []error{kerr.PreferredLeaderNotAvailable}, errs, err)

	require.NoError(s, s.Restart(6))
	dead = false
	if s.ZooKeeper {
		s.move(name, 1, given.On(1, 6))
	}
	s.awaitReplicas(name, 1, 1, 6)
	p := s.awaitReplicas(name, 0, 6, 1)
	assert.Equal(s, state.BrokerID(1), p.Leader, "want still broker 1")
	s.expectAccepted(s.Cluster.ElectPreferred(s.ctx, []state.TopicPartition{{Topic: name}}))
	s.await("the preferred leader leads", func() error {
		if p := s.partition(name, 0); p.Leader != 6 {
			return fmt.Errorf("%d leads", p.Leader)
		}
		return nil
	})
}

// removedReplicaStaysEligible moves a partition that is below its min ISR from [6 1] to [6 3], while broker 6 is dead.
func (s *suite) removedReplicaStaysEligible(name string) {
	s.move(name, 0, given.On(6, 3))
	s.await("broker 1 is eligible without a replica", func() error {
		partitions, _ := s.Cluster.EligibleLeaders(s.ctx, []string{name})
		p := partitions[state.TopicPartition{Topic: name}]
		if p == nil || !state.SameSet(p.ELR, given.On(1, 6)) || slices.Contains(p.Replicas, 1) {
			return fmt.Errorf("the partition is %+v", p)
		}
		return nil
	})
}

// checkReportedDead returns an error unless the metadata shows broker 6 as dead.
func (s *suite) checkReportedDead(name string) error {
	s.Helper()
	snap, err := s.Cluster.Metadata(s.ctx, []string{name})
	if err != nil {
		return err // With ZooKeeper, the broker can have been the controller.
	}
	b, p := snap.Broker(6), snap.Topic(name).Partitions[0]
	switch {
	case b == nil || b.Alive:
		return fmt.Errorf("it is %+v", b)
	case b.Rack != "r3" && !s.Before4:
		return fmt.Errorf("its rack is %q", b.Rack)
	case p.Leader != 1 || !slices.Equal(p.Replicas, given.On(6, 1)) || !slices.Equal(p.ISR, given.On(1)) ||
		!slices.Equal(p.Offline, given.On(6)):
		return fmt.Errorf("its partition is %+v", p)
	}
	return nil
}

// readWithout checks that a snapshot can be read while a broker is dead, and that it lists that
// broker's parts as unread.
func (s *suite) readWithout(id state.BrokerID) {
	s.Helper()
	snap, err := s.Cluster.Snapshot(s.ctx)
	require.NoError(s, err)
	b := snap.Broker(id)
	require.NotNil(s, b, "in the snapshot")
	assert.False(s, b.Alive, "in the snapshot")
	assert.Nil(s, b.LogDirs, "in the snapshot")
	assert.Nil(s, b.Config, "in the snapshot")
	unread := map[string]bool{}
	for _, u := range snap.Unread {
		unread[string(u.What)+" "+u.Name] = true
	}
	name := fmt.Sprint(id)
	assert.True(s, unread["log_dirs "+name], "what could not be read of broker %d is not said", id)
	assert.True(s, unread["broker_config "+name], "what could not be read of broker %d is not said", id)
	_, errs, err := s.Cluster.LogDirs(s.ctx, given.On(id, 1))
	s.expectErrors("log dirs of a dead and a live broker", []error{kerr.BrokerNotAvailable, nil}, errs, err)
}

// moveOntoDeadBroker starts two moves onto the dead broker 6. It cancels that of partition 2, and
// leaves that of partition 1 waiting.
func (s *suite) moveOntoDeadBroker(name string) {
	s.Helper()
	s.move(name, 1, given.On(1, 6))
	s.move(name, 2, given.On(1, 6))
	for n := int32(1); n <= 2; n++ {
		s.await("the move waits", func() error {
			if o := s.ongoing(name, n); o == nil || !state.SameSet(o.Adding, given.On(6)) ||
				!state.SameSet(o.Removing, given.On(2)) {
				return fmt.Errorf("it is %+v", o)
			}
			return nil
		})
	}
	s.move(name, 2, nil)
	s.await("the cancelled move is gone", func() error {
		if p := s.partition(name, 2); p.InFlight() || !state.SameSet(p.Replicas, given.On(1, 2)) {
			return fmt.Errorf("it is %+v", *p)
		}
		return nil
	})
}
