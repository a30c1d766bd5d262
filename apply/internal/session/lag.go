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

// The controller accepts a write at once, but each broker shows it in its own time. A broker that is late is
// called behind. This file has the common code for waiting for such brokers. The usual limit is state.LagTimeout.

const (
	// LateAfter is how long brokers can take to show a write before they count as behind.
	LateAfter = 2 * time.Second
	// MetadataGracePeriod is how long the cluster must contradict a plan before a run acts on that. A single stale
	// response therefore never fails a task.
	MetadataGracePeriod = 10 * time.Second
)

// LagReporter reports one wait for brokers that are behind, outside the rounds of a run. The zero value is ready.
type LagReporter struct{ began, reported time.Time }

// Report notes that the wait goes on. It emits an event once the wait has lasted for LateAfter, and repeats that every
// RepeatEvery. The argument missingWrites names the writes that the brokers do not show.
func (r *LagReporter) Report(s *Session, missingWrites string) {
	now := s.Clock.Now()
	if r.began.IsZero() {
		r.began = now
	}
	if now.Sub(r.began) < LateAfter || now.Sub(r.reported) < RepeatEvery {
		return
	}
	r.reported = now
	blocker := event.MetadataBlocker(nil, missingWrites)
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
// Session.recentMoves holds these moves for markEndingMoves. It also has the moves of other tools.
type recentMove struct {
	// For the move [1 2] -> [1 3], added is [3], removed is [2], and after is [1 3].
	added, removed, after []state.BrokerID
	// until is when brokers must have shown the end of the move.
	until time.Time
}

// looksRunningIn reports whether the metadata of a partition can be from the middle of the move. During the move
// [1 2] -> [1 3], the partition has exactly the old and the new replicas: 1, 2 and 3.
//
// It returns false for a move that adds no replica. Such a move has no new replicas that could look out of sync.
func (m recentMove) looksRunningIn(p *state.Partition) bool {
	return len(m.added) > 0 && state.SameSet(p.Replicas, slices.Concat(m.after, m.removed))
}

// isFinishedAdditionIn reports whether the move removes no replica, and all its new replicas are in sync.
// That is the only sign that such a move has ended: [1 2] -> [1 2 3] has the same replicas during and after the move.
func (m recentMove) isFinishedAdditionIn(p *state.Partition) bool {
	return len(m.removed) == 0 && state.CountWithout(m.added, p.ISR) == 0
}

// noteMove notes that a move has been running until now, or is about to start. The argument patience is how long
// brokers may still show the move as running.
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
// The list errs has one entry for each of w.Moves.
func (s *Session) noteSubmittedMoves(w journal.Write, errs []error) {
	if w.Op != journal.Op(plans.Reassign) {
		return
	}
	for i, m := range w.Moves {
		if outcome := OutcomeOf(errs[i]); outcome == Accepted || outcome == NoResponse {
			s.noteMove(m, state.LagTimeout)
		}
	}
}

// noteEarlierMoves notes the moves that earlier runs have left in the journal.
func (s *Session) noteEarlierMoves() {
	for _, m := range s.Recorded.Moves {
		if removesReplicas := state.CountWithout(m.Before, m.After) > 0; removesReplicas {
			s.noteMove(m, state.LagTimeout)
		} else {
			// A move such as [1 2] -> [1 2 3] looks as if it were running for as long as 3 is out of sync. But 3 may
			// have failed long after the move, and then needs a repair. So wait only briefly for newer metadata.
			s.noteMove(m, MetadataGracePeriod)
		}
	}
}

// noteRunningMoves notes the copying moves that the controller has listed in a view. It skips the moves that
// markEndingMoves has put into the view. Otherwise, they would be noted again in each round, and never expire.
func (s *Session) noteRunningMoves(v *View) {
	for tp, p := range v.Partitions {
		if len(p.Adding) > 0 && !v.Ending[tp] {
			s.noteMove(runningMoveOf(tp, p), state.LagTimeout)
		}
	}
}

// runningMoveOf returns the move that a partition is in. For example, the replicas [1 3 2] with Adding [3] and
// Removing [2] are the move [1 2] -> [1 3].
//
// If that move gets the new target [1 4], the view has broker 3 in both Adding and Removing (see View.Inherited).
// Broker 3 then belongs in Before, so that the move counts as removing it.
func runningMoveOf(tp state.TopicPartition, p *state.Partition) plans.Move {
	before := state.Union(state.Without(p.Replicas, p.Adding), p.Removing...)
	return plans.Move{Topic: tp.Topic, Partition: tp.Partition, Before: before, After: p.Target()}
}

// updateRecentMoves forgets the moves that all brokers must have shown as ended by now. It then notes the moves that
// were running in the previous view, because any of them can have ended since.
func (s *Session) updateRecentMoves(previous *View) {
	hasExpired := func(_ state.TopicPartition, m recentMove) bool { return !s.View.At.Before(m.until) }
	maps.DeleteFunc(s.recentMoves, hasExpired)
	s.noteRunningMoves(previous)
}

// markEndingMoves corrects the view for moves that have just ended. The controller no longer lists such a move, but a
// broker's metadata can still show the state before its end. The new replicas would then look like ordinary replicas
// that are out of sync. So the view shows the move as in progress, and marks it in View.Ending.
// It also keeps s.recentMoves up to date.
func (s *Session) markEndingMoves(previous *View) {
	s.updateRecentMoves(previous)
	v := s.View
	isCloned := map[string]bool{}
	for tp, m := range s.recentMoves {
		p := v.Partition(tp)
		if p == nil || p.InFlight() {
			continue
		}
		if !m.looksRunningIn(p) {
			continue // Keep the move noted, because the next view can come from a broker that is behind.
		}
		if m.isFinishedAdditionIn(p) {
			delete(s.recentMoves, tp) // If a new replica falls out of sync later, the move is not the reason.
			continue
		}
		if !isCloned[tp.Topic] { // The previous view can share these partitions, and must not change.
			isCloned[tp.Topic] = true
			t := v.Topic(tp.Topic)
			t.Partitions = slices.Clone(t.Partitions)
			p = v.Partition(tp) // Point into the clone.
		}
		p.Adding = m.added
		p.Removing = m.removed
		v.Ending[tp] = true
	}
}

// MayUndoMove reports whether a request for the given replicas must wait, because the view may not show the result of
// a recent move or cancel yet. For example, after the move [1 2] -> [1 3], a broker that is behind still shows [1 2].
// A request for [2 1] then looks like a reorder, but would copy the data back.
func (s *Session) MayUndoMove(tp state.TopicPartition, replicas []state.BrokerID) bool {
	p := s.View.Partition(tp)
	switch {
	case p == nil:
		return false
	case s.View.Ending[tp]:
		return true // A move has ended, and the view does not show whether it has finished or was cancelled.
	case p.InFlight():
		// The view has this move from the controller, so it is not stale. The caller sees the move, and decides
		// whether to wait for it.
		return false
	}
	return s.mayUndoPlacement(tp, p, replicas)
}

// mayUndoPlacement is MayUndoMove for a partition that the view shows without a move. It compares the view with the
// placement, which is the set of replicas that ballast has last given to the partition. The journal has the placement,
// so this also protects the moves and cancels of earlier runs.
func (s *Session) mayUndoPlacement(tp state.TopicPartition, p *state.Partition, requested []state.BrokerID) bool {
	placed, isPlaced := s.Recorded.Placements[tp]
	switch {
	case !isPlaced:
		return false
	case !placed.IsRecent(s.View.At):
		return false // All brokers have had time to show the placement. Another tool may have changed it since.
	case placed.Unanswered && s.View.At.Sub(placed.At) >= MetadataGracePeriod:
		// Ballast's request got no response, and the view still shows no move. So the request was most likely lost.
		// A lost request must not hold up a demotion or a repair for minutes.
		return false
	case state.SameSet(p.Replicas, placed.Replicas):
		return false // The view is up to date.
	}
	// The view may be stale. Only a request for the same brokers as the placement is sure to undo nothing.
	return !state.SameSet(requested, placed.Replicas)
}
