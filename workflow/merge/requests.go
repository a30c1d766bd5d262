package merge

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

// One run can carry out the changes of several pull requests, and one pull request can have several commits. This file
// gives each request the part of the run that its own commits have asked for.

// JobState is how far a call of `apply -changed` has got.
type JobState struct {
	Decision *Decision
	// Run is what the run has done so far. After the run, it has the exit status of the whole job.
	Run apply.Result
	// After is the cursor after the run. It is nil during the run.
	After *journal.Cursor
	// IsInterrupted is true if a signal has stopped the run.
	IsInterrupted bool
}

// Result says what has become of the changes of a merged pull request.
type Result struct {
	// Changed has some of the addresses that the request changes. HasMoreChanges is true if there are others.
	Changed        []plans.Address
	HasMoreChanges bool
	// Includes has the commits of other requests whose changes cannot be told apart from its own.
	Includes []string
	// WaitedSince, ReplacedBy, GivenUp and LeftOut are as in journal.Merge.
	WaitedSince, ReplacedBy, GivenUp, LeftOut string
	// Done has the edits that this job has made for the request.
	Done []plans.Edit
	// Open has its open changes, apart from those that the run is working on. Running has the addresses of those.
	Open    Notes
	Running []plans.Address
	// Seconds is the estimate for the whole plan, if the request waits for some of its moves. Otherwise it is 0.
	Seconds int64
	// Earlier has the changes that earlier merges have left open.
	Earlier Notes
	// IsHandedOver is true if a signal has stopped the run before it had applied the request.
	IsHandedOver bool
	// IsNew is true if no earlier job has seen the request.
	IsNew bool
	// IsRunResult is true if the result of the whole run, which has more details, is only about this request.
	IsRunResult bool
}

// IsFinal reports whether no later job can change the result.
func (r Result) IsFinal() bool { return len(r.Open)+len(r.Running) == 0 }

// IsUnfinished reports whether a change of the request is open, or was given up.
func (r Result) IsUnfinished() bool { return !r.IsFinal() || r.GivenUp != "" }

// WaitsOnlyForWindow reports whether the request has open changes, and all that they need is a job in a window.
func (r Result) WaitsOnlyForWindow() bool {
	return len(r.Open) > 0 && r.GivenUp == "" && lists.All(r.Open, func(n Note) bool { return n.AwaitsWindow })
}

// IsEmpty reports whether the request asks nothing of the cluster.
func (r Result) IsEmpty() bool { return len(r.Changed) == 0 && r.LeftOut == "" && !r.IsUnfinished() }

// State identifies the verdict. It ignores why changes are open, so that hourly jobs do not repeat a result.
func (r Result) State() string {
	open := lists.SortedUnique(lists.Map(r.Open, func(n Note) string { return fmt.Sprint(n.Label, n.Key) }))
	return fmt.Sprint(open, len(r.Running) > 0, r.IsHandedOver, r.GivenUp != "", r.ReplacedBy != "")
}

// Results has the work of a job by commit.
type Results struct {
	job    JobState
	merges []journal.Merge
	// The keys of done and open are values of journal.Merge.ResultFrom.
	done map[string][]plans.Edit
	open map[string][]journal.OpenChange
	// isRunning marks the open changes that the run is working on.
	isRunning map[plans.Key]bool
	// notes has the decision's notes.
	notes map[plans.Key]Note
}

// Results attributes the work of a job to its commits. It takes time in proportion to the size of the plan.
func (j JobState) Results() *Results {
	cursor := *cmp.Or(j.After, &j.Decision.Cursor)
	rs := &Results{
		job: j, merges: cursor.Merges, notes: map[plans.Key]Note{},
		done: map[string][]plans.Edit{}, open: map[string][]journal.OpenChange{}, isRunning: map[plans.Key]bool{},
	}
	for _, note := range j.Decision.Notes {
		rs.notes[note.Key] = note
	}
	hasEditsLeft := rs.attributeEdits()
	if j.After == nil {
		cursor.Open = rs.openDuringRun(hasEditsLeft)
	}
	for _, open := range cursor.Open {
		rs.open[open.Merge] = append(rs.open[open.Merge], open)
	}
	return rs
}

