package flow

import (
	"context"

	"ballast/apply"
	"ballast/cmd/ballast/internal/files"
	"ballast/cmd/ballast/internal/shell"
	"ballast/plans"
	"ballast/state/sandbox"
)

// ApplyRequest is what an apply needs besides the options of its workspace.
type ApplyRequest struct {
	ExpectDigest string  // the only plan that can be applied, or ""
	Speed        float64 // of a rehearsal, as a multiple of real time; 0 for as fast as possible
	Link         int64   // of a rehearsal's brokers, in bytes per second; 0 for one that is wide enough

	Execute      func(context.Context, apply.Options) (apply.Result, error) // apply.Run
	StartCluster func(sandbox.Options) (*sandbox.Sandbox, error)            // sandbox.Start
}

// Apply is one run that changes a cluster. Get its plan with PlanNow, UseSavedPlan or UseJournalsPlan,
// then call Run.
type Apply struct {
	*Planning // for a resumed run, the plan is nil until Run has read the journal
	Request   ApplyRequest

	source    source
	rehearsal *rehearsal // nil for a live cluster
}

// source is where the plan of a run comes from.
type source int

const (
	planned source = iota + 1 // made by this process
	saved                     // read from a file
	resumed                   // read from the journal
)

// Close closes whatever is open, and ends a rehearsal.
func (r *Apply) Close() {
	r.Workspace.Close()
	if r.rehearsal != nil {
		r.rehearsal.close()
	}
}

// IsRehearsal reports whether the run changes only an embedded cluster.
func (r *Apply) IsRehearsal() bool { return r.rehearsal != nil }

// PlanNow gets a new plan from a function that sets Plan, such as MakePlan. The caller shows the
// plan, and then calls CheckPlan.
func (r *Apply) PlanNow(ctx context.Context, makePlan func(context.Context)) error {
	r.source = planned
	if err := r.startRehearsal(); err != nil {
		return err
	}
	makePlan(ctx)
	return nil
}

// UseSavedPlan reads and checks a saved plan, and opens its cluster and its journal.
func (r *Apply) UseSavedPlan(ctx context.Context, file string) (err error) {
	r.source = saved
	r.scope = plans.Only() // approve checks the addresses of the plan
	if r.Plan, err = files.ReadPlan(file); err != nil {
		return err
	}
	if err := r.CheckPlan(); err != nil {
		return err
	}
	if err := r.startRehearsal(); err != nil {
		return err
	}
	if err := r.Connect(ctx); err != nil {
		return err
	}
	return r.useJournalOfPlan()
}

// UseJournalsPlan connects to the cluster. Run then continues the plan in the journal.
func (r *Apply) UseJournalsPlan(ctx context.Context) error {
	r.source = resumed
	r.scope = plans.Only() // approve checks the addresses of the plan
	return r.Connect(ctx)
}

// UseJournal opens the journal that the run writes to. That of a saved plan or a rehearsal can
// differ from the configuration's. It keeps a journal that BeforeRead has locked.
func (r *Apply) UseJournal(ctx context.Context) error {
	switch {
	case r.rehearsal != nil:
		return r.openLocalJournal(r.rehearsal.dir)
	case r.BeforeRead != nil:
		return nil
	}
	return r.OpenJournal(ctx, r.Plan)
}

// Run applies the plan. It fills in those of the options that follow from the plan and the
// configuration. An error means that nothing was written.
func (r *Apply) Run(ctx context.Context, o apply.Options) (apply.Result, error) {
	o.Plan = r.Plan
	o.Approve = r.approve
	o.Principal = r.principal(ctx)
	o.Resume = r.source == resumed
	if o.Resume && len(r.Loaded.Desired.Files) > 0 {
		o.Settings = &r.Loaded.Desired.Apply
	}
	if r.rehearsal != nil {
		r.openRehearsal()
		o.Clock = r.rehearsal.clock
		if r.Request.Speed == 0 {
			o.Foresee = r.rehearsal.box.UntilNextEvent
		}
	}
	if r.Options.Throttle != nil {
		o.Throttle = &r.Options.Throttle.BytesPerSecond
	}
	result, err := r.Request.Execute(ctx, o)
	if err == nil && result.Exit == apply.ExitDone {
		r.Client.AwaitAgreement(ctx, changedTopics(r.Plan)) // so that a plan made now has no changes
	}
	return result, err
}

// principal returns ballast's own principal, quoted for a shell, or "" if it is unknown.
func (r *Apply) principal(ctx context.Context) string {
	if own := r.Client.Principals(ctx); len(own) > 0 {
		return shell.Word(own[0])
	}
	return ""
}

// changedTopics returns the topics that a plan changes.
func changedTopics(p *plans.Plan) []string {
	names := make([]string, len(p.Changes))
	for i := range p.Changes {
		names[i] = p.Changes[i].Topic
	}
	return names
}
