package workflow

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
)

func TestWhereTheTopicOfAJournalIsCreated(t *testing.T) {
	const sites = `
		site "east" { racks = ["r1"] }
		site "west" { racks = ["r2"] }
	`
	withSites := []plans.Broker{{ID: 1, Rack: "r1", Site: "east"}, {ID: 3, Rack: "r2", Site: "west"}}
	for name, test := range map[string]struct {
		hcl  string
		plan *plans.Plan
		want []state.BrokerID
	}{
		"on three brokers":     {want: []state.BrokerID{1, 2, 3}},
		"not on a drained one": {hcl: `broker "1" { drain = true }`, want: []state.BrokerID{2, 3, 4}},
		"nor if the plan drains it": {
			plan: &plans.Plan{Brokers: []plans.Broker{{ID: 1, Drains: true}}}, want: []state.BrokerID{2, 3, 4},
		},
		"twice in each of two sites": {hcl: sites, want: []state.BrokerID{1, 2, 3, 4}},
		"also in those of the plan":  {plan: &plans.Plan{Brokers: withSites}, want: []state.BrokerID{1, 2, 3, 4}},
		"not in a hosted cluster": {
			hcl: sites + `cluster "c" { place_replicas = false }`, want: []state.BrokerID{1, 2, 3},
		},
		"nor if the plan is for one": {
			plan: &plans.Plan{Brokers: withSites, Changes: []plans.Change{{Hosted: true}}}, want: []state.BrokerID{1, 2, 3},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ws := workspaceOf(t, "journal { backend = \"kafka\" }\n"+test.hcl)
				box := useCluster(t, ws, sandbox.Empty(4, 2))
				require.NoError(t, ws.connect(t.Context()))
				defer ws.close()
				require.NoError(t, ws.openJournal(t.Context(), test.plan))
				require.NoError(t, ws.Journal.Lock(t.Context(), Holder("apply")))
				got := box.Snapshot().Topic(ws.Loaded.Desired.Journal.Topic).Partitions[0].Replicas
				assert.Equal(t, test.want, slices.Sorted(slices.Values(got)))
			})
		})
	}
}

func TestAJournalWhoseBrokersAreDownSuggestsALocalOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ws, snap := workspaceOf(t, `
			journal {
				backend = "kafka"
				topic = "log"
			}`), snapshotOf("log")
		down := []state.BrokerID{2}
		snap.Brokers = append(snap.Brokers, state.Broker{ID: 2})
		snap.Topics[0].Partitions[0] = state.Partition{Replicas: down, ISR: down, Offline: down, Leader: state.NoLeader}
		useCluster(t, ws, snap)
		err := ws.open(t.Context())
		defer ws.close()
		if err == nil {
			_, err = ws.Journal.Read(t.Context())
		}
		expectRefusal(t, err, "ballast apply -local-journal")
	})
}

func TestAJournalInKafkaIsOpenedOnce(t *testing.T) {
	ws := workspaceOf(t, `journal { backend = "kafka" }`)
	useCluster(t, ws, snapshotOf())
	require.NoError(t, ws.open(t.Context()))
	first := ws.Journal
	require.NoError(t, ws.openJournal(t.Context(), &plans.Plan{}))
	assert.Same(t, first, ws.Journal, "the journal was opened again")
}

func TestAJournalGetsASingleReplicaOnlyIfTheOtherBrokerIsDeclaredDead(t *testing.T) {
	for hcl, want := range map[string]string{"": "-local-journal", `broker "2" { dead = true }`: ""} {
		t.Run(hcl, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ws, snap := workspaceOf(t, "journal { backend = \"kafka\" }\n"+hcl), snapshotOf()
				snap.Brokers = append(snap.Brokers, state.Broker{ID: 2})
				useCluster(t, ws, snap)
				require.NoError(t, ws.connect(t.Context()))
				defer ws.close()
				require.NoError(t, ws.openJournal(t.Context(), nil))
				err := ws.Journal.Lock(t.Context(), Holder("apply"))
				expectRefusal(t, err, want)
			})
		})
	}
}
