package config

import (
	"testing"

	"ballast/config/diag"
)

func TestOnlyErrorsInNeededBlocksCount(t *testing.T) {
	const needed = `variable "port" { default = 1 }
locals { address = "kafka:${var.port}" }
cluster "a" {
  bootstrap = [local.address]
}
`
	for text, counts := range map[string]bool{
		`topic "a" { partitions = nope }`:         false,
		`locals { other = local.other }`:          false,
		`variable "unset" {}`:                     false,
		`tpoic "a" {}`:                            false,
		"<<<<<<< HEAD\ntopic \"a {\n":             false,
		"/*\njournal {\n}\n*/\ntopic \"a\" { = }": false,
		`locals { address = "twice" }`:            true,
		`variable "port" {}`:                      true,
		`journl { backend = "kafka" }`:            true,
		`journal "a" {}`:                          true,
		"journal {\n backend: kafka\n}":           true,
		"topic \"a\" {\n  journal {}\n":           true,
	} {
		for _, files := range [][]string{{"main.hcl", needed + text}, {"main.hcl", needed, "other.hcl", text}} {
			l := Load(write(t, files...), Options{Blocks: []string{"cluster", "journal"}})
			if diag.HasErrors(l.Diagnostics) != counts {
				t.Errorf("%s gives %s", text, printed(t, l))
			} else if !counts && (l.Desired.Cluster.Bootstrap[0] != "kafka:1" || l.Desired.Journal.Source.Line != 0) {
				t.Errorf("%s gives %+v", text, l.Desired)
			}
		}
	}
}

func TestABrokenNeededBlockWithAnUnquotedLabelIsReported(t *testing.T) {
	for _, text := range []string{"broker 3 {\n}\n", "cluster prod { = }\n"} {
		l := Load(write(t, "main.hcl", text), Options{Blocks: []string{"cluster", "broker"}})
		if len(l.Diagnostics) == 0 || l.Diagnostics[0].Code != "syntax_error" {
			t.Errorf("%q: got %q, want a syntax error", text, printed(t, l))
		}
	}
}

func TestABlockAfterAnUnclosedOneIsRecoveredWithOrWithoutQuotes(t *testing.T) {
	for _, label := range []string{`"prod"`, "prod"} {
		text := "topic \"a\" {\ncluster " + label + " {\n  bootstrap = [\"kafka:1\"]\n}\n"
		l := Load(write(t, "main.hcl", text), Options{Blocks: []string{"cluster"}})
		if diag.HasErrors(l.Diagnostics) || l.Desired.Cluster.Name != "prod" {
			t.Errorf("with the label %s: got %q, want the cluster block without errors", label, printed(t, l))
		}
	}
}
