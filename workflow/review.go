package workflow

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/files"
	"ballast/merge"
	"ballast/planner"
	"ballast/plans"
)

// Review is Plan for a pull request: it plans the keys that differ from the configuration in
// baseDir. The plan is errored if the merge must not happen.
func Review(ctx context.Context, ws *Workspace, baseDir string) Planned {
	collectLessOften()
	dir := ws.Options.Dir
	ws.Options.Config.InRepository = func(file string) bool { return !isSameFile(file, inBase(file, dir, baseDir)) || dir == baseDir }
	options := ws.loadForPlan()
	if len(merge.SharedErrors(ws.Loaded)) > 0 {
		return Planned{Plan: planner.Errored(options, nil)}
	}
	base := loadBase(ws.Options, ws.Loaded.Desired, baseDir)
	if errs := merge.SharedErrors(base); len(errs) > 0 {
		return Planned{Plan: planner.Errored(planner.Options{Tool: ws.Options.Tool}, []diag.Diagnostic{unreadableBase(errs[0])})}
	}
	options.ConfigDiagnostics = slices.DeleteFunc(options.ConfigDiagnostics, merge.IsIsolated)
	options.Scope = balanceScope(base.Desired, ws.Loaded.Desired, nil)
	seen, err := observe(ctx, ws, options, extraReads{acls: len(base.Desired.Principals) > 0})
	if err != nil {
		return Planned{Plan: unreadablePlan(options, err)}
	}
	p := merge.Review(base, ws.Loaded, seen.snapshot, func(d *config.Desired, scope plans.Scope) *plans.Plan {
		return seen.plan(ctx, d, scope)
	})
	p.Outside = merge.Outside(p, driftPlan(ws.Loaded, seen.snapshot))
	return seen.result(p)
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
func loadBase(head Options, later *config.Desired, baseDir string) *config.Loaded {
	if !files.HasConfiguration(baseDir) {
		return NoConfiguration()
	}
	options := config.Options{Offline: true, EarlierThan: later}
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
