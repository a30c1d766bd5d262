package workflow

import (
	"context"

	"ballast/calculators/consumers"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/files"
)

// Consumers reads consumer groups. Reading.ReadGroups says which groups the result keeps. The result also has the
// cluster as it is now, and as it would be after a plan. planForConsumers says where that plan comes from.
//
// isComplete is false if the plan has errors, or if one of the globs is the exact name of an unreadable group.
// Consumers needs a live cluster. It fails if the plan or the cluster cannot be read.
func Consumers(
	ctx context.Context, o Options, file string, globs []string,
) (r *consumers.Reading, isComplete bool, err error) {
	if o.Snapshot != "" {
		return nil, false, diag.Fail("A snapshot does not have the members of groups", "Read a live cluster instead.")
	}
	ws := newWorkspace(o)
	defer ws.close()
	p, snap, err := planForConsumers(ctx, ws, file)
	if err != nil {
		return nil, false, err
	}
	r = &consumers.Reading{Tool: o.Tool, ClusterName: ws.Loaded.Desired.Cluster.Name, Before: snap, After: snap}
	if p != nil {
		r.Plan = p.Digest
		r.After = consumers.After(snap, p)
	}
	missedNamedGroup, err := r.ReadGroups(ctx, ws.Client, globs)
	hasErrors := p != nil && p.Errored
	return r, !missedNamedGroup && !hasErrors, err
}

// planForConsumers returns the plan whose effect `ballast consumers` predicts, and the present state of the cluster:
//   - If file is set, the plan is read from that file.
//   - If the flags specify a cluster and there is no configuration, the plan is nil.
//   - Otherwise the plan is made from the configuration.
func planForConsumers(ctx context.Context, ws *workspace, file string) (*plans.Plan, *state.Snapshot, error) {
	if file != "" {
		return savedPlanForConsumers(ctx, ws, file)
	}
	hasOnlyCluster := ws.Options.Connect.SpecifiesCluster() && !files.HasConfiguration(ws.Options.Dir)
	if !hasOnlyCluster {
		return newPlanForConsumers(ctx, ws)
	}
	if err := ws.connect(ctx); err != nil {
		return nil, nil, err
	}
	snap, err := ws.Client.Metadata(ctx, nil)
	if err != nil {
		return nil, nil, ReadError(ctx, err)
	}
	return nil, snap, nil
}

// newPlanForConsumers makes a plan from the configuration, and shows its errors. A plan with errors still allows a
// prediction, unless the configuration or the cluster could not be read at all.
func newPlanForConsumers(ctx context.Context, ws *workspace) (*plans.Plan, *state.Snapshot, error) {
	planned, seen := planTargets(ctx, ws, extraReads{skipsFactsForFindings: true})
	p := planned.Plan
	if p.Errored {
		ws.Options.Reporter.GroupedDiagnostics(ws.Loaded, p.Diagnostics)
	}
	if seen.snapshot == nil {
		// The plan's errors say why the cluster was not read, and they have just been shown.
		return nil, nil, shownError(p.Diagnostics)
	}
	return p, seen.snapshot, nil
}

// savedPlanForConsumers reads a plan file and the live cluster. It fails if the plan is for another cluster.
func savedPlanForConsumers(ctx context.Context, ws *workspace, file string) (*plans.Plan, *state.Snapshot, error) {
	p, err := files.ReadPlan(file)
	if err != nil {
		return nil, nil, err
	}
	if err := ws.connect(ctx); err != nil {
		return nil, nil, err
	}
	if p.Cluster.ID != ws.Client.ClusterID() {
		return nil, nil, diag.Fail("The plan is for another cluster",
			"It is for cluster %q, but the brokers belong to cluster %q. Check -config and -bootstrap.",
			p.Cluster.ID, ws.Client.ClusterID())
	}
	if p.Errored {
		ws.Options.Reporter.Notice("Warning: the plan has errors, so the prediction can be incomplete.")
	}
	snap, err := ws.Client.Metadata(ctx, nil)
	if err != nil {
		return nil, nil, ReadError(ctx, err)
	}
	return p, snap, nil
}
