package kafka

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

func TestAVoterThatLagsIsNotCaughtUp(t *testing.T) {
	type voters = []kmsg.DescribeQuorumResponseTopicPartitionReplicaState
	for name, list := range map[string]voters{
		"by time": {
			{ReplicaID: 1, LastCaughtUpTimestamp: 9000},
			{ReplicaID: 2, LastCaughtUpTimestamp: 5000, LogEndOffset: 7},
		},
		"never seen": {{ReplicaID: 1, LastCaughtUpTimestamp: 9000}, {ReplicaID: 2, LastCaughtUpTimestamp: -1}},
		"by offset": {
			{ReplicaID: 1, LastCaughtUpTimestamp: -1, LogEndOffset: 7},
			{ReplicaID: 2, LastCaughtUpTimestamp: -1, LogEndOffset: 6},
		},
	} {
		t.Run(name, func(t *testing.T) {
			got := votersOf(&kmsg.DescribeQuorumResponseTopicPartition{HighWatermark: 7, CurrentVoters: list})
			assert.Equal(t, []state.Voter{{ID: 1, CaughtUp: true}, {ID: 2}}, got)
		})
	}
}
