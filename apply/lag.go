package apply

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// If the view lacks a write that Kafka has accepted, either the broker is behind, or somebody has undone the write.
// This file tells the two cases apart, for every kind of step, by asking single brokers.
//
// A write counts as undone only if the same broker first shows it, and later does not. Any other missing write is late,
// and its task waits at the gate "metadata". After state.LagTimeout without progress, the task fails as "not verified".

// lagWatch keeps track of which brokers show the writes of unfinished tasks. In each round, the loop calls:
//  1. watch, while it checks the tasks
//  2. update, after the checks
//  3. gate, before it starts a task
//  4. askBrokers, before it sleeps
type lagWatch struct {
	session *session.Session
	// isThrottled is true if the run throttles its copies. A copy then starts only after its receivers show the
	// throttle, which proves that they are not behind.
	isThrottled bool
	watched     map[*step.Task]*sightings
	// lastCatchUp is when a broker last showed a write that was late.
	lastCatchUp time.Time
	// askAgain is the earliest time to ask a broker that gave no answer. One that hangs must not slow every round.
	askAgain map[state.BrokerID]time.Time

	// behind lists the brokers that are late with a write, and blocker describes these writes.
	behind  []state.BrokerID
	blocker *event.Blocker
}

// sightings is what single brokers have shown of one task.
type sightings struct {
	// since is when the watch on the task began, and lastAsked is when single brokers were last asked about it.
	since, lastAsked time.Time
	// shownBy lists the brokers that have ever shown the write. behind lists those whose last answer lacked it.
	shownBy, behind []state.BrokerID
	// isDisputed means that the brokers' last answers about the task's topic differed from each other.
	isDisputed bool
}

func newLagWatch(s *session.Session, job *step.Job) *lagWatch {
	return &lagWatch{
		session:     s,
		isThrottled: job.Limits.BytesPerSecond > 0,
		watched:     map[*step.Task]*sightings{},
		askAgain:    map[state.BrokerID]time.Time{},
	}
}

// watch starts or continues to watch a task. Pass answers if Kind.Check has asked single brokers, and otherwise nil.
func (w *lagWatch) watch(t *step.Task, answers *step.Answers) *sightings {
	sighted := w.watched[t]
	if sighted == nil {
		sighted = &sightings{since: w.session.View.At}
		w.watched[t] = sighted
	}
	if answers != nil {
		w.note(t, answers)
	}
	return sighted
}

// note adds the answers of single brokers to the sightings of a watched task.
func (w *lagWatch) note(t *step.Task, answers *step.Answers) {
	sighted := w.watched[t]
	someCaughtUp := t.Late && state.CountWithout(answers.ShownBy, sighted.shownBy) > 0
	if someCaughtUp {
		w.lastCatchUp = w.session.View.At
	}
	sighted.shownBy = state.Union(sighted.shownBy, answers.ShownBy...)
	sighted.behind = answers.Behind
	sighted.lastAsked = w.session.View.At
}

// isUndone reports whether a broker that has shown the write no longer does.
func (s *sightings) isUndone() bool { return state.Overlap(s.behind, s.shownBy) }

// isOverdue reports whether a wait that began at the given time has lasted for state.LagTimeout. That timeout starts
// again whenever a broker catches up, even with the write of another task.
func (w *lagWatch) isOverdue(since time.Time) bool {
	return w.session.View.At.Sub(session.Latest(since, w.lastCatchUp)) >= state.LagTimeout
}

// whyNotVerified returns the failure of a task whose write is overdue. otherCause is an optional sentence that names
// another possible cause.
func whyNotVerified(sighted *sightings, otherCause string) string {
	who := "the brokers"
	if len(sighted.behind) > 0 {
		who = phrase.Brokers(slices.Sorted(slices.Values(sighted.behind)))
	}
	why := fmt.Sprintf("not verified. Kafka accepted the request, but %s did not show it within %s",
		who, phrase.Round(state.LagTimeout))
	if otherCause != "" {
		why += ". " + otherCause
	}
	return why
}

