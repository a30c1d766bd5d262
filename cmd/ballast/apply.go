package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/apply"
	"ballast/cmd/ballast/internal/review"
	"ballast/config"
	"ballast/plans"
)

func applyCommand() *cli.Command {
	return &cli.Command{
		Name:      "apply",
		Usage:     "change the cluster as planned",
		UsageText: "ballast apply [flags] [DIR|PLAN_FILE]",
		Description: "Plans, asks for confirmation and applies the plan. With a PLAN_FILE it applies exactly that plan.\n" +
			"With -approved REVIEWED.plan it plans again within the scope of that review, and does not ask.\n" +
			"It leaves out each address that needs more than was approved, and then exits with 3 or 1.\n\n" +
			"After Ctrl-C it starts nothing new and exits with 3. Moves in progress continue, throttled. The\n" +
			"journal in DIR/.ballast lets -resume and `ballast cancel` find the run. A journal block can keep it\n" +
			"in the cluster.\n\n" +
			"Examples:\n" +
			"  ballast apply\tplan, ask for confirmation, apply\n" +
			"  ballast apply prod.plan\tapply exactly the plan that was reviewed\n" +
			"  ballast apply -resume\tcontinue a run that stopped\n" +
			"  ballast apply -sandbox prod.json\trehearse on an embedded cluster",
		Flags: writeFlags(
			configFlag(),
			listFlag("approved", "apply only what the reviewed plan in `FILE` approves (repeatable)"),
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

// applyRun is one run of `ballast apply`.
type applyRun struct {
	*planning // the plan is nil with -resume until the journal is read
	c         *cli.Context

	throttle  *config.Throttle // of -throttle, or nil
	rehearsal *rehearsal       // of -sandbox, or nil
	decision  *review.Decision // of -approved, or nil
	began     time.Time        // when -approved began to wait for the lock, or zero
}

func runApply(c *cli.Context) error {
	if err := reportOutput.check(c.String("report")); err != nil {
		return err
	}
	r := &applyRun{planning: &planning{}, c: c, throttle: throttleOf(c)}
	defer r.close()
	result, err := r.execute()
	if err != nil {
		return r.endRefused(err)
	}
	return r.end(result)
}

// execute finds the plan, checks it and applies it. An error means that nothing was written.
func (r *applyRun) execute() (apply.Result, error) {
	dir, file, err := planArgument(r.c)
	if err != nil {
		return apply.Result{}, err
	}
	r.dir = dir
	if err := r.prepare(file); err != nil {
		return apply.Result{}, err
	}
	if err := r.useJournal(); err != nil {
		return apply.Result{}, err
	}
	result, err := runInterruptibly(r.c, &r.workspace, eventOptions(r.c), r.applyPlan)
	if refusal, ok := errors.AsType[*apply.Refusal](err); ok && refusal.Code == "stale_plan" && file != "" {
		r.printDifferences()
		refusal.Next = "Plan again, review the new plan, and apply it: " + r.planAgain(file)
	}
	return result, err
}

// prepare connects to the cluster and gets the plan. file is the PLAN_FILE, or "".
func (r *applyRun) prepare(file string) error {
	if err := checkApplyFlags(r.c, file); err != nil {
		return err
	}
	switch {
	case r.c.Bool("resume"):
		return r.connect() // the plan is in the journal, and approve gets it
	case file != "":
		return r.prepareSavedPlan(file)
	}
	return r.prepareNewPlan()
}

func (r *applyRun) close() {
	r.planning.close()
	if r.rehearsal != nil {
		r.rehearsal.close()
	}
}

// throttleOf returns the value of -throttle, or nil if it is not set.
func throttleOf(c *cli.Context) *config.Throttle {
	if c.String("throttle") == "" {
		return nil
	}
	throttle, _ := config.ParseThrottle(c.String("throttle")) // the flag has checked it
	return &throttle
}

// prepareNewPlan plans from the configuration, shows the plan, and gets its approval.
func (r *applyRun) prepareNewPlan() error {
	c := r.c
	if err := r.startRehearsal(); err != nil {
		return err
	}
	if usesApprovals(c) {
		r.planApproved()
	} else {
		r.planning = makePlan(c, r.dir)
	}
	if r.snapshot == nil {
		r.printErrors(c)
		return exit(exitError)
	}
	if err := r.printPlan(c); err != nil {
		return err
	}
	fmt.Fprintln(c.App.Writer)
	r.printErrors(c)
	if err := r.checkPlan(); err != nil {
		return err
	}
	return r.checkApproval()
}

// prepareSavedPlan reads a saved plan. It was reviewed, so nobody is asked.
func (r *applyRun) prepareSavedPlan(file string) (err error) {
	if r.plan, err = readPlan(file); err != nil {
		return err
	}
	if err := r.checkPlan(); err != nil {
		return err
	}
	if err := r.connect(); err != nil {
		return err
	}
	return r.useJournalOfPlan()
}

// connect connects to the cluster of the configuration, or to the rehearsal's.
func (r *applyRun) connect() error {
	if err := r.startRehearsal(); err != nil {
		return err
	}
	ws, err := connect(r.c, r.dir)
	if err == nil {
		r.workspace = *ws
	}
	return err
}

// useJournal opens the journal that the run writes to. That of a saved plan or a rehearsal can
// differ from the configuration's.
func (r *applyRun) useJournal() error {
	switch {
	case r.rehearsal != nil:
		return r.openLocalJournal(r.rehearsal.dir)
	case r.decision != nil:
		return nil // it was locked before the plan was made
	}
	return r.openJournal(r.c, r.plan)
}

// applyPlan applies the plan, or the journal's.
func (r *applyRun) applyPlan(ctx context.Context, env apply.Env) (apply.Result, error) {
	env.Events = r.warnOfLocalJournal(env.Events)
	o := apply.Options{
		Env:         env,
		Plan:        r.plan,
		Approve:     r.approve,
		Rate:        rateFactors(ctx),
		MaxDuration: r.c.Duration("max-duration"),
	}
	if own := r.Principals(ctx); len(own) > 0 {
		o.Principal = shellWord(own[0])
	}
	if r.decision != nil {
		o.Began = r.began
		o.Approvals = r.decision.Approvals
		o.LeftOut = slices.AppendSeq(slices.Clone(r.decision.Postponed), maps.Keys(r.decision.Refused))
		o.Throttle = r.decision.Throttle
	}
	if r.plan == nil {
		o.Resume = true
		if len(r.loaded.Desired.Files) > 0 {
			o.Settings = &r.loaded.Desired.Apply
		}
	}
	if r.rehearsal != nil {
		r.openRehearsal()
		o.Clock = r.rehearsal.clock
		o.Rehearsal = r.c.Float64("speed") == 0
	}
	if r.throttle != nil {
		o.Throttle = &r.throttle.BytesPerSecond
	}
	result, err := executePlan(ctx, o)
	if err == nil && result.Exit == apply.ExitDone {
		r.AwaitAgreement(ctx, changedTopics(r.plan)) // so that a plan made now has no changes
	}
	return result, err
}

// warnOfLocalJournal warns once the run has started that another machine cannot
// continue it, if it runs without a terminal and no journal is declared.
func (r *applyRun) warnOfLocalJournal(next func(apply.Event)) func(apply.Event) {
	declared := r.loaded.Desired.Journal.Source != (config.Source{})
	interactive := isTerminal(r.c.App.Reader) || isTerminal(r.c.App.ErrWriter)
	if interactive || declared || r.rehearsal != nil {
		return next
	}
	const warning = "The journal is a local file, so locking and -resume work only on this machine. " +
		`To keep it in the cluster, add: journal { backend = "kafka" }`
	warned := false
	return func(e apply.Event) {
		if !warned && e.Kind != apply.EventWarning { // a run that is refused can warn, too
			warned = true
			next(apply.Event{Kind: apply.EventWarning, At: e.At, Message: warning})
		}
		next(e)
	}
}

// changedTopics returns the topics that a plan changes.
func changedTopics(p *plans.Plan) []string {
	names := make([]string, len(p.Changes))
	for i := range p.Changes {
		names[i] = p.Changes[i].Topic
	}
	return names
}
