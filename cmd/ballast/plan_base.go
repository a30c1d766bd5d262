package main

import (
	"os"
	"path/filepath"
	"strconv"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/review"
	"ballast/config"
	"ballast/state"
)

// planFromBase is makePlan for a pull request: it plans what differs from the configuration
// in baseDir, and the targets.
func planFromBase(c *cli.Context, dir, baseDir string) *planning {
	loading := make(chan *config.Loaded)
	go func() { loading <- loadBase(c, dir, baseDir) }()
	m := newPlanning(c, dir)
	base := <-loading
	if base.Desired != nil { // otherwise the scope is everything
		m.options.Targets = targets(c)
	}
	// Traffic is measured only if balance is in the scope. That is known without the live topics.
	m.beforeRead = func() error {
		m.options.Scope = review.Scope(base, m.loaded, &state.Snapshot{})
		return nil
	}
	if !m.observe(c) {
		return m
	}
	d := m.loaded.Desired
	m.plan = m.planWithin(c, d, review.Scope(base, m.loaded, m.snapshot))
	review.Annotate(m.plan, review.DriftPlan(d, m.snapshot, m.options), base, m.loaded, m.snapshot)
	return m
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
func loadBase(c *cli.Context, dir, baseDir string) *config.Loaded {
	if !hasConfiguration(baseDir) {
		return noConfiguration()
	}
	options := loadOptions(c)
	options.VarFiles = nil
	for _, file := range c.StringSlice("var-file") {
		if earlier := inBase(file, dir, baseDir); earlier != "" {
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
