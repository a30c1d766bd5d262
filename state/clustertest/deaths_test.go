package clustertest_test

import (
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
)

// deaths checks that a dead broker is fenced when its session expires. Its replicas stay, but are
// offline and out of the ISR. Moves onto it wait, and can be cancelled. After its restart,
// everything is as before.
func deaths(s *suite) {
	if s.Kill == nil {
		s.Skip("this cluster's brokers cannot be killed")
	}
	name := s.create(ids(6, 1), ids(1, 2), ids(1, 2))
	s.must(s.Fill(s.ctx, name, 0, 200_000))
	finishTakeover := s.moveToDyingBroker()
	s.must(s.Kill(6))
	dead := true
	s.Cleanup(func() {
		if dead {
			_ = s.Restart(6)
		}
	})
	s.await("the broker is known to be dead", func() error { return s.checkReportedDead(name) })
	s.readWithout(6)
	finishTakeover()
	// With ZooKeeper, Kafka refuses moves onto a dead broker.
	if !s.ZooKeeper {
		s.moveOntoDeadBroker(name)
	}
	errs, err := s.Cluster.ElectPreferred(s.ctx, []state.TopicPartition{{Topic: name}})
	s.expectErrors("electing the dead", []error{kerr.PreferredLeaderNotAvailable}, errs, err)

	s.must(s.Restart(6))
	dead = false
	if s.ZooKeeper {
		s.move(name, 1, ids(1, 6))
	}
	s.awaitReplicas(name, 1, 1, 6)
	if p := s.awaitReplicas(name, 0, 6, 1); p.Leader != 1 {
		s.Errorf("broker %d leads after the preferred leader came back, want still broker 1", p.Leader)
	}
	s.mustAll(s.Cluster.ElectPreferred(s.ctx, []state.TopicPartition{{Topic: name}}))
	s.await("the preferred leader leads", func() error {
		if p := s.partition(name, 0); p.Leader != 6 {
			return fmt.Errorf("%d leads", p.Leader)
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
	case p.Leader != 1 || !slices.Equal(p.Replicas, ids(6, 1)) || !slices.Equal(p.ISR, ids(1)) || !slices.Equal(p.Offline, ids(6)):
		return fmt.Errorf("its partition is %+v", p)
	}
	return nil
}

// readWithout checks that a snapshot can be read while a broker is dead, and that it lists that
// broker's parts as unread.
func (s *suite) readWithout(id state.BrokerID) {
	s.Helper()
	snap, err := s.Cluster.Snapshot(s.ctx)
	s.must(err)
	b := snap.Broker(id)
	if b == nil || b.Alive || b.LogDirs != nil || b.Config != nil {
		s.Errorf("in the snapshot, the dead broker is %+v", b)
	}
	unread := map[string]bool{}
	for _, u := range snap.Unread {
		unread[string(u.What)+" "+u.Name] = true
	}
	if name := fmt.Sprint(id); !unread["log_dirs "+name] || !unread["broker_config "+name] {
		s.Errorf("what could not be read of broker %d is not said: %v", id, snap.Unread)
	}
	_, errs, err := s.Cluster.LogDirs(s.ctx, ids(id, 1))
	s.expectErrors("log dirs of a dead and a live broker", []error{kerr.BrokerNotAvailable, nil}, errs, err)
}

// moveOntoDeadBroker starts two moves onto the dead broker 6. It cancels that of partition 2, and
// leaves that of partition 1 waiting.
func (s *suite) moveOntoDeadBroker(name string) {
	s.Helper()
	s.move(name, 1, ids(1, 6))
	s.move(name, 2, ids(1, 6))
	for n := int32(1); n <= 2; n++ {
		s.await("the move waits", func() error {
			if o := s.ongoing(name, n); o == nil || !state.SameSet(o.Adding, ids(6)) || !state.SameSet(o.Removing, ids(2)) {
				return fmt.Errorf("it is %+v", o)
			}
			return nil
		})
	}
	s.move(name, 2, nil)
	s.await("the cancelled move is gone", func() error {
		if p := s.partition(name, 2); p.InFlight() || !state.SameSet(p.Replicas, ids(1, 2)) {
			return fmt.Errorf("it is %+v", *p)
		}
		return nil
	})
}
