package workflow

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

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
	if p.Errored {
		t.Fatalf("got %+v, want no errors", errorsOf(p))
	}
	return p
}

func TestASavedPlanMustHaveTheLabelAndTheJournalOfTheConfiguration(t *testing.T) {
	const moved = "The journal has moved"
	journalIn := func(topic string) string { return "journal {\n backend = \"kafka\"\n topic = \"" + topic + "\"\n}\n" }
	for name, test := range map[string]struct{ label, journal, want string }{
		"it has both":            {"prod", journalIn("log"), ""},
		"it has another label":   {"dev", journalIn("log"), `The plan is of cluster "dev", not "prod"`},
		"it has another topic":   {"prod", journalIn("old"), moved},
		"it has a local journal": {"prod", "", moved},
	} {
		var text bytes.Buffer
		must(t, plans.Encode(&text, planOf(t, prodBlock+devBlock+test.journal, test.label, snapshotOf())))
		file := filepath.Join(t.TempDir(), "plan.json")
		must(t, os.WriteFile(file, text.Bytes(), 0o644))
		ws := workspaceOf(t, prodBlock+devBlock+journalIn("log"))
		ws.Options.Config.Cluster = "prod"
		useCluster(t, ws, snapshotOf())
		_, err := Apply(t.Context(), ws.Options, ApplyRequest{PlanFile: file, Execute: executeNothing})
		expectError(t, name, err, test.want)
	}
}

func TestWhichOlderPlansTheConfigurationApproves(t *testing.T) {
	const grows, deletes = `topic "a" { partitions = 2 }`, "absent_topic \"a\" {\n clusters = [\"prod\"]\n}"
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
		ws := workspaceOf(t, prodBlock+devBlock+test.declared)
		ws.Options.Config.Cluster = "prod"
		must(t, ws.loadValid())
		log, err := journal.OpenFile(t.TempDir(), snap.ClusterID)
		must(t, err)
		ws.Journal = journal.Open(log, snap.ClusterID)
		r := &applyRun{Plan: planOf(t, prodBlock+devBlock+test.planned, "prod", snap), ws: ws, request: ApplyRequest{PlanFile: "plan.json"}}
		expectError(t, name, r.approve(t.Context(), snap), test.want)
	}
}

func TestTheCommandThatPlansAgainKeepsTheScope(t *testing.T) {
	for want, p := range map[string]*plans.Plan{
		"ballast plan -out FILE":                 {},
		"ballast plan -base COMMIT -out FILE":    {Review: &plans.Review{}},
		"ballast plan -target topic.a -out FILE": {Targets: []string{"topic.a"}},
	} {
		expectText(t, "the command", (&applyRun{ws: workspaceIn(t, "."), Plan: p}).planAgain("FILE").String(), want)
	}
}
