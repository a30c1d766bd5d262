package workflow

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/merge"
	"ballast/merge/git"
	"ballast/planner"
	"ballast/plans"
	"ballast/state"
)

// mergeTrafficWindow is how long a merge measures traffic for the balance. It is short, since the
// small changes of the same run wait for it.
const mergeTrafficWindow = 15 * time.Second

// MergeOptions are the options of `apply -changed`.
type MergeOptions struct {
	Since string // a commit that replaces the cursor, or ""
	// Lock takes the journal's lock for a run of a commit, and returns its state.
	Lock func(ctx context.Context, commit string) (*journal.State, error)
}

// Merge is what one run of `apply -changed` records in the journal: call SaveCursor before its plan is
// applied, and Settle afterwards. Package merge has the rules.
type Merge struct {
	Notes merge.Notes

	ws       *Workspace
	options  MergeOptions
	history  *git.History
	cursor   journal.Cursor
	decision *merge.Decision
}

// PlanMerge plans the open keys under the lock, because the previous run can still change the
// cluster and the journal. The Merge is usable only if the plan has no errors.
func PlanMerge(ctx context.Context, ws *Workspace, o MergeOptions) (Planned, *Merge) {
	collectLessOften()
	checkout, err := git.Open(ctx, ws.Options.Dir)
	if err != nil {
		ws.Loaded = NoConfiguration()
		return refusedMerge(ctx, ws.Options.Tool, err), nil
	}
	ws.Options.Config.InRepository = func(file string) bool { return checkout.Tracked(ctx, file) != "" }
	options := ws.loadForPlan()
	if len(merge.SharedErrors(ws.Loaded)) > 0 {
		return Planned{Plan: planner.Errored(options, nil)}, nil
	}
	options.ConfigDiagnostics = slices.DeleteFunc(options.ConfigDiagnostics, merge.IsIsolated)
	m := &Merge{ws: ws, options: o}
	seen, err := m.observe(ctx, checkout, options)
	if err != nil {
		return Planned{Plan: unreadablePlan(options, err)}, nil
	}
	p, err := m.decide(ctx, seen)
	if err != nil {
		return refusedMerge(ctx, ws.Options.Tool, err), nil
	}
	return seen.result(p), m
}

// refusedMerge returns a plan that has only an error.
func refusedMerge(ctx context.Context, tool string, err error) Planned {
	if ctx.Err() != nil {
		err = diag.Interrupted()
	}
	return Planned{Plan: planner.Errored(planner.Options{Tool: tool}, []diag.Diagnostic{diag.FromError(err, "git")})}
}

// observe takes the lock, and reads as much of the cluster as the merge needs.
func (m *Merge) observe(ctx context.Context, checkout *git.Checkout, options planner.Options) (observation, error) {
	if err := m.ws.openForPlan(ctx); err != nil {
		return observation{}, err
	}
	base, err := m.readCursor(ctx, checkout)
	if err != nil {
		return observation{}, err
	}
	head := m.ws.Loaded
	options.Scope = balanceScope(base, head.Desired, m.cursor.Open)
	return observe(ctx, m.ws, options, extraReads{
		acls:          len(base.Principals) > 0 || len(m.cursor.Open) > 0 || diag.HasErrors(head.Diagnostics),
		trafficWindow: mergeTrafficWindow,
	})
}

// readCursor takes the lock, and returns the configuration at the commit to compare with.
func (m *Merge) readCursor(ctx context.Context, checkout *git.Checkout) (base *config.Desired, err error) {
	recorded, err := m.options.Lock(ctx, checkout.Head)
	if errors.As(err, new(*journal.DamagedError)) {
		return nil, diag.Fail("Cannot read the journal", "%v\nAfter that, -changed needs -since.", err)
	} else if err != nil {
		return nil, err
	}
	if m.history, err = git.NewHistory(ctx, checkout, m.ws.Loaded, m.ws.Options.Config.VarFiles); err != nil {
		return nil, err
	}
	m.cursor = recorded.Cursors()[checkout.Dir]
	if m.options.Since != "" {
		if m.cursor.Commit, err = checkout.Resolve(ctx, m.options.Since); err != nil {
			return nil, err
		}
	}
	setCursor := "Name the last commit that the cluster has got. With HEAD, nothing is applied:\n  " +
		m.ws.Suggest("apply", "-changed", "-since", "COMMIT")
	if m.cursor.Commit == "" {
		return nil, diag.Fail("The journal does not say which commit was applied last",
			"This is the first run for this directory, or the journal was lost. Nothing was written.\n%s", setCursor)
	}
	base, err = m.history.ConfigurationAt(ctx, m.cursor.Commit)
	if errors.Is(err, merge.ErrUnusableCommit) {
		return nil, diag.Fail("Cannot compare with the commit that was applied last",
			"Nothing was written, because %v. An old job that runs again needs no action.\nAfter a force push, start again. %s", err, setCursor)
	} else if err != nil {
		return nil, err
	}
	return base, nil
}

// balanceScope returns a scope for observe, which measures traffic only for the balance.
func balanceScope(base, head *config.Desired, open []journal.OpenKey) plans.Scope {
	if merge.Balances(base, head, open) {
		return plans.Only(plans.BalanceAddress)
	}
	return plans.Only()
}

