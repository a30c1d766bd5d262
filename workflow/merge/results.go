package merge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

// A merge's own job is not always the one that ends its work. That job can be interrupted, killed or skipped, and a
// change can wait for days. So the cursor lists each merged commit until a report has given its final result. Each job
// reports the commits whose result differs from the one that was reported last.
//
// ballast knows commits, and not pull requests. After a rebase merge, a pull request has several commits. CI then
// posts only the first of their results, so results that need attention come first.

const (
	// maxMerges limits the length of journal.Cursor.Merges.
	maxMerges = 200
	// maxUnreported is how many final results wait in the cursor while jobs write no report.
	maxUnreported = 10
	// maxChanged limits the length of journal.Merge.Changed.
	maxChanged = 5
)

// Commit is a commit of the main branch.
type Commit struct {
	ID string
	// EditsFiles is true if the commit changes a file in the configuration's directory.
	EditsFiles bool
}

// Result says what has become of the changes of a merged commit.
type Result struct {
	journal.Merge
	// Open has the changes that are still open.
	Open Notes
	// IsRunResult is true if the result of the whole run is also the result of this commit.
	IsRunResult bool
}

// IsUnfinished reports whether a change of the commit is open, or was given up.
func (r Result) IsUnfinished() bool { return len(r.Open) > 0 || r.GivenUp != "" }

// state identifies a result. It ignores why and how many changes are open, so that hourly jobs do not repeat it.
func (r Result) state() string {
	labels := lists.SortedUnique(lists.Map(r.Open, func(n Note) Label { return n.Label }))
	return fmt.Sprint(labels, r.GivenUp != "", r.ReplacedBy != "")
}

// rank orders the results of a job.
func (r Result) rank() int {
	switch {
	case r.IsUnfinished():
		return 0
	case r.ReplacedBy != "":
		return 2
	case len(r.Changed) == 0:
		return 3
	}
	return 1
}

// commitOf returns the new commit that has changed a key last.
func (m *Merge) commitOf(key plans.Key) string {
	switch {
	case len(m.Skipped.steps[key]) > 0:
		return m.commitOfFiles(m.Skipped.lastStep(key).commit)
	case key == plans.BalanceKey:
		return m.commitOfFiles(cmp.Or(m.Skipped.lastToEditBalance, m.Head.Commit))
	case topicOf(key) != "":
		return m.commitOfFiles(cmp.Or(m.Skipped.lastToEditUndeclared, m.Head.Commit))
	}
	return m.commitOfHeadFiles()
}

// commitOfFiles returns the commit that has brought the configuration of a skipped commit, or of the head.
func (m *Merge) commitOfFiles(commit string) string {
	if commit == m.Head.Commit {
		return m.commitOfHeadFiles()
	}
	return commit
}

// commitOfHeadFiles returns the commit that has last edited the configuration. The head itself may only edit a README.
func (m *Merge) commitOfHeadFiles() string {
	for _, c := range slices.Backward(m.Commits) {
		if c.EditsFiles {
			return c.ID
		}
	}
	return m.Head.Commit
}

// nextMerges returns the merges for the new cursor: those of the old cursor, and the new commits. The arguments are the
// judged changes, the notes of the run, and the declarations that the run applies.
func (m *Merge) nextMerges(changes []*change, notes Notes, head *declarations) []journal.Merge {
	merges := slices.Clone(m.Cursor.Merges)
	changed, hidden := m.changedAddresses(changes), m.hiddenChanges(head)
	for i, c := range m.Commits {
		record := journal.Merge{Commit: c.ID, Job: m.Head.Commit, TakenUpBy: m.takenUpBy(i)}
		addresses := lists.SortedUnique(changed[record.ResultFrom()])
		n := min(len(addresses), maxChanged)
		record.Changed, record.MoreChanged = addresses[:n], len(addresses)-n
		if c.EditsFiles {
			record.GivenUp = cmp.Or(m.failureOf(record.ResultFrom(), notes), hidden[record.ResultFrom()])
		}
		merges = append(merges, record)
	}
	merges = merges[max(0, len(merges)-maxMerges):]

	replacedBy := m.replacements(changes)
	for i := range merges {
		merges[i].ReplacedBy = cmp.Or(merges[i].ReplacedBy, replacedBy[merges[i].ResultFrom()])
	}
	isConsidered := map[plans.Key]bool{}
	for _, c := range changes {
		isConsidered[c.Key] = true
		if c.isReportedOnce && c.verdict != done {
			merges = givenUp(merges, c.Merge, c.Words()+": "+c.Reason)
		}
	}
	for _, open := range m.Cursor.Open {
		if !isConsidered[open.Key] {
			merges = givenUp(merges, open.Merge, open.Words()+": git no longer shows this change")
		}
	}
	return merges
}

