package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/render"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/workflow"
)

// This file turns flags into the options of package workflow, and shows the messages of that package.

// workspaceKey is the key under which cli.App.Metadata has the command's workspace. Errors and suggested
// commands need it.
const workspaceKey = "workspace"

// dialKey is the key under which tests put a dial function into cli.App.Metadata, to use an in-memory network.
const dialKey = "dial"

// sampleIntervalKey is the key under which tests put a duration into cli.App.Metadata, to override
// sampleInterval.
const sampleIntervalKey = "sample interval"

// sampleInterval is the default of workflow.Options.SampleInterval. Tests that use the real clock set it to 0.
var sampleInterval = time.Second

// newWorkspace returns the workspace of the configuration in a directory. Nothing is loaded yet.
func newWorkspace(c *cli.Context, dir string) *workflow.Workspace {
	ws := &workflow.Workspace{View: view{c}, Options: workflow.Options{
		Tool: toolName(),
		Dir:  dir,
		Config: config.Options{
			Cluster:  c.String("cluster"),
			Vars:     c.StringSlice("var"),
			VarFiles: c.StringSlice("var-file"),
			Env:      os.LookupEnv,
		},
		Connect:        workflow.ConnectFlags{Bootstrap: splitList(c.String("bootstrap")), CommandConfig: c.String("command-config")},
		LocalJournal:   c.String("local-journal"),
		Snapshot:       c.String("snapshot"),
		MaxSnapshotAge: c.Duration("max-snapshot-age"),
		Sandbox:        c.String("sandbox"),
		Traffic:        c.String("traffic"),
		SampleInterval: sampleInterval,
		Targets:        targets(c),
		Throttle:       throttleOf(c),
		ThrottleFlag:   c.String("throttle"),
		HasFlag:        func(command, flag string) bool { return findFlag(c.App.Command(command), flag) != nil },
	}}
	ws.Options.Connect.Dial, _ = c.App.Metadata[dialKey].(func(context.Context, string, string) (net.Conn, error))
	if interval, isSet := c.App.Metadata[sampleIntervalKey].(time.Duration); isSet {
		ws.Options.SampleInterval = interval
	}
	c.App.Metadata[workspaceKey] = ws
	return ws
}

// openWorkspace opens the cluster and the journal of the configuration in dir. It reads only the cluster and
// journal blocks, and blocks of the given kinds.
func openWorkspace(c *cli.Context, dir string, kinds ...string) (*workflow.Workspace, error) {
	ws := newWorkspace(c, dir)
	ws.NeedOnly(kinds...)
	if err := ws.Open(c.Context); err != nil {
		ws.Close()
		return nil, err
	}
	return ws, nil
}

// commandCompleter returns the function that adds this run's flags and directory to a suggested command.
func commandCompleter(app *cli.App) func(command string) string {
	return func(command string) string {
		if ws, ok := app.Metadata[workspaceKey].(*workflow.Workspace); ok {
			return ws.CompleteCommand(command)
		}
		return command
	}
}

// view implements workflow.View by writing to standard error.
type view struct{ c *cli.Context }

func (v view) Notice(text string) { fmt.Fprintln(v.c.App.ErrWriter, text) }

func (v view) Diagnostics(loaded *config.Loaded, diags []diag.Diagnostic) {
	loaded.Print(v.c.App.ErrWriter, diags, diagnosticOptions(v.c))
}

func (v view) GroupedDiagnostics(loaded *config.Loaded, diags []diag.Diagnostic) {
	printWithSource(v.c, loaded, diags)
}

func (v view) Resuming(p *plans.Plan) {
	v.Notice(fmt.Sprintf("Resuming plan %s from %s: %s", p.Digest, phrase.Safe(p.Cluster.TakenAt), render.Changes(p)))
}

func (v view) Wait(ctx context.Context, why string, length time.Duration) error {
	return render.Wait(ctx, v.c.App.ErrWriter, why, length, eventOptions(v.c))
}
