package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode"

	"github.com/urfave/cli/v2"

	"ballast/config"
)

// Exit codes, which scripts depend on.
const (
	exitDone    = 0 // done, or nothing to do
	exitError   = 1 // failed, refused or declined; nothing partially applied
	exitChanges = 2 // changes, drift or problems were found
	exitPartWay = 3 // apply stopped part way, and the journal says where
)

// exit is an error that only sets the exit code.
type exit int

func (e exit) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// failure is an error with a summary, details that end with what to do, and maybe
// a place in the configuration.
type failure struct {
	config.Diagnostic
	loaded *config.Loaded // has the source line of the place
}

func (f *failure) Error() string { return strings.TrimSpace(f.Summary + "\n\n" + f.Detail) }

// fail returns a failure. The arguments are for the detail.
func fail(summary, detail string, args ...any) error {
	return failAt(config.Source{}, "", summary, detail, args...)
}

// failAt returns a failure with a code for documents, and a place.
func failAt(at config.Source, code, summary, detail string, args ...any) error {
	return &failure{Diagnostic: config.Diagnostic{
		Severity: config.SeverityError,
		Code:     code,
		Summary:  summary,
		Detail:   fmt.Sprintf(detail, args...),
		File:     at.File,
		Line:     at.Line,
	}}
}

// withSource adds the configuration to a failure, so that its line can be shown.
func withSource(loaded *config.Loaded, err error) error {
	var f *failure
	if errors.As(err, &f) {
		f.loaded = loaded
	}
	return err
}

// diagnosticOf returns an error as a diagnostic. The code is for errors without one.
func diagnosticOf(err error, code string) config.Diagnostic {
	var f *failure
	if errors.As(err, &f) {
		d := f.Diagnostic
		d.Code = cmp.Or(d.Code, code)
		return d
	}
	summary, detail, _ := strings.Cut(strings.TrimSpace(err.Error()), "\n")
	letters := []rune(summary)
	letters[0] = unicode.ToUpper(letters[0])
	return config.Diagnostic{Severity: config.SeverityError, Code: code, Summary: string(letters), Detail: strings.Trim(detail, "\n")}
}

// printError prints an error and returns its exit code.
func printError(app *cli.App, err error) int {
	var code exit
	switch {
	case err == nil:
		return exitDone
	case errors.As(err, &code):
		return int(code)
	}
	loaded := &config.Loaded{}
	if f, ok := errors.AsType[*failure](err); ok && f.loaded != nil {
		loaded = f.loaded
	}
	d := diagnosticOf(err, "")
	d.Summary = completeCommands(app, d.Summary)
	d.Detail = completeCommands(app, d.Detail)
	// Lines are not wrapped: they can have commands to copy.
	loaded.Print(app.ErrWriter, []config.Diagnostic{d}, config.PrintOptions{Color: usesColor(app.ErrWriter)})
	return exitError
}

// withCode returns an error with a code for documents, if it has none.
func withCode(code string, err error) error {
	if err == nil {
		return nil
	}
	return &failure{Diagnostic: diagnosticOf(err, code)}
}
