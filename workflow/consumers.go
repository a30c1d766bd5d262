package workflow

import (
	"context"

	"ballast/calculators/consumers"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/files"
)

// Consumers reads the groups that match the globs, or all groups. The result also has the cluster as it is now, and as
// it would be after a plan. The plan comes from the given file, or from the configuration if file is "".
// isComplete is false if the plan has errors, or if a group that globs names exactly could not be read. Consumers
// fails if the plan or the cluster cannot be read.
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
	missed, err := r.ReadGroups(ctx, ws.Client, globs)
	hasErrors := p != nil && p.Errored
	return r, !missed && !hasErrors, err
}

// planForConsumers returns the plan and the current cluster state for `ballast consumers`, which predicts the
// plan's effect on consumer groups. It reads the plan from the given file, or makes a new plan if file is "".
// If there is no file and no configuration, it only reads the cluster that the flags specify, and the plan is
// nil.
func planForConsumers(
	ctx context.Context, ws *workspace, file string,
) (p *plans.Plan, snap *state.Snapshot, err error) {
	onlyCluster := ws.Options.Connect.SpecifiesCluster() && !files.HasConfiguration(ws.Options.Dir)
	makesNewPlan := file == "" && !onlyCluster
	if makesNewPlan {
		planned, seen := planTargets(ctx, ws, extraReads{hidesFindings: true})
		p = planned.Plan
		if p.Errored {
			ws.Options.Reporter.GroupedDiagnostics(ws.Loaded, p.Diagnostics)
		}
		if seen.snapshot == nil {
			return nil, nil, shownError(p.Diagnostics)
		}
		return p, seen.snapshot, nil
	}
	hasSavedPlan := file != ""
	if hasSavedPlan {
		if p, err = files.ReadPlan(file); err != nil {
			return nil, nil, err
		}
	}
	if err := ws.connect(ctx); err != nil {
		return nil, nil, err
	}
	if hasSavedPlan && p.Cluster.ID != ws.Client.ClusterID() {
		return nil, nil, diag.Fail("The plan is for another cluster",
			"It is for cluster %q, but the brokers belong to cluster %q. Check -config and -bootstrap.",
			p.Cluster.ID, ws.Client.ClusterID())
	}
	if hasSavedPlan && p.Errored {
		ws.Options.Reporter.Notice("Warning: the plan has errors, so the prediction can be incomplete.")
	}
	if snap, err = ws.Client.Metadata(ctx, nil); err != nil {
		return nil, nil, ReadError(ctx, err)
	}
	return p, snap, nil
}
