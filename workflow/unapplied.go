package workflow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/internal/git"
	"ballast/workflow/merge"
)

// This file handles a checkout that is not at the last applied commit. It can be ahead, because jobs were
// skipped or have not run yet. It can also be behind, like a laptop that has not pulled.

// readSkipped evaluates the commits between the base (the last applied commit) and the head that change the
// configuration. If they are too much work, the result counts the rest as unread, which is no error.
//
// The job holds the lock meanwhile. If pause or cancel asks for that lock, readSkipped stops and returns an error.
func readSkipped(ctx context.Context, h *git.History, j *journal.Journal, base merge.Versions) (merge.Skipped, error) {
	latestBase := base[0] // The other versions are older, and only fill in for parts with errors.
	merged, err := h.MergedSince(ctx, latestBase.Commit, latestBase.Dir, h.Dir)
	if err != nil || len(merged) <= 1 {
		return merge.Skipped{}, err
	}
	// The last of these commits has the files of the head, so it is not a skipped one.
	commits := lists.Map(merged[:len(merged)-1], func(m git.Merged) state.AppliedCommit {
		return state.AppliedCommit{Commit: m.Commit, Dir: latestBase.Dir}
	})
	read := func(commit, dir string, only config.Part) (v *merge.Version, err error) {
		// If the configuration has moved to another directory since the base, look up where this commit has it.
		if dir != h.Dir {
			if dir, err = h.Find(ctx, commit, dir); err != nil {
				return nil, err
			}
		}
		return h.Read(ctx, commit, dir, only)
	}
	reading, stop := untilPreempted(ctx, j)
	defer stop()
	// The caller has already evaluated the base and the head, so the cache has counted that work.
	limit := limitForSkipped(h.Cache.Work())
	canContinue := func() bool { return reading.Err() == nil && h.Cache.Work() < limit }
	skipped, err := merge.ReadSkipped(base, commits, h.Latest, read, canContinue)
	if ctx.Err() != nil {
		return skipped, diag.Interrupted()
	}
	return skipped, cmp.Or(err, context.Cause(reading))
}

// newCommits returns the commits of the main branch after the base, the oldest first. If -since names an older base,
// it leaves out those up to the last applied commit, which already have their results.
func newCommits(ctx context.Context, h *git.History, base *merge.Version, lastApplied string) ([]merge.Commit, error) {
	start := base.Commit
	// If git cannot tell, the only harm is that some results are posted again.
	if isNewer, _ := h.Precedes(ctx, start, lastApplied); isNewer && h.CheckAncestor(ctx, lastApplied) == nil {
		start = lastApplied
	}
	return h.CommitsSince(ctx, start, base.Dir, h.Dir)
}

// valueKindsOfOpen returns the kinds of plain values to read for open changes, whose blocks can be gone.
func valueKindsOfOpen(cursor journal.Cursor) []*state.ValueKind {
	keys := lists.Map(cursor.Open, func(c journal.OpenChange) plans.Key { return c.Key })
	return append(state.UsualValueKinds(), plans.ValueKindsOf(keys)...)
}

// limitForSkipped returns the value of Cache.Work at which readSkipped stops. A limit is needed because a skipped
// commit can be an unreviewed draft that is very slow to evaluate. One unit of work takes a few seconds.
func limitForSkipped(workForBaseAndHead float64) float64 {
	// Both numbers are rough choices.
	const factor = 30    // A large configuration gets a higher limit.
	const allowance = 10 // Even a tiny configuration gets this many units.
	return factor*workForBaseAndHead + allowance
}