// takenUpBy returns journal.Merge.TakenUpBy for m.Commits[i].
func (m *Merge) takenUpBy(i int) string {
	if !m.Skipped.isPassedOver[m.Commits[i].ID] {
		return ""
	}
	for _, later := range m.Commits[i+1:] {
		if later.EditsFiles && !m.Skipped.isPassedOver[later.ID] {
			return later.ID
		}
	}
	return ""
}

// failureOf says how a commit fails the job other than by a change, or returns "". An example is an error in a team's
// folder. If it is unknown which commit has caused a failure, it counts for all.
func (m *Merge) failureOf(commit string, notes Notes) string {
	for _, n := range notes {
		if !n.Own || n.Field != "" {
			continue
		}
		culprits := lists.Map(m.Skipped.causedErrors[ownerOf(n.Address, m.Head)], m.commitOfFiles)
		if n.Label != Unreadable || len(culprits) == 0 || slices.Contains(culprits, commit) {
			return n.Words() + ": " + n.Reason
		}
	}
	return ""
}

// hiddenChanges maps each skipped commit to one of its changes that a later commit's errors keep from being applied.
func (m *Merge) hiddenChanges(head *declarations) map[string]string {
	const why = ": a later commit has errors there. This change waits until a merge fixes them"
	hidden := map[string]string{}
	for _, key := range slices.SortedFunc(maps.Keys(m.Skipped.steps), plans.Key.Compare) {
		if !m.Skipped.isHiddenByErrors(key, head) {
			continue
		}
		for _, st := range m.Skipped.steps[key] {
			commit := m.commitOfFiles(st.commit)
			hidden[commit] = cmp.Or(hidden[commit], key.Address.Words()+why)
		}
	}
	return hidden
}

// changedAddresses returns the addresses that each new commit changes, with repetitions.
func (m *Merge) changedAddresses(changes []*change) map[string][]plans.Address {
	changed := map[string][]plans.Address{}
	for _, c := range changes {
		if c.isFromThisRun {
			changed[c.Merge] = append(changed[c.Merge], c.Address)
		}
	}
	for key, steps := range m.Skipped.steps {
		for _, st := range steps {
			commit := m.commitOfFiles(st.commit)
			changed[commit] = append(changed[commit], key.Address)
		}
	}
	return changed
}

// replacements maps each commit that has an unapplied change to a new commit that changes the same key again.
func (m *Merge) replacements(changes []*change) map[string]string {
	replacedBy := map[string]string{}
	replace := func(key plans.Key, earlier, later string) {
		if earlier != later && key != plans.ThrottleKey { // A throttle is in effect as soon as its job runs.
			replacedBy[earlier] = max(replacedBy[earlier], later) // Any of them will do, but always the same one.
		}
	}
	newCommit := map[plans.Key]string{}
	for _, c := range changes {
		if c.isFromThisRun {
			newCommit[c.Key] = c.Merge
		}
	}
	for _, open := range m.Cursor.Open {
		if later, isReplaced := newCommit[open.Key]; isReplaced {
			replace(open.Key, open.Merge, later)
		}
	}
	for key, steps := range m.Skipped.steps {
		for _, st := range steps {
			replace(key, m.commitOfFiles(st.commit), m.commitOf(key))
		}
	}
	return replacedBy
}

