package main

import (
	"errors"
	"fmt"
	"io"

	"ballast/apply"
	"ballast/cmd/ballast/internal/render"
	"ballast/plans"
)

// This file reports how an apply has ended.

// end reports how a run has ended, and returns its exit code.
func (r *applyRun) end(result apply.Result) error {
	if r.rehearsal != nil {
		result.CanResume = false
		result.CanCancel = false
	}
	leftOut := r.leftOut(result.Wrote)
	switch {
	case leftOut == nil:
		return afterWrites(r.c, result.Exit, r.writeReport(result, nil), r.printResult(result))
	case result.Exit == apply.ExitDone && !result.Wrote:
		return r.endRefused(leftOut)
	}
	return afterWrites(r.c, apply.ExitStopped, r.printResult(result), leftOut, r.writeReport(result, leftOut))
}

// endRefused reports why nothing was written. Every refusal replaces the file of -report, which
// could otherwise show the success of an earlier run.
func (r *applyRun) endRefused(reason error) error {
	printError(r.c.App, reason)
	if errors.Is(reason, exit(exitError)) { // the errors are already printed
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
	if r.rehearsal != nil {
		fmt.Fprintln(c.App.Writer, rehearsalSummary(result))
	}
	return nil
}

// writeReport writes the file of -report.
func (r *applyRun) writeReport(result apply.Result, failed error) error {
	return reportOutput.write(r.c, r.c.String("report"), func(w io.Writer) error {
		return render.Report(w, r.plan, result, failed, textOptions(r.c))
	})
}

// printDifferences shows how a new plan would differ from the reviewed one.
func (r *applyRun) printDifferences() {
	m := newPlanning(r.c, r.dir)
	defer m.close()
	m.options.Scope = r.plan.Scope
	if !m.observe(r.c) {
		return
	}
	m.plan = m.planWithin(r.c, m.loaded.Desired, r.plan.Scope)
	differences := plans.Compare(r.plan, m.plan)
	if m.plan.Errored || len(differences) == 0 {
		return
	}
	fmt.Fprintln(r.c.App.ErrWriter, "How a plan made now differs from the reviewed one:")
	_ = render.Differences(r.c.App.ErrWriter, differences)
	fmt.Fprintln(r.c.App.ErrWriter)
}

// planAgain returns the command that makes the plan again, and saves it to a file.
func (r *applyRun) planAgain(file string) string {
	var flags []string
	if r.plan.Review != nil {
		flags = append(flags, "-base", "BASE_DIR")
	}
	flags = append(flags, targetFlags(r.plan.Targets)...)
	return r.suggest(r.c, "plan", append(flags, "-out", file)...)
}