// assessOpenChanges finds the state of each open change, which is a change that is merged but not yet applied. Open
// changes have two sources:
//   - cursor.Open lists those up to the last applied commit.
//   - Later commits of the checkout can add more.
//
// assessOpenChanges fails if git cannot confirm the changes.
func (ws *workspace) assessOpenChanges(
	ctx context.Context, cursor journal.Cursor, seen observation,
) ([]merge.Open, error) {
	if len(cursor.Open) == 0 {
		// The code below fails without a repository or without an applied commit. Neither is an error if the cursor has
		// no change to confirm.
		mayHaveLaterCommits, err := ws.isAtOtherCommit(ctx, cursor.Commit)
		if err != nil || !mayHaveLaterCommits {
			return nil, err
		}
	}
	checkout, err := git.Open(ctx, ws.Options.Dir)
	if errors.Is(err, git.ErrNoRepository) {
		return nil, errors.New("the configuration is not in a git repository")
	}
	if err != nil {
		return nil, err
	}
	defer checkout.Close()
	merged, err := checkout.MergedSince(ctx, cursor.Commit, checkout.Dir)
	if err != nil {
		return nil, err
	}
	if len(merged) == 0 && len(cursor.Open) == 0 {
		return nil, nil // No later commit changes the configuration.
	}
	h, err := checkout.ReadHead(ctx, ws.Options.Dir, ws.Options.Config)
	if err != nil {
		return nil, err
	}
	if len(merge.SharedErrors(h.Latest.Loaded)) > 0 {
		return nil, fmt.Errorf("commit %.12s has errors", h.Head)
	}
	m := merge.Merge{Head: h.Latest, Cursor: cursor, Read: readerOf(ctx, h), Live: new(*seen.snapshot), Now: time.Now()}
	m.Losses = ws.rememberedLosses()
	m.Base, err = merge.ReadBase(nil, cursor.Applied(), m.Read)
	if len(m.Base) == 0 { // The base is also empty after an error.
		return nil, cmp.Or(err, fmt.Errorf("the configuration of commit %.12s cannot be read", cursor.Commit))
	}
	if seen.client != nil {
		// The snapshot has only the kinds of values that the head declares. An open change can have removed the last
		// block of a kind, such as the last quota.
		m.Live.Unread = slices.Clone(m.Live.Unread) // AddValues can add to the list, which seen.snapshot shares.
		kinds := slices.Concat(valueKindsOfOpen(cursor), m.Base.ValueKinds(), m.Head.Desired.ValueKinds())
		if err := seen.client.AddValues(ctx, m.Live, kinds); err != nil {
			return nil, err
		}
	}
	// These options tell the planner which of the running moves are ballast's own.
	open, err := m.Assess(planner.Options{
		MoveOwner:         seen.options.MoveOwner,
		OwnsLogDirMove:    seen.options.OwnsLogDirMove,
		CarriedOverCopies: seen.options.CarriedOverCopies,
	})
	for i := range open {
		// Assess dates a change at m.Now if no job has recorded it yet. The time of the oldest unapplied commit is a
		// better estimate.
		isUnrecorded := open[i].Opened.Equal(m.Now)
		if isUnrecorded && len(merged) > 0 {
			open[i].Opened = merged[0].At
		}
		if open[i].IsUnseen && len(merged) > 0 {
			open[i].UnseenFor = seen.snapshot.TakenAt.Sub(merged[0].At) // A snapshot file shows no later job.
		}
	}
	return open, err
}

// isAtOtherCommit reports whether the checkout is ahead of the last applied commit, behind it, or on another branch.
// It returns false if no commit was applied or the configuration is not in git.
func (ws *workspace) isAtOtherCommit(ctx context.Context, applied string) (bool, error) {
	checkout, err := ws.openIfHeadDiffers(ctx, applied)
	return checkout != nil, err
}

// openIfHeadDiffers opens the checkout of the configuration, to compare it with the last applied commit. It fails if
// git cannot read the repository. It returns nil if there is nothing to compare:
//   - No commit was applied.
//   - The configuration is not in git.
//   - The head is the last applied commit.
func (ws *workspace) openIfHeadDiffers(ctx context.Context, applied string) (*git.Checkout, error) {
	if applied == "" {
		return nil, nil
	}
	checkout, err := git.Open(ctx, ws.Options.Dir)
	if errors.Is(err, git.ErrNoRepository) {
		return nil, nil
	}
	if err != nil || checkout.Head == applied {
		return nil, err
	}
	return checkout, nil
}

