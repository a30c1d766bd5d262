package clustertest_test

import (
	"errors"
	"slices"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/test/given"
)

// throttledRate checks that a throttled move is not faster than its throttle and
// that the copy grows step by step. Kafka measures rates over 11 seconds, so a
// broker that was idle for that long can first copy 11 seconds' worth at once.
func throttledRate(s *suite) {
	const (
		bytes = 32_000_000
		rate  = "2000000"
		burst = 11 * 2_000_000
	)
	name := s.create(given.On(1))
	require.NoError(s, s.Fill(s.ctx, name, 0, bytes))
	s.setRate(2, rate)
	s.set(topicRes(name), state.FollowerList, "0:2")
	began := time.Now()
	s.move(name, 0, given.On(2))
	var sizes []int64
	s.await("the move ends", func() error {
		if size, ok := s.replicaSize(2, name, 0); ok && (len(sizes) == 0 || size != sizes[len(sizes)-1]) {
			sizes = append(sizes, size)
		}
		if p := s.partition(name, 0); p.InFlight() || !slices.Equal(p.Replicas, given.On(2)) {
			return errors.New("it is in flight")
		}
		return nil
	})
	least := (bytes - burst) * time.Second / 2_000_000
	assert.GreaterOrEqual(s, time.Duration(float64(time.Since(began))*s.Speed), least*9/10)
	for i := 1; i < len(sizes); i++ {
		assert.GreaterOrEqual(s, sizes[i], sizes[i-1], "the copy shrank")
	}
	assert.GreaterOrEqual(s, len(sizes), 3, "the copy did not grow in steps")
	s.awaitReplicas(name, 0, 2)
}
