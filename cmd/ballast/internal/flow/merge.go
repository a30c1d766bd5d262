package flow

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/cmd/ballast/internal/failure"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/merge"
	"ballast/merge/git"
	"ballast/planner"
	"ballast/plans"
)

// mergeTrafficWindow is how long a merge measures traffic for the balance. It is short, since the
// small changes of the same run wait for it.
const mergeTrafficWindow = 15 * time.Second

// Merge is one run of `apply -changed`. Call MakePlan, SaveCursor, Run and Settle, in that order.
// Package merge has the rules.
type Merge struct {
	*Apply
	Since string // a commit that replaces the cursor, or ""
	// Lock takes the journal's lock for a run of a commit, and returns its state.
	Lock func(ctx context.Context, commit string) (*journal.State, error)

	Notes merge.Notes // set by MakePlan

	history  *git.History
	memory   *journal.State
	cursor   journal.Cursor
	decision *merge.Decision
}

// MakePlan plans the open keys under the lock, because the previous run can still change the
// cluster and the journal. It always sets Plan, which contains the errors.
func (m *Merge) MakePlan(ctx context.Context) {
	collectLessOften()
	checkout, err := git.Open(ctx, m.Options.Dir)
	if err != nil {
		m.refuse(ctx, err)
		return
	}
	m.Options.Config.InRepository = func(file string) bool { return checkout.Tracked(ctx, file) != "" }
	throttle := m.Options.Throttle
	m.Options.Throttle = nil // the diff must see the declared one
	m.Start()
	m.Options.Throttle = throttle
	if len(merge.SharedErrors(m.Loaded)) > 0 {
		m.Plan = planner.Errored(m.Planner, nil)
		return
	}
	m.Planner.ConfigDiagnostics = slices.DeleteFunc(m.Planner.ConfigDiagnostics, merge.IsIsolated)
	m.TrafficWindow = mergeTrafficWindow
	m.BeforeRead = func() error { return m.readCursor(ctx, checkout) }
	if !m.Observe(ctx) {
		return
	}
	if err := m.decide(ctx); err != nil {
		m.refuse(ctx, err)
	}
}

// refuse sets a plan that has only an error.
func (m *Merge) refuse(ctx context.Context, err error) {
	if ctx.Err() != nil {
		err = failure.Interrupted()
	}
	if m.Loaded == nil {
		m.Loaded = NoConfiguration()
	}
	m.Snapshot = nil
	m.Plan = planner.Errored(planner.Options{Tool: m.Options.Tool}, []diag.Diagnostic{failure.Diagnostic(err, "git")})
}

// readCursor takes the lock, finds the commit to compare with, and notes what to read of the cluster.
func (m *Merge) readCursor(ctx context.Context, checkout *git.Checkout) (err error) {
	if m.memory, err = m.Lock(ctx, checkout.Head); errors.As(err, new(*journal.DamagedError)) {
		return failure.New("Cannot read the journal", "%v\nAfter that, -changed needs -since.", err)
	} else if err != nil {
		return err
	}
	if m.history, err = git.NewHistory(ctx, checkout, m.Loaded, m.Options.Config.VarFiles); err != nil {
		return err
	}
	m.cursor = m.memory.Cursors[checkout.Dir]
	if m.Since != "" {
		if m.cursor.Commit, err = checkout.Resolve(ctx, m.Since); err != nil {
			return err
		}
	}
	setCursor := "Name the last commit that the cluster has got. With HEAD, nothing is applied:\n  " +
		m.Suggest("apply", "-changed", "-since", "COMMIT")
	if m.cursor.Commit == "" {
		return failure.New("The journal does not say which commit was applied last",
			"This is the first run for this directory, or the journal was lost. Nothing was written.\n%s", setCursor)
	}
	base, err := m.history.ConfigurationAt(ctx, m.cursor.Commit)
	if errors.Is(err, merge.ErrUnusableCommit) {
		return failure.New("Cannot compare with the commit that was applied last",
			"Nothing was written, because %v. An old job that runs again needs no action.\nAfter a force push, start again. %s", err, setCursor)
	} else if err != nil {
		return err
	}
	m.ReadACLs = len(base.Principals) > 0 || len(m.cursor.Open) > 0 || diag.HasErrors(m.Loaded.Diagnostics)
	m.Planner.Scope = balanceScope(base, m.Loaded.Desired, m.cursor.Open)
	return nil
}

// balanceScope returns a scope for Observe, which measures traffic only for the balance.
func balanceScope(base, head *config.Desired, open []journal.OpenKey) plans.Scope {
	if merge.Balances(base, head, open) {
		return plans.Only(plans.BalanceAddress)
	}
	return plans.Only()
}

func (m *Merge) decide(ctx context.Context) error {
	head, err := m.history.Load(ctx, m.history.Head)
	if err != nil {
		return err
	}
	at := func(commit string) (*config.Desired, error) { return m.history.ConfigurationAt(ctx, commit) }
	run := &merge.Merge{Head: m.history.Head, Cursor: m.cursor, Live: m.Snapshot, Now: time.Now(), ConfigurationAt: at, AsRead: head.Desired}
	m.decision, err = run.Decide(func(declared *config.Desired, scope plans.Scope) *plans.Plan {
		d := *declared
		d.Cluster = m.Loaded.Desired.Cluster // git's is evaluated without secrets
		if m.Options.Throttle != nil {
			d.Apply.Throttle = *m.Options.Throttle
		}
		return m.checked(ctx, m.PlanWithin(ctx, &d, scope))
	})
	if err != nil {
		return err
	}
	if m.Plan = m.decision.Plan; m.Plan.Errored {
		return nil
	}
	base, err := m.history.Load(ctx, m.cursor.Commit)
	if err != nil {
		return err
	}
	m.Notes = m.decision.Notes
	m.Notes.AddErrors(base, head)
	drift := m.driftPlan()
	m.Plan.Outside = merge.Outside(m.Plan, drift)
	m.Notes.AddDrift(m.Plan, drift, m.Since != "")
	return nil
}

