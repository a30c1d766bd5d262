package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/state/sandbox"
	"ballast/workflow"
	"ballast/workflow/files"
)

// This file defines `ballast apply`. apply_changed.go has the variant -changed, and apply_result.go prints the
// result.

func applyCommand() *cli.Command {
	return &cli.Command{
		Name:      "apply",
		Usage:     "change the cluster as planned",
		UsageText: "ballast apply [flags] [DIR|PLAN_FILE]",
		Description: "Plans, asks for confirmation and applies the plan. With a PLAN_FILE it applies exactly that plan.\n" +
			"With -changed it applies what git shows as changed since its last run, and never asks. It exits\n" +
			"with 3 if one of these changes conflicts with a change by hand, or must wait for a later run.\n\n" +
			"After Ctrl-C it starts nothing new and exits with 3. Moves in progress continue, throttled. The\n" +
			"journal in DIR/.ballast lets -resume and `ballast cancel` find the run. A journal block can keep it\n" +
			"in the cluster.\n\n" +
			"Examples:\n" +
			"  ballast apply\tplan, ask for confirmation, apply\n" +
			"  ballast apply prod.plan\tapply exactly the plan that was reviewed\n" +
			"  ballast apply -changed prod\tapply what was merged\n" +
			"  ballast apply -resume\tcontinue a run that stopped\n" +
			"  ballast apply -sandbox prod.json\trehearse on an embedded cluster",
		Flags: writeFlags(
			configFlag(),
			boolFlag("changed", "apply only what has changed in git since the last run with -changed"),
			stringFlag("since", "start -changed from `COMMIT`, for its first run or after a force push"),
			stringFlag("expect-digest", "refuse every plan except the one with `DIGEST`, sha256:…"),
			withCheck(stringFlag("throttle", "limit replication to `RATE` per broker, such as 50MB/s, or none"), func(text string) error {
				_, err := config.ParseThrottle(text)
				return err
			}),
			stringFlag("sandbox", "rehearse on an embedded cluster that starts as the snapshot in `FILE`"),
			floatFlag("speed", "run -sandbox at `X` times real speed (default: as fast as possible)", 0),
			linkFlag(),
			boolFlag("resume", "continue the run that stopped"),
			stringFlag("commit", "record `COMMIT` in the history (default: the one checked out in DIR)"),
			stringFlag("report", "write the result to `FILE` as Markdown"),
			timeLimitFlag("max-duration", "start only work that can finish within `TIME`, such as 5h, then exit with 3"),
			listFlag("target",
				"apply only `ADDRESS`, such as topic.NAME, team.NAME, broker.ID or balance; * matches any text (repeatable)"),
			trafficFlag(),
			fullFlag(),
			quietFlag(),
		),
		Action: runApply,
	}
}

// Tests replace these functions, so that package checker can watch runs and rehearsals.
var (
	executePlan           = apply.Run
	startRehearsalCluster = sandbox.Start
)

// applyRun is one run of `ballast apply`.
type applyRun struct {
	c   *cli.Context
	ws  *workflow.Workspace
	run *workflow.Apply
}

func runApply(c *cli.Context) error {
	if err := files.Report.Check(c.String("report")); err != nil {
		return err
	}
	dir, file, err := planArgument(c)
	ws := newWorkspace(c, dir)
	r := &applyRun{c: c, ws: ws, run: workflow.NewApply(ws, workflow.ApplyRequest{
		ExpectDigest: c.String("expect-digest"),
		Speed:        c.Float64("speed"),
		Link:         linkOf(c),
		Execute:      executePlan,
		StartCluster: startRehearsalCluster,
	})}
	defer r.run.Close()
	defer ws.Close()
	if err != nil {
		return r.endRefused(err)
	}
	if err := checkApplyFlags(c, file); err != nil {
		return r.endRefused(err)
	}
	ws.Options.RepairFlags = repairFlags(c, file)
	if c.Bool("changed") {
		return r.applyChanged()
	}
	result, err := r.execute(file)
	if err != nil {
		return r.endRefused(err)
	}
	return r.end(result)
}

// execute gets the plan, checks it and applies it. The argument file is the PLAN_FILE, or "". An error means
// that nothing was written.
func (r *applyRun) execute(file string) (apply.Result, error) {
	if err := r.prepare(file); err != nil {
		return apply.Result{}, err
	}
	if err := r.run.UseJournal(r.c.Context); err != nil {
		return apply.Result{}, err
	}
	result, err := runInterruptibly(r.c, r.ws, eventOptions(r.c), r.applyPlan)
	if refusal, ok := errors.AsType[*apply.Refusal](err); ok && refusal.Code == "stale_plan" && file != "" {
		refusal.Next = "Plan again, review the new plan, and apply it: " + r.run.PlanAgain(file)
	}
	return result, err
}

// prepare connects to the cluster, and gets the plan from the journal, from a file, or by planning. Only a new
// plan needs confirmation.
func (r *applyRun) prepare(file string) error {
	c := r.c
	switch {
	case c.Bool("resume"):
		return r.run.UsePlanFromJournal(c.Context)
	case file != "":
		return r.run.UseSavedPlan(c.Context, file)
	}
	if err := r.run.StartRehearsal(); err != nil {
		return err
	}
	err := r.showNewPlan(workflow.PlanToApply(c.Context, r.ws))
	if err != nil || r.run.Plan.Empty() || r.run.IsRehearsal() || c.Bool("auto-approve") {
		return err
	}
	return confirm(c, "Apply this plan to "+r.ws.DescribeCluster()+"?")
}

