package status

import (
	"testing"
	"time"

	"ballast/apply/journal"
	"ballast/apply/throttle"
	"ballast/planner/plans"
	"ballast/state"
)

func TestAnApplyTakesAtLeastAsLongAsItsSlowestCopy(t *testing.T) {
	move := plans.Assignment{Before: ids{1}, After: ids{2}, Bytes: new(int64(135))}
	p := &plans.Plan{Format: plans.Format, Version: plans.Version, Revision: plans.Revision}
	p.Changes = []plans.Change{{Topic: "orders", Action: plans.Update, Assignments: []plans.Assignment{move}}}
	p.Steps, p.Digest = plans.Order(p), plans.Digest(p)
	document, err := journal.EncodePlan(p)
	if err != nil {
		t.Fatal(err)
	}
	// Ten bytes were copied in ten seconds, so the other 125 take as many seconds.
	copying := state.Partition{Replicas: ids{2, 1}, Adding: ids{2}, Removing: ids{1}, Copied: map[state.BrokerID]int64{2: 10}}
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
		rep := Report{
			Unfinished: true,
			TakenAt:    previous.TakenAt.Add(10 * time.Second),
			Moves:      []Move{{Ours: c.ours, Copies: []Copy{{}, {Left: &c.copy}}}},
		}
		rep.addProgress(snap, &journal.State{Begin: &journal.Begin{Plan: document}}, previous)
		if rep.Progress == nil || rep.Progress.Left == nil {
			t.Fatalf("%s: no estimate in %+v", name, rep)
		}
		if *rep.Progress.Left != c.want {
			t.Errorf("%s: %g seconds left, want %g", name, *rep.Progress.Left, c.want)
		}
	}
}

func TestAPlanThatCannotBeDecodedIsUnread(t *testing.T) {
	rep := Report{Unfinished: true}
	rep.addProgress(&state.Snapshot{}, &journal.State{Begin: &journal.Begin{Plan: []byte("{}")}}, nil)
	if rep.Progress != nil || len(rep.Unread) != 1 || rep.Unread[0].What != state.PartPlan {
		t.Errorf("got %+v, want Progress = nil, len(Unread) = 1 and Unread[0].What = %v", rep, state.PartPlan)
	}
}

func TestNoTimeIsEstimatedWhileCopiesWaitForADownBroker(t *testing.T) {
	p := Progress{Bytes: 1e9, BytesDone: 10, Pace: &throttle.Pace{Down: ids{5}}}
	p.addRate(&Progress{}, 10)
	if p.Rate == nil || p.Left != nil {
		t.Errorf("got %+v, want a rate and no time left", p)
	}
}