func (m *Merge) decide(ctx context.Context, seen observation) (*plans.Plan, error) {
	head, err := m.history.Load(ctx, m.history.Head)
	if err != nil {
		return nil, err
	}
	at := func(commit string) (*config.Desired, error) { return m.history.ConfigurationAt(ctx, commit) }
	run := &merge.Merge{Head: m.history.Head, Cursor: m.cursor, Live: seen.snapshot, Now: time.Now(), ConfigurationAt: at, AsRead: head.Desired}
	m.decision, err = run.Decide(func(declared *config.Desired, scope plans.Scope) *plans.Plan {
		d := *declared
		d.Cluster = m.ws.Loaded.Desired.Cluster // git's is evaluated without secrets
		if m.ws.Options.Throttle != nil {
			d.Apply.Throttle = *m.ws.Options.Throttle
		}
		return withRefusal(ctx, m.ws, seen.snapshot, seen.plan(ctx, &d, scope))
	})
	if err != nil {
		return nil, err
	}
	p := m.decision.Plan
	if p.Errored {
		return p, nil
	}
	base, err := m.history.Load(ctx, m.cursor.Commit)
	if err != nil {
		return nil, err
	}
	m.Notes = m.decision.Notes
	m.Notes.AddErrors(base, head)
	drift := driftPlan(m.ws.Loaded, seen.snapshot)
	p.Outside = merge.Outside(p, drift)
	m.Notes.AddDrift(p, drift, m.options.Since != "")
	return p, nil
}

// withRefusal adds an error to a plan that apply would refuse, such as for a missing right. The keys
// that cause it then wait, instead of stopping every later merge.
func withRefusal(ctx context.Context, ws *Workspace, snap *state.Snapshot, p *plans.Plan) *plans.Plan {
	if !p.Errored {
		refusal := refusalByCluster(ctx, ws, snap, p)
		p.Diagnostics, p.Errored = append(p.Diagnostics, refusal...), len(refusal) > 0
	}
	return p
}

// driftPlan plans everything but the balance, which is never exact and takes long.
func driftPlan(loaded *config.Loaded, snap *state.Snapshot) *plans.Plan {
	rulesOnly := *loaded.Desired
	rulesOnly.Balance = nil
	return planner.Make(&rulesOnly, snap, planner.Options{OnlyEdits: true, ConfigDiagnostics: loaded.Diagnostics})
}

// SaveCursor records the commit and the open keys together, before any write to the cluster.
func (m *Merge) SaveCursor(ctx context.Context) error {
	if ctx.Err() != nil {
		return diag.Interrupted()
	}
	return m.ws.saveCursor(context.WithoutCancel(ctx), m.history.Dir, m.decision.Cursor)
}

func (ws *Workspace) saveCursor(ctx context.Context, dir string, c journal.Cursor) error {
	if err := ws.Journal.SaveCursor(ctx, dir, c, time.Now()); err != nil {
		return diag.Fail("Cannot record the open keys", "%v\nRun the command again.", err)
	}
	return nil
}

// RunOptions returns the options of the run that applies the merge's plan.
func (m *Merge) RunOptions(o apply.Options) apply.Options {
	o.Holder.Commit = m.history.Head
	o.LeftOut = m.Notes.Addresses()
	o.Throttle = m.decision.Throttle
	return o
}

// Settle closes the keys of a plan that is applied, or records why they stay open. Its arguments
// are the results of Apply.Run.
func (m *Merge) Settle(ctx context.Context, result apply.Result, refused error) error {
	if result.JournalLost {
		return nil // the next run judges the keys again
	}
	memory, err := m.ws.Journal.Read(ctx)
	if err != nil {
		return diag.Fail("Cannot read the journal", "%v", err)
	}
	cursor := memory.Cursors()[m.history.Dir]
	switch {
	case refused != nil:
		cursor = merge.Stopped(cursor, diag.FromError(refused, "").Summary)
	case result.Exit == apply.ExitDone:
		cursor = merge.Done(cursor)
	default:
		cursor = merge.Stopped(cursor, "its run has stopped: "+result.Reason)
	}
	return m.ws.saveCursor(ctx, m.history.Dir, cursor)
}

// LeftOpen returns an error if this run leaves some of its own changes unapplied.
func (m *Merge) LeftOpen(result apply.Result) error {
	again := m.ws.Suggest("apply", "-changed")
	own := m.Notes.Own()
	lines := own.Lines()
	if len(lines) == 0 && result.Exit == apply.ExitDone {
		return nil
	}
	const maxLines = 20
	if len(lines) > maxLines {
		lines = append(lines[:maxLines], fmt.Sprintf("And %s.", phrase.Count(len(lines)-maxLines, "other")))
	}
	if len(own.Conflicts) > 0 {
		lines = append(lines, "A conflict is drift from now on. Declare the live value, or overwrite it: "+
			m.ws.Suggest("apply", "-target", string(own.Conflicts[0].Address)))
	}
	if len(own.Waiting) > 0 || result.Exit != apply.ExitDone {
		lines = append(lines, "The next run continues with the keys that stay open: "+again)
	}
	return diag.Fail("Some merged changes are not applied", "%s", strings.Join(lines, "\n"))
}

// CloseStartedKeys closes the keys of the runs that `cancel` has stopped, and returns them. The
// caller holds the lock.
func (ws *Workspace) CloseStartedKeys(ctx context.Context) (closed []plans.Key, err error) {
	memory, err := ws.Journal.Read(ctx)
	cursors := memory.Cursors()
	for _, dir := range slices.Sorted(maps.Keys(cursors)) {
		cursor, keys := merge.Cancelled(cursors[dir])
		if len(keys) == 0 {
			continue
		}
		if err := ws.saveCursor(ctx, dir, cursor); err != nil {
			return closed, err
		}
		closed = append(closed, keys...)
	}
	return closed, err
}
