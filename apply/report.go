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
	"ballast/apply/session"
	"ballast/apply/step"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// This file reports what starts, what ends and what is waited for.

// reportSent reports a request. Transient is an error after which the run continues, or nil.
func reportSent(s *session.Session, info step.Info, tasks []*step.Task, transient error) {
	if transient != nil {
		s.Emit(event.Event{
			Kind:     event.Retry,
			StepKind: info.Kind,
			Message:  fmt.Sprintf("Checking the %s again after an error: %v", describeSome(tasks), transient),
		})
	}
	partitions := step.PartitionsOf(lists.Filter(tasks, func(t *step.Task) bool { return t.Accepted }))
	if info.Started != "" && len(partitions) > 0 {
		s.Emit(event.Event{
			Kind:       event.Submitted,
			StepKind:   info.Kind,
			Partitions: partitions,
			Message:    fmt.Sprintf("%s %s: %s", info.Started, phrase.Count(len(partitions), "partition"), phrase.List("%s", partitions)),
		})
	}
}

// reportDone reports the tasks of a kind that have succeeded.
func reportDone(s *session.Session, steps int, info step.Info, ended []*step.Task) {
	ours := map[string][]*step.Task{}
	already := map[string][]*step.Task{}
	for _, t := range ended {
		verb := doneVerb(info, t)
		switch {
		case t.Status != step.Succeeded, t.Step == nil:
		case t.Ours:
			ours[verb] = append(ours[verb], t)
		case len(t.Step.Needs) == 0: // otherwise the step before has done it on its way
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

// doneVerb says what a task has done, such as "Created".
func doneVerb(info step.Info, t *step.Task) string {
	if t.Step != nil && t.Step.Cordon != nil && !*t.Step.Cordon {
		return "Uncordoned"
	}
	return info.Done
}

// reportPostponed reports tasks that have waited too long, once per reason.
func reportPostponed(s *session.Session, tasks []*step.Task) {
	byHold := map[string][]*step.Task{}
	for _, t := range tasks {
		byHold[t.Blocker.Key()] = append(byHold[t.Blocker.Key()], t)
	}
	for _, key := range slices.Sorted(maps.Keys(byHold)) {
		alike := byHold[key]
		s.Emit(event.Event{
			Kind:       event.Deferred,
			Blockers:   []event.Blocker{*alike[0].Blocker},
			Partitions: step.PartitionsOf(alike),
			Message:    fmt.Sprintf("Postponed: %s, because %s", describeSome(alike), alike[0].Blocker.Why),
		})
	}
}

// reportWaitsAfter is how long a task waits before that is reported.
const reportWaitsAfter = 3 * time.Second

// waitReporter reports what tasks wait for, when that changes and every 30 seconds.
type waitReporter struct {
	reported time.Time
	blockers map[string]bool
}

func (w *waitReporter) report(s *session.Session, timeout config.Seconds, tasks []*step.Task) {
	now := s.View.At
	blockers := blockersOf(now, lists.Filter(tasks, func(t *step.Task) bool {
		return t.Blocker != nil && t.Active() && now.Sub(t.BlockedSince) >= reportWaitsAfter
	}))
	hasNews := slices.ContainsFunc(blockers, func(h event.Blocker) bool { return !w.blockers[h.Key()] })
	switch {
	case len(blockers) == 0 && len(w.blockers) > 0:
		s.Emit(event.Event{Kind: event.GateOpen, Message: "No longer waiting"})
	case len(blockers) > 0 && (hasNews || now.Sub(w.reported) >= session.RepeatEvery):
		w.reported = now
		longest := slices.Max(lists.Map(blockers, func(h event.Blocker) float64 { return h.Seconds }))
		s.Emit(event.Event{
			Kind:     event.GateWaiting,
			Blockers: blockers,
			Waited:   longest,
			Timeout:  float64(timeout),
			Message:  "Waiting: " + phrase.List("%s", blockers),
		})
	}
	w.blockers = lists.Set(lists.Map(blockers, event.Blocker.Key))
}

// blockersOf returns what tasks wait for, each reason once, with how many wait for it.
func blockersOf(now time.Time, tasks []*step.Task) []event.Blocker {
	index := map[string]int{}
	out := []event.Blocker{}
	for _, t := range tasks {
		for _, h := range append([]*event.Blocker{t.Blocker}, t.Blocker.More...) {
			i, known := index[h.Key()]
			if !known {
				i = len(out)
				index[h.Key()] = i
				out = append(out, *h)
			}
			out[i].Partitions++
			out[i].Seconds = max(out[i].Seconds, now.Sub(t.BlockedSince).Seconds())
		}
	}
	return out
}

// logGate writes the decision of a task's gates to the debug log, if it has changed.
func logGate(t *step.Task, h *event.Blocker) {
	switch {
	case h == nil && t.Blocker != nil:
		slog.Debug("gate opened", "task", t, "gate", t.Blocker.Gate)
	case h != nil && (t.Blocker == nil || t.Blocker.Gate != h.Gate):
		slog.Debug("gate closed", "task", t, "gate", h.Gate, "why", h)
	}
}

func describeSome(tasks []*step.Task) string {
	if len(tasks) == 1 {
		return tasks[0].String()
	}
	return phrase.Fold(tasks, 1, (*step.Task).String)
}
