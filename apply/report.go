package apply

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"ballast/internal/phrase"
	"ballast/state"
)

// This file reports what starts, what ends and what is waited for.

// reportSent reports a request. Transient is an error after which the run continues, or nil.
func reportSent(r *run, info kindInfo, tasks []*task, transient error) {
	if transient != nil {
		r.emit(Event{
			Kind:     EventRetry,
			StepKind: info.kind,
			Message:  fmt.Sprintf("Checking the %s again after an error: %v", describeSome(tasks), transient),
		})
	}
	partitions := partitionsOf(filter(tasks, func(t *task) bool { return t.accepted }))
	if info.started != "" && len(partitions) > 0 {
		r.emit(Event{
			Kind:       EventSubmitted,
			StepKind:   info.kind,
			Partitions: partitions,
			Message:    fmt.Sprintf("%s %s: %s", info.started, phrase.Count(len(partitions), "partition"), listPartitions(partitions)),
		})
	}
}

// reportDone reports the tasks of a kind that have succeeded.
func reportDone(r *run, info kindInfo, ended []*task) {
	ours := map[string][]*task{}
	already := map[string][]*task{}
	for _, t := range ended {
		verb := doneVerb(info, t)
		switch {
		case t.status != succeeded, t.step == nil:
		case t.ours:
			ours[verb] = append(ours[verb], t)
		case len(t.step.Needs) == 0: // otherwise the step before has done it on its way
			already[verb] = append(already[verb], t)
		}
	}
	emit := func(kind EventKind, words string, tasks []*task) {
		e := Event{
			Kind:       kind,
			Step:       tasks[0].step.ID,
			Steps:      len(r.plan.Steps),
			StepKind:   info.kind,
			Partitions: partitionsOf(tasks),
			Message:    words + " " + phrase.List("%s", mapSlice(tasks, (*task).name)),
		}
		if len(tasks) == 1 {
			e.Address = tasks[0].address
			e.Topic = tasks[0].topic
		}
		for _, t := range tasks {
			if t.step.Broker != nil {
				e.Brokers = append(e.Brokers, *t.step.Broker)
			}
		}
		r.emit(e)
	}
	for _, verb := range slices.Sorted(maps.Keys(ours)) {
		emit(cmp.Or(info.doneEvent, EventStepDone), verb, ours[verb])
	}
	for _, verb := range slices.Sorted(maps.Keys(already)) {
		emit(EventAlready, "Already "+strings.ToLower(verb[:1])+verb[1:], already[verb])
	}
}

// doneVerb says what a task has done, such as "Created".
func doneVerb(info kindInfo, t *task) string {
	if t.step != nil && t.step.Cordon != nil && !*t.step.Cordon {
		return "Uncordoned"
	}
	return info.done
}

// reportPostponed reports tasks that have waited too long, once per reason.
func reportPostponed(r *run, tasks []*task) {
	byHold := map[string][]*task{}
	for _, t := range tasks {
		byHold[t.hold.key()] = append(byHold[t.hold.key()], t)
	}
	for _, key := range slices.Sorted(maps.Keys(byHold)) {
		alike := byHold[key]
		r.emit(Event{
			Kind:       EventDeferred,
			Holds:      []Hold{*alike[0].hold},
			Partitions: partitionsOf(alike),
			Message:    fmt.Sprintf("Postponed: %s, because %s", describeSome(alike), alike[0].hold.Why),
		})
	}
}

// reportWaitsAfter is how long a task waits before that is reported.
const reportWaitsAfter = 3 * time.Second

// waitReporter reports what tasks wait for, when that changes and every 30 seconds.
type waitReporter struct {
	reported time.Time
	holds    map[string]bool
}

func (w *waitReporter) report(r *run, tasks []*task) {
	now := r.view.at
	holds := holdsOf(now, filter(tasks, func(t *task) bool {
		return t.hold != nil && t.active() && now.Sub(t.heldSince) >= reportWaitsAfter
	}))
	hasNews := slices.ContainsFunc(holds, func(h Hold) bool { return !w.holds[h.key()] })
	switch {
	case len(holds) == 0 && len(w.holds) > 0:
		r.emit(Event{Kind: EventGateOpen, Message: "No longer waiting"})
	case len(holds) > 0 && (hasNews || now.Sub(w.reported) >= repeatEvery):
		w.reported = now
		longest := slices.Max(mapSlice(holds, func(h Hold) float64 { return h.Seconds }))
		r.emit(Event{
			Kind:    EventGateWaiting,
			Holds:   holds,
			Waited:  longest,
			Timeout: float64(r.limits.GateTimeout),
			Message: "Waiting: " + phrase.List("%s", holds),
		})
	}
	w.holds = setOf(mapSlice(holds, Hold.key))
}

// holdsOf returns what tasks wait for, each reason once, with how many wait for it.
func holdsOf(now time.Time, tasks []*task) []Hold {
	index := map[string]int{}
	out := []Hold{}
	for _, t := range tasks {
		for _, h := range append([]*Hold{t.hold}, t.hold.more...) {
			i, known := index[h.key()]
			if !known {
				i = len(out)
				index[h.key()] = i
				out = append(out, *h)
			}
			out[i].Partitions++
			out[i].Seconds = max(out[i].Seconds, now.Sub(t.heldSince).Seconds())
		}
	}
	return out
}

// logGate writes the decision of a task's gates to the debug log, if it has changed.
func logGate(t *task, h *Hold) {
	switch {
	case h == nil && t.hold != nil:
		slog.Debug("gate opened", "task", t, "gate", t.hold.Gate)
	case h != nil && (t.hold == nil || t.hold.Gate != h.Gate):
		slog.Debug("gate closed", "task", t, "gate", h.Gate, "why", h)
	}
}

func describeSome(tasks []*task) string {
	if len(tasks) == 1 {
		return tasks[0].String()
	}
	return phrase.Fold(tasks, 1, (*task).String)
}

func listPartitions(list []state.TopicPartition) string { return phrase.List("%s", list) }

// round rounds a duration for a message.
func round(d time.Duration) time.Duration {
	if d < 10*time.Second {
		return d.Round(100 * time.Millisecond)
	}
	return d.Round(time.Second)
}
