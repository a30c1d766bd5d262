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
