package workflow

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

// declaredBy returns the configuration that a main.hcl declares.
func declaredBy(t *testing.T, hcl string) *config.Desired {
	t.Helper()
	ws := workspaceOf(t, hcl)
	require.NoError(t, ws.loadValid())
	return ws.Loaded.Desired
}

func TestACommandThatNeedsOnlyTheClusterAlsoGetsTheBrokersIfTheyAreValid(t *testing.T) {
	for hcl, want := range map[string]int{`broker "1" { drain = true }`: 1, `broker "1" { drain = 5 }`: 0} {
		t.Run(hcl, func(t *testing.T) {
			ws := workspaceOf(t, prodBlock+hcl)
			ws.needOnly()
			require.NoError(t, ws.loadValid())
			assert.Len(t, ws.Loaded.Desired.Brokers, want)
		})
	}
}

func TestWithoutAConfigurationTheClusterHasTheLabelOfTheFlag(t *testing.T) {
	ws := workspaceIn(t, t.TempDir())
	ws.Options.Config.Cluster = "prod"
	require.NoError(t, ws.loadOptional())
	assert.Equal(t, "prod", ws.Loaded.Desired.Cluster.Name)
}

func TestValidationKeepsTheFilesOfAllClustersForItsMessages(t *testing.T) {
	ws := workspaceOf(t, prodBlock+devBlock+`team "t" { topics = ["t*"] }`)
	writeConfig(t, filepath.Join(ws.Options.Dir, "teams", "t"), `topic "t1" { partitions = -1 }`)
	v := Validate(ws.Options)
	text := v.Loaded.Text("teams/t/main.hcl")
	assert.True(t, diag.HasErrors(v.Diagnostics), "%v", v.Diagnostics)
	assert.NotNil(t, text)
}

func TestValidationReturnsTheChosenClusterOrElseEachOne(t *testing.T) {
	for label, want := range map[string][]string{"": {"dev", "prod"}, "prod": {"prod"}} {
		t.Run(label, func(t *testing.T) {
			ws := workspaceOf(t, devBlock+prodBlock)
			ws.Options.Config.Cluster = label
			declared := Validate(ws.Options).Declared
			assert.Equal(t, want, lists.Map(declared, func(d *config.Desired) string { return d.Cluster.Name }))
		})
	}
}

// Package config has its own list of fields, because it cannot import package plans.
func TestAPolicyCanNameEachFieldThatAnEditCanHave(t *testing.T) {
	inNoEdit := []plans.Field{
		plans.FieldDrain, plans.FieldDead, plans.FieldBalance, plans.FieldThrottle, plans.FieldConsent, plans.FieldAbsent,
	}
	for field := range plans.Fields {
		ws := workspaceOf(t, `
			policy "p" {
				condition = !contains(plan.edits[*].field, "`+string(field)+`")
				error_message = "no"
			}`)
		got := Validate(ws.Options).Diagnostics
		assert.Equal(t, slices.Contains(inNoEdit, field), diag.HasErrors(got), "%s: %v", field, got)
	}
}

func TestAClusterBlockFreesATeamsFolderOnlyIfTheTeamIsCertainlyUndeclared(t *testing.T) {
	const refused = `is a folder of team "t"`
	for name, test := range map[string]struct{ top, want string }{
		"a team of all clusters": {`team "t" { topics = ["t*"] }`, refused},
		"a team of one cluster": {`team "t" {
 topics = ["t*"]
 clusters = ["prod"]
}`, refused},
		"a team with broken syntax": {`team "t" { topics = [ }`, refused},
		"another team":              {`team "u" { topics = ["u*"] }`, ""},
		"an error in another block": {`topic "a" {
 partitions = = 1
}
`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			folder := filepath.Join(workspaceOf(t, prodBlock+devBlock+test.top).Options.Dir, "teams", "t")
			writeConfig(t, folder, prodBlock)
			expectRefusal(t, refuseTeamFolder(folder), test.want)
		})
	}
}
