package hclfile

import (
	"bytes"
	"slices"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
)

// Format formats a text as Read returns it, and keeps its comments. Formatting the result again
// changes nothing. If the file has syntax errors, Format returns them instead.
func Format(name string, src []byte) ([]byte, []diag.Diagnostic) {
	f := Parse(name, src)
	if f.RefuseMisleadingText(); diag.HasErrors(f.Diags) {
		return nil, f.Diags
	}
	return FormatValid(name, src)
}

// FormatValid is like Format, but does not look for errors.
func FormatValid(name string, src []byte) ([]byte, []diag.Diagnostic) {
	out := normalizeLines(src)
	// Aligning a line can move the comment of the line above it, so formatting is repeated until nothing
	// changes.
	const maxPasses = 5
	for range maxPasses {
		again := normalizeLines(hclwrite.Format(out))
		if bytes.Equal(again, out) {
			return out, nil
		}
		out = again
	}
	const detail = "Its comments and line breaks are too unusual. Simplify them."
	return nil, []diag.Diagnostic{diag.ErrorAt("not_formattable", "Cannot format the file", detail, Start(name))}
}

// normalizeLines removes empty lines at both ends of the file.
func normalizeLines(src []byte) []byte {
	src = bytes.Trim(src, "\n")
	if len(src) == 0 {
		return nil
	}
	return append(slices.Clip(src), '\n')
}

// ValueText returns a value as HCL.
func ValueText(v cty.Value) string { return string(hclwrite.TokensForValue(v).Bytes()) }
