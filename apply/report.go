package apply

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file turns the progress of the loop into events: which tasks start, end or wait.

// reportSent reports that a request was sent for the given tasks. If the request had an error that the run
// will retry, pass it as transient.
func reportSent(s *session.Session, info step.Info, tasks []*step.Task, transient error, batches *BatchSummary) {
	if transient != nil {
		s.Emit(event.Event{
			Kind:     event.Retry,
			StepKind: info.Kind,
			Message:  fmt.Sprintf("Checking the %s again after an error: %v", describeTasks(tasks), transient),
		})
	}
	if info.Started == "" {
		return // This kind of step is quick, so only its end is reported.
	}
	accepted := lists.Filter(tasks, wasAccepted)
	partitions := step.PartitionsOf(accepted)
	if len(partitions) == 0 {
		return
	}
	e := event.Event{Kind: event.Submitted, StepKind: info.Kind, Partitions: partitions}
	count := phrase.Count(len(partitions), "partition")
	if kind, isBatcher := accepted[0].Kind.(step.Batcher); isBatcher {
		e.Batch = batches.add(kind.DescribeBatch(accepted))
		e.Message = fmt.Sprintf("Batch %d: gates passed, moving %s", e.Batch.Number, count)
		if e.Batch.Bytes > 0 {
			e.Message += " (" + phrase.Bytes(e.Batch.Bytes) + ")"
		}
	} else {
		// info.Started is a verb such as "Moving".
		e.Message = fmt.Sprintf("%s %s: %s", info.Started, count, phrase.List("%s", partitions))
	}
	s.Emit(e)
}

// BatchSummary sums up the batches of one run.
type BatchSummary struct {
	Count int `json:"count"`
	// Gates has the gates that at least one batch has passed.
	Gates []string `json:"gates"`
}

// add counts a batch, and returns it with its number.
func (b *BatchSummary) add(batch event.Batch) *event.Batch {
	b.Count++
	batch.Number = b.Count
	passed := lists.Set(slices.Concat(b.Gates, batch.Gates))
	// Filtering the list of all gates keeps them in their usual order.
	b.Gates = lists.Filter(plans.GatesBeforeMoves, func(g string) bool { return passed[g] })
	return &batch
}

// reportDone reports the ended tasks that have succeeded. It distinguishes between tasks that ballast
// carried out and tasks that were already done.
func reportDone(s *session.Session, p *plans.Plan, info step.Info, ended []*step.Task) {
	// Both maps group the tasks by the verb of their event, such as "Created".
	ours := map[string][]*step.Task{}
	already := map[string][]*step.Task{}
	for _, t := range ended {
		isInPlan := t.Step != nil // A task has no step if it only follows a move that an earlier run has started.
		if t.Status != step.Succeeded || !isInPlan {
			continue
		}
		verb := doneVerb(p, info, t)
		if t.Ours { // A run of this plan has sent the task's request.
			ours[verb] = append(ours[verb], t)
		} else if !isExpectedSideEffect(t) {
			already[verb] = append(already[verb], t)
		}
	}
	emit := func(kind event.Kind, words string, tasks []*step.Task) {
		e := event.Event{
			Kind:       kind,
			Step:       tasks[0].Step.ID,
			Steps:      len(p.Steps),
			StepKind:   info.Kind,
			Partitions: step.PartitionsOf(tasks),
			Message:    words + " " + phrase.List("%s", lists.Map(tasks, (*step.Task).Name)),
		}
		if len(tasks) == 1 {
			e.Address = tasks[0].Address
			e.Topic = tasks[0].Topic
		}
		for _, t := range tasks {
			if t.Step.Broker != nil {
				e.Brokers = append(e.Brokers, *t.Step.Broker)
			}
		}
		s.Emit(e)
	}
	for _, verb := range slices.Sorted(maps.Keys(ours)) {
		emit(cmp.Or(info.DoneEvent, event.StepDone), verb, ours[verb])
	}
	for _, verb := range slices.Sorted(maps.Keys(already)) {
		emit(event.Already, "Already "+strings.ToLower(verb[:1])+verb[1:], already[verb])
	}
}

