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
// A write counts as undone only if the same broker first shows it, and later does not. If any other write is missing
// from the view for session.LateAfter, its task is late, and waits at the gate "metadata". After state.LagTimeout
// without progress, a late task fails as "not verified". See countsAsReverted for two exceptions to the first rule.
//
// A task is delayed if it is late, or if the view has its write but some broker stays behind. See isDelayed.

// lagWatch keeps track of which brokers show the writes of unfinished tasks. In each round, the loop calls:
//  1. watch, while it checks the tasks
//  2. update, after the checks
//  3. gate, before it starts a task
//  4. askBrokers, before it sleeps
type lagWatch struct {
	session *session.Session
	// isThrottled is true if the run throttles its copies. A copy then normally starts only after its receivers show
	// the throttle. With KRaft, configs and moves reach a broker through the same metadata log. So a receiver that has
	// shown the throttle is taken to keep up with that log, and need not be asked about the move.
	isThrottled bool
	watched     map[*step.Task]*sightings
	// lastCatchUp is when a broker last showed a write that was late. The loop also sets it when a late task completes.
	lastCatchUp time.Time
	// askAgain is the earliest time to ask a broker that gave no response. One that hangs must not slow every round.
	askAgain map[state.BrokerID]time.Time

	// allBehind lists the brokers that are behind with any task for which isDelayed is true.
	// blocker describes those tasks.
	allBehind []state.BrokerID
	blocker   *event.Blocker
}

// sightings is what single brokers have shown of one task.
type sightings struct {
	// since is when the watch on the task began.
	since time.Time
	// shownBy lists the brokers that have ever shown the write. It only grows.
	shownBy []state.BrokerID
	// behind lists the brokers that lacked the write in the latest set of responses. Each new set replaces the list.
	behind []state.BrokerID
	// behindAsOf is when behind was last replaced.
	behindAsOf time.Time
	// dissenters lists the brokers that contradict the view, if the brokers disagree about the task's topic.
	dissenters []state.BrokerID
}

func newLagWatch(s *session.Session, spec *step.Spec) *lagWatch {
	return &lagWatch{
		session:     s,
		isThrottled: spec.Limits.BytesPerSecond > 0,
		watched:     map[*step.Task]*sightings{},
		askAgain:    map[state.BrokerID]time.Time{},
	}
}

// watch starts or continues to watch a task. Pass responses if Kind.Check has asked single brokers, and otherwise nil.
func (w *lagWatch) watch(t *step.Task, responses *step.Propagation) *sightings {
	sighted := w.watched[t]
	if sighted == nil {
		sighted = &sightings{since: w.session.View.At}
		w.watched[t] = sighted
	}
	if responses != nil {
		w.note(t, responses)
	}
	return sighted
}

