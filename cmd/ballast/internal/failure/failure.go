// Package failure has the errors that commands show: a summary, details that end with what to do,
// and maybe a place in the configuration.
package failure

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
)

// Error is a failure of a command.
type Error struct {
	diag.Diagnostic
	Loaded *config.Loaded // has the source line of the place; can be nil
}

func (e *Error) Error() string { return strings.TrimSpace(e.Summary + "\n\n" + e.Detail) }

// ErrShown ends a command whose errors are already printed.
var ErrShown = errors.New("the errors are shown above")

// New returns a failure. The arguments are for the detail.
func New(summary, detail string, args ...any) error {
	return At(config.Source{}, "", summary, detail, args...)
}

// Interrupted is the error of a command that a signal ended before it wrote anything.
func Interrupted() error { return New("Interrupted", "Nothing was written.") }

// At returns a failure with a code for documents, and a place.
func At(at config.Source, code, summary, detail string, args ...any) error {
	return &Error{Diagnostic: diag.Diagnostic{
		Severity: diag.SeverityError,
		Code:     code,
		Summary:  summary,
		Detail:   fmt.Sprintf(detail, args...),
		File:     at.File,
		Line:     at.Line,
	}}
}

// WithSource adds the configuration to a failure, so that its line can be shown.
func WithSource(loaded *config.Loaded, err error) error {
	var f *Error
	if errors.As(err, &f) {
		f.Loaded = loaded
	}
	return err
}

// WithCode returns an error with a code for documents, if it has none.
func WithCode(code string, err error) error {
	if err == nil {
		return nil
	}
	return &Error{Diagnostic: Diagnostic(err, code)}
}

// Diagnostic returns an error as a diagnostic. The code is for errors without one.
func Diagnostic(err error, code string) diag.Diagnostic {
	var f *Error
	if errors.As(err, &f) {
		d := f.Diagnostic
		d.Code = cmp.Or(d.Code, code)
		return d
	}
	summary, detail, _ := strings.Cut(strings.TrimSpace(err.Error()), "\n")
	letters := []rune(summary)
	letters[0] = unicode.ToUpper(letters[0])
	return diag.Diagnostic{Severity: diag.SeverityError, Code: code, Summary: string(letters), Detail: strings.Trim(detail, "\n")}
}

// DidYouMean suggests the name that is most like the given one, if there is any.
func DidYouMean(format, given string, names []string) string {
	nearest := phrase.Nearest(given, names)
	if nearest == "" {
		return ""
	}
	return fmt.Sprintf("Did you mean "+format+"? ", nearest)
}
