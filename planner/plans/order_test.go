package plans

import (
	"reflect"
	"slices"
	"testing"

	"ballast/state"
)

func TestCordonsComeBeforeMovesAndLogDirsAfterThem(t *testing.T) {
	p := planOf(Update, Change{Assignments: []Assignment{{Before: brokers(1), After: brokers(2)}}})
	p.Brokers = []Broker{{ID: 1, Cordons: new(true)}, {ID: 2}}
	p.LogDirMoves = []LogDirMove{{Broker: 2}, {Broker: 3}}
	steps := Order(p)
	var kinds []Kind
	for _, s := range steps {
		kinds = append(kinds, s.Kind)
	}
	if !slices.Equal(kinds, []Kind{Cordon, Reassign, MoveLogDir, MoveLogDir}) {
		t.Fatalf("the steps are %v", kinds)
	}
	if !slices.Equal(steps[2].WaitsFor, []int{steps[1].ID}) || len(steps[3].WaitsFor) > 0 {
		t.Errorf("only broker 2 must wait for the reassignment: %+v", steps[2:])
	}
}

func TestAReassignmentTakesAsLongAsItsBusiestBroker(t *testing.T) {
	move := func(from, to state.BrokerID, bytes int64) Assignment {
		return Assignment{Before: brokers(from), After: brokers(to), LeaderBefore: from, Bytes: &bytes}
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
		test.second.Partition = 1
		p := planOf(Update, Change{Assignments: []Assignment{move(1, 2, 100), test.second}})
		p.Apply.BytesPerSecond = test.rate
		if got := Order(p)[0].Seconds; got != test.seconds {
			t.Errorf("%s: %d seconds, want %d", name, got, test.seconds)
		}
	}
}

func TestMinISRIsLoweredOnlyWhileTooFewReplicasGetACopy(t *testing.T) {
	s := &state.Snapshot{Topics: []state.Topic{{Name: "a", Partitions: []state.Partition{{Replicas: brokers(1)}, {ID: 1, Replicas: brokers(1, 2)}}}}}
	for partition, want := range []*TemporaryMinISR{{Topic: "a", Value: 1, Before: 2, Weakened: 1}, nil} {
		move := Assignment{Partition: int32(partition), Before: s.Topics[0].Partitions[partition].Replicas, After: brokers(1, 2, 3)}
		c := &Change{Topic: "a", Action: Update, Assignments: []Assignment{move}}
		if got := TemporaryMinISRFor(c, s, 2); !reflect.DeepEqual(got, want) {
			t.Errorf("partition %d: got %+v, want %+v", partition, got, want)
		}
	}
}
