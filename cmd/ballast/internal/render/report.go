package render

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"ballast/apply"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/workflow/merge"
)

// This file writes the file of `apply -report`. With -changed, that file is a series of comments for pull requests.
// docs/ci.md describes their first lines, which CI jobs read.

const (
	nothingToApply = "nothing to apply"
	seeTheLog      = "The log of the run has the rest."
)

// Report writes an outcome as Markdown: the result of the run, and then the results of the merged commits that it does
// not describe.
func Report(w io.Writer, a Outcome, o layout.Options) error {
	o = forComment(o)
	if err := writeRunResult(w, a, o); err != nil {
		return err
	}
	for _, r := range a.Merges {
		if r.IsRunResult {
			continue
		}
		if _, err := fmt.Fprintln(w); err != nil {
			return err
		}
		if err := writeMergeResult(w, a, r, o); err != nil {
			return err
		}
	}
	return nil
}

// runResultMarks returns the marks that name the commits for the result of the whole run.
func runResultMarks(a Outcome) string {
	switch {
	case !a.IsMerge:
		return ""
	case !a.KnowsMerges:
		// Only CI knows whether a push has started the job. With this time, the comment replaces no other result.
		return commitsMark(0, "pushed")
	}
	described := lists.Filter(a.Merges, func(r merge.Result) bool { return r.IsRunResult })
	marks := commitsMark(a.Ended.UnixMilli(), lists.Map(described, func(r merge.Result) string { return r.Commit })...)
	if a.Exit == apply.ExitDone && !hasChanged(a.Result) {
		marks += optionalMark
	}
	return marks
}

// commitsMark names the commits that a result is for. The time keeps a late job from replacing a newer result.
func commitsMark(unixMillis int64, commits ...string) string {
	return fmt.Sprintf("<!-- time=%d commits=%s -->", unixMillis, strings.Join(commits, " "))
}

// writeMergeResult writes what has become of the changes of one commit.
func writeMergeResult(w io.Writer, a Outcome, r merge.Result, o layout.Options) error {
	m := markdown{toSeeAll: seeTheLog, forCI: commitsMark(a.Ended.UnixMilli(), r.Commit)}
	say := func(format string, args ...any) {
		m.paragraphs(vital, "", layout.Prose(truncateTo(2*maxMessageLength, phrase.OneLine(fmt.Sprintf(format, args...)))))
	}
	changed := strings.Join(lists.Map(r.Changed, plans.Address.Words), ", ")
	changed += CountIfAny(" and %s", r.MoreChanged, "other")
	title := mergeTitle(r)
	switch {
	case title == nothingToApply:
		m.forCI += optionalMark
		say("Commit %.12s changes nothing on this cluster.", r.Commit)
	case r.IsUnfinished():
		say("The cluster lacks changes of commit %.12s:", r.Commit)
		m.paragraphs(vital, "\n", unfinishedItems(r, o)...)
		say("`ballast drift` shows what to do.")
	case r.ReplacedBy != "":
		say("Commit %.12s changes %s. Before that was finished, commit %.12s has changed some or all of it again. "+
			"For those settings, see its result. The cluster has the others.", r.Commit, changed, r.ReplacedBy)
	default:
		say("The cluster has all changes of commit %.12s: %s.", r.Commit, changed)
		if slices.ContainsFunc(r.Changed, plans.Address.IsBroker) {
			m.paragraphs(vital, "\n\n", drainedSentences(a.Result)...)
		}
	}
	return m.write(w, "ballast-apply", a.Cluster, title)
}

func mergeTitle(r merge.Result) string {
	isPending := func(n merge.Note) bool { return n.Label == merge.Pending }
	switch {
	case len(r.Open.With(merge.Cancellation)) > 0:
		return "cancelled"
	case len(r.Open) > 0 && lists.All(r.Open, isPending):
		return "still pending"
	case r.IsUnfinished():
		return "not applied in full" + CountIfAny(", %s", len(r.Open.With(merge.Conflict)), "conflict")
	case r.ReplacedBy != "":
		return "reverted or replaced by a later merge"
	case len(r.Changed) == 0:
		return nothingToApply
	}
	return "applied"
}

// unfinishedItems returns a list in Markdown of the changes that are open or were given up.
func unfinishedItems(r merge.Result, o layout.Options) []string {
	lines := lists.Map(r.Open, func(n merge.Note) string {
		n.Reason = cmp.Or(n.Reason, "no job has finished it yet")
		return n.String()
	})
	if r.GivenUp != "" {
		lines = slices.Insert(lines, 0, phrase.Capitalize(r.GivenUp)+".")
	}
	if n := o.ShownCount(len(lines), layout.FoldItems); n < len(lines) {
		lines = append(lines[:n], "… and "+more(len(lines)-n, "change")+".")
	}
	return lists.Map(lines, func(line string) string {
		return "- " + layout.Prose(truncateTo(maxMessageLength, phrase.OneLine(line)))
	})
}
