package diag

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode"
)

// Failure is a Diagnostic that ends a command, in the form of an error.
type Failure struct{ Diagnostic }

func (e *Failure) Error() string { return strings.TrimSpace(e.Summary + "\n\n" + e.Detail) }

// ErrShown ends a command whose errors are already printed.
var ErrShown = errors.New("the errors are shown above")

// Fail returns a Failure. The detail is a format for the arguments, and ends with what to do.
func Fail(summary, detail string, args ...any) error {
	return FailAt(Source{}, "", summary, detail, args...)
}

// FailAt is Fail with a line of the configuration, which can be zero, and a code for JSON documents.
func FailAt(at Source, code, summary, detail string, args ...any) error {
	return &Failure{Diagnostic{
		Severity: SeverityError,
		Code:     code,
		Summary:  summary,
		Detail:   fmt.Sprintf(detail, args...),
		File:     at.File,
		Line:     at.Line,
	}}
}

// Interrupted is the error of a command that a signal ended before it wrote anything.
func Interrupted() error { return Fail("Interrupted", "Nothing was written.") }

// WithCode returns err as a Failure with a code, unless it has one. It returns nil for nil.
func WithCode(code string, err error) error {
	if err == nil {
		return nil
	}
	return &Failure{FromError(err, code)}
}

// FromError returns an error as a diagnostic. The code is for errors that have none.
func FromError(err error, code string) Diagnostic {
	if f, ok := errors.AsType[*Failure](err); ok {
		d := f.Diagnostic
		d.Code = cmp.Or(d.Code, code)
		return d
	}
	summary, detail, _ := strings.Cut(strings.TrimSpace(err.Error()), "\n")
	letters := []rune(summary)
	letters[0] = unicode.ToUpper(letters[0])
	return Diagnostic{Severity: SeverityError, Code: code, Summary: string(letters), Detail: strings.Trim(detail, "\n")}
}