// update sums up a round's checks, and makes the late tasks wait at the gate.
func (w *lagWatch) update(tasks []*step.Task) {
	now := w.session.View.At
	// Stop watching the finished tasks, and the pending tasks for which the view shows nothing unexpected.
	maps.DeleteFunc(w.watched, func(t *step.Task, _ *sightings) bool {
		isPendingAsPlanned := t.Status == step.Pending && t.MismatchSince.IsZero()
		return t.Finished() || isPendingAsPlanned
	})
	w.behind = nil
	w.blocker = nil
	if len(w.watched) == 0 {
		return
	}
	delayed := lists.Filter(tasks, w.hasBrokersBehind)
	if len(delayed) == 0 {
		return
	}
	for _, t := range delayed {
		w.behind = state.Union(w.behind, w.watched[t].behind...)
	}
	slices.Sort(w.behind)
	w.blocker = event.MetadataBlocker(w.behind, "the "+describeTasks(delayed))
	for _, t := range delayed {
		// Report the lag in place of the task's own blocker. For example, a copy looks stalled while its receiver is
		// behind, but the lag is the real cause.
		hasBlockerOtherThanPause := t.Blocker != nil && t.Blocker.Gate != event.PauseGate
		if t.Late || hasBlockerOtherThanPause {
			t.WaitFor(w.blocker, now)
		}
	}
}

// hasBrokersBehind reports whether brokers are behind with a task. There are two cases:
//   - The task is late: the view lacks its write.
//   - The view shows the task in progress, but some broker lacks the write. That broker gets session.LateAfter from
//     the start of the watch to catch up. This case ends when the wait is overdue, so that one broker cannot hold up
//     the run forever.
func (w *lagWatch) hasBrokersBehind(t *step.Task) bool {
	sighted := w.watched[t]
	if sighted == nil {
		return false
	}
	if t.Late {
		return true
	}
	if t.Seen != step.StageInProgress || len(sighted.behind) == 0 {
		return false
	}
	hadTimeToCatchUp := sighted.lastAsked.Sub(sighted.since) >= session.LateAfter
	return hadTimeToCatchUp && !w.isOverdue(sighted.since)
}

// gate returns why a task must wait for the brokers' metadata before it starts, or nil. There are two reasons:
//   - The view may not show the partition's last move yet, and the task's request could undo that move.
//   - The task would put a replica on a broker that is behind. An urgent task does not wait for this reason.
func (w *lagWatch) gate(t *step.Task) *event.Blocker {
	kindName := t.Kind.Info().Kind
	sendsReplicaList := kindName == plans.Reassign || kindName == plans.Demote
	if sendsReplicaList && w.session.MayUndoMove(t.Partition(), t.Move.After) {
		return event.MetadataBlocker(nil, "the result of an earlier move of "+t.Partition().String())
	}
	kind, isPlacer := t.Kind.(step.Placer)
	if len(w.behind) == 0 || !isPlacer || t.IsUrgent() {
		return nil
	}
	if state.Overlap(kind.Receivers(t), w.behind) {
		return w.blocker
	}
	return nil
}

// askBrokers asks single brokers about the watched tasks, and records their answers for the next round.
func (w *lagWatch) askBrokers() {
	if len(w.watched) == 0 {
		return
	}
	some := w.session.SomeBrokers()
	witnessCandidate := some[:min(len(some), 1)] // One broker, if there is any.
	brokersByTask := map[*step.Task][]state.BrokerID{}
	topicsByBroker := map[state.BrokerID][]string{}
	for t := range w.watched {
		brokersByTask[t] = w.brokersToAsk(t, witnessCandidate)
		for _, id := range brokersByTask[t] {
			topicsByBroker[id] = append(topicsByBroker[id], t.Topic)
		}
	}
	metadata := w.read(topicsByBroker)
	for t, brokers := range brokersByTask {
		answering := lists.Filter(brokers, func(id state.BrokerID) bool { return metadata[id] != nil })
		w.watched[t].isDisputed = slices.ContainsFunc(answering, func(id state.BrokerID) bool {
			return !showSame(t, metadata[id], metadata[answering[0]])
		})
		kind, isPlacer := t.Kind.(step.Placer)
		if !isPlacer || t.Status != step.Submitted {
			continue
		}
		var answers step.Answers
		for _, id := range answering {
			topic := metadata[id].Topic(t.Topic)
			answers.Add(id, topic != nil && kind.IsShown(t, topic))
		}
		// A broker that was behind stays behind while it gives no answer.
		for _, id := range state.Without(brokers, answering) {
			if slices.Contains(w.watched[t].behind, id) {
				answers.Behind = append(answers.Behind, id)
			}
		}
		w.note(t, &answers)
	}
}

