package main

import (
	"cmp"
	"fmt"
	"strconv"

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
// others could have written the one in the journal.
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
		return fail("This is not the expected plan", "Its digest is %s, not %s as given with -expect-digest.\nNothing was written. To review this plan: %s", p.Digest, config.Safe(want), r.suggest(r.c, "plan"))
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
	r.loaded.Print(r.c.App.ErrWriter, render.Alike(diags), diagnosticView(r.c))
	if config.HasErrors(diags) {
		return fail("This plan fails policies and cannot be applied", "Nothing was written. Correct the configuration and plan again: %s", r.planAgain("FILE"))
	}
	return nil
}

// useJournalOfPlan uses the journal that a saved plan names, with or without a
// configuration. If both name one, they must agree: runs with different locks would
// not see each other.
func (r *applyRun) useJournalOfPlan() error {
	planned := r.plan.Journal
	declared := &r.loaded.Desired.Journal
	if len(r.loaded.Desired.Files) > 0 && (declared.Backend != planned.Backend || declared.Topic != planned.Topic) {
		return fail("The journal has moved since the plan was made", "The plan uses %s, the configuration %s. Nothing was written. Plan again: %s", describeJournal(planned), describeJournal(*declared), r.planAgain("FILE"))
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

// changedTopics returns the topics that a plan changes.
func changedTopics(p *plans.Plan) []string {
	names := make([]string, len(p.Changes))
	for i := range p.Changes {
		names[i] = p.Changes[i].Topic
	}
	return names
}
