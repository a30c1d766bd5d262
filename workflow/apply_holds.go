package workflow

import (
	"context"
	"slices"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

// checkHolds refuses a saved plan as stale if a guard would now hold one of its changes back.
func (r *applyRun) checkHolds(ctx context.Context, live *state.Snapshot) error {
	if r.Plan.Empty() {
		return nil
	}
	snap, err := r.readForGuards(ctx, live)
	if err != nil {
		return ReadError(ctx, err)
	}
	return diag.RefuseIfAny(planner.HeldNow(r.ws.Loaded.Desired, r.Plan, snap), "stale_plan",
		"A change of this plan must now wait", "",
		diag.Remedy{Purpose: "Plan again, review the new plan, and apply it", Command: phrase.PlanCommand})
}

// readForGuards returns a snapshot with the facts that guards need. It leaves the run's own snapshot unchanged. Only a
// plan with ACLs needs the clients, and so a new reading of the whole cluster.
func (r *applyRun) readForGuards(ctx context.Context, live *state.Snapshot) (*state.Snapshot, error) {
	d, snap := r.ws.Loaded.Desired, new(*live)
	snap.Unread = slices.Clone(live.Unread)
	if len(r.Plan.Access) > 0 {
		var err error
		if snap, err = r.readWithClients(ctx); err != nil {
			return nil, err
		}
	}
	kinds := d.ValueKinds()
	for _, c := range r.Plan.Values {
		kinds = append(kinds, c.Kind())
	}
	return snap, r.ws.Client.AddValues(ctx, snap, kinds)
}

// readWithClients reads the cluster with its ACLs, and with its clients if the plan could lock some out.
func (r *applyRun) readWithClients(ctx context.Context) (*state.Snapshot, error) {
	traffic, err := r.ws.trafficMeter(measureOnRequest)
	if err != nil {
		return nil, err
	}
	snap, err := r.ws.readCluster(ctx, traffic, planner.Options{Scope: plans.Only()})
	if err != nil {
		return nil, err
	}
	if err := r.ws.Client.AddAccess(ctx, snap); err != nil {
		return nil, err
	}
	r.ws.newFactReader(traffic, snap).add(ctx, snap, planner.NeedsOfSavedPlan(r.ws.Loaded.Desired, r.Plan, snap))
	return snap, ctx.Err()
}
