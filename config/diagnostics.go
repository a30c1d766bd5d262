package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"
)

// Severity of a Diagnostic.
type Severity string

// The severities.
const (
	SeverityError   Severity = "error"
	SeverityWarning Severity = "warning"
)

// Diagnostic is an error or a warning that a person can act on. Plans hold
// them; Loaded.Print shows them with their source lines.
type Diagnostic struct {
	Severity Severity `json:"severity"`
	Code     string   `json:"code"`            // stable, for instance "partitions_lowered"
	Summary  string   `json:"summary"`         // one line: what is wrong
	Detail   string   `json:"detail"`          // why, and what to do
	Topic    string   `json:"topic,omitempty"` // Kafka name
	// Address is what the diagnostic is about, such as "topic.orders" or "broker.4". It is "" for
	// the whole configuration or cluster.
	Address string `json:"address,omitempty"`
	File    string `json:"file,omitempty"`
	Line    int    `json:"line,omitempty"`

	at         hcl.Range        // the part of the line to mark, if known
	expression hcl.Expression   // its variables are shown with their values; can be nil
	ctx        *hcl.EvalContext // of expression
}

// HasErrors reports whether any of the diagnostics is an error.
func HasErrors(diags []Diagnostic) bool {
	return slices.ContainsFunc(diags, func(d Diagnostic) bool { return d.Severity == SeverityError })
}

// errorAt returns an error that points at a part of a file.
func errorAt(code, summary, detail string, at hcl.Range) Diagnostic {
	return newDiagnostic(SeverityError, code, summary, detail, at)
}

// warningAt returns a warning that points at a part of a file.
func warningAt(code, summary, detail string, at hcl.Range) Diagnostic {
	return newDiagnostic(SeverityWarning, code, summary, detail, at)
}

func newDiagnostic(severity Severity, code, summary, detail string, at hcl.Range) Diagnostic {
	return Diagnostic{
		Severity: severity,
		Code:     code,
		Summary:  Safe(summary),
		Detail:   strings.TrimSpace(Safe(detail)),
		File:     at.Filename,
		Line:     at.Start.Line,
		at:       at,
	}
}

// about sets the topic, by its Kafka name.
func (d Diagnostic) about(topic string) Diagnostic {
	d.Topic = topic
	if topic != "" {
		d.Address = "topic." + topic
	}
	return d
}

// evaluating sets the expression that failed, so that Print can show the
// values of its variables.
func (d Diagnostic) evaluating(e hcl.Expression, ctx *hcl.EvalContext) Diagnostic {
	d.expression = e
	d.ctx = ctx
	return d
}

// isGeneralError reports whether d is an error without an address. In the top folder it stops
// every plan, and in a team's folder that team.
func isGeneralError(d Diagnostic) bool { return d.Severity == SeverityError && d.Address == "" }

// findings collects diagnostics, each once.
type findings struct {
	diagnostics     []Diagnostic
	seen            map[string]bool
	hasGeneralError bool // see isGeneralError
}

func (f *findings) add(d Diagnostic) {
	key := fmt.Sprint(d.File, d.Line, d.at.Start.Column, d.Topic, "\x00", d.Summary, "\x00", d.Detail)
	if f.seen[key] {
		return
	}
	if f.seen == nil {
		f.seen = map[string]bool{}
	}
	f.seen[key] = true
	f.hasGeneralError = f.hasGeneralError || isGeneralError(d)
	f.diagnostics = append(f.diagnostics, d)
}

// sorted returns the diagnostics in file order, those without a file first.
func (f *findings) sorted() []Diagnostic {
	slices.SortStableFunc(f.diagnostics, func(a, b Diagnostic) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.at.Start.Column, b.at.Start.Column))
	})
	return f.diagnostics
}

// hclCodes are the codes of hcl's own errors, by their summaries.
var hclCodes = map[string]string{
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

// fromHCL converts diagnostics of hcl. Those that are not in hclCodes get the default code.
func fromHCL(diags hcl.Diagnostics, defaultCode string) []Diagnostic {
	var out []Diagnostic
	for _, d := range diags {
		code := cmp.Or(hclCodes[d.Summary], defaultCode)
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
		n := newDiagnostic(severity, code, d.Summary, withoutStackTrace(d.Detail), at)
		if strings.HasSuffix(code, "_attribute") || strings.HasSuffix(code, "_block") { // the manual calls them attributes
			n.Summary = strings.ReplaceAll(n.Summary, "argument", "attribute")
			n.Detail = strings.ReplaceAll(n.Detail, "argument", "attribute")
		}
		if d.Expression != nil && d.EvalContext != nil {
			n = n.evaluating(d.Expression, d.EvalContext)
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
