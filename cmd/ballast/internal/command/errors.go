package command

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"ballast/config/diag"
	"ballast/config/hclfile"
)

// These are the exit codes. Scripts depend on them.
const (
	exitDone    = 0 // The command is done, or had nothing to do.
	exitError   = 1 // It failed, was refused or was declined. Nothing is partially applied.
	exitChanges = 2 // It found changes, drift or problems.
	exitPartWay = 3 // It stopped part way, and has said what is left.
)

// exit is an error that sets the exit code and prints nothing.
type exit int

func (e exit) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

// waitError is an error that is only about changes that must wait. It is printed as "Waiting".
type waitError struct{ error }

func (e waitError) Unwrap() error { return e.error }

// fail returns an error for the user. The detail is a format string for args, and should end with what to do.
func fail(summary, detail string, args ...any) error {
	return diag.Fail(summary, detail, args...)
}

// printError prints an error and returns its exit code. It prints nothing for nil, for an error of the type exit, or
// for an error that was already shown.
func printError(app *cli.App, err error) int {
	var code exit
	switch {
	case err == nil:
		return exitDone
	case errors.As(err, &code):
		return int(code)
	case errors.Is(err, diag.ErrShown):
		return exitError
	}
	d := diag.FromError(err, "")
	_, d.Waits = errors.AsType[waitError](err)
	width := terminalWidth(app.ErrWriter)
	o := hclfile.PrintOptions{Color: usesColor(app, app.ErrWriter), Width: width, WrapsSummary: width > 0}
	invocationOf(app).Loaded.Print(app.ErrWriter, completeRemedies(app, d), o)
	return exitError
}
