package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/internal/lists"
)

// clusterBlocks turns "dev=1 prod" into a block "dev" with the id "1", and a block "prod" without an id.
func clusterBlocks(blocks string) (text string) {
	for block := range strings.FieldsSeq(blocks) {
		if label, id, hasID := strings.Cut(block, "="); hasID {
			text += fmt.Sprintf("cluster %q { cluster_id = %q }\n", label, id)
		} else {
			text += fmt.Sprintf("cluster %q {}\n", label)
		}
	}
	return text
}

func TestWhichEarlierBlockIsTheSameCluster(t *testing.T) {
	for name, test := range map[string]struct{ earlier, later, want string }{
		"the same label":               {"dev prod", "dev prod", "dev"},
		"another block goes":           {"dev prod", "dev", "dev"},
		"another block comes":          {"dev", "dev prod", "dev"},
		"the block is new":             {"prod", "dev prod", ""},
		"it gets its id":               {"dev prod", "dev=1 prod=2", "dev"},
		"it loses its id":              {"dev=1 prod=2", "dev prod=2", "dev"},
		"the only block is renamed":    {"old", "dev=1", "old"},
		"both are renamed":             {"a=2 b=1", "dev=1 prod=2", "b"},
		"the labels are swapped":       {"dev=2 prod=1", "dev=1 prod=2", "prod"},
		"a rename is not guessed":      {"old prod", "dev prod", ""},
		"a new id":                     {"dev=1 prod=2", "dev=3 prod=2", ""},
		"a new id of the only block":   {"dev=1", "dev=3", ""},
		"its id went to another block": {"dev=1", "dev prod=1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			later := declaredFor(t, write(t, "main.hcl", clusterBlocks(test.later)), "dev")
			l := Load(write(t, "main.hcl", clusterBlocks(test.earlier)+`topic "t" { name = cluster.name }`),
				Options{LaterVersion: later})
			got := strings.Join(lists.Map(l.Desired.Topics, func(t Topic) string { return t.Name }), " ")
			assert.Equal(t, test.want, got)
			assert.Empty(t, l.Diagnostics)
		})
	}
}

func TestSeveralClustersStateDifferentIDsInTheirFiles(t *testing.T) {
	const others = `
cluster "prod" { cluster_id = local.id }
locals { id = "id-${cluster.name}" }
variable "id" { default = "id-dev" }`
	env := func(name string) (string, bool) { return "id-dev", name == "ID" }
	for name, test := range map[string]struct {
		id      string
		options Options
		want    string
	}{
		"a string":                  {id: `"id-dev"`},
		"none":                      {id: "null"},
		"a local":                   {id: "local.id"},
		"the default of a variable": {id: "var.id"},
		"-var": {
			id: "var.id", options: Options{Vars: []string{"id=x"}}, want: "invalid_value main.hcl:1",
		},
		"env":                           {id: `env("ID")`, options: Options{Env: env}, want: "invalid_value main.hcl:1"},
		"env in a review":               {id: `env("ID")`, options: Options{Offline: true}, want: "invalid_value main.hcl:1"},
		"the id of prod":                {id: `"id-prod"`, want: "duplicate_cluster main.hcl:2"},
		"status works despite an error": {id: `"id-prod"`, options: Options{Blocks: []string{"cluster"}}},
	} {
		t.Run(name, func(t *testing.T) {
			test.options.Cluster = "dev"
			l := Load(write(t, "main.hcl", `cluster "dev" { cluster_id = `+test.id+" }"+others), test.options)
			assert.Equal(t, test.want, codesAt(l))
		})
	}
}
