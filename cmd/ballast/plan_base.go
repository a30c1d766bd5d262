package main

import (
	"context"
	"os"
	"path/filepath"
	"strconv"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/files"
	"ballast/cmd/ballast/internal/flow"
	"ballast/cmd/ballast/internal/review"
	"ballast/config"
	"ballast/state"
)

// planFromBase is MakePlan for a pull request: it plans what differs from the configuration
// in baseDir, and the targets.
func planFromBase(ctx context.Context, m *flow.Planning, baseDir string) {
	loading := make(chan *config.Loaded)
	go func() { loading <- loadBase(m.Options, baseDir) }()
	m.Start()
	base := <-loading
	if base.Desired != nil { // otherwise the scope is everything
		m.Planner.Targets = m.Options.Targets
	}
	// Traffic is measured only if balance is in the scope. That is known without the live topics.
	m.BeforeRead = func() error {
		m.Planner.Scope = review.Scope(base, m.Loaded, &state.Snapshot{})
		return nil
	}
	if !m.Observe(ctx) {
		return
	}
	d := m.Loaded.Desired
	m.Plan = m.PlanWithin(ctx, d, review.Scope(base, m.Loaded, m.Snapshot))
	review.Annotate(m.Plan, review.DriftPlan(d, m.Snapshot, m.Planner), base, m.Loaded, m.Snapshot)
}

// checkBase refuses a -base that is not a directory: a typo must not widen the scope.
func checkBase(c *cli.Context) error {
	dir := c.String("base")
	if dir == "" {
		return nil
	}
	if _, err := os.ReadDir(dir); err != nil {
		return fail("Cannot read -base "+strconv.Quote(dir),
			"Use the directory with the configuration before the change. For a new cluster, use an empty directory.")
	}
	return nil
}

// loadBase reads the configuration before a pull request. An empty directory declares nothing.
func loadBase(head flow.Options, baseDir string) *config.Loaded {
	if !files.HasConfiguration(baseDir) {
		return flow.NoConfiguration()
	}
	options := head.Config
	options.VarFiles = nil
	for _, file := range head.Config.VarFiles {
		if earlier := inBase(file, head.Dir, baseDir); earlier != "" {
			options.VarFiles = append(options.VarFiles, earlier)
		}
	}
	return config.Load(baseDir, options)
}

// inBase returns the base's version of a variable file, which the pull request can change,
// too. It returns "" for a new file in dir, and the file itself if it is outside of dir.
func inBase(file, dir, baseDir string) string {
	absoluteDir, _ := filepath.Abs(dir) // if this fails, so does Rel
	absoluteFile, _ := filepath.Abs(file)
	relative, err := filepath.Rel(absoluteDir, absoluteFile)
	if err != nil {
		return file
	}
	earlier := filepath.Join(baseDir, relative)
	if _, err := os.Stat(earlier); err == nil {
		return earlier
	}
	if filepath.IsLocal(relative) {
		return ""
	}
	return file
}
