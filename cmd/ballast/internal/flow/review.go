package flow

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"

	"ballast/cmd/ballast/internal/files"
	"ballast/config"
	"ballast/config/diag"
	"ballast/merge"
	"ballast/planner"
	"ballast/plans"
)

// Review is MakePlan for a pull request: it plans the keys that differ from the configuration in
// baseDir. The plan is errored if the merge must not happen.
func (m *Planning) Review(ctx context.Context, baseDir string) {
	collectLessOften()
	dir := m.Options.Dir
	m.Options.Config.InRepository = func(file string) bool { return !isSameFile(file, inBase(file, dir, baseDir)) || dir == baseDir }
	loading := make(chan *config.Loaded)
	go func() { loading <- loadBase(m.Options, baseDir) }()
	m.Start()
	base := <-loading
	if len(merge.SharedErrors(m.Loaded)) > 0 {
		m.Plan = planner.Errored(m.Planner, nil)
		return
	}
	if errs := merge.SharedErrors(base); len(errs) > 0 {
		m.Plan = planner.Errored(planner.Options{Tool: m.Options.Tool}, []diag.Diagnostic{unreadableBase(errs[0])})
		return
	}
	m.Planner.ConfigDiagnostics = slices.DeleteFunc(m.Planner.ConfigDiagnostics, merge.IsIsolated)
	m.Planner.Scope = balanceScope(base.Desired, m.Loaded.Desired, nil)
	m.ReadACLs = len(base.Desired.Principals) > 0
	if !m.Observe(ctx) {
		return
	}
	m.Plan = merge.Review(base, m.Loaded, m.Snapshot, func(d *config.Desired, scope plans.Scope) *plans.Plan {
		return m.PlanWithin(ctx, d, scope)
	})
	m.Plan.Outside = merge.Outside(m.Plan, m.driftPlan())
}

// collectLessOften trades memory for time. A review and a merge evaluate two configurations, whose
// syntax trees the program's usual setting would scan again and again.
func collectLessOften() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(200)
	}
}

func unreadableBase(first diag.Diagnostic) diag.Diagnostic {
	return diag.Diagnostic{
		Severity: diag.SeverityError,
		Code:     "base_unreadable",
		Summary:  "Cannot read the base, so it is unknown what the merge would change",
		Detail: fmt.Sprintf("Its first error is: %s (%s:%d).\nUse -base with the last commit that has no such error.",
			first.Summary, first.File, first.Line),
	}
}

// loadBase reads the configuration before a pull request, with its own variable files and without
// secrets. An empty directory declares nothing.
func loadBase(head Options, baseDir string) *config.Loaded {
	if !files.HasConfiguration(baseDir) {
		return NoConfiguration()
	}
	options := config.Options{Offline: true}
	for _, file := range head.Config.VarFiles {
		if earlier := inBase(file, head.Dir, baseDir); earlier != "" {
			options.VarFiles = append(options.VarFiles, earlier)
		}
	}
	return load(baseDir, options)
}

// inBase returns the base's version of a variable file, or "" if it has none.
func inBase(file, dir, baseDir string) string {
	absoluteDir, _ := filepath.Abs(dir) // if this fails, so does Rel
	absoluteFile, _ := filepath.Abs(file)
	relative, err := filepath.Rel(absoluteDir, absoluteFile)
	if err != nil {
		return ""
	}
	earlier := filepath.Join(baseDir, relative)
	if _, err := os.Stat(earlier); err != nil {
		return ""
	}
	return earlier
}

func isSameFile(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(first, second)
}
