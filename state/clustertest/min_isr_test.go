package clustertest_test

import (
	"fmt"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
	"ballast/test/given"
	"ballast/test/realkafka"
)

// minISR checks that a write with acks=all needs min.insync.replicas in sync. Since Kafka 3.7, it
// needs at most all replicas, including those that a move is adding.
func minISR(s *suite) {
	snapshot, err := s.Cluster.Snapshot(s.ctx)
	require.NoError(s, err)
	capped := !s.Before37
	require.NotNil(s, snapshot.MinISRCapped)
	require.Equal(s, capped, *snapshot.MinISRCapped)
	name := s.create(given.On(1))
	require.NoError(s, s.Fill(s.ctx, name, 0, stalledBytes))
	s.stallCopies(name)
	s.set(topicRes(name), state.MinISRConfig, "2")
	s.acceptsWrites("one replica, min ISR 2", name, capped)

	s.move(name, 0, given.On(1, 3))
	s.acceptsWrites("a second replica is being added", name, false)

	s.set(topicRes(name), state.MinISRConfig, "1")
	s.acceptsWrites("min ISR 1 during the copy", name, true)

	s.set(topicRes(name), state.MinISRConfig, "3")
	s.acceptsWrites("min ISR 3 during the copy", name, false)

	s.releaseCopies(name)
	s.awaitReplicas(name, 0, 1, 3)
	s.acceptsWrites("two replicas in sync, min ISR 3", name, capped)
}

// acceptsWrites waits until a write with acks=all to partition 0 is accepted, or is refused if
// accepts is false.
func (s *suite) acceptsWrites(what, topic string, accepts bool) {
	s.Helper()
	var want error
	if !accepts {
		want = kerr.NotEnoughReplicas
	}
	producer, err := realkafka.NewProducer(s.Bootstrap)
	require.NoError(s, err)
	defer producer.Close()
	s.await(what, func() error {
		if got := producer.Write(s.ctx, state.TopicPartition{Topic: topic}, nil); got != want {
			return fmt.Errorf("a write returns %v, not %v", got, want)
		}
		return nil
	})
}
