package diag

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// Failure is a Diagnostic that ends a command, in the form of an error.
type Failure struct {
	Diagnostic
	// Items has one line for each thing that a refusal is about. They stand before the Detail.
	Items []string
	// isRefusal is true for the result of Refuse.
	isRefusal bool
}

func (e *Failure) Error() string { return strings.TrimSpace(e.Summary + "\n\n" + e.wholeDetail()) }

func (e *Failure) wholeDetail() string {
	if !e.isRefusal {
		return e.Detail
	}
	lines := lists.Map(e.Items, func(item string) string { return "  " + item })
	return strings.Join(append(lines, strings.TrimSpace("Nothing was applied. "+e.Detail)), "\n")
}

// Refuse returns the error of a command that refuses to start, and has written nothing. The argument next says what the
// user can do.
func Refuse(code Code, summary, next string, remedies ...Remedy) *Failure {
	return &Failure{
		Severity: SeverityError, Code: code, Summary: summary, Detail: next, Remedies: remedies, isRefusal: true,
	}
}

// RefuseIfAny is like Refuse, and lists the items. It returns nil if there are none.
func RefuseIfAny(items []string, code Code, summary, next string, remedies ...Remedy) error {
	if len(items) == 0 {
		return nil
	}
	refusal := Refuse(code, summary, next, remedies...)
	refusal.Items = items
	return refusal
}

// AsRefusal returns the result of Refuse that err wraps, or nil.
func AsRefusal(err error) *Failure {
	if f, ok := errors.AsType[*Failure](err); ok && f.isRefusal {
		return f
	}
	return nil
}

// ErrorRemedies lets RemediesOf find the remedies.
func (e *Failure) ErrorRemedies() []Remedy { return e.Remedies }

// ErrShown ends a command whose errors are already printed.
var ErrShown = errors.New("the errors are shown above")

// Fail returns a Failure. The argument detail is a format string for args, and should end with what
// to do. The Failure has the remedies of the errors among args.
func Fail(summary, detail string, args ...any) error {
	return FailAt(Source{}, "", summary, detail, args...)
}

// FailAt is like Fail, but adds a position in the configuration and a code for JSON documents. Both can be empty.
func FailAt(at Source, code Code, summary, detail string, args ...any) error {
	var remedies []Remedy
	for _, arg := range args {
		if cause, isError := arg.(error); isError {
			remedies = append(remedies, RemediesOf(cause)...)
		}
	}
	return &Failure{Diagnostic: Diagnostic{
		Severity: SeverityError,
		Code:     code,
		Summary:  summary,
		Detail:   fmt.Sprintf(detail, args...),
		Remedies: remedies,
		File:     at.File,
		Line:     at.Line,
	}}
}

// Interrupted returns the error for a command that was stopped by a signal before it applied anything. The text does
// not say that nothing changed, because taking the lock may have created the journal's topic.
func Interrupted() error { return Fail("Interrupted", "Nothing was applied.") }

// WithCode returns err as a Failure. It sets the code, unless err already has one. It returns nil if err is
// nil. The Failure does not wrap err, so errors.Is no longer finds err in it.
func WithCode(code Code, err error) error {
	if err == nil {
		return nil
	}
	return &Failure{Diagnostic: FromError(err, code)}
}

// FromError converts an error to a diagnostic. The first line of a plain error becomes the summary,
// and the rest becomes the detail. An error without a code gets the given code. If err wraps a Failure, the
// result has only the text of that Failure.
func FromError(err error, code Code) Diagnostic {
	if f, ok := errors.AsType[*Failure](err); ok {
		d := f.Diagnostic
		d.Code, d.Detail = cmp.Or(d.Code, code), f.wholeDetail()
		d.Remedies = RemediesOf(err) // An error that wraps f can have its own remedies, which replace those of f.
		return d
	}
	summary, detail, _ := strings.Cut(strings.TrimSpace(err.Error()), "\n")
	return Diagnostic{
		Severity: SeverityError,
		Code:     code,
		Summary:  phrase.Capitalize(summary),
		Detail:   strings.Trim(detail, "\n"),
		Remedies: RemediesOf(err),
	}
}
