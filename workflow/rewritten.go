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
//
// The returned cursor keeps c.Commit, although the head does not contain that commit. This job compares the head with
// the commit of -since instead, and later adds c.Commit to c.Earlier. A job in the old repository then finds its own
// commit in c.Earlier, and knows that it is behind.
func (m *mergeRun) continueInOtherHistory(ctx context.Context, c journal.Cursor, why error) (journal.Cursor, error) {
	if m.options.Since == "" {
		return c, m.explainOtherHistory(ctx, c, why, "")
	}
	isOtherRepository, err := m.isOtherRepository(ctx, c)
	if err != nil {
		return c, err
	}
	sinceCommit, err := m.history.Resolve(ctx, m.options.Since)
	if err != nil {
		return c, err
	}
	commitOfTree, err := m.history.CommitsByTree(ctx, sinceCommit)
	if err != nil {
		return c, err
	}
	// commitOfTree has the newest commit for each tree, and none of its commits is newer than sinceCommit. So the lookup
	// returns sinceCommit exactly if sinceCommit has the tree that was applied last.
	appliedTree := c.Trees[c.Commit]
	hasAppliedFiles := commitOfTree[appliedTree] == sinceCommit

	// A cursor from elsewhere may belong to another configuration. Only equal files prove that it belongs to this one.
	isFromElsewhere := isOtherRepository || c.Dir != m.history.Dir
	if isFromElsewhere && !hasAppliedFiles {
		sinceNote := fmt.Sprintf("-since %s was refused. In another repository or directory, "+
			"it must name a commit with exactly the files that were applied last.\n", phrase.Quote(m.options.Since))
		return c, m.explainOtherHistory(ctx, c, why, sinceNote)
	}

	c = withEquivalentCommits(c, commitOfTree, m.history.Dir)
	if hasAppliedFiles {
		// The cursor now belongs to this directory and repository.
		c.Dir = m.history.Dir
		c.FirstCommit = "" // lockCursor fills in the first commit of this repository.
	}
	return c, nil
}

// explainOtherHistory returns the error that stops the job, with the advice that fits. It never returns nil.
// sinceNote says why -since was refused, and ends with a newline. It is "" if the job has no -since.
func (m *mergeRun) explainOtherHistory(ctx context.Context, c journal.Cursor, why error, sinceNote string) error {
	stop := func(advice string) error {
		return diag.Fail("Cannot compare with the commit that was applied last",
			"%sNothing was applied, because %v. If this is a rerun of an old job, you can ignore this error.\n%s",
			sinceNote, why, advice)
	}

	lastShared, err := m.lastSharedCommit(ctx, c)
	if err != nil {
		return err
	}
	replacement, err := m.replacementOfLastApplied(ctx, c, lastShared)
	if err != nil {
		return err
	}
	if replacement != "" {
		return stop("After a force push or a move to this repository, " +
			"continue from the commit that has the same files:\n  " + m.suggestSince(replacement))
	}

	owner, err := m.otherOwnerOfCursor(ctx, c)
	if err != nil {
		return err
	}
	if owner != "" {
		return m.labelIsTaken(owner, sinceNote)
	}

	if lastShared != "" {
		return stop("After a force push, continue from the last applied commit that is left. " +
			"The changes of dropped commits stay in the cluster. " +
			"The changes of rewritten commits can be applied again, even if somebody has undone them by hand:\n  " +
			m.suggestSince(lastShared))
	}
	return stop("After a force push, " + m.adviseFreshStart())
}

