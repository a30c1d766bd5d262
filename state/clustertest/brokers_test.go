package clustertest_test

import (
	"fmt"

	"ballast/state"
)

// brokers checks that every kind of read shows the cluster's id and six live brokers, and that they
// have their racks and log dirs.
func brokers(s *suite) {
	snap, err := s.Cluster.Snapshot(s.ctx)
	s.must(err)
	if s.ClusterID != "" && snap.ClusterID != s.ClusterID {
		s.Errorf("the cluster id is %q, not %q", snap.ClusterID, s.ClusterID)
	}
	if snap.TakenAt.IsZero() || snap.TakenAt.Nanosecond() != 0 {
		s.Errorf("the snapshot was taken at %v, not at a whole second", snap.TakenAt)
	}
	if len(snap.Unread) > 0 {
		s.Errorf("not everything could be read: %v", snap.Unread)
	}
	racks := []string{"r1", "r1", "r2", "r2", "r3", "r3"}
	if len(snap.Brokers) != len(racks) {
		s.Fatalf("there are %d brokers, not %d", len(snap.Brokers), len(racks))
	}
	for i, b := range snap.Brokers {
		if int(b.ID) != i+1 || b.Rack != racks[i] || !b.Alive || b.Host == "" || b.Port == 0 {
			s.Errorf("broker %d is %+v", i+1, b)
		}
		if len(b.LogDirs) == 0 || b.Config == nil {
			s.Errorf("broker %d's log dirs or configs could not be read", b.ID)
		}
		for _, d := range b.LogDirs {
			sizeMissing := !s.Before4 && (!d.Total.Known || !d.Usable.Known)
			if d.Path == "" || d.Offline || sizeMissing || d.Usable.Bytes > d.Total.Bytes {
				s.Errorf("broker %d has the log dir %+v", b.ID, d)
			}
		}
	}
	none, err := s.Cluster.Metadata(s.ctx, []string{})
	s.must(err)
	if len(none.Brokers) != len(racks) || len(none.Topics) != 0 {
		s.Errorf("asked for no topic, the metadata has %d brokers and %d topics", len(none.Brokers), len(none.Topics))
	}
}

// cordon checks that no replica list can name a cordoned broker, not even to keep its replica. The
// controller learns later than the broker that a cordon has begun or ended.
func cordon(s *suite) {
	if s.Before44 {
		s.Skip("only Kafka 4.4 refuses cordoned brokers")
	}
	name := s.create(ids(5, 1))
	asItIs := []state.Reassignment{{TopicPartition: state.TopicPartition{Topic: name}, Replicas: ids(5, 1)}}
	awaitCordon := func(want bool) {
		s.await(fmt.Sprintf("the controller refuses broker 5: %t", want), func() error {
			errs, err := s.Cluster.Reassign(s.ctx, asItIs)
			if err != nil || state.IsCordonRefusal(errs[0]) != want {
				return fmt.Errorf("it answers %v, %v", errs, err)
			}
			return nil
		})
	}
	s.set(brokerRes(5), state.CordonConfig, "*")
	defer awaitCordon(false)
	defer s.set(brokerRes(5), state.CordonConfig, "")
	awaitCordon(true)

	snap, err := s.Cluster.Snapshot(s.ctx)
	s.must(err)
	if !snap.Broker(5).Cordoned || snap.Broker(4).Cordoned {
		s.Errorf("cordoned: broker 4 %t, broker 5 %t", snap.Broker(4).Cordoned, snap.Broker(5).Cordoned)
	}
}