// note adds the responses of single brokers to the sightings of a watched task.
func (w *lagWatch) note(t *step.Task, responses *step.Propagation) {
	sighted := w.watched[t]
	someCaughtUp := t.Late && state.CountWithout(responses.ShownBy, sighted.shownBy) > 0
	if someCaughtUp {
		w.lastCatchUp = w.session.View.At
	}
	sighted.shownBy = state.Union(sighted.shownBy, responses.ShownBy...)
	sighted.behind = responses.Behind
	sighted.behindAsOf = w.session.View.At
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

// update sums up a round's checks, and makes the delayed tasks wait at the gate.
func (w *lagWatch) update(tasks []*step.Task) {
	now := w.session.View.At
	// Stop watching the finished tasks, and the pending tasks for which the view shows nothing unexpected.
	maps.DeleteFunc(w.watched, func(t *step.Task, _ *sightings) bool {
		isPendingAsPlanned := t.Status == step.Pending && t.MismatchSince.IsZero()
		return t.Finished() || isPendingAsPlanned
	})
	w.allBehind = nil
	w.blocker = nil
	if len(w.watched) == 0 {
		return
	}
	delayed := lists.Filter(tasks, w.isDelayed)
	if len(delayed) == 0 {
		return
	}
	for _, t := range delayed {
		w.allBehind = state.Union(w.allBehind, w.watched[t].behind...)
	}
	slices.Sort(w.allBehind)
	w.blocker = event.MetadataBlocker(w.allBehind, "the "+describeTasks(delayed))
	for _, t := range delayed {
		if waitsBecauseOfLag(t) {
			t.WaitFor(w.blocker, now)
		}
	}
}

// waitsBecauseOfLag reports whether a delayed task should get the lag as its blocker.
func waitsBecauseOfLag(t *step.Task) bool {
	if t.Late {
		return true
	}
	if t.Blocker == nil {
		return false // The task is in progress and nothing holds it up, so there is no wait to explain.
	}
	// The lag replaces any other blocker as the likely cause. For example, a copy looks stalled while its receiver is
	// behind. The only exception is a pause, which slows the copy with or without lag.
	return t.Blocker.Gate != event.PauseGate
}

// isDelayed reports whether the run waits for brokers to show the write of a task. A task is delayed in two cases:
//   - The task is late: the view lacks its write.
//   - The view shows the task in progress, but some broker stays behind. This case ends when the wait is overdue, so
//     that one broker cannot hold up the run forever.
func (w *lagWatch) isDelayed(t *step.Task) bool {
	sighted := w.watched[t]
	if sighted == nil {
		return false
	}
	if t.Late {
		return true
	}
	return t.Seen == step.StageInProgress && sighted.someStayBehind() && !w.isOverdue(sighted.since)
}

// someStayBehind reports whether a broker still lacked the write after it had session.LateAfter to catch up.
//
// The time of the response counts, and not the current time. For example, a broker lacks the write 100 ms after the
// watch began. That is normal, and the response does not become a sign of lag just because the next round is 5 s later.
func (s *sightings) someStayBehind() bool {
	return len(s.behind) > 0 && s.behindAsOf.Sub(s.since) >= session.LateAfter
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
	if len(w.allBehind) == 0 || !isPlacer || t.IsUrgent() {
		return nil
	}
	if state.Overlap(kind.Receivers(t), w.allBehind) {
		return w.blocker
	}
	return nil
}

// askBrokers asks single brokers about the watched tasks, and records their responses for the next round.
func (w *lagWatch) askBrokers() {
	if len(w.watched) == 0 {
		return
	}
	brokersByTask := map[*step.Task][]state.BrokerID{}
	topicsByBroker := map[state.BrokerID][]string{}
	for t := range w.watched {
		brokersByTask[t] = w.brokersToAsk(t)
		for _, id := range brokersByTask[t] {
			topicsByBroker[id] = append(topicsByBroker[id], t.Topic)
		}
	}
	metadata := w.readUnlessSilent(topicsByBroker)
	for t, brokers := range brokersByTask {
		w.watched[t].dissenters = w.dissentersOf(t, brokers, metadata)
		// Only a Placer can find its write in the metadata. Other kinds can pass their responses to watch, from Kind.Check.
		if kind, isPlacer := t.Kind.(step.Placer); isPlacer && t.Status == step.Submitted {
			w.note(t, w.responsesOf(t, kind, brokers, metadata))
		}
	}
}

// dissentersOf returns the asked brokers that contradict both the view and another broker about a task. metadata has
// an entry for each broker that has responded. An asked dissenter stays one while it gives no response.
func (w *lagWatch) dissentersOf(
	t *step.Task, asked []state.BrokerID, metadata map[state.BrokerID]*state.Snapshot,
) []state.BrokerID {
	responding := lists.Filter(asked, func(id state.BrokerID) bool { return metadata[id] != nil })
	responsesDiffer := slices.ContainsFunc(responding, func(id state.BrokerID) bool {
		return !showSame(t, metadata[id], metadata[responding[0]])
	})
	return lists.Filter(asked, func(id state.BrokerID) bool {
		if metadata[id] == nil {
			return slices.Contains(w.watched[t].dissenters, id)
		}
		return responsesDiffer && !showSame(t, metadata[id], w.session.View.Snapshot)
	})
}

// responsesOf returns which of the asked brokers show the write of a task. metadata has an entry for each broker that
// has responded. An asked broker that was behind stays behind while it gives no response.
func (w *lagWatch) responsesOf(
	t *step.Task, kind step.Placer, asked []state.BrokerID, metadata map[state.BrokerID]*state.Snapshot,
) *step.Propagation {
	responding := lists.Filter(asked, func(id state.BrokerID) bool { return metadata[id] != nil })
	var responses step.Propagation
	for _, id := range responding {
		topic := metadata[id].Topic(t.Topic)
		responses.Add(id, topic != nil && kind.IsShown(t, topic))
	}
	for _, id := range state.Without(asked, responding) {
		if slices.Contains(w.watched[t].behind, id) {
			responses.Behind = append(responses.Behind, id)
		}
	}
	return &responses
}

// brokersToAsk returns the brokers whose metadata can tell more about a task.
func (w *lagWatch) brokersToAsk(t *step.Task) []state.BrokerID {
	if t.Topic == "" || isOfEarlierRun(t) {
		return nil
	}
	kind, isPlacer := t.Kind.(step.Placer)
	looksChanged := t.Seen == step.StageConflict || t.Seen == step.StageKafkaDidOtherwise
	if looksChanged || (isPlacer && t.Late) {
		// The view is not as expected. Compare all brokers, to tell lag from a real change.
		return w.session.View.LiveBrokers()
	}
	_, isCopier := t.Kind.(step.Copier)
	if isPlacer && isCopier && len(kind.Receivers(t)) > 0 {
		return w.brokersToAskAboutCopy(t, kind.Receivers(t))
	}
	return nil
}

// brokersToAskAboutCopy is the part of brokersToAsk for a task that copies to the given receivers, and is not late.
//
// Such a task needs a witness, which is a live broker that has shown the write. If the view later loses the write, the
// task becomes late, and all brokers are asked. A witness that then lacks the write proves that the write was undone.
func (w *lagWatch) brokersToAskAboutCopy(t *step.Task, receivers []state.BrokerID) []state.BrokerID {
	v, sighted := w.session.View, w.watched[t]
	if w.isOverdue(sighted.since) {
		return nil // The run no longer waits for brokers to show this task.
	}
	if w.isDelayed(t) {
		// More brokers may be behind, so ask each broker that has not shown the write yet.
		return state.Without(v.LiveBrokers(), sighted.shownBy)
	}
	// The copy goes as planned. Check that its receivers know of it, and that it has a witness.
	var brokers []state.BrokerID
	if !w.isThrottled { // With a throttle, the receivers are taken to keep up; see isThrottled.
		brokers = v.Live(state.Without(receivers, sighted.shownBy))
	}
	hasWitness := len(v.Live(sighted.shownBy)) > 0
	if hasWitness {
		return brokers
	}
	if candidates := w.session.SomeBrokers(); len(candidates) > 0 {
		return state.Union(brokers, candidates[0]) // One witness is enough.
	}
	return brokers
}

// readUnlessSilent is like metadataOfEach, but skips the brokers that have recently given no response. It removes those
// brokers from topics.
func (w *lagWatch) readUnlessSilent(topics map[state.BrokerID][]string) map[state.BrokerID]*state.Snapshot {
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
// does not respond is missing from the result.
func metadataOfEach(s *session.Session, topics map[state.BrokerID][]string) map[state.BrokerID]*state.Snapshot {
	metadata := map[state.BrokerID]*state.Snapshot{}
	var mu sync.Mutex
	var readers errgroup.Group
	readers.SetLimit(session.ParallelReads)
	for id, names := range topics {
		readers.Go(func() error {
			unique := slices.Compact(slices.Sorted(slices.Values(names))) // If names is nil, so is unique.
			// With a single broker to choose from, MetadataFromTwo returns at most one response.
			responses := s.Cluster.MetadataFromTwo(s.ReadCtx, []state.BrokerID{id}, unique)
			mu.Lock()
			defer mu.Unlock()
			if len(responses) > 0 {
				metadata[id] = responses[0]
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