// ifBehind says what checkCheckout does if the checkout may lack the last applied commit.
type ifBehind int

const (
	failIfBehind ifBehind = iota
	warnIfBehind
)

// failOnlyIfAutoApproved returns failIfBehind for -auto-approve. Otherwise a person reads the warning before
// confirming the plan, so it returns warnIfBehind.
func (r *applyRun) failOnlyIfAutoApproved() ifBehind {
	if r.request.AutoApprove {
		return failIfBehind
	}
	return warnIfBehind
}

// checkCheckout warns or fails if the checkout may lack the last applied commit, because the plan can then undo
// merges. Two cases get only a warning even with failIfBehind:
//   - a shallow clone, because its history is incomplete
//   - a plan that targets only brokers, because it changes no team's settings, and can be urgent
func (r *applyRun) checkCheckout(ctx context.Context, reaction ifBehind) error {
	appliesMerges := r.request.Changed
	if r.rehearsal != nil || appliesMerges || r.ws.Journal == nil {
		return nil
	}
	cursor := r.ws.cursorIn(ctx, r.ws.Journal.LastRead())
	if cursor.Commit == r.checkedCommit {
		return nil // An earlier call has checked this commit. If it only warned, the run can continue.
	}
	r.checkedCommit = cursor.Commit
	isShallow, problem := r.ws.checkHasCommit(ctx, cursor.Commit)
	if problem == nil {
		return nil
	}
	isBroker := func(target string) bool { return plans.Address(target).IsBroker() }
	onlyBrokers := len(r.Plan.Targets) > 0 && lists.All(r.Plan.Targets, isBroker)
	d := behindWarning(cursor.Commit, problem, isShallow)
	if reaction == warnIfBehind || isShallow || onlyBrokers {
		r.ws.show(d)
		return nil
	}
	// A new run without -auto-approve only warns, and lets a person confirm the plan.
	again := "run the command again"
	if r.request.AutoApprove {
		again += " without -auto-approve"
	}
	return diag.Fail(d.Summary, "Nothing was applied. %s\nTo apply these files anyway, %s.", d.Detail, again)
}

// checkHasCommit returns an error if the checkout lacks the last applied commit, or if git cannot tell. Together with
// an error, isShallow says whether the checkout is known to be a shallow clone.
func (ws *workspace) checkHasCommit(ctx context.Context, applied string) (isShallow bool, err error) {
	checkout, err := ws.openIfHeadDiffers(ctx, applied)
	if err != nil || checkout == nil {
		return false, err
	}
	problem := checkout.CheckAncestor(ctx, applied)
	if problem == nil {
		return false, nil
	}
	isShallow, _ = checkout.IsShallow(ctx) // If git fails, the checkout does not count as shallow.
	return isShallow, problem
}

// behindWarning returns the warning that a checkout may lack the last applied commit. The argument problem wraps
// merge.ErrUnusableCommit if the commit is certainly missing. Otherwise git has failed, or the clone is too shallow.
func behindWarning(applied string, problem error, isShallow bool) diag.Diagnostic {
	const code = "checkout_behind"
	const risk = "The plan can undo merged changes, such as a revocation."
	commit := "commit " + phrase.Safe(fmt.Sprintf("%.12s", applied)) + ", which was applied last"
	switch {
	case isShallow:
		return warning(code, "This shallow clone may lack "+commit, risk+" To update the checkout: git pull --unshallow")
	case errors.Is(problem, merge.ErrUnusableCommit):
		return warning(code, "This checkout lacks "+commit, risk+" To update the checkout: git pull")
	default:
		return warning(code, "Cannot check whether this checkout has "+commit, risk+" The cause: %s", problem.Error())
	}
}