// checked adds an error to a plan that apply would refuse, such as for a missing right. The keys
// that cause it then wait, instead of stopping every later merge.
func (m *Merge) checked(ctx context.Context, p *plans.Plan) *plans.Plan {
	if !p.Errored {
		refusal := m.refusalByCluster(ctx, p)
		p.Diagnostics, p.Errored = append(p.Diagnostics, refusal...), len(refusal) > 0
	}
	return p
}

// driftPlan plans everything but the balance, which is never exact and takes long.
func (m *Planning) driftPlan() *plans.Plan {
	rulesOnly := *m.Loaded.Desired
	rulesOnly.Balance = nil
	return planner.Make(&rulesOnly, m.Snapshot, planner.Options{OnlyEdits: true, ConfigDiagnostics: m.Loaded.Diagnostics})
}

// SaveCursor records the commit and the open keys together, before any write to the cluster.
func (m *Merge) SaveCursor(ctx context.Context) error {
	if ctx.Err() != nil {
		return failure.Interrupted()
	}
	return m.saveCursor(context.WithoutCancel(ctx), m.memory, m.history.Dir, m.decision.Cursor)
}

// saveCursor records a cursor, unless the journal has it. Scheduled runs would otherwise fill that.
func (ws *Workspace) saveCursor(ctx context.Context, memory *journal.State, dir string, c journal.Cursor) error {
	if reflect.DeepEqual(memory.Cursors[dir], c) {
		return nil
	}
	if err := ws.Journal.SaveCursor(ctx, memory, dir, c, time.Now()); err != nil {
		return failure.New("Cannot record the open keys", "%v\nRun the command again.", err)
	}
	return nil
}

// Run applies the plan. An error means that nothing was written to the cluster.
func (m *Merge) Run(ctx context.Context, o apply.Options) (apply.Result, error) {
	o.Holder.Commit = m.history.Head
	o.LeftOut = m.Notes.Addresses()
	o.Throttle = m.decision.Throttle
	return m.Apply.Run(ctx, o)
}

// Settle closes the keys of a plan that is applied, or records why they stay open. Its arguments
// are the results of Run.
func (m *Merge) Settle(ctx context.Context, result apply.Result, refused error) error {
	if result.JournalLost {
		return nil // the next run judges the keys again
	}
	memory, err := m.ReadJournal(ctx)
	if err != nil {
		return failure.New("Cannot read the journal", "%v", err)
	}
	cursor := memory.Cursors[m.history.Dir]
	switch {
	case refused != nil:
		cursor = merge.Stopped(cursor, failure.Diagnostic(refused, "").Summary)
	case result.Exit == apply.ExitDone:
		cursor = merge.Done(cursor)
	default:
		cursor = merge.Stopped(cursor, "its run has stopped: "+result.Reason)
	}
	return m.saveCursor(ctx, memory, m.history.Dir, cursor)
}

// LeftOpen returns an error if this run leaves some of its own changes unapplied.
func (m *Merge) LeftOpen(result apply.Result) error {
	again := m.Suggest("apply", "-changed")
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
			m.Suggest("apply", "-target", string(own.Conflicts[0].Address)))
	}
	if len(own.Waiting) > 0 || result.Exit != apply.ExitDone {
		lines = append(lines, "The next run continues with the keys that stay open: "+again)
	}
	return failure.New("Some merged changes are not applied", "%s", strings.Join(lines, "\n"))
}

// CloseStartedKeys closes the keys of the runs that `cancel` has stopped, and returns them. The
// caller holds the lock.
func (ws *Workspace) CloseStartedKeys(ctx context.Context) (closed []plans.Key, err error) {
	memory, err := ws.ReadJournal(ctx)
	for _, dir := range slices.Sorted(maps.Keys(memory.Cursors)) {
		cursor, keys := merge.Cancelled(memory.Cursors[dir])
		if len(keys) == 0 {
			continue
		}
		if err := ws.saveCursor(ctx, memory, dir, cursor); err != nil {
			return closed, err
		}
		closed = append(closed, keys...)
	}
	return closed, err
}

// PendingKeys returns the open keys of the observed cluster. If the directory is not in a
// repository, those of all directories count. Without a journal it returns none.
func (m *Planning) PendingKeys(ctx context.Context) []journal.OpenKey {
	if m.Journal == nil || m.Snapshot == nil {
		return nil
	}
	memory, _ := m.ReadJournal(ctx) // the plan warns if this fails
	if len(memory.Cursors) == 0 {
		return nil
	}
	checkout, notInGit := git.Open(ctx, m.Options.Dir)
	var open []journal.OpenKey
	for _, dir := range slices.Sorted(maps.Keys(memory.Cursors)) {
		if notInGit != nil || dir == checkout.Dir {
			open = append(open, memory.Cursors[dir].Open...)
		}
	}
	scope := m.Plan.Scope // of -target
	return slices.DeleteFunc(merge.Pending(open, m.Loaded.Desired, m.Snapshot, time.Now()), func(key journal.OpenKey) bool {
		isInTeam := func(a plans.Address) bool { return strings.HasSuffix(string(a), "."+string(key.Address)) }
		return !scope.Has(key.Address) && !slices.ContainsFunc(scope.Addresses, isInTeam)
	})
}