// replacementOfLastApplied returns a commit in the head's history that has the files that were applied last. It returns
// "" if there is none, or if continuing from it would apply a merge twice. lastShared comes from lastSharedCommit.
func (m *mergeRun) replacementOfLastApplied(ctx context.Context, c journal.Cursor, lastShared string) (string, error) {
	h := m.history
	if lastShared == h.Head {
		// The head is an applied commit or an ancestor of one, as in a rerun of an old job. Nothing is left to apply.
		return "", nil
	}
	commitOfTree, err := h.CommitsByTree(ctx, h.Head)
	if err != nil {
		return "", err
	}
	appliedTree := c.Trees[c.Commit]
	replacement := commitOfTree[appliedTree]
	if replacement == "" {
		return "", nil
	}
	// Suppose that jobs have applied A, B and a revert of B, and a force push then drops the revert. A has the files
	// that were applied last, but continuing from A would apply B again.
	wouldRepeatMerges, err := h.Precedes(ctx, replacement, lastShared)
	if err != nil || wouldRepeatMerges {
		return "", err
	}
	return replacement, nil
}

// otherOwnerOfCursor describes the other repository or directory that a cursor belongs to. It returns "" if the cursor
// can belong to this configuration.
func (m *mergeRun) otherOwnerOfCursor(ctx context.Context, c journal.Cursor) (string, error) {
	h := m.history
	isHeadOlder, err := h.Precedes(ctx, h.Head, c.Commit)
	if err != nil {
		return "", err
	}
	if isHeadOlder {
		// The last applied commit descends from the head, so it is from this repository. Its directory proves nothing,
		// because the configuration may have moved in between.
		return "", nil
	}
	isOtherRepository, err := m.isOtherRepository(ctx, c)
	switch {
	case err != nil:
		return "", err
	case isOtherRepository:
		return fmt.Sprintf("another repository, whose first commit is %.12s", c.FirstCommit), nil
	case c.Dir != h.Dir:
		return "the directory " + phrase.Quote(c.Dir), nil
	}
	return "", nil
}

// isOtherRepository reports whether the head's history lacks the first commit of the cursor's repository.
func (m *mergeRun) isOtherRepository(ctx context.Context, c journal.Cursor) (bool, error) {
	if c.FirstCommit == "" {
		return false, nil // The cursor does not say which repository it is from.
	}
	hasFirstCommit, err := m.history.Contains(ctx, c.FirstCommit)
	if err != nil {
		return false, err
	}
	return !hasFirstCommit, nil
}

// lastSharedCommit returns the commit at which the head's history leaves the applied history, or "" if none is found.
// For example, jobs have applied A, B and C, and a force push replaces C with D. The result is B.
//
// After a force push, the checkout may lack C. So this tries the applied commits from the newest to the oldest, and
// uses the first one that has a common ancestor with the head.
func (m *mergeRun) lastSharedCommit(ctx context.Context, c journal.Cursor) (string, error) {
	for _, applied := range slices.Concat([]string{c.Commit}, c.Earlier) {
		common, err := m.history.CommonAncestor(ctx, applied)
		if errors.Is(err, merge.ErrUnusableCommit) {
			continue // The checkout lacks this commit, or the commit is unrelated to the head.
		}
		return common, err
	}
	return "", nil
}

// withEquivalentCommits replaces each commit in c.Open and c.Behind with the commit of the new history that has the
// same files. A commit without such an equivalent stays. commitOfTree maps the tree ids of the new history to its
// commits, and dir is the path of the configuration in those commits.
func withEquivalentCommits(c journal.Cursor, commitOfTree map[string]string, dir string) journal.Cursor {
	c.Open, c.Behind = slices.Clone(c.Open), slices.Clone(c.Behind)
	for i, change := range c.Open {
		// The Since of a change is the commit that declared its old value. It is unrelated to the flag -since.
		if equivalent := commitOfTree[change.SinceTree]; equivalent != "" {
			c.Open[i].Since, c.Open[i].SinceDir = equivalent, dir
		}
	}
	for i, applied := range c.Behind {
		if equivalent := commitOfTree[c.Trees[applied.Commit]]; equivalent != "" {
			c.Behind[i].Commit, c.Behind[i].Dir = equivalent, dir
		}
	}
	return c
}
