package main

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/review"
	"ballast/config"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// planFromBase is makePlan for a pull request: it plans what differs from the configuration
// in baseDir, and the targets.
func planFromBase(c *cli.Context, dir, baseDir string) *planning {
	loading := make(chan *config.Loaded)
	go func() { loading <- loadBase(c, dir, baseDir) }()
	m := newPlanning(c, dir, targets(c), nil)
	base := <-loading
	if base.Desired == nil {
		m.options.Targets = nil // the scope is everything
	}
	m.beforeRead = func() error { // without live topics, the scope already says whether traffic is needed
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
		return fail("Cannot read -base "+strconv.Quote(dir), "Use the directory with the configuration before the change. For a new cluster, use an empty directory.")
	}
	return nil
}

// loadBase reads the configuration before a pull request. An empty directory declares nothing.
func loadBase(c *cli.Context, dir, baseDir string) *config.Loaded {
	if files, _ := hclFiles(baseDir); len(files) == 0 {
		return noConfiguration()
	}
	options := loadOptions(c)
	options.VarFiles = nil
	for _, file := range c.StringSlice("var-file") {
		options.VarFiles = append(options.VarFiles, inBase(file, dir, baseDir))
	}
	options.VarFiles = slices.DeleteFunc(options.VarFiles, func(file string) bool { return file == "" })
	return config.Load(baseDir, options)
}

// inBase returns the base's version of a variable file, which the pull request can change,
// too. It returns "" for a new file in dir, and the file itself for another one.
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

// missingConsent returns the error of -check for a plan that deletes records.
func missingConsent(p *plans.Plan) error {
	var topics []string
	for _, change := range plans.Unconfirmed(p) {
		topics = append(topics, change.Topic)
	}
	return fail("Apply would refuse this plan", "It deletes records of %s. If you agree to the loss, add allow_data_loss = true to the block of each topic.", phrase.List("%q", topics))
}
