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
// called behind. This file has the common code for waiting for such brokers. No wait exceeds state.LagTimeout.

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
type recentMove struct {
	added, removed, after []state.BrokerID
	// until is when brokers must have shown the end of the move.
	until time.Time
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
		if removesReplicas := state.CountWithout(m.Before, m.After) > 0; removesReplicas {
			s.noteMove(m, state.LagTimeout)
		} else {
			// This move only adds replicas, such as [1 2] -> [1 2 3]. If 3 is out of sync, the metadata may be stale.
			// But 3 may also have failed long after the move. So wait only briefly, in case it needs a repair.
			s.noteMove(m, MetadataGracePeriod)
		}
	}
}

// noteRunningMoves notes the copying moves that the controller has listed in a view.
func (s *Session) noteRunningMoves(v *View) {
	for tp, p := range v.Partitions {
		if len(p.Adding) > 0 && !v.Ending[tp] {
			running := plans.Move{Topic: tp.Topic, Partition: tp.Partition, After: p.Target()}
			notAdded := state.Without(p.Replicas, p.Adding)
			running.Before = state.Union(notAdded, p.Removing...) // A replica in both Adding and Removing counts as old.
			s.noteMove(running, state.LagTimeout)
		}
	}
}

// markEndingMoves corrects the view for moves that have just ended. The controller no longer lists such a move, but a
// broker's metadata can still show the state before its end. The new replicas would then look like ordinary replicas
// that are out of sync. So the view shows the move as in progress, and marks it in View.Ending.
// It also keeps s.recentMoves up to date.
func (s *Session) markEndingMoves(previous *View) {
	v := s.View
	hasExpired := func(_ state.TopicPartition, m recentMove) bool { return !v.At.Before(m.until) }
	maps.DeleteFunc(s.recentMoves, hasExpired)
	s.noteRunningMoves(previous)
	isCloned := map[string]bool{}
	for tp, m := range s.recentMoves {
		p := v.Partition(tp)
		if p == nil || p.InFlight() {
			continue
		}
		looksRunning := len(m.added) > 0 && m.hasOldAndNewReplicasIn(p)
		if !looksRunning {
			continue
		}
		addedAreInSync := state.CountWithout(m.added, p.ISR) == 0
		if len(m.removed) == 0 && addedAreInSync {
			delete(s.recentMoves, tp) // The move only adds replicas, and they are in sync. So the metadata shows its end.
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

// MayUndoMove reports whether a request for the given replicas must wait, because it could undo a recent move or
// cancel. For example, after the move [1 2] -> [1 3], a broker that is behind still shows [1 2]. A request for [2 1]
// then looks like a reorder, but would copy the data back.
//
// The wait ends once the view shows the result of the move. It also ends after state.LagTimeout, since another tool
// may have changed the replicas again.
func (s *Session) MayUndoMove(tp state.TopicPartition, replicas []state.BrokerID) bool {
	p := s.View.Partition(tp)
	if p == nil || p.InFlight() {
		// The controller's list of running moves is never stale. So wait only if the move is not from that list, but was
		// put into the view by markEndingMoves.
		return s.View.Ending[tp]
	}
	placed := s.Recorded.Placements[tp] // This is where ballast has last put the partition.
	// The controller lists no move here. So if ballast's last request is still unanswered after the grace period, the
	// request was most likely lost. A lost request must not hold up a demotion or a repair for minutes.
	seemsLost := placed.Unanswered && s.View.At.Sub(placed.At) >= MetadataGracePeriod
	if seemsLost {
		return false
	}
	viewShowsPlacement := state.SameSet(p.Replicas, placed.Replicas)
	viewMayBeStale := placed.IsRecent(s.View.At) && !viewShowsPlacement
	requestChangesPlacement := !state.SameSet(replicas, placed.Replicas)
	return viewMayBeStale && requestChangesPlacement
}

// hasOldAndNewReplicasIn reports whether a partition has both the old and the new replicas of the move.
func (m recentMove) hasOldAndNewReplicasIn(p *state.Partition) bool {
	return state.SameSet(p.Replicas, slices.Concat(m.after, m.removed))
}
