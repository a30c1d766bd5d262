package main

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/failure"
	"ballast/cmd/ballast/internal/terminal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/config/hclfile"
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

// fail returns a failure. The arguments are for the detail.
func fail(summary, detail string, args ...any) error {
	return failure.New(summary, detail, args...)
}

// printError prints an error and returns its exit code.
func printError(app *cli.App, err error) int {
	var code exit
	switch {
	case err == nil:
		return exitDone
	case errors.As(err, &code):
		return int(code)
	case errors.Is(err, failure.ErrShown):
		return exitError
	}
	loaded := &config.Loaded{}
	if f, ok := errors.AsType[*failure.Error](err); ok && f.Loaded != nil {
		loaded = f.Loaded
	}
	d := failure.Diagnostic(err, "")
	d.Summary = completeCommands(app, d.Summary)
	d.Detail = completeCommands(app, d.Detail)
	// Lines are not wrapped: they can have commands to copy.
	loaded.Print(app.ErrWriter, []diag.Diagnostic{d}, hclfile.PrintOptions{Color: terminal.UsesColor(app.ErrWriter)})
	return exitError
}
