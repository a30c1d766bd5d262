package workflow

import (
	"cmp"
	"context"

	"ballast/apply"
	"ballast/internal/files"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state/sandbox"
)

// ApplyRequest is what an apply needs besides the options of its workspace.
type ApplyRequest struct {
	ExpectDigest string  // the only plan that can be applied, or ""
	Speed        float64 // a rehearsal's speed as a multiple of real time; 0 for as fast as possible
	Link         int64   // bytes per second of each link in a rehearsal; 0 for one that is wide enough

	Execute      func(context.Context, apply.Options) (apply.Result, error) // apply.Run
	StartCluster func(sandbox.Options) (*sandbox.Sandbox, error)            // sandbox.Start
}

// Apply is one run that changes a cluster. Give it a plan with UseNewPlan, UseSavedPlan or
// UseJournalsPlan, then call Run.
type Apply struct {
	Plan *plans.Plan // for a resumed run, it is nil until Run has read the journal

	ws        *Workspace
	request   ApplyRequest
	source    source
	rehearsal *rehearsal // nil for a live cluster
}

// NewApply returns a run on the cluster of a workspace. Close the workspace first, and then the run.
func NewApply(ws *Workspace, request ApplyRequest) *Apply { return &Apply{ws: ws, request: request} }

// source is where the plan of a run comes from.
type source int

const (
	planned source = iota + 1 // made by this process
	saved                     // read from a file
	resumed                   // read from the journal
)

// Close ends a rehearsal.
func (r *Apply) Close() {
	if r.rehearsal != nil {
		r.rehearsal.close()
	}
}

// IsRehearsal reports whether the run changes only an embedded cluster.
func (r *Apply) IsRehearsal() bool { return r.rehearsal != nil }

// UseNewPlan takes a plan that this process has made. The caller shows it, and then calls CheckPlan.
// For a rehearsal, call StartRehearsal before the plan is made.
func (r *Apply) UseNewPlan(p *plans.Plan) {
	r.source = planned
	r.Plan = p
}

// UseSavedPlan reads and checks a saved plan, and opens its cluster and its journal.
func (r *Apply) UseSavedPlan(ctx context.Context, file string) (err error) {
	r.source = saved
	r.ws.scope = plans.Only() // approve checks the addresses of the plan
	if r.Plan, err = files.ReadPlan(file); err != nil {
		return err
	}
	if err := r.CheckPlan(); err != nil {
		return err
	}
	if err := r.StartRehearsal(); err != nil {
		return err
	}
	if err := r.ws.Connect(ctx); err != nil {
		return err
	}
	return cmp.Or(r.ws.checkLabel("plan", r.Plan.Cluster.Name), r.useJournalOfPlan())
}

// UsePlanFromJournal connects to the cluster. Run then continues the plan in the journal.
func (r *Apply) UsePlanFromJournal(ctx context.Context) error {
	r.source = resumed
	r.ws.scope = plans.Only() // approve checks the addresses of the plan
	return r.ws.Connect(ctx)
}

// UseJournal opens the journal that the run writes to. That of a saved plan or a rehearsal can
// differ from the configuration's.
func (r *Apply) UseJournal(ctx context.Context) error {
	if r.rehearsal != nil {
		return r.ws.openLocalJournal(r.rehearsal.dir)
	}
	return r.ws.OpenJournal(ctx, r.Plan)
}

// Run applies the plan. It fills in those of the options that follow from the plan and the
// configuration. An error means that nothing was written.
func (r *Apply) Run(ctx context.Context, o apply.Options) (apply.Result, error) {
	o.Plan = r.Plan
	o.Approve = r.approve
	o.Principal = r.ws.principal(ctx)
	o.Resume = r.source == resumed
	if o.Resume && len(r.ws.Loaded.Desired.Files) > 0 {
		o.Settings = &r.ws.Loaded.Desired.Apply
	}
	if r.rehearsal != nil {
		r.prepareRehearsal()
		o.Clock = r.rehearsal.clock
		if r.request.Speed == 0 {
			o.Foresee = r.rehearsal.box.UntilNextEvent
		}
	}
	if r.ws.Options.Throttle != nil {
		o.Throttle = &r.ws.Options.Throttle.BytesPerSecond
	}
	result, err := r.request.Execute(ctx, o)
	if err == nil && result.Exit == apply.ExitDone {
		r.ws.Client.AwaitAgreement(ctx, changedTopics(r.Plan)) // so that a plan made now has no changes
	}
	return result, err
}

// principal returns ballast's own principal, quoted for a shell, or "" if it is unknown.
func (ws *Workspace) principal(ctx context.Context) string {
	if own := ws.Client.Principals(ctx); len(own) > 0 {
		return phrase.ShellWord(own[0])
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
