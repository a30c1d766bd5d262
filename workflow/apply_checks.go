package workflow

import (
	"cmp"
	"strconv"

	"ballast/apply"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner"
	"ballast/plans"
	"ballast/state"
)

// This file has the checks of a plan that need the flags or the configuration. The preflight of
// package apply calls approve, and has all other checks.

// approve checks a plan against the current configuration. A saved plan can be older, and
// anyone with access to the journal could have written the plan in it.
func (r *Apply) approve(p *plans.Plan, live *state.Snapshot) error {
	r.Plan = p
	switch r.source {
	case planned:
		return nil // this process has just made it from the configuration
	case resumed:
		r.ws.View.Resuming(p)
	case saved:
	}
	if err := cmp.Or(r.ws.checkLabel("plan", p.Cluster.Name), r.CheckPlan(), r.checkDeclarationErrors(), r.checkDeclared()); err != nil {
		return err
	}
	return r.checkPolicies(live)
}

// CheckPlan refuses an unexpected plan, one with errors, and one that deletes records
// without consent.
func (r *Apply) CheckPlan() error {
	p := r.Plan
	if want := r.request.ExpectDigest; want != "" && want != p.Digest && want != r.digestAsDeclared() {
		return diag.Fail("This is not the expected plan",
			"Its digest is %s, not %s as given with -expect-digest.\nNothing was written. To review this plan: %s",
			p.Digest, phrase.Safe(want), r.ws.Suggest("plan", targetFlags(p.Targets)...))
	}
	return apply.CheckPlan(p)
}

// digestAsDeclared returns the digest that `ballast plan` shows for the same plan. It does not
// know a throttle that the options of this run have set.
func (r *Apply) digestAsDeclared() string {
	p := *r.Plan
	p.Apply.Throttle = *cmp.Or(r.ws.declaredThrottle, &p.Apply.Throttle)
	return plans.Digest(&p)
}

// checkDeclarationErrors refuses a plan if the declarations that ask for it have errors now.
func (r *Apply) checkDeclarationErrors() error {
	var causes []plans.Address
	for e := range r.Plan.Edits() {
		causes = append(causes, e.Causes...)
	}
	diags := planner.DiagnosticsIn(plans.Only(causes...), r.ws.Loaded.Desired, r.ws.Loaded.Diagnostics)
	if !diag.HasErrors(diags) {
		return nil
	}
	r.ws.View.Diagnostics(r.ws.Loaded, diags)
	return diag.Fail("The configuration of this plan has errors", "Nothing was written. Correct them, and run the command again.")
}

// checkDeclared refuses a journal's plan that does what the configuration does not ask for.
// Otherwise anyone who can write to a shared journal could change topics. A saved plan can
// differ from the configuration, unless that has withdrawn its consent to a loss of records.
func (r *Apply) checkDeclared() error {
	d := r.ws.Loaded.Desired
	if len(d.Files) == 0 {
		return nil
	}
	name := "The journal's plan "
	p := r.Plan
	if r.source == saved {
		name = "The plan "
		p = &plans.Plan{Assumptions: p.Assumptions, Values: lists.Filter(p.Values, func(c plans.ValueChange) bool { return c.LosesData() })}
		for _, c := range r.Plan.Changes {
			if c.Action == plans.Delete || c.LosesData() {
				p.Changes = append(p.Changes, c)
			}
		}
	}
	if what := planner.Undeclared(d, p); what != "" {
		return diag.Fail(name+what+", but the configuration does not", "Nothing was written. To make a new plan: %s", r.ws.Suggest("apply"))
	}
	return nil
}

// checkPolicies evaluates the current policies for a saved plan, which can be older.
func (r *Apply) checkPolicies(snap *state.Snapshot) error {
	if len(r.ws.Loaded.Desired.Policies) == 0 || r.Plan.Empty() {
		return nil
	}
	diags := planner.CheckPolicies(r.ws.Loaded.Desired, r.Plan, snap)
	r.ws.View.GroupedDiagnostics(r.ws.Loaded, diags)
	if diag.HasErrors(diags) {
		return diag.Fail("This plan fails policies and cannot be applied",
			"Nothing was written. Correct the configuration and plan again: %s", r.PlanAgain("FILE"))
	}
	return nil
}

// useJournalOfPlan uses the journal that a saved plan names, with or without a
// configuration. If both name one, they must agree: runs with different locks would
// not see each other.
func (r *Apply) useJournalOfPlan() error {
	ofPlan := r.Plan.Journal
	declared := &r.ws.Loaded.Desired.Journal
	differs := declared.Backend != ofPlan.Backend || declared.Topic != ofPlan.Topic
	if len(r.ws.Loaded.Desired.Files) > 0 && differs {
		return diag.Fail("The journal has moved since the plan was made",
			"The plan uses %s, the configuration %s. Nothing was written. Plan again: %s",
			describeJournal(ofPlan), describeJournal(*declared), r.PlanAgain("FILE"))
	}
	declared.Backend = ofPlan.Backend
	declared.Topic = ofPlan.Topic
	return nil
}

func describeJournal(j config.Journal) string {
	if j.Backend == config.KafkaJournal {
		return "the topic " + strconv.Quote(j.Topic)
	}
	return "a local file"
}

// PlanAgain returns the command that makes the plan again, and saves it to a file.
func (r *Apply) PlanAgain(file string) string {
	var flags []string
	if r.Plan.Review != nil {
		flags = append(flags, "-base", "COMMIT")
	}
	flags = append(flags, targetFlags(r.Plan.Targets)...)
	return r.ws.Suggest("plan", append(flags, "-out", file)...)
}
