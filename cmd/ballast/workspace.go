package main

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/connect"
	"ballast/cmd/ballast/internal/flow"
	"ballast/cmd/ballast/internal/render"
	"ballast/cmd/ballast/internal/render/runs"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/plans"
)

// This file turns flags into the options of package flow, and shows what it reports.

// workspaceKey is the key in the app's metadata of the workspace that suggested commands repeat.
const workspaceKey = "workspace"

// newWorkspace returns the workspace of the configuration in a directory. Nothing is loaded yet.
func newWorkspace(c *cli.Context, dir string) *flow.Workspace {
	ws := &flow.Workspace{View: view{c}, Options: flow.Options{
		Tool:           toolName(),
		Dir:            dir,
		Config:         config.Options{Vars: c.StringSlice("var"), VarFiles: c.StringSlice("var-file"), Env: os.LookupEnv},
		Connect:        connect.Flags{Bootstrap: splitList(c.String("bootstrap")), CommandConfig: c.String("command-config")},
		LocalJournal:   c.String("local-journal"),
		Snapshot:       c.String("snapshot"),
		MaxSnapshotAge: c.Duration("max-snapshot-age"),
		Sandbox:        c.String("sandbox"),
		Traffic:        c.String("traffic"),
		Targets:        targets(c),
		Throttle:       throttleOf(c),
		ThrottleFlag:   c.String("throttle"),
		HasFlag:        func(command, flag string) bool { return findFlag(c.App.Command(command), flag) != nil },
	}}
	c.App.Metadata[workspaceKey] = ws
	return ws
}

// newPlanning is newWorkspace for a command that plans.
func newPlanning(c *cli.Context, dir string) *flow.Planning {
	return &flow.Planning{Workspace: newWorkspace(c, dir)}
}

// openWorkspace opens the cluster and the journal of the configuration in a directory. Of the
// other blocks, it reads only those of the given kinds.
func openWorkspace(c *cli.Context, dir string, kinds ...string) (*flow.Workspace, error) {
	ws := newWorkspace(c, dir)
	ws.NeedOnly(kinds...)
	if err := ws.Open(c.Context); err != nil {
		ws.Close()
		return nil, err
	}
	return ws, nil
}

// completeCommands adds this run's flags and directory to the commands in advice.
func completeCommands(app *cli.App, advice string) string {
	if ws, ok := app.Metadata[workspaceKey].(*flow.Workspace); ok {
		return ws.CompleteCommands(advice)
	}
	return advice
}

// view is the flow.View on standard error.
type view struct{ c *cli.Context }

func (v view) Notice(text string) { fmt.Fprintln(v.c.App.ErrWriter, text) }

func (v view) Diagnostics(loaded *config.Loaded, diags []diag.Diagnostic) {
	loaded.Print(v.c.App.ErrWriter, diags, diagnosticOptions(v.c))
}

func (v view) PolicyFailures(loaded *config.Loaded, diags []diag.Diagnostic) {
	v.Diagnostics(loaded, render.MergeSimilar(diags))
}

func (v view) Resuming(p *plans.Plan) {
	v.Notice(fmt.Sprintf("Resuming plan %s from %s: %s", p.Digest, phrase.Safe(p.Cluster.TakenAt), render.Changes(p)))
}

func (v view) Wait(ctx context.Context, why string, length time.Duration) error {
	return runs.Wait(ctx, v.c.App.ErrWriter, why, length, eventOptions(v.c))
}