// attributeEdits fills in rs.done, and marks the changes that have other edits.
func (rs *Results) attributeEdits() (hasEditsLeft map[plans.Key]bool) {
	run := &rs.job.Run
	if run.Plan == nil {
		return nil // The run was refused.
	}
	started := map[plans.Address][]journal.OpenChange{}
	for _, open := range rs.job.Decision.Cursor.Open {
		if open.Started {
			started[open.Address] = append(started[open.Address], open)
		}
	}
	isDone := lists.Set(lists.Map(run.DoneEdits(), func(e plans.Edit) plans.Key { return e.Key }))
	hasEditsLeft = map[plans.Key]bool{}
	for e := range run.Plan.Edits() {
		for _, changes := range lists.GroupBy(causesOf(&e, started), func(c journal.OpenChange) string { return c.Merge }) {
			for _, c := range changes {
				hasEditsLeft[c.Key] = hasEditsLeft[c.Key] || !isDone[e.Key]
			}
			if first := changes[0]; isDone[e.Key] {
				rs.done[first.Merge] = append(rs.done[first.Merge], shareOf(e, first.Address))
			}
		}
	}
	return hasEditsLeft
}

// causesOf returns the changes that ask for an edit. The argument started has the plan's changes by address.
func causesOf(e *plans.Edit, started map[plans.Address][]journal.OpenChange) (causes []journal.OpenChange) {
	edit := plans.Unmet{Key: e.Key, Causes: lists.SortedUnique(append(slices.Clone(e.Causes), e.Address))}
	candidates := edit.Causes
	if e.Change != nil || e.LogDirMove != nil {
		edit.Causes = e.Causes // A topic's block does not ask for the moves of a drain.
	}
	for _, address := range candidates {
		for _, open := range started[address] {
			if open.Key == e.Key {
				return []journal.OpenChange{open}
			}
			if canCauseEdit(open.Key, edit) {
				causes = append(causes, open)
			}
		}
	}
	return causes
}

// shareOf returns the part of an edit that one address asks for. One move can serve a drain and add a replica.
func shareOf(e plans.Edit, cause plans.Address) plans.Edit {
	if slices.Contains(e.Causes, cause) {
		e.Copies = len(lists.Filter(e.Causes[:e.Copies], func(other plans.Address) bool { return other == cause }))
		e.Causes = slices.Repeat([]plans.Address{cause}, max(1, e.Copies))
	}
	return e
}

// openDuringRun returns the changes that the cluster does not have yet, and fills in rs.isRunning. The journal cannot
// tell, because it closes some changes only at the end of the run, such as the demotion of a broker.
func (rs *Results) openDuringRun(hasEditsLeft map[plans.Key]bool) (changes []journal.OpenChange) {
	run := &rs.job.Run
	editedTopics, stuck := topicsByCause(run.Plan), slices.Concat(run.Failed, run.Deferred)
	for _, open := range rs.job.Decision.Cursor.Open {
		isMoving := awaitsMoves(open, run)
		if open.Started && (hasEditsLeft[open.Key] || isMoving) {
			task, isStuck := firstOwnTask(open, stuck, editedTopics[open.Address])
			if isStuck {
				_, canGoOn := firstOwnTask(open, slices.Concat(run.Left, run.PossiblyDone), editedTopics[open.Address])
				isStuck = !canGoOn && !isMoving
			}
			switch {
			case run.Pause != nil && open.Copying:
				open.Reason = "a pause holds back its copies"
			case isStuck:
				open.Reason = task.Why
			default:
				rs.isRunning[open.Key] = true
			}
		} else if open.Started && !open.Partial {
			continue
		}
		changes = append(changes, open)
	}
	return changes
}