// brokersToAsk returns the brokers whose metadata can tell more about a task.
//
// A witness is a live broker that has shown the task's write. If the write later disappears from the witness, somebody
// has undone the write. candidate has at most one broker, which is asked if the task has no witness yet.
func (w *lagWatch) brokersToAsk(t *step.Task, candidate []state.BrokerID) []state.BrokerID {
	v, sighted := w.session.View, w.watched[t]
	kind, isPlacer := t.Kind.(step.Placer)
	_, isCopier := t.Kind.(step.Copier)
	looksChanged := t.Seen == step.StageConflict || t.Seen == step.StageAltered
	isLatePlacement := isPlacer && t.Late
	switch {
	case t.Topic == "", t.Step == nil:
		return nil
	case looksChanged, isLatePlacement:
		// The view is not as expected. Compare all brokers, to tell lag from a real change.
		return v.LiveBrokers()
	}
	copiesToBrokers := isPlacer && isCopier && len(kind.Receivers(t)) > 0
	if !copiesToBrokers {
		return nil // The remaining cases are only about copies to other brokers.
	}
	if w.isOverdue(sighted.since) {
		return nil // The run no longer waits for brokers to show this task.
	}
	if w.hasBrokersBehind(t) {
		// More brokers may be behind, so ask each broker that has not shown the write yet.
		return state.Without(v.LiveBrokers(), sighted.shownBy)
	}
	// The copy goes as planned. Check that its receivers know of it, and that it has a witness.
	var brokers []state.BrokerID
	if !w.isThrottled { // With a throttle, the receivers have already proved that they are not behind.
		brokers = v.Live(state.Without(kind.Receivers(t), sighted.shownBy))
	}
	hasWitness := len(v.Live(sighted.shownBy)) > 0
	if !hasWitness {
		brokers = state.Union(brokers, candidate...)
	}
	return brokers
}

// read is like metadataOfEach, but skips the brokers that have recently given no answer.
func (w *lagWatch) read(topics map[state.BrokerID][]string) map[state.BrokerID]*state.Snapshot {
	now := w.session.Clock.Now()
	maps.DeleteFunc(topics, func(id state.BrokerID, _ []string) bool { return now.Before(w.askAgain[id]) })
	metadata := metadataOfEach(w.session, topics)
	for id := range topics {
		if metadata[id] == nil {
			w.askAgain[id] = now.Add(session.RepeatEvery)
		}
	}
	return metadata
}

// metadataOfEach asks each broker for its own metadata of the given topics, or of all topics for nil. A broker that
// does not answer is missing from the result.
func metadataOfEach(s *session.Session, topics map[state.BrokerID][]string) map[state.BrokerID]*state.Snapshot {
	metadata := map[state.BrokerID]*state.Snapshot{}
	var mu sync.Mutex
	var readers errgroup.Group
	readers.SetLimit(session.ParallelReads)
	for id, names := range topics {
		readers.Go(func() error {
			unique := slices.Compact(slices.Sorted(slices.Values(names))) // If names is nil, so is unique.
			// With a single broker to choose from, MetadataFromTwo returns at most one answer.
			answers := s.Cluster.MetadataFromTwo(s.ReadCtx, []state.BrokerID{id}, unique)
			mu.Lock()
			defer mu.Unlock()
			if len(answers) > 0 {
				metadata[id] = answers[0]
			}
			return nil
		})
	}
	_ = readers.Wait() // No reader returns an error.
	return metadata
}

// showSame reports whether two brokers agree on the topic of a task, and on the replicas of its partition.
func showSame(t *step.Task, a, b *state.Snapshot) bool {
	first, second := a.Topic(t.Topic), b.Topic(t.Topic)
	if first == nil || second == nil {
		return first == nil && second == nil
	}
	if first.HasDifferentID(second) || len(first.Partitions) != len(second.Partitions) {
		return false
	}
	return lists.All(step.PartitionsOf([]*step.Task{t}), func(tp state.TopicPartition) bool {
		return a.Partition(tp) == nil || slices.Equal(a.Partition(tp).Replicas, b.Partition(tp).Replicas)
	})
}
