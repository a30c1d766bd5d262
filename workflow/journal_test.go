package workflow

import (
	"slices"
	"testing"
	"testing/synctest"

	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
)

func TestWhereTheTopicOfAJournalIsCreated(t *testing.T) {
	const sites = "site \"east\" { racks = [\"r1\"] }\nsite \"west\" { racks = [\"r2\"] }\n"
	withSites := []plans.Broker{{ID: 1, Rack: "r1", Site: "east"}, {ID: 3, Rack: "r2", Site: "west"}}
	for name, test := range map[string]struct {
		hcl  string
		plan *plans.Plan
		want []state.BrokerID
	}{
		"on three brokers":           {want: []state.BrokerID{1, 2, 3}},
		"not on a drained one":       {hcl: `broker "1" { drain = true }`, want: []state.BrokerID{2, 3, 4}},
		"nor if the plan drains it":  {plan: &plans.Plan{Brokers: []plans.Broker{{ID: 1, Drains: true}}}, want: []state.BrokerID{2, 3, 4}},
		"twice in each of two sites": {hcl: sites, want: []state.BrokerID{1, 2, 3, 4}},
		"also in those of the plan":  {plan: &plans.Plan{Brokers: withSites}, want: []state.BrokerID{1, 2, 3, 4}},
		"not in a hosted cluster":    {hcl: sites + `cluster "c" { place_replicas = false }`, want: []state.BrokerID{1, 2, 3}},
		"nor if the plan is for one": {plan: &plans.Plan{Brokers: withSites, Changes: []plans.Change{{Hosted: true}}}, want: []state.BrokerID{1, 2, 3}},
	} {
		synctest.Test(t, func(t *testing.T) {
			ws := workspaceOf(t, "journal { backend = \"kafka\" }\n"+test.hcl)
			box := useCluster(t, ws, sandbox.Empty(4, 2))
			must(t, ws.connect(t.Context()))
			defer ws.close()
			must(t, ws.openJournal(t.Context(), test.plan))
			must(t, ws.Journal.Lock(t.Context(), Holder("apply")))
			got := box.Snapshot().Topic(ws.Loaded.Desired.Journal.Topic).Partitions[0].Replicas
			if !slices.Equal(slices.Sorted(slices.Values(got)), test.want) {
				t.Errorf("%s: got %v, want slices.Sorted(slices.Values(got)) = %v", name, got, test.want)
			}
		})
	}
}

func TestAJournalWhoseBrokersAreDownSuggestsALocalOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ws, snap := workspaceOf(t, "journal {\n backend = \"kafka\"\n topic = \"log\"\n}"), snapshotOf("log")
		down := []state.BrokerID{2}
		snap.Brokers = append(snap.Brokers, state.Broker{ID: 2})
		snap.Topics[0].Partitions[0] = state.Partition{Replicas: down, ISR: down, Offline: down, Leader: state.NoLeader}
		useCluster(t, ws, snap)
		err := ws.open(t.Context())
		defer ws.close()
		if err == nil {
			_, err = ws.Journal.Read(t.Context())
		}
		expectError(t, "the journal", err, "ballast apply -local-journal")
	})
}

func TestAJournalInKafkaIsOpenedOnce(t *testing.T) {
	ws := workspaceOf(t, `journal { backend = "kafka" }`)
	useCluster(t, ws, snapshotOf())
	must(t, ws.open(t.Context()))
	first := ws.Journal
	must(t, ws.openJournal(t.Context(), &plans.Plan{}))
	if ws.Journal != first {
		t.Error("the journal was opened again")
	}
}

func TestAJournalGetsASingleReplicaOnlyIfTheOtherBrokerIsDeclaredDead(t *testing.T) {
	for hcl, want := range map[string]string{"": "-local-journal", `broker "2" { dead = true }`: ""} {
		synctest.Test(t, func(t *testing.T) {
			ws, snap := workspaceOf(t, "journal { backend = \"kafka\" }\n"+hcl), snapshotOf()
			snap.Brokers = append(snap.Brokers, state.Broker{ID: 2})
			useCluster(t, ws, snap)
			must(t, ws.connect(t.Context()))
			defer ws.close()
			must(t, ws.openJournal(t.Context(), nil))
			err := ws.Journal.Lock(t.Context(), Holder("apply"))
			if want == "" {
				must(t, err)
			} else {
				expectError(t, "the lock", err, want)
			}
		})
	}
}
