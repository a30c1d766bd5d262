package main

import (
	"errors"
	"fmt"
	"io"

	"ballast/apply"
	"ballast/cmd/ballast/internal/render"
	"ballast/config/diag"
	"ballast/workflow/files"
)

// This file prints how an apply has ended, and writes the file of -report.

// end reports the result of a run that has started, and returns its exit code.
func (r *applyRun) end(result apply.Result) error {
	if r.run.IsRehearsal() {
		result.CanResume = false
		result.CanCancel = false
	}
	return exitAfterWrites(r.c, result.Exit, r.writeReport(result, r.run.LeftOutError()), r.printResult(result), r.run.LeftOutError())
}

// endRefused reports why a run was refused before any write. It also replaces the file of -report, which would
// otherwise still show the success of an earlier run.
func (r *applyRun) endRefused(reason error) error {
	printError(r.c.App, reason)
	if errors.Is(reason, diag.ErrShown) {
		reason = fail("Cannot read the configuration or the cluster", "The log of this run has the errors.")
	}
	if err := r.writeReport(apply.Result{Exit: apply.ExitRefused}, reason); err != nil {
		return err
	}
	return exit(exitError)
}

// printResult prints how the run ended.
func (r *applyRun) printResult(result apply.Result) error {
	c := r.c
	if err := render.Result(c.App.Writer, result, textOptions(c)); err != nil {
		return err
	}
	if r.run.IsRehearsal() {
		fmt.Fprintln(c.App.Writer, render.RehearsalSummary(result))
	}
	return nil
}

// writeReport writes the result as Markdown to the file of -report, if that flag is set.
func (r *applyRun) writeReport(result apply.Result, failed error) error {
	return files.Report.Write(r.c.App.Writer, r.c.String("report"), func(w io.Writer) error {
		return render.Report(w, r.run.Plan, result, failed, textOptions(r.c))
	})
}
