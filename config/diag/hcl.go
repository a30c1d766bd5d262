package diag

import (
	"cmp"
	"strings"

	"github.com/hashicorp/hcl/v2"
)

// HCLCodes are the codes of hcl's own errors, by their summaries.
var HCLCodes = map[string]string{
	"Unsupported argument":          "unknown_attribute",
	"Unsupported block type":        "unknown_block",
	"Missing required argument":     "missing_attribute",
	"Call to unknown function":      "unknown_function",
	"Function calls not allowed":    "unknown_function",
	"Not enough function arguments": "invalid_call",
	"Too many function arguments":   "invalid_call",
	"Invalid function argument":     "invalid_call",
	"Error in function call":        "invalid_call",
	"Unknown variable":              "unknown_variable",
	"Variables not allowed":         "unknown_variable",
}

// FromHCL converts diagnostics of hcl. Those that are not in HCLCodes get the default code.
func FromHCL(diags hcl.Diagnostics, defaultCode string) []Diagnostic {
	var out []Diagnostic
	for _, d := range diags {
		code := cmp.Or(HCLCodes[d.Summary], defaultCode)
		severity := SeverityError
		at := hcl.Range{}
		if d.Severity == hcl.DiagWarning {
			severity = SeverityWarning
		}
		if d.Subject != nil && d.Subject.Filename != "" {
			at = *d.Subject
		} else if d.Context != nil {
			at = *d.Context
		}
		n := New(severity, code, d.Summary, withoutStackTrace(d.Detail), at)
		if strings.HasSuffix(code, "_attribute") || strings.HasSuffix(code, "_block") { // the manual calls them attributes
			n.Summary = strings.ReplaceAll(n.Summary, "argument", "attribute")
			n.Detail = strings.ReplaceAll(n.Detail, "argument", "attribute")
		}
		if d.Expression != nil && d.EvalContext != nil {
			n = n.Evaluating(d.Expression, d.EvalContext)
		}
		out = append(out, n)
	}
	return out
}

// withoutStackTrace shortens the error of a function that panics, as log does for a negative
// number. It searches the text, because try keeps nothing else of its arguments' errors.
func withoutStackTrace(detail string) string {
	if call, _, panicked := strings.Cut(detail, "panic in function implementation"); panicked {
		return call + "an argument is out of range."
	}
	return detail
}
