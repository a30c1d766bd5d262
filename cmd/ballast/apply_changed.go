package main

import (
	"context"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/cmd/ballast/internal/render"
	"ballast/config/diag"
	"ballast/workflow"
)

// applyChanged runs `ballast apply -changed`. It plans what has changed in git since the last applied commit,
// records that in the journal as pending, applies it, and records the result.
func (r *applyRun) applyChanged() error {
	c := r.c
	// The time limit of -max-duration includes the wait for the lock.
	began := time.Now()
	planned, m := workflow.PlanMerge(c.Context, r.ws, workflow.MergeOptions{Since: c.String("since"), Lock: r.lock})
	if err := r.showNewPlan(planned); err != nil {
		return r.endRefused(err)
	}
	// The notes are printed before the run, because the run can take hours or be killed.
	if err := render.MergeNotes(c.App.ErrWriter, m.Notes, textOptions(c)); err != nil {
		return r.endRefused(err)
	}
	if err := m.SaveCursor(c.Context); err != nil {
		return r.endRefused(err)
	}
	result, refused := runInterruptibly(c, r.ws, eventOptions(c), func(ctx context.Context, env apply.Env) (apply.Result, error) {
		o := r.options(ctx, env)
		o.Began = began
		return r.run.Run(ctx, m.RunOptions(o))
	})
	recordErr := m.RecordResult(context.WithoutCancel(c.Context), result, refused)
	// The cluster is unchanged, but the journal now has pending changes, so the exit code is 3.
	if refused != nil {
		return exitAfterWrites(c, apply.ExitStopped, refused, recordErr, r.writeReport(result, refused))
	}
	// The way to continue is -changed, so the result must not suggest -resume.
	result.CanResume = false
	left := m.UnappliedError(result)
	return exitAfterWrites(c, result.Exit, r.printResult(result), recordErr, left, r.writeReport(result, left))
}

// lock takes the journal's lock for the run that applies the given commit, and returns the contents of the
// journal.
func (r *applyRun) lock(ctx context.Context, commit string) (*journal.State, error) {
	holder := workflow.Holder(r.c.Command.Name)
	holder.Commit = commit
	recorded, err := apply.Lock(ctx, apply.Env{
		Journal:     r.ws.Journal,
		Events:      render.NewEvents(r.c.App.ErrWriter, eventOptions(r.c)).Event,
		Holder:      holder,
		LockTimeout: apply.LockTimeoutWithin(r.c.Duration("lock-timeout"), r.c.Duration("max-duration")),
	})
	if ctx.Err() != nil {
		return nil, diag.Interrupted()
	}
	return recorded, err
}

// checkChangedFlags refuses flags that would make -changed apply anything other than the changes in git.
func checkChangedFlags(c *cli.Context, file string) error {
	if !c.Bool("changed") {
		if given(c, "since") {
			return fail("-since needs -changed", "To apply what has changed since that commit, add -changed.")
		}
		return nil
	}
	if file != "" {
		return fail("-changed cannot be used with a PLAN_FILE", "It plans from git. Give it the DIR of the configuration.")
	}
	for _, other := range []struct{ flag, why string }{
		{"resume", "-changed continues its own work."},
		{"target", "-changed applies all that was merged."},
		{"commit", "-changed applies the commit that is checked out."},
		{"sandbox", "To rehearse a merge, save its review with plan -base -out FILE, and apply that file with -sandbox."},
	} {
		if given(c, other.flag) {
			return fail("-changed and -"+other.flag+" cannot be used together", "%s", other.why)
		}
	}
	return nil
}