// isExpectedSideEffect reports whether a task that succeeded without a request was probably done by another task of
// the plan. Such a task gets no event.
func isExpectedSideEffect(t *step.Task) bool {
	// A step is often done by a step that it needs. For example, a move can elect the planned leader.
	needsOtherStep := len(t.Step.Needs) > 0
	// A partition can get its planned replica list while its move waits for another task, such as a demotion.
	isWaitingMove := t.Move != nil && t.AwaitsTask
	return needsOtherStep || isWaitingMove
}

// doneVerb returns the word for what a task has done, such as "Created". The task must have a step.
func doneVerb(p *plans.Plan, info step.Info, t *step.Task) string {
	switch values := p.ValueChangeAt(t.Step.Address); {
	case t.Step.Cordon != nil && !*t.Step.Cordon:
		return "Uncordoned"
	case values != nil:
		return values.DoneVerb()
	}
	switch allows, denials := plans.SplitDenials(t.Step.ACLs); {
	case len(denials) == 0:
		return info.Done
	case len(allows) > 0:
		return "Changed the access of"
	case info.Kind == plans.Grant:
		return "Added DENY rules for"
	}
	return "Removed DENY rules for"
}

// reportPostponed reports the tasks that the run no longer waits for, with one event per blocker.
func reportPostponed(s *session.Session, tasks []*step.Task) {
	byBlocker := map[string][]*step.Task{}
	for _, t := range tasks {
		byBlocker[t.Blocker.Key()] = append(byBlocker[t.Blocker.Key()], t)
	}
	for _, key := range slices.Sorted(maps.Keys(byBlocker)) {
		alike := byBlocker[key]
		blocker := alike[0].Blocker
		why := blocker.Why
		if isAboutOtherPartition := blocker.Outage || (blocker.Topic != "" && alike[0].Topic == ""); isAboutOtherPartition {
			why = "of " + blocker.String()
		}
		s.Emit(event.Event{
			Kind:       event.Deferred,
			Blockers:   []event.Blocker{*blocker},
			Partitions: step.PartitionsOf(alike),
			Message:    fmt.Sprintf("Postponed: %s, because %s", describeTasks(alike), why),
		})
	}
}

// reportWaitsAfter is how long a task must be blocked before the run reports it.
const reportWaitsAfter = 3 * time.Second

// waitReporter reports what the tasks wait for. It emits an event when a new blocker appears, when the
// last one ends, and at intervals of session.RepeatEvery in between. It also measures the waits for the run's result.
type waitReporter struct {
	// lastEventAt is when the last GateWaiting event was emitted.
	lastEventAt time.Time
	// blockers has the keys of the blockers that the previous call of report found.
	blockers map[string]bool
	// longest has the longest wait at each gate, in seconds.
	longest map[string]float64
	// firstSeenClosed has the gates that are closed now, each with the time at which report first saw it closed.
	firstSeenClosed map[string]time.Time
}

// report is called once per round with all tasks. It ignores waits that are shorter than reportWaitsAfter.
// The argument gateTimeout is only shown in the events. This function does not enforce it.
func (w *waitReporter) report(s *session.Session, gateTimeout config.Seconds, tasks []*step.Task) {
	now := s.View.At
	blocked := lists.Filter(tasks, func(t *step.Task) bool { return t.Blocker != nil && t.Active() })
	isWorthReporting := func(t *step.Task) bool { return now.Sub(t.BlockedSince) >= reportWaitsAfter }
	blockers := blockersOf(now, lists.Filter(blocked, isWorthReporting))
	w.noteClosedGates(now, blockers)
	w.noteLongestWaits(now, blockers)
	hasNews := slices.ContainsFunc(blockers, func(b event.Blocker) bool { return !w.blockers[b.Key()] })
	isDue := hasNews || now.Sub(w.lastEventAt) >= session.RepeatEvery
	switch {
	case len(blockers) == 0 && len(w.blockers) > 0:
		s.Emit(event.Event{Kind: event.GateOpen, Message: "No longer waiting"})
	case len(blockers) > 0 && isDue:
		w.lastEventAt = now
		waited := slices.Max(lists.Map(blockers, func(b event.Blocker) float64 { return b.Seconds }))
		s.Emit(event.Event{
			Kind:     event.GateWaiting,
			Blockers: blockers,
			Waited:   waited,
			Timeout:  shownTimeout(blockers, gateTimeout, waited),
			Message:  "Waiting: " + phrase.List("%s", slices.Compact(lists.Map(blockers, event.Blocker.String))),
		})
	}
	w.blockers = lists.Set(lists.Map(blockers, event.Blocker.Key))
}