// givenUp returns a copy of merges in which a commit has a change that was closed without being applied.
func givenUp(merges []journal.Merge, commit, reason string) []journal.Merge {
	return lists.Map(merges, func(record journal.Merge) journal.Merge {
		if record.ResultFrom() == commit {
			record.GivenUp = cmp.Or(record.GivenUp, reason)
		}
		return record
	})
}

// EndedJob describes a job after its run.
type EndedJob struct {
	// Commits is Merge.Commits.
	Commits []Commit
	// Run has the exit status of the whole job.
	Run *apply.Result
	// IsInterrupted is true if a signal has stopped the run.
	IsInterrupted bool
}

// Results returns the results that a job must report, and the cursor that records them as reported. The argument c is
// the cursor after the run. The commits of the results come from the journal, so the caller must check them.
func (j EndedJob) Results(c journal.Cursor) (news []Result, after journal.Cursor) {
	all := resultsOf(c)
	j.markRunResults(all)
	// CI can lose the report of an interrupted job. So the next job that is not interrupted repeats its results.
	isFinal := func(r Result) bool { return len(r.Open) == 0 && !j.IsInterrupted }
	asReported := func(r Result) string {
		if j.IsInterrupted {
			return r.state() + " by an interrupted job"
		}
		return r.state()
	}
	isNews := func(r Result) bool { return (r.Reported != r.state() && r.Reported != asReported(r)) || isFinal(r) }
	hasNews := lists.Set(lists.Map(lists.Filter(all, isNews), func(r Result) string { return r.Job }))
	c.Merges = nil
	for _, r := range all {
		// Commits that came together can be of one pull request. The end of one must not hide what is open in another.
		if isNews(r) || (len(r.Open) > 0 && hasNews[r.Job]) {
			news = append(news, r)
			r.Reported = asReported(r)
		}
		if !isFinal(r) {
			c.Merges = append(c.Merges, r.Merge)
		}
	}
	slices.SortStableFunc(news, func(a, b Result) int { return cmp.Compare(a.rank(), b.rank()) })
	return news, c
}

// markRunResults sets IsRunResult for the new commits that the run's result describes truly. That result has the most
// details, but it can be about another commit's conflict, or say that the next job continues an earlier drain.
func (j EndedJob) markRunResults(all []Result) {
	isNew := lists.Set(lists.Map(j.Commits, func(c Commit) string { return c.ID }))
	hasCulprit := slices.ContainsFunc(all, func(r Result) bool { return isNew[r.Commit] && r.IsUnfinished() })
	passes := j.Run.Exit == apply.ExitDone
	for i := range all {
		switch r := &all[i]; {
		case !isNew[r.Commit]:
		case len(r.Open) > 0:
			r.IsRunResult = true
		case j.IsInterrupted:
		case r.IsUnfinished():
			r.IsRunResult = !passes
		case r.ReplacedBy != "":
		case len(r.Changed) == 0:
			r.IsRunResult = passes && !j.Run.Wrote && j.Run.Moves.Done == 0
		case passes:
			r.IsRunResult = len(j.Run.Applied) > 0
		default:
			r.IsRunResult = !hasCulprit
		}
	}
}

// WithoutReport returns the cursor to save after a job that writes no report, such as a run by hand. It keeps the
// latest results for the next job that does.
func WithoutReport(c journal.Cursor) journal.Cursor {
	all, final := resultsOf(c), 0
	c.Merges = nil
	for _, r := range slices.Backward(all) {
		isKept := len(r.Open) > 0
		if !isKept && len(r.Changed) > 0 {
			final++
			isKept = final <= maxUnreported
		}
		if isKept {
			c.Merges = append(c.Merges, r.Merge)
		}
	}
	slices.Reverse(c.Merges)
	return c
}

// resultsOf returns the present result of each merge in a cursor.
func resultsOf(c journal.Cursor) []Result {
	open := map[string]Notes{}
	for _, k := range c.Open {
		open[k.Merge] = append(open[k.Merge], noteOfRecord(k))
	}
	return lists.Map(c.Merges, func(m journal.Merge) Result { return Result{Merge: m, Open: open[m.ResultFrom()]} })
}
