package clustertest_test

import (
	"fmt"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/state"
	"ballast/test/given"
)

// elections checks that the preferred replica leads after an election, and that an unnecessary
// election is not an error.
func elections(s *suite) {
	name := s.create(given.On(1, 2, 3), given.On(4, 5, 6))
	tp := func(topic string, n int32) state.TopicPartition {
		return state.TopicPartition{Topic: topic, Partition: n}
	}
	s.move(name, 0, given.On(3, 2, 1))
	s.awaitReplicas(name, 0, 3, 2, 1)
	errs, err := s.Cluster.ElectPreferred(s.ctx,
		[]state.TopicPartition{tp(name, 0), tp(name, 1), tp(name, 9), tp(name+"-not", 0)})
	s.expectErrors("electing", []error{nil, nil, kerr.UnknownTopicOrPartition, kerr.UnknownTopicOrPartition}, errs, err)
	s.await("the preferred leader leads", func() error {
		if p := s.partition(name, 0); p.Leader != 3 {
			return fmt.Errorf("%d leads", p.Leader)
		}
		return nil
	})
	assert.Equal(s, state.BrokerID(4), s.partition(name, 1).Leader)
}

// electionInFlight checks that the first replica of a move's target can be elected before the copy
// has ended, and that the move continues. The new leader's log end and high watermark can be read.
func electionInFlight(s *suite) {
	name := s.create(given.On(1, 2))
	partitions := []state.TopicPartition{{Topic: name}}
	require.NoError(s, s.Fill(s.ctx, name, 0, stalledBytes))
	s.stallCopies(name)
	s.move(name, 0, given.On(2, 3))
	s.expectAccepted(s.Cluster.ElectPreferred(s.ctx, partitions))
	s.await("the planned leader leads, and reports its offsets", func() error {
		if p := s.partition(name, 0); p.Leader != 2 || !p.InFlight() {
			return fmt.Errorf("it is %+v", *p)
		}
		ends, endsErr := s.Cluster.LogEnds(s.ctx, 2, partitions)
		marks, marksErr := s.Cluster.HighWatermarks(s.ctx, 2, partitions)
		if end, mark := ends[partitions[0]], marks[partitions[0]]; end == 0 || mark != end {
			return fmt.Errorf("the log ends at %d (%v), and its high watermark is %d (%v)", end, endsErr, mark, marksErr)
		}
		return nil
	})
	s.setRate(2, "100000000")
	s.setRate(3, "100000000")
	s.awaitReplicas(name, 0, 2, 3)
}
