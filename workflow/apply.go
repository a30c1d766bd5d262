package workflow

import (
	"cmp"
	"context"

	"ballast/apply"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state/sandbox"
	"ballast/workflow/files"
)

// ApplyRequest has the settings of an apply that are not part of the workspace's Options.
type ApplyRequest struct {
	// ExpectDigest is the digest that the plan must have. If it is "", any plan is accepted.
	ExpectDigest string
	// Speed is how many times faster than real time a rehearsal (`apply -sandbox`) runs. 0 means as fast as
	// possible.
	Speed float64
	// Link is the network bandwidth of each broker in a rehearsal, in bytes per second. If it is 0, the
	// rehearsal chooses a bandwidth that does not slow the plan down.
	Link int64

	// Execute and StartCluster are apply.Run and sandbox.Start, unless a test wraps them.
	Execute      func(context.Context, apply.Options) (apply.Result, error)
	StartCluster func(sandbox.Options) (*sandbox.Sandbox, error)
}

// Apply is one run that changes a cluster. Give it a plan with UseNewPlan, UseSavedPlan or UsePlanFromJournal.
// Then call UseJournal and Run.
type Apply struct {
	// Plan is the plan to apply. For a resumed run, it is nil until Run has read the journal.
	Plan *plans.Plan

	ws      *Workspace
	request ApplyRequest
	source  source
	// rehearsal is nil if the run changes a live cluster.
	rehearsal *rehearsal
}

// NewApply returns a run on the cluster of a workspace. When the run is over, call Workspace.Close before
// Apply.Close, because the workspace can be connected to the run's embedded cluster.
func NewApply(ws *Workspace, request ApplyRequest) *Apply { return &Apply{ws: ws, request: request} }

// source is the origin of a run's plan.
type source int

const (
	planned source = iota + 1 // This process has made the plan.
	saved                     // The plan comes from a file.
	resumed                   // The plan comes from the journal.
)

// Close stops the embedded cluster of a rehearsal, if there is one.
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

// UseSavedPlan reads and checks a plan file, and connects to the cluster. It also selects the journal that
// the plan names. Errors in the configuration matter only if they concern the plan. Run checks for such
// errors later.
func (r *Apply) UseSavedPlan(ctx context.Context, file string) (err error) {
	r.source = saved
	r.ws.scope = plans.Only()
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

// UsePlanFromJournal connects to the cluster, so that Run can resume the plan in the journal. Errors in the
// configuration matter only if they concern that plan. Run checks for such errors later.
func (r *Apply) UsePlanFromJournal(ctx context.Context) error {
	r.source = resumed
	r.ws.scope = plans.Only()
	return r.ws.Connect(ctx)
}

// UseJournal opens the journal that the run writes to. A rehearsal gets a temporary one.
func (r *Apply) UseJournal(ctx context.Context) error {
	if r.rehearsal != nil {
		return r.ws.openLocalJournal(r.rehearsal.dir)
	}
	return r.ws.OpenJournal(ctx, r.Plan)
}

// Run applies the plan. It completes o with the options that follow from the plan and the configuration. An
// error means that nothing was written.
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
		// Brokers learn of changes one after another. Without this wait, the next plan could show the same
		// changes again.
		r.ws.Client.AwaitAgreement(ctx, changedTopics(r.Plan))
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
