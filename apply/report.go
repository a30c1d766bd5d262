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
func reportSent(s *session.Session, info step.Info, tasks []*step.Task, transient error, batches *Batches) {
	if transient != nil {
		s.Emit(event.Event{
			Kind:     event.Retry,
			StepKind: info.Kind,
			Message:  fmt.Sprintf("Checking the %s again after an error: %v", describeTasks(tasks), transient),
		})
	}
	accepted := lists.Filter(tasks, func(t *step.Task) bool { return t.Reply != step.Unconfirmed })
	partitions := step.PartitionsOf(accepted)
	isQuick := info.Started == "" // Only slow kinds of steps have a word for their start, such as "Moving".
	if isQuick || len(partitions) == 0 {
		return
	}
	e := event.Event{Kind: event.Submitted, StepKind: info.Kind, Partitions: partitions}
	count := phrase.Count(len(partitions), "partition")
	e.Message = fmt.Sprintf("%s %s: %s", info.Started, count, phrase.List("%s", partitions))
	if kind, ok := accepted[0].Kind.(step.Batcher); ok {
		e.Batch = batches.add(kind.DescribeBatch(accepted))
		e.Message = fmt.Sprintf("Batch %d: gates passed, moving %s", e.Batch.Number, count)
		if e.Batch.Bytes > 0 {
			e.Message += " (" + phrase.Bytes(e.Batch.Bytes) + ")"
		}
	}
	s.Emit(e)
}

// Batches sums up the batches of one run.
type Batches struct {
	Count int `json:"count"`
	// Gates has the gates that at least one batch has passed.
	Gates []string `json:"gates"`
}

// add counts a batch, and returns it with its number.
func (b *Batches) add(batch event.Batch) *event.Batch {
	b.Count++
	batch.Number = b.Count
	passed := lists.Set(slices.Concat(b.Gates, batch.Gates))
	// Filtering the list of all gates keeps them in their usual order.
	b.Gates = lists.Filter(plans.GatesBeforeMoves, func(g string) bool { return passed[g] })
	return &batch
}

// reportDone reports the ended tasks that have succeeded. It distinguishes between tasks that ballast
// carried out and tasks that were already done. The argument steps is the number of steps in the plan.
func reportDone(s *session.Session, steps int, info step.Info, ended []*step.Task) {
	// Both maps group the tasks by the verb of their event, such as "Created".
	ours := map[string][]*step.Task{}
	already := map[string][]*step.Task{}
	for _, t := range ended {
		isInPlan := t.Step != nil
		if t.Status != step.Succeeded || !isInPlan {
			continue
		}
		verb := doneVerb(info, t)
		switch {
		case t.Ours:
			ours[verb] = append(ours[verb], t)
		case len(t.Step.Needs) > 0:
			// A step that needs another is often done as its side effect, like an election after a move. That is not
			// worth an event.
		case t.Move != nil && t.Blocked():
			// The partition got its planned replicas while the move waited for another task, such as a demotion.
			// That is not worth an event either.
		default:
			already[verb] = append(already[verb], t)
		}
	}
	emit := func(kind event.Kind, words string, tasks []*step.Task) {
		e := event.Event{
			Kind:       kind,
			Step:       tasks[0].Step.ID,
			Steps:      steps,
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

// doneVerb returns the word for what a task has done, such as "Created".
func doneVerb(info step.Info, t *step.Task) string {
	if t.Step != nil && t.Step.Cordon != nil && !*t.Step.Cordon {
		return "Uncordoned"
	}
	return info.Done
}

// reportPostponed reports the tasks that the run no longer waits for, with one event per blocker.
func reportPostponed(s *session.Session, tasks []*step.Task) {
	byBlocker := map[string][]*step.Task{}
	for _, t := range tasks {
		byBlocker[t.Blocker.Key()] = append(byBlocker[t.Blocker.Key()], t)
	}
	for _, key := range slices.Sorted(maps.Keys(byBlocker)) {
		alike := byBlocker[key]
		s.Emit(event.Event{
			Kind:       event.Deferred,
			Blockers:   []event.Blocker{*alike[0].Blocker},
			Partitions: step.PartitionsOf(alike),
			Message:    fmt.Sprintf("Postponed: %s, because %s", describeTasks(alike), alike[0].Blocker.Why),
		})
	}
}

// reportWaitsAfter is how long a task must be blocked before the run reports it.
const reportWaitsAfter = 3 * time.Second

// waitReporter reports what the tasks wait for. It emits an event when a new blocker appears, when the
// last one ends, and every 30 seconds in between.
type waitReporter struct {
	// reported is when the last event about a wait was emitted.
	reported time.Time
	// blockers has the keys of the blockers that the previous call of report found.
	blockers map[string]bool
	// longest has the longest wait at each gate, in seconds.
	longest map[string]float64
	// reportedSince has the gates at which tasks are waiting now, each with the time of its first report.
	reportedSince map[string]time.Time
}

// measureGates updates w.longest. The wait at a gate is the smaller of two times, because each can be too long:
//   - The time that a task has waited includes its waits at earlier gates.
//   - The time that the gate has been closed includes the waits of earlier tasks.
func (w *waitReporter) measureGates(now time.Time, blockers []event.Blocker) {
	reportedSince := map[string]time.Time{}
	for _, b := range blockers {
		reportedSince[b.Gate] = cmp.Or(w.reportedSince[b.Gate], now)
		// A wait is first reported when it is already reportWaitsAfter old.
		gateClosedFor := reportWaitsAfter + now.Sub(reportedSince[b.Gate])
		waitAtGate := min(b.Seconds, gateClosedFor.Seconds())
		if w.longest == nil {
			w.longest = map[string]float64{}
		}
		w.longest[b.Gate] = max(w.longest[b.Gate], waitAtGate)
	}
	w.reportedSince = reportedSince
}

func (w *waitReporter) report(s *session.Session, timeout config.Seconds, tasks []*step.Task) {
	now := s.View.At
	blocked := lists.Filter(tasks, func(t *step.Task) bool { return t.Blocker != nil && t.Active() })
	isWorthReporting := func(t *step.Task) bool { return now.Sub(t.BlockedSince) >= reportWaitsAfter }
	blockers := blockersOf(now, lists.Filter(blocked, isWorthReporting))
	w.measureGates(now, blockers)
	hasNews := slices.ContainsFunc(blockers, func(b event.Blocker) bool { return !w.blockers[b.Key()] })
	isDue := hasNews || now.Sub(w.reported) >= session.RepeatEvery
	switch {
	case len(blockers) == 0 && len(w.blockers) > 0:
		s.Emit(event.Event{Kind: event.GateOpen, Message: "No longer waiting"})
	case len(blockers) > 0 && isDue:
		w.reported = now
		waited := slices.Max(lists.Map(blockers, func(b event.Blocker) float64 { return b.Seconds }))
		limit := float64(timeout)
		if lists.All(blockers, func(b event.Blocker) bool { return b.IsLag() }) {
			// Waits for lagging brokers have their own timeout. It restarts whenever a broker catches up, so the
			// total wait can be longer.
			limit = max(state.LagTimeout.Seconds(), waited)
		}
		s.Emit(event.Event{
			Kind:     event.GateWaiting,
			Blockers: blockers,
			Waited:   waited,
			Timeout:  limit,
			Message:  "Waiting: " + phrase.List("%s", blockers),
		})
	}
	w.blockers = lists.Set(lists.Map(blockers, event.Blocker.Key))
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
