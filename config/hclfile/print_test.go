package hclfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config/diag"
)

func TestADiagnosticQuotesOnlyALineThatExistsAndHasNoPassword(t *testing.T) {
	const src = `topic "a" {
  partitions = 0
  password = "hunter2"
}
topic "b" {}`
	kept, dropped := Parse("kept.hcl", []byte(src)), Parse("dropped.hcl", []byte(src))
	dropped.DropBody()
	for _, c := range []struct {
		file     string
		line     int
		clusters []string
		want     string
	}{
		{file: "kept.hcl", line: 2, want: `Error: No on kept.hcl line 2, in topic "a": 2: partitions = 0`},
		{file: "dropped.hcl", line: 2, want: `Error: No on dropped.hcl line 2, in topic "a": 2: partitions = 0`},
		{file: "kept.hcl", line: 3, want: `Error: No on kept.hcl line 3, in topic "a"`},
		{file: "kept.hcl", line: 1, want: `Error: No on kept.hcl line 1, in topic "a": 1: topic "a" {`},
		{file: "kept.hcl", line: 5, want: `Error: No on kept.hcl line 5, in topic "b": 5: topic "b" {}`},
		{file: "kept.hcl", line: 6, want: `Error: No on kept.hcl line 6`},
		{file: "kept.hcl", line: 99, want: `Error: No on kept.hcl line 99`},
		{file: "unknown.hcl", line: 2, clusters: []string{"dev"}, want: `Error: No (cluster "dev") on unknown.hcl line 2`},
	} {
		t.Run(fmt.Sprintf("%s:%d", c.file, c.line), func(t *testing.T) {
			d := diag.Diagnostic{Severity: diag.SeverityError, Summary: "No", Clusters: c.clusters}
			d.File, d.Line = c.file, c.line
			var out strings.Builder
			err := Print(&out, []diag.Diagnostic{d}, map[string]*File{kept.Name: kept, dropped.Name: dropped}, PrintOptions{})
			got := strings.Join(strings.Fields(out.String()), " ")
			require.NoError(t, err)
			assert.Equal(t, c.want, got)
		})
	}
}

func TestAPasswordInAnObjectIsNotPrintable(t *testing.T) {
	for _, entry := range []string{`password: "hunter2"`, `"ssl.key.password" : "hunter2"`} {
		assert.False(t, Parse("main.hcl", []byte(`topic "a" { config = { `+entry+` } }`)).isPrintable(1),
			"a line with %s can be printed", entry)
	}
}

func TestOnlyAMapIsSaidToNeedAnEqualsSign(t *testing.T) {
	for header, want := range map[string]bool{
		"topic \"a\" {\n  config {": true,
		`topic "a" { config {`:      true,
		`topic app-config {`:        false,
		`topic config {`:            false,
	} {
		t.Run(header, func(t *testing.T) {
			detail := Parse("main.hcl", []byte(header+"\n  \"retention.ms\" = 1\n}\n")).Diags[0].Detail
			assert.Equal(t, want, strings.Contains(detail, "needs an equals sign"), detail)
		})
	}
}
