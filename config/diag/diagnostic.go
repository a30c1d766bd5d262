package diag

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"ballast/internal/phrase"
)

// Severity of a Diagnostic.
type Severity string

// The severities.
const (
	SeverityError   Severity = "error"
	SeverityWarning Severity = "warning"
)

// Source is a line of a configuration. It is zero for something that is not declared.
type Source struct {
	File string `json:"file"`
	Line int    `json:"line"` // from 1
}

// Place returns "FILE:LINE".
func (s Source) Place() string { return fmt.Sprintf("%s:%d", s.File, s.Line) }

// Range returns the range for a diagnostic about the whole line.
func (s Source) Range() hcl.Range {
	return hcl.Range{Filename: s.File, Start: hcl.Pos{Line: s.Line}}
}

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

	// Clusters is set if several clusters were checked, and the diagnostic is about only these.
	Clusters []string `json:"-"`

	At         hcl.Range        `json:"-"` // the part of the line to mark, if known
	Expression hcl.Expression   `json:"-"` // its variables are shown with their values; can be nil
	Ctx        *hcl.EvalContext `json:"-"` // the context in which Expression was evaluated
}

// HasErrors reports whether any of the diagnostics is an error.
func HasErrors(diags []Diagnostic) bool {
	return slices.ContainsFunc(diags, func(d Diagnostic) bool { return d.Severity == SeverityError })
}

// ErrorAt returns an error that points at a part of a file.
func ErrorAt(code, summary, detail string, at hcl.Range) Diagnostic {
	return New(SeverityError, code, summary, detail, at)
}

// WarningAt returns a warning that points at a part of a file.
func WarningAt(code, summary, detail string, at hcl.Range) Diagnostic {
	return New(SeverityWarning, code, summary, detail, at)
}

// New returns a diagnostic that points at a part of a file. It escapes control characters.
func New(severity Severity, code, summary, detail string, at hcl.Range) Diagnostic {
	return Diagnostic{
		Severity: severity,
		Code:     code,
		Summary:  phrase.Safe(summary),
		Detail:   strings.TrimSpace(phrase.Safe(detail)),
		File:     at.Filename,
		Line:     at.Start.Line,
		At:       at,
	}
}

// About sets the topic, by its Kafka name.
func (d Diagnostic) About(topic string) Diagnostic {
	d.Topic = topic
	if topic != "" {
		d.Address = "topic." + topic
	}
	return d
}

// Evaluating sets the expression that failed, so that Print can show the
// values of its variables.
func (d Diagnostic) Evaluating(e hcl.Expression, ctx *hcl.EvalContext) Diagnostic {
	d.Expression = e
	d.Ctx = ctx
	return d
}

// IsGeneralError reports whether d is an error without an address. In the top folder it stops
// every plan, and in a team's folder that team.
func IsGeneralError(d Diagnostic) bool { return d.Severity == SeverityError && d.Address == "" }

// Set collects diagnostics, each once.
type Set struct {
	All             []Diagnostic
	seen            map[string]bool
	HasGeneralError bool // see IsGeneralError
}

// Key returns a text that two diagnostics share if they say the same about the same place.
func (d Diagnostic) Key() string {
	return fmt.Sprint(d.File, d.Line, d.At.Start.Column, d.Topic, "\x00", d.Summary, "\x00", d.Detail)
}

// Add adds a diagnostic, unless the set has the same one.
func (s *Set) Add(d Diagnostic) {
	key := d.Key()
	if s.seen[key] {
		return
	}
	if s.seen == nil {
		s.seen = map[string]bool{}
	}
	s.seen[key] = true
	s.HasGeneralError = s.HasGeneralError || IsGeneralError(d)
	s.All = append(s.All, d)
}

// Sorted returns the diagnostics in file order, those without a file first.
func (s *Set) Sorted() []Diagnostic {
	slices.SortStableFunc(s.All, func(a, b Diagnostic) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.At.Start.Column, b.At.Start.Column))
	})
	return s.All
}
