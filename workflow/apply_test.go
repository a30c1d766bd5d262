package workflow

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/planner/plans"
	"ballast/state"
)

// planOf returns the plan of a configuration for one of its clusters.
func planOf(t *testing.T, hcl, label string, snap *state.Snapshot) *plans.Plan {
	t.Helper()
	ws := workspaceOf(t, hcl)
	ws.Options.Config.Cluster = label
	useSnapshot(t, ws, snap)
	p := Plan(t.Context(), ws.Options).Plan
	require.False(t, p.Errored)
	return p
}

func TestASavedPlanMustHaveTheLabelAndTheJournalOfTheConfiguration(t *testing.T) {
	const moved = "The journal has moved"
	journalIn := func(topic string) string {
		return `
			journal {
				backend = "kafka"
				topic = "` + topic + `"
			}
		`
	}
	for name, test := range map[string]struct{ label, journal, want string }{
		"it has both":            {"prod", journalIn("log"), ""},
		"it has another label":   {"dev", journalIn("log"), `The plan is of cluster "dev", not "prod"`},
		"it has another topic":   {"prod", journalIn("old"), moved},
		"it has a local journal": {"prod", "", moved},
	} {
		t.Run(name, func(t *testing.T) {
			var text bytes.Buffer
			require.NoError(t, plans.Encode(&text, planOf(t, prodBlock+devBlock+test.journal, test.label, snapshotOf())))
			file := filepath.Join(t.TempDir(), "plan.json")
			require.NoError(t, os.WriteFile(file, text.Bytes(), 0o644))
			ws := workspaceOf(t, prodBlock+devBlock+journalIn("log"))
			ws.Options.Config.Cluster = "prod"
			useCluster(t, ws, snapshotOf())
			_, err := Apply(t.Context(), ws.Options, ApplyRequest{PlanFile: file, Execute: executeNothing})
			expectRefusal(t, err, test.want)
		})
	}
}

func TestWhichOlderPlansTheConfigurationApproves(t *testing.T) {
	const grows, deletes = `topic "a" { partitions = 2 }`, `
		absent_topic "a" {
			clusters = ["prod"]
		}`
	const losesAndGrows = `
broker_class "east" { racks = ["r1"] }
topic "a" {
  partitions      = 2
  allow_data_loss = true
  config          = { "retention.ms" = "1d" }
  replicas { class = "east" }
}`
	snap := snapshotOf("a")
	snap.Brokers[0].Rack, snap.Topics[0].Partitions[0].Size = "r1", state.KnownSize(0)
	for name, test := range map[string]struct {
		planned, declared, want string
	}{
		"a saved plan may differ":       {grows, `topic "a" {}`, ""},
		"but not in a deletion":         {deletes, `topic "a" {}`, `The plan deletes topic "a"`},
		"nor in a loss of records":      {losesAndGrows, grows, `The plan allows data loss in topic "a"`},
		"a loss beside a rule of racks": {losesAndGrows, losesAndGrows, ""},
	} {
		t.Run(name, func(t *testing.T) {
			ws := workspaceOf(t, prodBlock+devBlock+test.declared)
			ws.Options.Config.Cluster = "prod"
			require.NoError(t, ws.loadValid())
			log, err := journal.OpenFile(t.TempDir(), snap.ClusterID)
			require.NoError(t, err)
			ws.Journal = journal.Open(log, snap.ClusterID)
			r := &applyRun{
				Plan:    planOf(t, prodBlock+devBlock+test.planned, "prod", snap),
				ws:      ws,
				request: ApplyRequest{PlanFile: "plan.json"},
			}
			r.asksForLosses = true
			expectRefusal(t, r.approve(t.Context(), snap), test.want)
		})
	}
}

func TestTheCommandThatPlansAgainKeepsTheScope(t *testing.T) {
	for want, p := range map[string]*plans.Plan{
		"ballast plan -out FILE":                 {},
		"ballast plan -base COMMIT -out FILE":    {Review: &plans.Review{}},
		"ballast plan -target topic.a -out FILE": {Targets: []string{"topic.a"}},
	} {
		t.Run(want, func(t *testing.T) {
			r := &applyRun{ws: workspaceIn(t, "."), Plan: p}
			assert.Contains(t, r.planAgain("FILE").String(), want)
		})
	}
}
