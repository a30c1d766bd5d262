package hclfile

import (
	"bytes"

	"github.com/hashicorp/hcl/v2/hclwrite"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
)

// Format formats a file and keeps its comments. Formatting the result again
// changes nothing. If the file has syntax errors, Format returns them instead.
func Format(name string, src []byte) ([]byte, []diag.Diagnostic) {
	src = bytes.TrimPrefix(src, []byte("\ufeff"))
	if diags := Parse(name, src).Diags; diag.HasErrors(diags) {
		return nil, diags
	}
	out := normalizeLines(hclwrite.Format(normalizeLines(src)))
	// Aligning a line can move the comment of the line above it, so formatting is repeated until nothing
	// changes.
	const maxRepeats = 4
	for range maxRepeats {
		again := normalizeLines(hclwrite.Format(out))
		if bytes.Equal(again, out) {
			return out, nil
		}
		out = again
	}
	const detail = "Its comments and line breaks are too unusual. Simplify them."
	return nil, []diag.Diagnostic{diag.ErrorAt("not_formattable", "Cannot format the file", detail, Start(name))}
}

// normalizeLines converts line breaks to \n, and removes empty lines at both ends of the file.
func normalizeLines(src []byte) []byte {
	src = bytes.Trim(bytes.ReplaceAll(src, []byte("\r\n"), []byte("\n")), "\n")
	if len(src) == 0 {
		return nil
	}
	return append(src, '\n')
}

// ValueText returns a value as HCL.
func ValueText(v cty.Value) string { return string(hclwrite.TokensForValue(v).Bytes()) }
