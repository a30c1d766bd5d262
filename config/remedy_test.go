package config

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config/diag"
)

func TestARemedyFitsTheBlocksThatExist(t *testing.T) {
	d := &Desired{Cluster: Cluster{Name: "prod"}, Brokers: []Broker{{ID: 1, Source: diag.Source{File: "b.hcl", Line: 3}}}}
	d.Identities = make(Identities, 2)
	for name, test := range map[string]struct{ declare, want string }{
		"a new block":       {`balance {}`, "declare: balance {}"},
		"a declared broker": {`broker "1" { dead = true }`, `declare this in broker "1" (b.hcl:3): dead = true`},
		"an undeclared broker": {`broker "2" { dead = true }`, `broker "2" {
    clusters = ["prod"]
    dead = true
  }`},
		"both kinds of brokers": {"broker \"1\" {}\nbroker \"2\" {}", `instead of adding them: broker "1" (b.hcl:3).`},
	} {
		t.Run(name, func(t *testing.T) {
			got := diag.Text("", []diag.Remedy{d.FitRemedy(diag.Remedy{Declare: test.declare})})
			assert.Regexp(t, regexp.QuoteMeta(test.want)+"$", got)
		})
	}
}