// Of returns the result of the pull request that has brought some of the cursor's commits.
func (rs *Results) Of(commits ...string) (r Result) {
	isOwn, isSource := lists.Set(commits), map[string]bool{}
	for _, m := range rs.merges {
		if isOwn[m.Commit] && !isSource[m.ResultFrom()] {
			isSource[m.ResultFrom()] = true
			rs.add(&r, m)
			if !isOwn[m.ReplacedBy] {
				r.ReplacedBy = cmp.Or(m.ReplacedBy, r.ReplacedBy)
			}
		}
	}
	isEarlier := true
	for _, m := range rs.merges {
		switch {
		case isOwn[m.Commit]:
			isEarlier = false
		case isSource[m.ResultFrom()]:
			r.Includes = append(r.Includes, m.Commit)
		case isEarlier:
			r.Earlier = append(r.Earlier, lists.Map(rs.open[m.Commit], rs.noteOf)...)
		}
	}
	r.Changed, r.Running = lists.SortedUnique(r.Changed), lists.SortedUnique(r.Running)
	r.IsRunResult = rs.job.After != nil && r.IsNew && rs.isAlone(isSource) && rs.job.hasVerdictOf(r)
	return r
}

// add adds the changes of one commit to a result.
func (rs *Results) add(r *Result, m journal.Merge) {
	r.Changed, r.HasMoreChanges = append(r.Changed, m.Changed...), r.HasMoreChanges || m.MoreChanged > 0
	r.WaitedSince, r.GivenUp = cmp.Or(r.WaitedSince, m.WaitedSince), cmp.Or(r.GivenUp, m.GivenUp)
	r.LeftOut = cmp.Or(r.LeftOut, m.LeftOut)
	r.Done = append(r.Done, rs.done[m.ResultFrom()]...)
	r.IsNew = r.IsNew || rs.job.Decision.isNewCommit[m.Commit]
	for _, open := range rs.open[m.ResultFrom()] {
		if !rs.isRunning[open.Key] {
			r.Open = append(r.Open, rs.noteOf(open))
			r.IsHandedOver = r.IsHandedOver || (rs.job.IsInterrupted && open.Started)
			continue
		}
		r.Running = append(r.Running, open.Address)
		if open.Copying {
			r.Seconds = rs.job.Decision.Plan.Estimate.Seconds
		}
	}
}

// noteOf returns the note about an open change. For a parked change, the decision's note also says how to apply it.
func (rs *Results) noteOf(open journal.OpenChange) Note {
	note := noteOfRecord(open)
	if decided := rs.notes[open.Key]; decided.Label == note.Label && note.Label != Pending {
		return decided
	}
	note.Reason = cmp.Or(note.Reason, "no job has finished it yet")
	return note
}

// isAlone reports whether no other commits have work in the run, or work that the job leaves undone.
func (rs *Results) isAlone(isSource map[string]bool) bool {
	d := rs.job.Decision
	isOthersWork := func(open journal.OpenChange) bool { return open.Started && !isSource[open.Merge] }
	isOthersFailure := func(m journal.Merge) bool {
		leavesWork := m.GivenUp != "" || m.LeftOut != "" || len(rs.open[m.Commit]) > 0
		return d.isNewCommit[m.Commit] && !isSource[m.ResultFrom()] && leavesWork
	}
	return !slices.ContainsFunc(d.Cursor.Open, isOthersWork) && !slices.ContainsFunc(rs.merges, isOthersFailure)
}

// hasVerdictOf reports whether the ended run's verdict is true for a request that was alone in it. For example, a run
// that has found nothing to apply does not say that the cluster already had the request's changes.
func (j JobState) hasVerdictOf(r Result) bool {
	passes := j.Run.Exit == apply.ExitDone
	switch {
	case j.IsInterrupted:
		return r.IsHandedOver
	case r.IsUnfinished():
		return !passes
	case r.ReplacedBy != "":
		return false
	case r.IsEmpty():
		return passes && !j.Run.Wrote && j.Run.Moves.Done == 0
	}
	return !passes || len(j.Run.Applied) > 0
}
