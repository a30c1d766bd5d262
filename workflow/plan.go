package workflow

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"ballast/apply"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
)

// This file makes the plans of `ballast plan` and `ballast apply`: it loads the configuration, observes the
// cluster and calls the planner.

// Planned is a plan with the state that it was made from.
type Planned struct {
	// Plan is never nil. If planning failed, it contains the errors.
	Plan *plans.Plan
	// Snapshot is nil if the configuration or the cluster could not be read.
	Snapshot *state.Snapshot

	// desired and options are what the planner made Plan from. desired is nil for a review or a merge.
	desired *config.Desired
	options planner.Options
}

// Plan loads the configuration, reads the snapshot file or the cluster, and plans the addresses in
// Options.Targets. If all errors belong to teams, it leaves those teams out, so that the others can still
// apply their changes.
func Plan(ctx context.Context, o Options) (result Planned) {
	// A plan from a snapshot can be for an unreviewed pull request, so it must not read secrets.
	o.Config.Offline = o.Config.Offline || o.Snapshot != ""
	ws := newWorkspace(o)
	defer ws.close()
	defer ws.nameCluster(&result)
	forAllTeams, seen := planTargets(ctx, ws, extraReads{})
	final := leaveOutTeams(ctx, seen, forAllTeams, errorsOf)
	result = seen.result(final)
	noteWindow(result, time.Now())
	return result
}

// nameCluster adds the cluster's label to a plan that failed early, so that its title still names the cluster. That is
// the label of the configuration's only cluster, or else the label that the user has asked for.
func (ws *workspace) nameCluster(planned *Planned) {
	if p := planned.Plan; p != nil && p.Cluster.Name == "" {
		p.Cluster.Name = ws.Options.Config.Cluster
		if len(ws.Loaded.Clusters) == 1 {
			p.Cluster.Name = ws.Loaded.Clusters[0]
		}
	}
}

// planToApply is like Plan, but also leaves out a team whose changes apply would refuse, such as a deletion
// without consent. The function again plans once more from the same reading, after the answers of why have changed.
func planToApply(ctx context.Context, ws *workspace, why plans.WhyUnrequested) (_ Planned, again func() Planned) {
	forAllTeams, seen := planTargets(ctx, ws, extraReads{isForApply: true, whyUnrequested: why})
	errorsOrRefusals := func(p *plans.Plan) []diag.Diagnostic {
		if !p.CanApply() {
			return errorsOf(p)
		}
		if errs := asDiagnostics(apply.CheckPlan(p)); len(errs) > 0 {
			return errs
		}
		return refusalByApply(ctx, ws, seen.snapshot, p)
	}
	finish := func(whole Planned) Planned { return seen.result(leaveOutTeams(ctx, seen, whole, errorsOrRefusals)) }
	return finish(forAllTeams), func() Planned { return finish(seen.plan(ctx, forAllTeams.desired, plans.Scope{})) }
}

// Explain returns the reasons for the placement of one partition. It fails if the partition does not exist, or
// if the cluster was not read. It cannot explain the plan of a review or a merge.
func (planned Planned) Explain(topic string, partition int32) (*planner.Explanation, error) {
	if planned.Snapshot == nil {
		return nil, errors.New("the configuration or the cluster could not be read")
	}
	if planned.desired == nil {
		return nil, errors.New("the plan of a review cannot be explained")
	}
	e, err := planner.Explain(planned.desired, planned.Snapshot, planned.options, topic, partition)
	if err != nil {
		return nil, err
	}
	// If the plan has left out the topic's team, add that team's errors, which planner.Explain has not seen.
	team := plans.TeamAddress(planned.desired.TeamOf(topic))
	leavesOutTeam := func(d diag.Diagnostic) bool { return d.LeftOut == string(team) }
	e.Failed = append(e.Failed, lists.Filter(planned.Plan.Diagnostics, leavesOutTeam)...)
	return e, nil
}