// shownTimeout returns the time limit that an event shows for a wait. The result and waited are in seconds.
func shownTimeout(blockers []event.Blocker, gateTimeout config.Seconds, waited float64) float64 {
	if lists.All(blockers, func(b event.Blocker) bool { return b.IsLag() }) {
		// A wait for lagging brokers has its own timeout, which restarts whenever a broker catches up. So the wait can
		// outlast state.LagTimeout. The shown limit then grows with the wait, so that it never appears to be exceeded.
		return max(state.LagTimeout.Seconds(), waited)
	}
	return float64(gateTimeout)
}

func (w *waitReporter) noteClosedGates(now time.Time, blockers []event.Blocker) {
	closedNow := map[string]time.Time{}
	for _, b := range blockers {
		closedNow[b.Gate] = cmp.Or(w.firstSeenClosed[b.Gate], now)
	}
	w.firstSeenClosed = closedNow
}

// noteLongestWaits updates w.longest. No clock measures how long one task has waited at one gate, so the function takes
// the smaller of two upper limits:
//   - The task's whole wait. This is too long if the task has waited 30s for disk space, and then 5s for a broker.
//   - The time for which the gate has been closed. This is too long if other tasks have waited there earlier.
func (w *waitReporter) noteLongestWaits(now time.Time, blockers []event.Blocker) {
	for _, b := range blockers {
		wholeWaitOfTask := b.Seconds
		// Add reportWaitsAfter, because report ignores a wait until it is that old.
		gateClosedFor := reportWaitsAfter + now.Sub(w.firstSeenClosed[b.Gate])
		waitAtGate := min(wholeWaitOfTask, gateClosedFor.Seconds())
		if w.longest == nil { // The map stays nil in a run without waits.
			w.longest = map[string]float64{}
		}
		w.longest[b.Gate] = max(w.longest[b.Gate], waitAtGate)
	}
}

// blockersOf returns the distinct blockers of the given tasks, which must all be blocked. Each has the
// number of tasks that wait for it, and their longest wait.
func blockersOf(now time.Time, tasks []*step.Task) []event.Blocker {
	index := map[string]int{}
	out := []event.Blocker{}
	for _, t := range tasks {
		for _, b := range append([]*event.Blocker{t.Blocker}, t.Blocker.More...) {
			i, known := index[b.Key()]
			if !known {
				i = len(out)
				index[b.Key()] = i
				out = append(out, *b)
			}
			out[i].Partitions++ // This field counts waiting tasks of any kind.
			out[i].Seconds = max(out[i].Seconds, now.Sub(t.BlockedSince).Seconds())
		}
	}
	return out
}

// logGate writes the decision of a task's gates to the debug log, if it has changed.
func logGate(t *step.Task, b *event.Blocker) {
	switch {
	case b == nil && t.Blocker != nil:
		slog.Debug("gate opened", "task", t, "gate", t.Blocker.Gate)
	case b != nil && (t.Blocker == nil || t.Blocker.Gate != b.Gate):
		slog.Debug("gate closed", "task", t, "gate", b.Gate, "why", b)
	}
}

// describeTasks names the first task, and says how many more there are.
func describeTasks(tasks []*step.Task) string {
	if len(tasks) == 1 {
		return tasks[0].String()
	}
	return phrase.Fold(tasks, 1, (*step.Task).String)
}
