package plans

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/test/given"
)

func TestCordonsComeBeforeMovesAndLogDirsAfterThem(t *testing.T) {
	p := planOf(Update, Change{Assignments: []Assignment{{Before: given.On(1), After: given.On(2)}}})
	p.Brokers = []Broker{{ID: 1, Cordons: new(true)}, {ID: 2}}
	p.LogDirMoves = []LogDirMove{{Broker: 2}, {Broker: 3}}
	steps := Order(p)
	var kinds []Kind
	for _, s := range steps {
		kinds = append(kinds, s.Kind)
	}
	require.Equal(t, []Kind{Cordon, Reassign, MoveLogDir, MoveLogDir}, kinds)
	assert.Equal(t, []int{steps[1].ID}, steps[2].WaitsFor, "only broker 2 must wait for the reassignment")
	assert.Empty(t, steps[3].WaitsFor, "only broker 2 must wait for the reassignment")
}

func TestAReassignmentTakesAsLongAsItsBusiestBroker(t *testing.T) {
	move := func(from, to state.BrokerID, bytes int64) Assignment {
		return Assignment{Before: given.On(from), After: given.On(to), LeaderBefore: from, Bytes: &bytes}
	}
	for name, test := range map[string]struct {
		second        Assignment
		rate, seconds int64
	}{
		"other brokers":     {move(3, 4, 50), 10, 10},
		"the same sender":   {move(1, 4, 50), 10, 15},
		"the same receiver": {move(3, 2, 51), 10, 16},
		"no throttle":       {move(3, 4, 50), 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			test.second.Partition = 1
			p := planOf(Update, Change{Assignments: []Assignment{move(1, 2, 100), test.second}})
			p.Apply.BytesPerSecond = test.rate
			assert.Equal(t, test.seconds, Order(p)[0].Seconds)
		})
	}
}

func TestMinISRIsLoweredOnlyWhileTooFewReplicasGetACopy(t *testing.T) {
	s := &state.Snapshot{
		Topics: []state.Topic{
			{Name: "a", Partitions: []state.Partition{{Replicas: given.On(1)}, {ID: 1, Replicas: given.On(1, 2)}}},
		},
	}
	for partition, want := range []*TemporaryMinISR{{Topic: "a", Value: 1, Before: 2, Weakened: 1}, nil} {
		move := Assignment{
			Partition: int32(partition), Before: s.Topics[0].Partitions[partition].Replicas, After: given.On(1, 2, 3),
		}
		c := &Change{Topic: "a", Action: Update, Assignments: []Assignment{move}}
		assert.Equal(t, want, TemporaryMinISRFor(c, s, 2), "partition %d", partition)
	}
}
