package clustertest_test

import (
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// quorum checks that the controllers are voters, and that none of the brokers is.
func quorum(s *suite) {
	voters, err := s.Cluster.Voters(s.ctx)
	require.NoError(s, err)
	snap, err := s.Cluster.Snapshot(s.ctx)
	require.NoError(s, err)
	assert.Equal(s, s.ZooKeeper, len(voters) == 0, "%v", voters)
	for _, v := range voters {
		assert.Nil(s, snap.Broker(v.ID), "%+v", v)
		assert.True(s, v.CaughtUp, "%+v", v)
	}
}
