package workflow

import (
	"slices"
	"testing"

	"ballast/state"
)

func TestAnExplanationUsesTheFutureBrokersOfItsPlan(t *testing.T) {
	ws := workspaceOf(t, "broker \"2\" {}\ntopic \"a\" {\n replicas { brokers = [2] }\n}")
	ws.Options.WhatIf = true
	useSnapshot(t, ws, snapshotOf("a"))
	planned := Plan(t.Context(), ws.Options)
	got, err := planned.Explain("a", 0)
	must(t, err)
	if !slices.Equal(got.After, []state.BrokerID{2}) {
		t.Errorf("got %+v, want After = [2]", got)
	}
}

func TestAnExplanationFollowsThePlanThatLeavesOutATeam(t *testing.T) {
	const topics = "topic \"t1\" { partitions = 2 }\ntopic \"u1\" { partitions = 9 }\n"
	ws := workspaceOf(t, teamsWithPolicy+topics)
	useSnapshot(t, ws, snapshotOf("t1", "u1"))
	planned := Plan(t.Context(), ws.Options)
	if got, err := planned.Explain("t1", 1); err != nil || len(got.Failed) > 0 {
		t.Errorf("got %+v, %v, want the new partition of the team without errors", got, err)
	}
	if got, err := planned.Explain("u1", 1); err == nil {
		t.Errorf("got %+v for a partition that the plan does not add, want an error", got)
	}
	if got, err := planned.Explain("u1", 0); err != nil || len(got.Failed) != 1 {
		t.Errorf("got %+v, %v, want the error for which the team is left out", got, err)
	}
}
