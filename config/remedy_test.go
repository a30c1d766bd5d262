package config

import (
	"strings"
	"testing"

	"ballast/config/diag"
)

func TestARemedyFitsTheBlocksThatExist(t *testing.T) {
	d := &Desired{Cluster: Cluster{Name: "prod"}, Brokers: []Broker{{ID: 1, Source: diag.Source{File: "b.hcl", Line: 3}}}}
	d.Identities = make(Identities, 2)
	for declare, want := range map[string]string{
		`balance {}`:                       "declare: balance {}",
		`broker "1" { dead = true }`:       `declare this in broker "1" (b.hcl:3): dead = true`,
		`broker "2" { dead = true }`:       "broker \"2\" {\n    clusters = [\"prod\"]\n    dead = true\n  }",
		"broker \"1\" {}\nbroker \"2\" {}": `instead of adding them: broker "1" (b.hcl:3).`,
	} {
		if got := diag.Text("", []diag.Remedy{d.FitRemedy(diag.Remedy{Declare: declare})}); !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %q, want it to end with %q", declare, got, want)
		}
	}
}
