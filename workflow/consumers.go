package workflow

import (
	"context"

	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/files"
)

// PlanForConsumers returns the plan and the current cluster state for `ballast consumers`, which predicts the
// plan's effect on consumer groups. It reads the plan from the given file, or makes a new plan if file is "".
// If there is no file and no configuration, it only reads the cluster that the flags specify, and the plan is
// nil.
func PlanForConsumers(ctx context.Context, ws *Workspace, file string) (p *plans.Plan, snap *state.Snapshot, err error) {
	onlyCluster := ws.Options.Connect.SpecifiesCluster() && !files.HasConfiguration(ws.Options.Dir)
	if file == "" && !onlyCluster {
		p, seen := planTargets(ctx, ws, extraReads{})
		if p.Errored {
			ws.View.GroupedDiagnostics(ws.Loaded, p.Diagnostics)
		}
		if seen.snapshot == nil {
			return nil, nil, diag.ErrShown
		}
		return p, seen.snapshot, nil
	}
	if file != "" {
		if p, err = files.ReadPlan(file); err != nil {
			return nil, nil, err
		}
	}
	if err := ws.Connect(ctx); err != nil {
		return nil, nil, err
	}
	if p != nil && p.Cluster.ID != ws.Client.ClusterID() {
		return nil, nil, diag.Fail("The plan is for another cluster",
			"It is for cluster %q, but the brokers belong to cluster %q. Check -config and -bootstrap.", p.Cluster.ID, ws.Client.ClusterID())
	}
	if p != nil && p.Errored {
		ws.View.Notice("Warning: the plan has errors, so the prediction can be incomplete.")
	}
	if snap, err = ws.Client.Metadata(ctx, nil); err != nil {
		return nil, nil, ReadError(ctx, err)
	}
	return p, snap, nil
}
