package config

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config/diag"
	"ballast/config/schema"
)

// An attribute that no code reads would be accepted and do nothing. To find such attributes, the test gives
// each one a value that cannot be evaluated, and expects an error on that line.
func TestEveryDeclaredAttributeIsRead(t *testing.T) {
	var check func(opening string, depth int, b schema.BlockSchema)
	check = func(opening string, depth int, b schema.BlockSchema) {
		opening += b.Name + strings.Repeat(` "1"`, len(b.Labels)) + " {\n"
		for _, name := range slices.Concat(b.Required, b.Optional) {
			text := opening + name + " = nope()\n"
			for _, other := range b.Required {
				if other != name {
					text += other + " = false\n"
				}
			}
			text += strings.Repeat("}\n", depth)
			if !strings.HasPrefix(text, "cluster") {
				// The label of an on block must name a declared cluster.
				text += `cluster "1" {}`
			}
			l := load(t, text)
			assert.True(t, slices.ContainsFunc(l.Diagnostics, func(d diag.Diagnostic) bool { return d.Line == depth+1 }),
				"nothing reads\n%s", text)
		}
		for _, inner := range b.Blocks {
			check(opening, depth+1, inner)
		}
	}
	for _, b := range schema.Language {
		check("", 1, b)
	}
}

func TestABlockAcceptsOnlyTheAttributesOfItsKind(t *testing.T) {
	for name, test := range map[string]struct{ text, want string }{
		"client_id in a quota": {`quota "User:a" { client_id = "b" }`, ""},
		"config in a quota":    {`quota "User:a" { config = {} }`, "unknown_attribute main.hcl:2"},
		"consent in a quota":   {`quota "User:a" { allow_data_loss = true }`, "unknown_attribute main.hcl:2"},
		"clusters in apply":    {`apply { clusters = ["dev"] }`, ""},
		"name in apply":        {`apply { name = "a" }`, "unknown_attribute main.hcl:2"},
		"clusters in a variable": {`variable "a" {
			default = 1
			clusters = ["dev"]
		}`, "unknown_attribute main.hcl:4"},
		"the rules of a topic in on": {`topic "a" {
			on "dev" {
				keyed = true
				leaders {}
			}
		}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			assert.Equal(t, test.want, codesAt(load(t, "cluster \"dev\" {}\n"+test.text)))
		})
	}
}
