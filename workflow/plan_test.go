package workflow

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

func TestAnExplanationUsesTheFutureBrokersOfItsPlan(t *testing.T) {
	ws := workspaceOf(t, `
		broker "2" {}
		topic "a" {
			replicas { brokers = [2] }
		}`)
	ws.Options.WhatIf = true
	useSnapshot(t, ws, snapshotOf("a"))
	planned := Plan(t.Context(), ws.Options)
	got, err := planned.Explain("a", 0)
	require.NoError(t, err)
	assert.Equal(t, []state.BrokerID{2}, got.After)
}

func TestAnExplanationFollowsThePlanThatLeavesOutATeam(t *testing.T) {
	const topics = `
		topic "t1" { partitions = 2 }
		topic "u1" { partitions = 9 }
	`
	ws := workspaceOf(t, teamsWithPolicy+topics)
	useSnapshot(t, ws, snapshotOf("t1", "u1"))
	planned := Plan(t.Context(), ws.Options)
	got, err := planned.Explain("t1", 1)
	require.NoError(t, err)
	assert.Empty(t, got.Failed, "want the new partition of the team without errors")
	_, err = planned.Explain("u1", 1)
	require.Error(t, err)
	got, err = planned.Explain("u1", 0)
	require.NoError(t, err)
	assert.Len(t, got.Failed, 1)
}
