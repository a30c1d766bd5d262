package workflow

import (
	"context"
	"path/filepath"
	"slices"
	"strconv"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
	"ballast/workflow/files"
)

// Initialized is the result of Init.
type Initialized struct {
	// File is the path of the new file.
	File string
	// Topics counts the cluster's topics, without internal ones. It is 0 if no cluster was given.
	Topics int
}

// Init writes the first file of a configuration. If the options name a cluster, the file fits that cluster.
// It changes no existing file, and nothing in the cluster. It fails if the file already exists, or if the
// cluster cannot be read.
func Init(ctx context.Context, o Options) (Initialized, error) {
	ws := newWorkspace(o)
	defer ws.close()
	ws.setLoaded(config.Empty())
	result := Initialized{File: filepath.Join(o.Dir, "cluster.hcl")}
	block := &config.Cluster{Name: o.Config.Cluster}
	live := &state.Snapshot{}
	if o.Connect.SpecifiesCluster() {
		var err error
		if block, live, err = ws.readForInit(ctx); err != nil {
			return result, err
		}
	}
	isUserTopic := func(t state.Topic) bool { return !t.Internal && t.Name != config.DefaultJournalTopic }
	result.Topics = len(lists.Filter(live.Topics, isUserTopic))
	canKeepJournal := ws.checkGroupSupport(ctx, block)
	text := config.Starter(*block, len(live.Brokers), canKeepJournal)
	if err := checkStarterFits(o.Dir, text); err != nil {
		return result, err
	}
	return result, files.Create(result.File, text)
}

// checkGroupSupport reports whether the cluster supports consumer groups, which the journal's lock needs. It
// returns true if that is unknown. If it returns false, it shows the reason.
func (ws *workspace) checkGroupSupport(ctx context.Context, block *config.Cluster) bool {
	if ws.Client == nil || block.Hosted {
		return true
	}
	problemAndFix := ws.Client.WhyNoGroups(ctx)
	if problemAndFix != "" {
		ws.Options.Reporter.Notice(problemAndFix + " Until then, only a local journal works on this cluster.")
	}
	return problemAndFix == ""
}

// readForInit returns the cluster's block and its state.
func (ws *workspace) readForInit(ctx context.Context) (*config.Cluster, *state.Snapshot, error) {
	if err := ws.dial(ctx); err != nil {
		return nil, nil, err
	}
	live, err := ws.Client.Snapshot(ctx)
	if err == nil {
		err = controllerError(live.Unread...)
	}
	if err != nil {
		return nil, nil, ReadError(ctx, err)
	}
	whyHosted, err := ws.whyHosted(ctx, live)
	if err != nil {
		return nil, nil, err
	}
	ws.warnOfHosted(whyHosted)
	isHosted := whyHosted != ""
	return ws.newClusterBlock(live.ClusterID, isHosted), live, nil
}

// checkStarterFits refuses a first file that would repeat the blocks of other files in the directory.
func checkStarterFits(dir string, text []byte) error {
	if err := refuseTeamFolder(dir); err != nil {
		return err
	}
	withStarter := config.Load(dir, config.Options{Offline: true, Edited: map[string][]byte{"cluster.hcl": text}})
	isRepeated := func(d diag.Diagnostic) bool { return d.Code == "duplicate_block" }
	if len(config.ClusterNames(dir)) > 0 || slices.ContainsFunc(withStarter.Diagnostics, isRepeated) {
		return diag.Fail("Directory "+strconv.Quote(dir)+" already has a configuration",
			"No file was changed. To add a cluster to it: ballast import -cluster NAME -bootstrap HOST:PORT %s",
			phrase.ShellWord(dir))
	}
	return nil
}
