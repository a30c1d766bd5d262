package workflow

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/workflow/files"
	"ballast/workflow/internal/git"
)

// This file has the ways to load a configuration. Commands differ in which blocks they need, and in whether
// they work without a configuration.

// load reads the configuration into ws.Loaded. It does not show the diagnostics.
func (ws *workspace) load() {
	needed := ws.Options.Config
	if needed.Blocks == nil { // All blocks are needed. See needOnly.
		ws.setLoaded(loadDir(ws.Options.Dir, needed))
		return
	}
	// Warnings about the cluster depend on broker and ignore_warning blocks, so try to load those as well. If
	// that gives errors, load again without them.
	extended := needed
	extended.Blocks = append([]string{"broker", "ignore_warning"}, needed.Blocks...)
	ws.setLoaded(loadDir(ws.Options.Dir, extended))
	if diag.HasErrors(ws.Loaded.Diagnostics) {
		ws.setLoaded(loadDir(ws.Options.Dir, ws.Options.Config))
	}
}

// loadDir is like config.Load, but fills in Options.Submodules from git when it loads all blocks. It refuses a
// team's folder.
func loadDir(dir string, o config.Options) *config.Loaded {
	if err := refuseTeamFolder(dir); err != nil {
		return &config.Loaded{Diagnostics: []diag.Diagnostic{diag.FromError(err, "")}}
	}
	if o.Blocks == nil {
		o.Submodules = git.Submodules(context.Background(), dir)
	}
	return config.Load(dir, o)
}

// needOnly limits loading to the cluster and journal blocks, and to blocks of the given kinds. Errors in other
// blocks then do not stop the command.
func (ws *workspace) needOnly(kinds ...string) {
	ws.Options.Config.Blocks = append([]string{"cluster", "journal"}, kinds...)
}

// needOnlyClusterAndJournal limits loading to the cluster and journal blocks.
func (ws *workspace) needOnlyClusterAndJournal() { ws.needOnly() }

// declarations returns the whole configuration if it can be evaluated, and otherwise the blocks that are already
// loaded. It reports no errors. A command that has called needOnly uses the result to diagnose the cluster.
func (ws *workspace) declarations() *config.Desired {
	isPartial := ws.Options.Config.Blocks != nil
	if isPartial && ws.declared == nil {
		whole := ws.Options.Config
		whole.Blocks = nil
		ws.declared = loadDir(ws.Options.Dir, whole).Desired // It is nil if the files cannot be evaluated.
	}
	return cmp.Or(ws.declared, ws.Loaded.Desired, &config.Desired{})
}

// loadValid is like load, for commands that need a valid configuration. It shows all diagnostics, and returns
// diag.ErrShown if there are errors.
func (ws *workspace) loadValid() error {
	ws.load()
	return ws.checkLoaded(ws.scope)
}

// checkLoaded shows the diagnostics that matter to a scope, and returns diag.ErrShown if
// there are errors.
func (ws *workspace) checkLoaded(scope plans.Scope) error {
	diags := planner.DiagnosticsIn(scope, ws.Loaded.Desired, ws.Loaded.Diagnostics)
	ws.show(diags...)
	if ws.Loaded.Desired == nil || diag.HasErrors(diags) {
		return shownError(diags)
	}
	return nil
}

// shownError returns an error that matches diag.ErrShown. Its text is the first error among the diagnostics, for
// a caller without a reporter.
func shownError(diags []diag.Diagnostic) error {
	if i := slices.IndexFunc(diags, diag.IsError); i >= 0 {
		return shownFailure{&diag.Failure{Diagnostic: diags[i]}}
	}
	return diag.ErrShown
}

// shownFailure is a failure that the reporter has already received.
type shownFailure struct{ *diag.Failure }

func (e shownFailure) Unwrap() []error { return []error{e.Failure, diag.ErrShown} }

// checkLabel refuses a snapshot or a plan whose label names a cluster block other than the chosen one. A label that no
// block has is accepted. It compares labels, because cluster_id is optional. The argument what is "snapshot" or "plan".
func (ws *workspace) checkLabel(what, label string) error {
	d := ws.Loaded.Desired
	if !d.IsOtherCluster(label) {
		return nil
	}
	summary := fmt.Sprintf("The %s is of cluster %q, not %q", what, label, d.Cluster.Name)
	return diag.FailAt(diag.Source{}, "other_cluster", summary,
		"Nothing was written. Use a %s of cluster %q, or -cluster %s.", what, d.Cluster.Name, phrase.ShellWord(label))
}

// loadOptional is like loadValid, but accepts a directory without a configuration. The directory must exist,
// so that a typo cannot skip the policies and the check of cluster_id.
func (ws *workspace) loadOptional() error {
	dir := ws.Options.Dir
	if files.HasConfiguration(dir) {
		return ws.loadValid()
	}
	if _, err := os.ReadDir(dir); err != nil {
		return diag.Fail("Cannot read "+strconv.Quote(dir),
			"%v\nNothing was written. Pass the directory that has your *.hcl files.", err)
	}
	ws.setLoaded(config.Empty())
	ws.Loaded.Desired.Cluster.Name = ws.Options.Config.Cluster
	return nil
}

// loadForCluster is like loadValid, but needs no configuration if the flags specify the cluster.
func (ws *workspace) loadForCluster() error {
	if ws.Options.Connect.SpecifiesCluster() {
		return ws.loadOptional()
	}
	return ws.loadValid()
}
