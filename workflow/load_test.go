package workflow

import (
	"path/filepath"
	"slices"
	"testing"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

// declaredBy returns the configuration that a main.hcl declares.
func declaredBy(t *testing.T, hcl string) *config.Desired {
	t.Helper()
	ws := workspaceOf(t, hcl)
	must(t, ws.loadValid())
	return ws.Loaded.Desired
}

func TestACommandThatNeedsOnlyTheClusterAlsoGetsTheBrokersIfTheyAreValid(t *testing.T) {
	for hcl, want := range map[string]int{`broker "1" { drain = true }`: 1, `broker "1" { drain = 5 }`: 0} {
		ws := workspaceOf(t, prodBlock+hcl)
		ws.needOnly()
		must(t, ws.loadValid())
		if got := ws.Loaded.Desired.Brokers; len(got) != want {
			t.Errorf("%s: got %+v, want length = %v", hcl, got, want)
		}
	}
}

func TestWithoutAConfigurationTheClusterHasTheLabelOfTheFlag(t *testing.T) {
	ws := workspaceIn(t, t.TempDir())
	ws.Options.Config.Cluster = "prod"
	must(t, ws.loadOptional())
	if got := ws.Loaded.Desired.Cluster.Name; got != "prod" {
		t.Errorf("got %q, want %q", got, "prod")
	}
}

func TestValidationKeepsTheFilesOfAllClustersForItsMessages(t *testing.T) {
	ws := workspaceOf(t, prodBlock+devBlock+`team "t" { topics = ["t*"] }`)
	writeConfig(t, filepath.Join(ws.Options.Dir, "teams", "t"), `topic "t1" { partitions = -1 }`)
	v := Validate(ws.Options)
	if text := v.Loaded.Text("teams/t/main.hcl"); !diag.HasErrors(v.Diagnostics) || text == nil {
		t.Errorf("got %v and the text %q, want an error and the team's file", v.Diagnostics, text)
	}
}

func TestValidationReturnsTheChosenClusterOrElseEachOne(t *testing.T) {
	for label, want := range map[string][]string{"": {"dev", "prod"}, "prod": {"prod"}} {
		ws := workspaceOf(t, devBlock+prodBlock)
		ws.Options.Config.Cluster = label
		declared := Validate(ws.Options).Declared
		if got := lists.Map(declared, func(d *config.Desired) string { return d.Cluster.Name }); !slices.Equal(got, want) {
			t.Errorf("with the label %q: got %q, want %q", label, got, want)
		}
	}
}

// Package config has its own list of fields, because it cannot import package plans.
func TestAPolicyCanNameEachFieldThatAnEditCanHave(t *testing.T) {
	inNoEdit := []plans.Field{plans.FieldDrain, plans.FieldDead, plans.FieldBalance, plans.FieldThrottle, plans.FieldConsent, plans.FieldAbsent}
	for field := range plans.Fields {
		ws := workspaceOf(t, "policy \"p\" {\n condition = !contains(plan.edits[*].field, \""+string(field)+"\")\n error_message = \"no\"\n}")
		if got := Validate(ws.Options).Diagnostics; diag.HasErrors(got) != slices.Contains(inNoEdit, field) {
			t.Errorf("%s: diagnostics = %v", field, got)
		}
	}
}

func TestAClusterBlockFreesATeamsFolderOnlyIfTheTeamIsCertainlyUndeclared(t *testing.T) {
	const refused = `is a folder of team "t"`
	for name, test := range map[string]struct{ top, want string }{
		"a team of all clusters":    {`team "t" { topics = ["t*"] }`, refused},
		"a team of one cluster":     {"team \"t\" {\n topics = [\"t*\"]\n clusters = [\"prod\"]\n}", refused},
		"a team with broken syntax": {`team "t" { topics = [ }`, refused},
		"another team":              {`team "u" { topics = ["u*"] }`, ""},
		"an error in another block": {"topic \"a\" {\n partitions = = 1\n}\n", ""},
	} {
		folder := filepath.Join(workspaceOf(t, prodBlock+devBlock+test.top).Options.Dir, "teams", "t")
		writeConfig(t, folder, prodBlock)
		expectError(t, name, refuseTeamFolder(folder), test.want)
	}
}
