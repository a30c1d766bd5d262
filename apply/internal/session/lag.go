package session

import (
	"maps"
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/planner/plans"
	"ballast/state"
)

// The controller accepts a write at once, but each broker shows it in its own time. This file has what all waits for
// such brokers share. They last for up to state.LagTimeout.

const (
	// LateAfter is how long brokers can take to show a write before they count as behind.
	LateAfter = 2 * time.Second
	// MetadataGracePeriod is how long the cluster must contradict a plan before a run acts on that. A single stale
	// answer therefore never fails a task.
	MetadataGracePeriod = 10 * time.Second
)

// LagReporter reports one wait for brokers that are behind, outside the rounds of a run. The zero value is ready.
type LagReporter struct{ began, reported time.Time }

// Report notes that the wait goes on. It emits an event once the wait has lasted for LateAfter, and repeats that every
// RepeatEvery. The argument what names the writes that the brokers do not show.
func (r *LagReporter) Report(s *Session, what string) {
	now := s.Clock.Now()
	if r.began.IsZero() {
		r.began = now
	}
	if now.Sub(r.began) < LateAfter || now.Sub(r.reported) < RepeatEvery {
		return
	}
	r.reported = now
	blocker := event.MetadataBlocker(nil, what)
	blocker.Seconds = now.Sub(r.began).Seconds()
	s.Emit(event.Event{
		Kind:     event.GateWaiting,
		Blockers: []event.Blocker{*blocker},
		Waited:   blocker.Seconds,
		Timeout:  state.LagTimeout.Seconds(),
		Message:  "Waiting: " + blocker.Why,
	})
}

// recentMove is a move that is running, or has ended so recently that a broker can still show it as running.
type recentMove struct {
	added, removed, after []state.BrokerID
	// until is when brokers must have shown the end of the move.
	until time.Time
}

// noteMove notes that a move has been running until now, or is about to start.
func (s *Session) noteMove(m plans.Move, patience time.Duration) {
	if s.recentMoves == nil {
		s.recentMoves = map[state.TopicPartition]recentMove{}
	}
	s.recentMoves[m.Key()] = recentMove{
		added:   state.Without(m.After, m.Before),
		removed: state.Without(m.Before, m.After),
		after:   m.After,
		until:   s.Clock.Now().Add(patience),
	}
}

// noteSubmittedMoves notes the moves that a write may have started. They can end before any view lists them.
func (s *Session) noteSubmittedMoves(w journal.Write, errs []error) {
	if w.Op != journal.Op(plans.Reassign) {
		return
	}
	for i, m := range w.Moves {
		if outcome := OutcomeOf(errs[i]); outcome == Accepted || outcome == Unanswered {
			s.noteMove(m, state.LagTimeout)
		}
	}
}

// noteEarlierMoves notes the moves that earlier runs have left in the journal.
func (s *Session) noteEarlierMoves() {
	for _, m := range s.Recorded.Moves {
		if state.CountWithout(m.Before, m.After) > 0 {
			s.noteMove(m, state.LagTimeout)
		} else {
			// A move that only adds replicas looks the same as one that ended long ago, and whose new replica has
			// failed since. The repair of such a replica must not wait for long.
			s.noteMove(m, MetadataGracePeriod)
		}
	}
}

// markEndingMoves corrects the view for moves that have just ended. The controller no longer lists such a move, but a
// broker's metadata can still show the state before its end. The new replicas would then look like ordinary replicas
// that are out of sync. So the view shows the move as in progress, and marks it in View.Ending.
func (s *Session) markEndingMoves(previous *View) {
	v := s.View
	maps.DeleteFunc(s.recentMoves, func(_ state.TopicPartition, m recentMove) bool { return !v.At.Before(m.until) })
	for tp, p := range previous.Partitions {
		if len(p.Adding) > 0 && !previous.Ending[tp] {
			running := plans.Move{Topic: tp.Topic, Partition: tp.Partition, After: p.Target()}
			running.Before = state.Union(state.Without(p.Replicas, p.Adding), p.Removing...)
			s.noteMove(running, state.LagTimeout)
		}
	}
	isCopied := map[string]bool{} // The previous view can share the partitions of all other topics.
	for tp, m := range s.recentMoves {
		p := v.Partition(tp)
		if p == nil || p.InFlight() || len(m.added) == 0 || !m.isShownBy(p) {
			continue
		}
		if len(m.removed) == 0 && state.CountWithout(m.added, p.ISR) == 0 {
			delete(s.recentMoves, tp) // The metadata shows the end of the move.
			continue
		}
		if !isCopied[tp.Topic] {
			isCopied[tp.Topic] = true
			t := v.Topic(tp.Topic)
			t.Partitions = slices.Clone(t.Partitions)
			p = v.Partition(tp)
		}
		p.Adding = m.added
		p.Removing = m.removed
		v.Ending[tp] = true
	}
}

// MayUndoMove reports whether a request for the given replicas could undo a recent move or cancel, because the view
// may come from a broker that does not show its result yet. The request must then wait. That ends once the view shows
// the result, or after state.LagTimeout, since another tool can also have changed the replicas.
func (s *Session) MayUndoMove(tp state.TopicPartition, replicas []state.BrokerID) bool {
	p := s.View.Partition(tp)
	if p == nil || p.InFlight() {
		return s.View.Ending[tp] // All other moves in progress come from the controller, which is never behind.
	}
	placed := s.Recorded.Placements[tp]
	// If neither the controller nor a broker shows a move that got no answer, its request was most likely lost. That
	// must not hold up a demotion or a repair for minutes.
	if placed.Unanswered && s.View.At.Sub(placed.At) >= MetadataGracePeriod {
		return false
	}
	isShown := state.SameSet(p.Replicas, placed.Replicas)
	return placed.IsRecent(s.View.At) && !isShown && !state.SameSet(replicas, placed.Replicas)
}

// isShownBy reports whether a partition has both the old and the new replicas of the move.
func (m recentMove) isShownBy(p *state.Partition) bool {
	return state.SameSet(p.Replicas, slices.Concat(m.after, m.removed))
}
