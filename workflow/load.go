package workflow

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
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

// load reads the configuration into ws.Loaded. It reads all blocks, unless the command has called needOnly. It does not
// show the diagnostics.
func (ws *workspace) load() {
	needed := ws.Options.Config
	if ws.needsAllBlocks() {
		ws.setLoaded(loadDir(ws.Options.Dir, needed))
		return
	}
	// Warnings about the cluster depend on broker and ignore_warning blocks, so try to load those as well.
	extended := needed
	extended.Blocks = append([]string{"broker", "ignore_warning"}, needed.Blocks...)
	ws.setLoaded(loadDir(ws.Options.Dir, extended))
	if diag.HasErrors(ws.Loaded.Diagnostics) {
		// The errors may be in those extra blocks, which must not stop the command. So load again without them.
		ws.setLoaded(loadDir(ws.Options.Dir, needed))
	}
}

// loadDir is like config.Load, but fills in o.Submodules from git when it loads all blocks. It refuses a
// file, and a team's folder.
func loadDir(dir string, o config.Options) *config.Loaded {
	if err := cmp.Or(refuseFile(dir), refuseTeamFolder(dir)); err != nil {
		return &config.Loaded{Diagnostics: []diag.Diagnostic{diag.FromError(err, "")}}
	}
	if o.Blocks == nil {
		o.Submodules = git.Submodules(context.Background(), dir)
	}
	return config.Load(dir, o)
}

// refuseFile returns an error if the path of a configuration names a file.
func refuseFile(path string) error {
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		return diag.FailAt(diag.Source{}, "unreadable", strconv.Quote(path)+" is a file",
			"ballast reads all *.hcl files of a directory. Pass the directory instead: %s", phrase.ShellWord(filepath.Dir(path)))
	}
	return nil
}

// needOnly limits loading to the cluster and journal blocks, and to blocks of the given kinds. Errors in other
// blocks then do not stop the command.
func (ws *workspace) needOnly(kinds ...string) {
	ws.Options.Config.Blocks = append([]string{"cluster", "journal"}, kinds...)
}

func (ws *workspace) needOnlyClusterAndJournal() { ws.needOnly() }

// needsAllBlocks is true unless the command has called needOnly.
func (ws *workspace) needsAllBlocks() bool { return ws.Options.Config.Blocks == nil }

// declarations returns as much of the configuration as can be evaluated. It never returns nil, and reports no errors.
//
// A command that has called needOnly uses the result to diagnose the cluster. ws.Loaded has only some of the blocks
// then, so declarations reads the directory again for all of them, and keeps the result in ws.declared. If the files
// cannot be evaluated, ws.declared stays nil, and the blocks in ws.Loaded have to do.
func (ws *workspace) declarations() *config.Desired {
	if !ws.needsAllBlocks() && ws.declared == nil {
		allBlocks := ws.Options.Config
		allBlocks.Blocks = nil
		ws.declared = loadDir(ws.Options.Dir, allBlocks).Desired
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
// a caller without a reporter. If no diagnostic is an error, it returns diag.ErrShown itself.
func shownError(diags []diag.Diagnostic) error {
	if i := slices.IndexFunc(diags, diag.IsError); i >= 0 {
		return shownFailure{&diag.Failure{Diagnostic: diags[i]}}
	}
	return diag.ErrShown
}

// shownFailure is a failure that the reporter has already received.
type shownFailure struct{ *diag.Failure }

// Unwrap lets errors.As find the failure, and errors.Is find diag.ErrShown.
func (e shownFailure) Unwrap() []error { return []error{e.Failure, diag.ErrShown} }

// checkLabel refuses a snapshot or a plan that belongs to another cluster of the configuration. The argument what is
// "snapshot" or "plan", and label is the label of the cluster block that it was made with.
//
// For example, the configuration declares the clusters "dev" and "prod", and the command is for "prod". The label "dev"
// is then refused. The label "old" is accepted, since it names no other declared cluster. The check compares labels
// and not ids, because a cluster block need not have a cluster_id.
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
	ws.Loaded.Desired.Cluster.Name = ws.Options.Config.Cluster // Without a cluster block, only -cluster gives a name.
	return nil
}

// loadForCluster is like loadValid, but needs no configuration if the flags specify the cluster.
func (ws *workspace) loadForCluster() error {
	if ws.Options.Connect.SpecifiesCluster() {
		return ws.loadOptional()
	}
	return ws.loadValid()
}