// planTargets loads the configuration, observes the cluster and plans the targets. If loading or observing
// fails, the plan has the errors, and the observation has no snapshot.
func planTargets(ctx context.Context, ws *workspace, extra extraReads) (Planned, observation) {
	options := ws.loadForPlan()
	options.Targets = ws.Options.Targets
	d := ws.Loaded.Desired
	if d == nil {
		return Planned{Plan: planner.Errored(options, nil)}, observation{}
	}
	if ws.Options.Throttle != nil {
		// -throttle overwrites the throttle in the loaded configuration. Advice still needs the declared one.
		ws.declaredThrottle = new(d.Apply.Throttle)
		d.Apply.Throttle = *ws.Options.Throttle
	}
	seen, err := observe(ctx, ws, options, extra)
	if err != nil {
		return Planned{Plan: unreadablePlan(options, err)}, seen
	}
	seen.options.Scope.WhyUnrequested = extra.whyUnrequested
	return seen.plan(ctx, d, plans.Scope{}), seen
}

// unreadablePlan returns the plan for a cluster that could not be observed.
func unreadablePlan(options planner.Options, err error) *plans.Plan {
	return planner.Errored(options, []diag.Diagnostic{diag.FromError(err, "cluster_unreadable")})
}

// plan calls the planner with the observed state, and lets the brokers validate the plan. A plan can reveal that the
// planner lacked some input. That input is then added, and the plan is made again:
//  1. The ACLs, rates or groups that the findings need are read into seen.snapshot.
//  2. The dead brokers that cannot stay in a replica list go into the planner's options.
//  3. The topic configs that a hosted cluster lets nobody remove are marked in seen.snapshot.
//  4. The changes that the brokers would refuse go into the planner's options. The final plan reports them as errors.
//
// The result has no Snapshot yet. The method result adds it.
func (seen observation) plan(ctx context.Context, d *config.Desired, scope plans.Scope) Planned {
	options := seen.options
	options.Scope = scope
	if why := seen.options.Scope.WhyUnrequested; why != nil { // It applies to every scope.
		options.Scope.WhyUnrequested = why
	}
	p := planner.Make(d, seen.snapshot, options)
	if seen.facts != nil {
		hasNewFacts := seen.facts.add(ctx, seen.snapshot, seen.facts.needsOf(d, seen.snapshot, p))
		if hasNewFacts {
			if ctx.Err() != nil {
				return Planned{Plan: unreadablePlan(options, diag.Interrupted()), desired: d, options: options}
			}
			p = planner.Make(d, seen.snapshot, options)
		}
	}
	if options.RefusedBrokers = seen.deadBrokersThatKafkaRefuses(ctx, p); len(options.RefusedBrokers) > 0 {
		p = planner.Make(d, seen.snapshot, options)
	}
	refused, validationErr := seen.refusalsOf(ctx, p.IncludingDeferredMinISRs())
	// Some hosted clusters set topic configs themselves, and refuse to remove them. That may have caused the refusals.
	// So mark these configs in the snapshot and plan again. The new plan does not try to remove them.
	if len(refused) > 0 {
		hasFixedOverrides := seen.client.AddFixedOverrides(ctx, seen.snapshot)
		if hasFixedOverrides {
			p = planner.Make(d, seen.snapshot, options)
			refused, validationErr = seen.refusalsOf(ctx, p.IncludingDeferredMinISRs())
		}
	}
	refusedValues, valueValidationErr := seen.valueRefusalsOf(ctx, p.IncludingDeferredMinISRs())
	options.Refused = refused
	options.RefusedValues = refusedValues
	if len(options.Refused) > 0 || len(options.RefusedValues) > 0 {
		p = planner.Make(d, seen.snapshot, options)
	}
	if err := cmp.Or(validationErr, valueValidationErr); err != nil {
		p.Diagnostics = append(p.Diagnostics, unreadWarnings(state.PartValidation, err)...)
	}
	return Planned{Plan: p, desired: d, options: options}
}

// result completes the final plan of a command with the observed state.
func (seen observation) result(planned Planned) Planned {
	planned.Snapshot = seen.snapshot
	planned.Plan.CreatesJournal = seen.lacksJournal && len(planned.Plan.Steps) > 0
	if p := planned.Plan; seen.journalState != nil && !p.Scope.IsMerge && p.CanApply() {
		warnings := slices.Concat(warnOfUnfinishedMovesNotInPlan(p, seen),
			warnOfLoweringMinISRsRaisedByHand(p, seen.journalState))
		p.Diagnostics = append(p.Diagnostics, warnings...) // An empty list must not become nil, which is null in JSON.
	}
	return planned
}
