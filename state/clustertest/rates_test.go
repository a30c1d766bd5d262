package clustertest_test

import (
	"errors"
	"slices"
	"time"

	"ballast/state"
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
	name := s.create(ids(1))
	s.must(s.Fill(s.ctx, name, 0, bytes))
	s.setRate(2, rate)
	s.set(topicRes(name), state.FollowerList, "0:2")
	began := time.Now()
	s.move(name, 0, ids(2))
	var sizes []int64
	s.await("the move ends", func() error {
		if size, ok := s.replicaSize(2, name, 0); ok && (len(sizes) == 0 || size != sizes[len(sizes)-1]) {
			sizes = append(sizes, size)
		}
		if p := s.partition(name, 0); p.InFlight() || !slices.Equal(p.Replicas, ids(2)) {
			return errors.New("it is in flight")
		}
		return nil
	})
	least := (bytes - burst) * time.Second / 2_000_000
	if took := time.Duration(float64(time.Since(began)) * s.Speed); took < least*9/10 {
		s.Errorf("32 MB at 2 MB/s took %v, not at least %v; sizes of the copy: %v", took, least, sizes)
	}
	for i := 1; i < len(sizes); i++ {
		if sizes[i] < sizes[i-1] {
			s.Errorf("the copy shrank: %v", sizes)
		}
	}
	if len(sizes) < 3 {
		s.Errorf("the copy did not grow in steps: %v", sizes)
	}
	s.awaitReplicas(name, 0, 2)
}
