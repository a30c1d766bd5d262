package workflow

import (
	"cmp"
	"context"
	"os"
	"strconv"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/files"
	"ballast/merge/git"
	"ballast/planner"
	"ballast/plans"
)

// Load reads the configuration. It shows nothing: Loaded has the diagnostics.
func (ws *Workspace) Load() {
	o := ws.Options.Config
	if o.Blocks != nil { // findings need these blocks, but their errors must not stop it
		o.Blocks = append([]string{"broker", "builtin_policies"}, o.Blocks...)
	}
	ws.Loaded = load(ws.Options.Dir, o)
	if o.Blocks != nil && diag.HasErrors(ws.Loaded.Diagnostics) {
		ws.Loaded = load(ws.Options.Dir, ws.Options.Config)
	}
}

// load is config.Load for a directory that can be in a checkout.
func load(dir string, o config.Options) *config.Loaded {
	if o.Blocks == nil {
		o.Submodules = git.Submodules(context.Background(), dir)
	}
	return config.Load(dir, o)
}

// NeedOnly makes the workspace read only the cluster and journal blocks, and those of more kinds.
// Errors elsewhere then do not stop the command.
func (ws *Workspace) NeedOnly(kinds ...string) {
	ws.Options.Config.Blocks = append([]string{"cluster", "journal"}, kinds...)
}

// Declarations returns what findings are judged by, once the blocks of NeedOnly are loaded: the whole
// configuration, or those blocks if the top folder cannot be evaluated. It reports no errors.
func (ws *Workspace) Declarations() *config.Desired {
	whole := ws.Options.Config
	whole.Blocks = nil
	return cmp.Or(load(ws.Options.Dir, whole).Desired, ws.Loaded.Desired)
}

// LoadValid is Load for commands that need a valid configuration. It shows all
// diagnostics, and returns failure.ErrShown if there are errors.
func (ws *Workspace) LoadValid() error {
	ws.Load()
	return ws.checkLoaded(ws.scope)
}

// checkLoaded shows the diagnostics that matter to a scope, and returns failure.ErrShown if
// there are errors.
func (ws *Workspace) checkLoaded(scope plans.Scope) error {
	diags := planner.DiagnosticsIn(scope, ws.Loaded.Desired, ws.Loaded.Diagnostics)
	ws.View.Diagnostics(ws.Loaded, diags)
	if ws.Loaded.Desired == nil || diag.HasErrors(diags) {
		return diag.ErrShown
	}
	return nil
}

// LoadOptional is LoadValid for commands that work without a configuration, too. The directory must
// exist: a typo must not skip the policies and the cluster_id.
func (ws *Workspace) LoadOptional() error {
	dir := ws.Options.Dir
	if files.HasConfiguration(dir) {
		return ws.LoadValid()
	}
	if _, err := os.ReadDir(dir); err != nil && !ws.Options.CreatesDir {
		return diag.Fail("Cannot read "+strconv.Quote(dir), "%v\nNothing was written. Use the directory of the configuration.", err)
	}
	ws.Loaded = NoConfiguration()
	return nil
}

// LoadForCluster is LoadValid for commands that only need a cluster. If the options name it, they
// work without a configuration.
func (ws *Workspace) LoadForCluster() error {
	if ws.Options.Connect.NameCluster() {
		return ws.LoadOptional()
	}
	return ws.LoadValid()
}

// NoConfiguration returns a configuration with defaults only.
func NoConfiguration() *config.Loaded {
	return &config.Loaded{Desired: &config.Desired{Apply: config.DefaultApply()}}
}
