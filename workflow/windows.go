package workflow

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"ballast/apply"
	"ballast/apply/journal"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/planner/schedule"
	"ballast/state"
)

// This file tells the reader of a plan when its copies start. The planner has no clock, so that is added afterwards,
// and the digest leaves it out. The run itself decides at the gate moves.QuietHours.

// noteWindow adds a notice to a plan whose copies need a later window. A review always gets it, since nobody knows
// when it is merged.
func noteWindow(planned Planned, now time.Time) {
	p := planned.Plan
	open, next := p.Apply.Windows.Around(now)
	if next.IsZero() || planned.Snapshot == nil {
		return
	}
	copies := copiesThatCanWait(p, planned.Snapshot)
	isUrgent := p.UrgentCopies(now, next.Closes.Sub(now))
	maps.DeleteFunc(copies, func(tp state.TopicPartition, _ int64) bool { return isUrgent[tp] })
	count, longest := windowsNeeded(p, now)
	if len(copies) == 0 || (!open.IsZero() && count == 1 && p.Review == nil) {
		return
	}
	when := "The next one opens on " + phrase.LocalTime(next.Opens)
	if !open.IsZero() {
		when = "One is open until " + phrase.LocalTime(open.Closes)
	}
	d := warning(plans.WindowCode, "The copies of "+phrase.Count(len(copies), "partition")+" start only in a window",
		"%s. The copies need about %s.", when, phrase.Count(count, "window"))
	isLong := func(tp state.TopicPartition) bool {
		return schedule.CopySeconds(copies[tp], p.Apply.BytesPerSecond, 0) > longest.Seconds()
	}
	if long := lists.Filter(slices.SortedFunc(maps.Keys(copies), state.TopicPartition.Compare), isLong); len(long) > 0 {
		d.Detail += " These take longer than a window, and continue after it closes: " + phrase.List("%s", long) + "."
	}
	d.Waits = true
	if p.Review == nil && len(p.WhatIf) == 0 {
		command := p.ApplyCommand().With(ignorePauseFlag)
		d.Remedies = []diag.Remedy{{Purpose: "To start them now", Command: command, EndsWait: true}}
	}
	p.Diagnostics = append(p.Diagnostics, d)
}

// copiesThatCanWait returns the size of each copy of a plan that has not begun, and is no repair.
func copiesThatCanWait(p *plans.Plan, live *state.Snapshot) map[state.TopicPartition]int64 {
	copies := map[state.TopicPartition]int64{}
	for _, c := range p.Changes {
		for _, a := range c.Assignments {
			tp := state.TopicPartition{Topic: c.Topic, Partition: a.Partition}
			part := live.Partition(tp)
			if part != nil && a.Copies() > 0 && !a.OnlyCancels() && !isRepair(live, &c, part, a.After) {
				copies[tp] = part.CopySize().Bytes
			}
		}
	}
	for _, m := range p.LogDirMoves {
		if !m.InFlight {
			copies[m.TopicPartition] = m.Size().Bytes
		}
	}
	return copies
}

// isRepair reports whether a move replaces an offline replica, or ends refused writes.
func isRepair(live *state.Snapshot, c *plans.Change, p *state.Partition, after []state.BrokerID) bool {
	leaving := state.Without(p.Replicas, after)
	minISR, _ := live.Topic(c.Topic).MinISR()
	return state.Overlap(leaving, p.Offline) || state.CountWithout(leaving, live.LiveBrokers()) > 0 ||
		plans.RestoresWrites(live, p, after, live.MinISROn(p.Leader, c.Topic, c.MinISRDuringMoves(minISR)))
}

// windowsNeeded returns about how many windows a plan takes from now on, and the length of the longest in a week.
func windowsNeeded(p *plans.Plan, now time.Time) (count int, longest time.Duration) {
	const maxCount = 1000
	left := float64(p.Estimate.Seconds)
	open, next := p.Apply.Windows.Around(now)
	if !open.IsZero() {
		count, left = 1, left-open.Closes.Sub(now).Seconds()
	}
	weekEnd := now.AddDate(0, 0, 8)
	for !next.IsZero() && count < maxCount && (left > 0 || next.Opens.Before(weekEnd)) {
		length := next.Closes.Sub(next.Opens)
		if left > 0 {
			count++
		}
		left, longest = left-length.Seconds(), max(longest, length)
		_, next = p.Apply.Windows.Around(next.Closes)
	}
	return max(count, 1), longest
}

// noteIgnoredWindows says how many windows the copies of a rehearsal would take.
func (r *applyRun) noteIgnoredWindows() {
	now := time.Now()
	if _, next := r.Plan.Apply.Windows.Around(now); !next.IsZero() && r.Plan.Estimate.Bytes > 0 {
		count, _ := windowsNeeded(r.Plan, now)
		r.ws.Options.Reporter.Notice(fmt.Sprintf("A rehearsal ignores the window. The copies would need about %s.\n",
			phrase.Count(count, "window")))
	}
}

// noteTurnInWindow records that a job has had the first turn in the open window. A job that a pause or a gate has kept
// from copying leaves that turn to the next one.
func (m *mergeRun) noteTurnInWindow(cursor *journal.Cursor, run apply.Result) {
	open, _ := m.decision.Plan.Apply.Windows.Around(time.Now())
	hasCopied := m.ws.Journal.LastRead().Copied.HasStartedSince(open.Opens)
	if !open.IsZero() && (run.Finished || run.WaitsOnlyForWindow() || hasCopied) {
		cursor.Window = open.Opens.UTC()
	}
}

// isScheduledBalanceThatWaits reports whether only a window has held back `apply -auto-approve -target balance`. That
// is no failure, because the same schedule runs it again.
func (r *applyRun) isScheduledBalanceThatWaits(result apply.Result) bool {
	isScheduled := r.request.AutoApprove && r.request.PlanFile == "" && slices.Equal(r.Plan.Targets, []string{"balance"})
	return isScheduled && result.WaitsOnlyForWindow() && !slices.ContainsFunc(result.Remainder, plans.Unmet.Fails)
}
