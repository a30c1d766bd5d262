package clustertest_test

import (
	"fmt"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
	"ballast/test/given"
)

// sizes checks that a partition's size is that of its leader, both in the log dirs and in the
// snapshot, and that its offsets show the writes.
func sizes(s *suite) {
	const bytes = 1_000_000
	name := s.create(given.On(4, 6), given.On(5, 1))
	offsets, err := s.Cluster.Offsets(s.ctx, name)
	require.NoError(s, err)
	require.Len(s, offsets, 2)
	assert.Zero(s, offsets[0])
	assert.Zero(s, offsets[1])
	require.NoError(s, s.Fill(s.ctx, name, 0, bytes))
	s.await("the size is known", func() error {
		snap, err := s.Cluster.Snapshot(s.ctx)
		require.NoError(s, err)
		ps := snap.Topic(name).Partitions
		if p, q := ps[0].Size, ps[1].Size; p.Bytes < bytes || p.Bytes > 2*bytes || !q.Known || q.Bytes != 0 {
			return fmt.Errorf("filled it is %+v, and empty %+v", p, q)
		}
		return nil
	})
	for _, id := range given.On(4, 6) {
		s.await("every replica has the data", func() error {
			if size, ok := s.replicaSize(id, name, 0); !ok || size < bytes {
				return fmt.Errorf("on broker %d it has %d bytes", id, size)
			}
			return nil
		})
	}
	_, ok := s.replicaSize(1, name, 0)
	assert.False(s, ok, "broker 1 has a replica of %s-0", name)
	offsets, err = s.Cluster.Offsets(s.ctx, name)
	require.NoError(s, err)
	assert.Zero(s, offsets[0].Earliest)
	assert.GreaterOrEqual(s, offsets[0].Latest, int64(1))
	assert.Zero(s, offsets[1])
	_, err = s.Cluster.Offsets(s.ctx, name+"-not")
	require.ErrorIs(s, err, kerr.UnknownTopicOrPartition, "the offsets of a topic that is not there")
}

// replicaSize is the size of a replica in a broker's log dirs.
func (s *suite) replicaSize(id state.BrokerID, topic string, n int32) (int64, bool) {
	s.Helper()
	dirs, errs, err := s.Cluster.LogDirs(s.ctx, given.On(id))
	s.expectAccepted(errs, err)
	for _, r := range dirs[0].Replicas {
		if r.Broker == id && r.TopicPartition == (state.TopicPartition{Topic: topic, Partition: n}) && !r.Future {
			return r.Bytes, true
		}
	}
	return 0, false
}
