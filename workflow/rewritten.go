package workflow

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ballast/apply/journal"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/workflow/merge"
)

// This file handles a head that does not contain the last applied commit: after a force push, in another
// repository, or in an old job. Such a job stops, unless it gets -since. A commit with the same tree id has
// the same files, so it can take the place of an applied commit.

// continueInOtherHistory returns the cursor to continue from if the job has a usable -since. Otherwise it returns an
// error that says how to continue. The argument why explains why the last applied commit cannot be used.
func (m *mergeRun) continueInOtherHistory(ctx context.Context, c journal.Cursor, why error) (journal.Cursor, error) {
	h := m.history
	hasFirstCommit, err := h.Contains(ctx, c.FirstCommit)
	if err != nil {
		return c, err
	}
	isOtherRepository := c.FirstCommit != "" && !hasFirstCommit
	isSameRepoAndDir := !isOtherRepository && c.Dir == h.Dir
	if m.options.Since != "" {
		// In the same repository and directory, any -since is accepted. Elsewhere, the cursor may belong to another
		// configuration, so the commit of -since must have the files that were applied last.
		moved, hasSameFiles, err := m.moveCursor(ctx, c)
		if err != nil || hasSameFiles || isSameRepoAndDir {
			return moved, err
		}
	}
	byTree, err := h.CommitsByTree(ctx, h.Head)
	if err != nil {
		return c, err
	}
	stop := func(advice string) error {
		return diag.Fail("Cannot compare with the commit that was applied last",
			"Nothing was applied, because %v. If this is a rerun of an old job, you can ignore this error.\n%s",
			why, advice)
	}
	// sameFiles is the commit in the head's history that has the files that were applied last, or "".
	sameFiles := byTree[c.Trees[c.Commit]] // c.Trees maps a commit to its tree id, and byTree maps the id back.
	lastShared, err := m.lastSharedCommit(ctx, c)
	if err != nil {
		return c, err
	}
	isOldJob := lastShared == h.Head // The head is an applied commit, or an ancestor of one.
	// sameFiles must not be older than lastShared. Suppose that jobs have applied A, B and a revert of B, and a force
	// push then drops the revert. A has the files that were applied last, but continuing from A would apply B again.
	wouldRepeatMerges, err := h.Precedes(ctx, sameFiles, lastShared)
	if err != nil {
		return c, err
	}
	isHeadOlder, err := h.Precedes(ctx, h.Head, c.Commit)
	if err != nil {
		return c, err
	}
	canContinueFromSame := sameFiles != "" && !isOldJob && !wouldRepeatMerges
	switch {
	case canContinueFromSame:
		return c, stop("After a force push or a move to this repository, " +
			"continue from the commit that has the same files:\n  " + m.suggestSince(sameFiles))
	case isOtherRepository:
		return c, m.labelIsTaken(fmt.Sprintf("another repository, whose first commit is %.12s", c.FirstCommit))
	case c.Dir != h.Dir && !isHeadOlder: // An older head may predate a move of the directory.
		return c, m.labelIsTaken("the directory " + phrase.Quote(c.Dir))
	case lastShared != "":
		return c, stop("After a force push, continue from the last applied commit that is left. " +
			"The changes of dropped commits stay in the cluster. " +
			"Those of rewritten commits can be repeated, although somebody has undone them by hand:\n  " +
			m.suggestSince(lastShared))
	}
	return c, stop("After a force push, " + m.adviseFreshStart())
}

// lastSharedCommit returns the latest common ancestor of the head and an applied commit, or "".
func (m *mergeRun) lastSharedCommit(ctx context.Context, c journal.Cursor) (string, error) {
	for _, applied := range slices.Concat([]string{c.Commit}, c.Earlier) {
		common, err := m.history.CommonAncestor(ctx, applied)
		if errors.Is(err, merge.ErrUnusableCommit) {
			continue
		}
		return common, err
	}
	return "", nil
}

// moveCursor replaces the commits of a cursor with commits that have the same files, if the history of -since
// has any. It reports whether the commit of -since has the same files as the last applied commit.
func (m *mergeRun) moveCursor(ctx context.Context, c journal.Cursor) (_ journal.Cursor, hasSameFiles bool, err error) {
	since, err := m.history.Resolve(ctx, m.options.Since)
	if err != nil {
		return c, false, err
	}
	byTree, err := m.history.CommitsByTree(ctx, since)
	if err != nil {
		return c, false, err
	}
	c.Open, c.Behind = slices.Clone(c.Open), slices.Clone(c.Behind)
	for i, k := range c.Open {
		if same := byTree[k.SinceTree]; same != "" {
			c.Open[i].Since, c.Open[i].SinceDir = same, m.history.Dir
		}
	}
	for i, applied := range c.Behind {
		if same := byTree[c.Trees[applied.Commit]]; same != "" {
			c.Behind[i].Commit, c.Behind[i].Dir = same, m.history.Dir
		}
	}
	hasSameFiles = byTree[c.Trees[c.Commit]] == since
	if hasSameFiles {
		// Do not replace c.Commit: it must get into c.Earlier when this run records its own commit. A job in the old
		// repository then sees that it is behind.
		c.Dir = m.history.Dir
		c.FirstCommit = "" // lockCursor fills in the first commit of this repository.
	}
	return c, hasSameFiles, nil
}
