package main

import (
	"errors"
	"fmt"
	"io"

	"ballast/apply"
	"ballast/cmd/ballast/internal/render"
	"ballast/config/diag"
	"ballast/internal/files"
)

// This file reports how an apply has ended.

// end reports how a run has ended, and returns its exit code.
func (r *applyRun) end(result apply.Result) error {
	if r.run.IsRehearsal() {
		result.CanResume = false
		result.CanCancel = false
	}
	return exitAfterWrites(r.c, result.Exit, r.writeReport(result, r.run.LeftOutError()), r.printResult(result), r.run.LeftOutError())
}

// endRefused reports why nothing was written. Every refusal replaces the file of -report, which
// could otherwise show the success of an earlier run.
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

// writeReport writes the file of -report.
func (r *applyRun) writeReport(result apply.Result, failed error) error {
	return files.Report.Write(r.c.App.Writer, r.c.String("report"), func(w io.Writer) error {
		return render.Report(w, r.run.Plan, result, failed, textOptions(r.c))
	})
}
