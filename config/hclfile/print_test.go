package hclfile

import (
	"strings"
	"testing"

	"ballast/config/diag"
)

func TestADiagnosticQuotesOnlyALineThatExistsAndHasNoPassword(t *testing.T) {
	const src = "topic \"a\" {\n  partitions = 0\n  password = \"hunter2\"\n}\ntopic \"b\" {}"
	kept, dropped := Parse("kept.hcl", []byte(src)), Parse("dropped.hcl", []byte(src))
	dropped.DropBody()
	for _, c := range []struct {
		file     string
		line     int
		clusters []string
		want     string
	}{
		{"kept.hcl", 2, nil, `Error: No on kept.hcl line 2, in topic "a": 2: partitions = 0`},
		{"dropped.hcl", 2, nil, `Error: No on dropped.hcl line 2, in topic "a": 2: partitions = 0`},
		{"kept.hcl", 3, nil, `Error: No on kept.hcl line 3, in topic "a"`},
		{"kept.hcl", 1, nil, `Error: No on kept.hcl line 1, in topic "a": 1: topic "a" {`},
		{"kept.hcl", 5, nil, `Error: No on kept.hcl line 5, in topic "b": 5: topic "b" {}`},
		{"kept.hcl", 6, nil, `Error: No on kept.hcl line 6`},
		{"kept.hcl", 99, nil, `Error: No on kept.hcl line 99`},
		{"unknown.hcl", 2, []string{"dev"}, `Error: No (cluster "dev") on unknown.hcl line 2`},
	} {
		d := diag.Diagnostic{Severity: diag.SeverityError, Summary: "No", Clusters: c.clusters}
		d.File, d.Line = c.file, c.line
		var out strings.Builder
		err := Print(&out, []diag.Diagnostic{d}, map[string]*File{kept.Name: kept, dropped.Name: dropped}, PrintOptions{})
		if got := strings.Join(strings.Fields(out.String()), " "); err != nil || got != c.want {
			t.Errorf("got %q, %v; want %q", got, err, c.want)
		}
	}
}

func TestAPasswordInAnObjectIsNotPrintable(t *testing.T) {
	for _, entry := range []string{`password: "hunter2"`, `"ssl.key.password" : "hunter2"`} {
		if Parse("main.hcl", []byte(`topic "a" { config = { `+entry+` } }`)).isPrintable(1) {
			t.Errorf("a line with %s can be printed", entry)
		}
	}
}

func TestOnlyAMapIsSaidToNeedAnEqualsSign(t *testing.T) {
	for header, want := range map[string]bool{
		"topic \"a\" {\n  config {": true,
		`topic "a" { config {`:      true,
		`topic app-config {`:        false,
		`topic config {`:            false,
	} {
		detail := Parse("main.hcl", []byte(header+"\n  \"retention.ms\" = 1\n}\n")).Diags[0].Detail
		if got := strings.Contains(detail, "needs an equals sign"); got != want {
			t.Errorf("the error after %q says %q, want advice on an equals sign: %t", header, detail, want)
		}
	}
}
