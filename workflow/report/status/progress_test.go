package status

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/apply/throttle"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

func TestAnApplyTakesAtLeastAsLongAsItsSlowestCopy(t *testing.T) {
	move := plans.Assignment{Before: given.On(1), After: given.On(2), Bytes: new(int64(135))}
	p := &plans.Plan{Format: plans.Format, Version: plans.Version, Revision: plans.Revision}
	p.Changes = []plans.Change{{Topic: "orders", Action: plans.Update, Assignments: []plans.Assignment{move}}}
	p.Steps, p.Digest = plans.Order(p), plans.Digest(p)
	document, err := journal.EncodePlan(p)
	require.NoError(t, err)
	// Ten bytes were copied in ten seconds, so the other 125 take as many seconds.
	copying := state.Partition{
		Replicas: given.On(2, 1), Adding: given.On(2), Removing: given.On(1), Copied: map[state.BrokerID]int64{2: 10},
	}
	snap := &state.Snapshot{Topics: []state.Topic{{Name: "orders", Partitions: []state.Partition{copying}}}}
	previous := &Report{Progress: &Progress{Plan: p.Digest}}
	for name, c := range map[string]struct {
		ours       bool
		copy, want float64
	}{
		"a slow copy":     {true, 353, 353},
		"a quick one":     {true, 10, 125},
		"of another tool": {false, 353, 125},
	} {
		t.Run(name, func(t *testing.T) {
			rep := Report{
				Unfinished: true,
				TakenAt:    previous.TakenAt.Add(10 * time.Second),
				Moves:      []Move{{Ours: c.ours, Copies: []Copy{{}, {Left: &c.copy}}}},
			}
			rep.addProgress(snap, &journal.State{Begin: &journal.Begin{Plan: document}}, previous)
			require.NotNil(t, rep.Progress)
			require.NotNil(t, rep.Progress.Left)
			assert.Equal(t, c.want, *rep.Progress.Left)
		})
	}
}

func TestAPlanThatCannotBeDecodedIsUnread(t *testing.T) {
	rep := Report{Unfinished: true}
	rep.addProgress(&state.Snapshot{}, &journal.State{Begin: &journal.Begin{Plan: []byte("{}")}}, nil)
	assert.Nil(t, rep.Progress)
	require.Len(t, rep.Unread, 1)
	assert.Equal(t, state.PartPlan, rep.Unread[0].What)
}

func TestNoTimeIsEstimatedWhileCopiesWaitForADownBroker(t *testing.T) {
	p := Progress{Bytes: 1e9, BytesDone: 10, Pace: &throttle.Pace{Down: given.On(5)}}
	p.addRate(&Progress{}, 10)
	assert.NotNil(t, p.Rate)
	assert.Nil(t, p.Left)
}

// growingCopy is a cluster whose broker 2 has 500 bytes of orders-0.
type growingCopy struct{ Cluster }

func (growingCopy) LogDirs(context.Context, []state.BrokerID) ([]state.BrokerLogDirs, []error, error) {
	dirs := state.BrokerLogDirs{Broker: 2, Replicas: []state.ReplicaSize{{Topic: "orders", Bytes: 500}}}
	return []state.BrokerLogDirs{dirs}, []error{nil}, nil
}

// A snapshot can take seconds, so its sizes are older than those from which each copy's rate is computed.
func TestTheProgressUsesTheSameSizesAsTheCopies(t *testing.T) {
	snap := twoBrokers()
	copying := &snap.Topics[0].Partitions[0]
	copying.Adding, copying.Copied = given.On(2), map[state.BrokerID]int64{2: 100}
	_, err := (&Report{}).readSizes(t.Context(), growingCopy{}, snap)
	require.NoError(t, err)
	progress := &Progress{}
	progress.addMove(plans.Assignment{After: given.On(1, 2), Bytes: new(int64(1000))}, &snap.Topics[0])
	assert.Equal(t, int64(500), progress.BytesDone)
}
