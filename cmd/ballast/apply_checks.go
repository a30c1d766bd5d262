package main

import (
	"cmp"
	"fmt"
	"strconv"

	"github.com/urfave/cli/v2"

	"ballast/apply"
	"ballast/cmd/ballast/internal/render"
	"ballast/config"
	"ballast/planner"
	"ballast/plans"
	"ballast/state"
)

// This file has the checks of a plan that need the flags or the configuration. The preflight of
// package apply calls approve, and has all other checks.

// approve checks a plan against the current configuration. A saved plan can be older, and
// anyone with access to the journal could have written the plan in it.
func (r *applyRun) approve(p *plans.Plan, live *state.Snapshot) error {
	resumed := r.plan == nil
	r.plan = p
	if resumed {
		fmt.Fprintf(r.c.App.ErrWriter, "Resuming plan %s from %s: %s\n", p.Digest, config.Safe(p.Cluster.TakenAt), render.Changes(p))
	}
	if r.snapshot != nil {
		return nil // this process has just made it from the configuration
	}
	if err := cmp.Or(r.checkPlan(), r.checkDeclared(resumed)); err != nil {
		return err
	}
	return r.checkPolicies(live)
}

// checkPlan refuses an unexpected plan, one with errors, and one that deletes records
// without consent.
func (r *applyRun) checkPlan() error {
	p := r.plan
	if want := r.c.String("expect-digest"); want != "" && want != p.Digest {
		return fail("This is not the expected plan",
			"Its digest is %s, not %s as given with -expect-digest.\nNothing was written. To review this plan: %s",
			p.Digest, config.Safe(want), r.suggest(r.c, "plan", targetFlags(p.Targets)...))
	}
	return apply.CheckPlan(p)
}

// checkDeclared refuses a journal's plan that does what the configuration does not ask for.
// Otherwise anyone who can write to a shared journal could change topics. A saved plan can
// differ from the configuration, unless that has withdrawn its consent to a loss of records.
func (r *applyRun) checkDeclared(resumed bool) error {
	d := r.loaded.Desired
	if len(d.Files) == 0 {
		return nil
	}
	name := "The journal's plan "
	p := r.plan
	if !resumed {
		name = "The plan "
		p = &plans.Plan{Bound: p.Bound}
		for _, c := range r.plan.Changes {
			if c.Action == plans.Delete || c.LosesData() {
				p.Changes = append(p.Changes, c)
			}
		}
	}
	if what := planner.Undeclared(d, p); what != "" {
		return fail(name+what+", but the configuration does not", "Nothing was written. To make a new plan: %s", r.suggest(r.c, "apply"))
	}
	return nil
}

// checkPolicies evaluates the current policies for a saved plan, which can be older.
func (r *applyRun) checkPolicies(snap *state.Snapshot) error {
	if len(r.loaded.Desired.Policies) == 0 || r.plan.Empty() {
		return nil
	}
	diags := planner.Judge(r.loaded.Desired, r.plan, snap)
	r.loaded.Print(r.c.App.ErrWriter, render.MergeSimilar(diags), diagnosticOptions(r.c))
	if config.HasErrors(diags) {
		return fail("This plan fails policies and cannot be applied",
			"Nothing was written. Correct the configuration and plan again: %s", r.planAgain("FILE"))
	}
	return nil
}

// useJournalOfPlan uses the journal that a saved plan names, with or without a
// configuration. If both name one, they must agree: runs with different locks would
// not see each other.
func (r *applyRun) useJournalOfPlan() error {
	planned := r.plan.Journal
	declared := &r.loaded.Desired.Journal
	differs := declared.Backend != planned.Backend || declared.Topic != planned.Topic
	if len(r.loaded.Desired.Files) > 0 && differs {
		return fail("The journal has moved since the plan was made",
			"The plan uses %s, the configuration %s. Nothing was written. Plan again: %s",
			describeJournal(planned), describeJournal(*declared), r.planAgain("FILE"))
	}
	declared.Backend = planned.Backend
	declared.Topic = planned.Topic
	return nil
}

func describeJournal(j config.Journal) string {
	if j.Backend == config.KafkaJournal {
		return "the topic " + strconv.Quote(j.Topic)
	}
	return "a local file"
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
	case resumes && given(c, "approved"):
		return fail("-resume and -approved cannot be used together",
			"-resume continues a plan that was approved when it began. To plan again, leave out -resume.")
	case resumes && hasTargets:
		return fail("-resume and -target cannot be used together", "-resume continues the plan of the run that stopped.")
	case resumes && file != "":
		return fail("-resume cannot be used with a PLAN_FILE", "It continues the plan in the journal: ballast apply -resume [DIR]")
	case given(c, "traffic") && (resumes || file != ""):
		return fail("-traffic cannot be used with -resume or a PLAN_FILE",
			"The plan is already made. Leave out -traffic: apply measures what its throttle needs by itself.")
	case file != "" && given(c, "approved"):
		return fail("-approved cannot be used with a PLAN_FILE",
			"A saved plan is applied unchanged. To plan again within its approval: ballast apply -approved %s DIR", shellWord(file))
	case file != "" && hasTargets:
		return fail("-target cannot be used with a PLAN_FILE",
			"A saved plan is applied as a whole. To save a partial plan: ballast plan -target 'topic.NAME' -out %s", shellWord(file))
	}
	return nil
}
