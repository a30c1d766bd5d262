package main

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/phrase"
	"ballast/workflow"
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
	return diag.Fail(summary, detail, args...)
}

// printError prints an error and returns its exit code.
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
	loaded := &config.Loaded{}
	if ws, ok := app.Metadata[workspaceKey].(*workflow.Workspace); ok && ws.Loaded != nil {
		loaded = ws.Loaded
	}
	d := diag.FromError(err, "")
	d.Summary = phrase.CompleteCommands(d.Summary, commandCompleter(app))
	d.Detail = phrase.CompleteCommands(d.Detail, commandCompleter(app))
	// Lines are not wrapped: they can have commands to copy.
	loaded.Print(app.ErrWriter, []diag.Diagnostic{d}, hclfile.PrintOptions{Color: usesColor(app.ErrWriter)})
	return exitError
}