// showNewPlan hands a new plan to the run and prints it. It returns an error if the plan cannot be applied.
func (r *applyRun) showNewPlan(planned workflow.Planned) error {
	c := r.c
	r.run.UseNewPlan(planned.Plan)
	if planned.Snapshot == nil {
		printErrors(c, r.ws.Loaded, planned.Plan)
		return diag.ErrShown
	}
	if err := printNewPlan(c, r.run.Plan); err != nil {
		return err
	}
	fmt.Fprintln(c.App.Writer)
	printErrors(c, r.ws.Loaded, planned.Plan)
	return r.run.CheckPlan()
}

// applyPlan runs the plan, and records the commit of the configuration with it.
func (r *applyRun) applyPlan(ctx context.Context, env apply.Env) (apply.Result, error) {
	if env.Holder.Commit = r.c.String("commit"); env.Holder.Commit == "" {
		env.Holder.Commit = r.ws.Commit(r.c.Context)
	}
	return r.run.Run(ctx, r.options(ctx, env))
}

// options returns the options of a run that come from flags and signals.
func (r *applyRun) options(ctx context.Context, env apply.Env) apply.Options {
	env.Events = r.warnOfLocalJournal(env.Events)
	return apply.Options{Env: env, Rate: rateFactors(ctx), MaxDuration: r.c.Duration("max-duration")}
}

// repairFlags returns the flags that the same apply needs if it is repeated with a local journal.
func repairFlags(c *cli.Context, file string) (flags []string) {
	for _, limit := range []string{"expect-digest", "max-duration"} {
		if value := c.String(limit); value != "" {
			flags = append(flags, "-"+limit, value)
		}
	}
	// Confirmation is skipped only if the suggested command does the same as this one.
	plansTheSame := file == "" && !c.Bool("resume") && !c.Bool("changed")
	if plansTheSame && c.Bool("auto-approve") {
		flags = append(flags, "-auto-approve")
	}
	return flags
}

// throttleOf returns the value of -throttle, or nil if it is not set.
func throttleOf(c *cli.Context) *config.Throttle {
	if c.String("throttle") == "" {
		return nil
	}
	// The flag has already checked the value.
	throttle, _ := config.ParseThrottle(c.String("throttle"))
	return &throttle
}

// warnOfLocalJournal wraps an event handler to add a warning: no other machine can resume the run. The
// warning is meant for CI jobs. It appears only if there is no terminal and no journal block.
func (r *applyRun) warnOfLocalJournal(next func(event.Event)) func(event.Event) {
	declared := r.ws.Loaded.Desired.Journal.Source != (diag.Source{})
	interactive := isTerminal(r.c.App.Reader) || isTerminal(r.c.App.ErrWriter)
	if interactive || declared || r.run.IsRehearsal() {
		return next
	}
	const warning = "The journal is a local file, so locking and -resume work only on this machine. " +
		`To keep it in the cluster, add: journal { backend = "kafka" }`
	warned := false
	return func(e event.Event) {
		// A refused run emits only warnings, so the first other event shows that the run has started.
		if !warned && e.Kind != event.Warning {
			warned = true
			next(event.Event{Kind: event.Warning, At: e.At, Message: warning})
		}
		next(e)
	}
}

// checkApplyFlags refuses flags that contradict each other or the PLAN_FILE.
func checkApplyFlags(c *cli.Context, file string) error {
	rehearses := c.String("sandbox") != ""
	resumes := c.Bool("resume")
	hasTargets := len(targets(c)) > 0
	switch {
	case given(c, "bootstrap") && given(c, "sandbox"):
		return fail("-sandbox and -bootstrap cannot be used together", "A rehearsal runs on its own embedded cluster.")
	case given(c, "speed") && !rehearses:
		return fail("-speed needs -sandbox", "Leave it out for a live cluster.")
	case given(c, "link") && !rehearses:
		return fail("-link needs -sandbox", "Leave it out for a live cluster.")
	case resumes && rehearses:
		return fail("-resume and -sandbox cannot be used together", "A rehearsal leaves nothing to resume.")
	case resumes && hasTargets:
		return fail("-resume and -target cannot be used together", "-resume continues the plan of the run that stopped.")
	case resumes && file != "":
		return fail("-resume cannot be used with a PLAN_FILE", "It continues the plan in the journal: ballast apply -resume [DIR]")
	case given(c, "traffic") && (resumes || file != ""):
		return fail("-traffic cannot be used with -resume or a PLAN_FILE",
			"The plan is already made. Leave out -traffic: apply measures what its throttle needs by itself.")
	case file != "" && hasTargets:
		return fail("-target cannot be used with a PLAN_FILE",
			"A saved plan is applied as a whole. To save a partial plan: ballast plan -target 'topic.NAME' -out %s", phrase.ShellWord(file))
	}
	return checkChangedFlags(c, file)
}
