package moves

import (
	"maps"
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file handles a planned move whose partition an earlier run is still moving. Both moves have a task.
// plans.RunningMove.ReplacementBy decides what happens, in every round, since brokers can fail during the run.
// The earlier move is cancelled or retargeted only once its replacement has passed all gates, has a slot, and
// has its throttle.

const (
	takeoverGate = "takeover"
	// cancelAgainAfter is how long to wait after a cancel was refused.
	cancelAgainAfter = time.Minute
	// nothingToReplace is the replacement of a move whose partition has no earlier move running.
	nothingToReplace plans.Replacement = 0
	// noFailureMessage is for the task of a replaced move. That task did not succeed, but nothing went wrong.
	noFailureMessage = ""
)

// isSameMove reports whether a planned move and a move in the journal lead to the same brokers. There is one exception:
// a planned reorder, such as [1 2 4] -> [4 2 1], comes after the recorded move [1 2 3] -> [1 2 4], and is not the same.
func isSameMove(planned, recorded *plans.Move) bool {
	onlyReorders := func(m *plans.Move) bool {
		return state.SameSet(m.Before, m.After) && !slices.Equal(m.Before, m.After)
	}
	if onlyReorders(planned) && !onlyReorders(recorded) {
		return false
	}
	return state.SameSet(planned.After, recorded.After)
}

// followEarlier updates how a pending move replaces the earlier move of its partition, and which replicas it starts
// from. If the earlier move finishes, m starts from its target. If it is replaced, m starts from its origin.
func (k *Reassign) followEarlier(m *move, p *state.Partition) {
	m.replacement = k.replacementOf(m, p)
	var sources []state.BrokerID
	if waitsForRunningMove := p.InFlight() && !m.replacesEarlier(); waitsForRunningMove {
		sources = m.Move.Before // The plan expects the running move to end on these brokers.
	} else {
		sources = k.originOf(m.Partition())
	}
	if !state.SameSet(sources, m.sources) {
		m.sources, m.receivers = sources, state.Without(m.Move.After, sources)
		k.meter.updateCopies(m, p)
	}
}

// replacementOf returns how a move replaces the earlier move now. It chooses a cancel only if the plan shows one.
func (k *Reassign) replacementOf(m *move, p *state.Partition) plans.Replacement {
	if !k.isEarlierRunning(m) {
		return nothingToReplace
	}
	tp := m.Partition()
	planExpectsTarget := state.SameSet(p.Target(), m.Move.Before)
	hasJustEnded := k.session.View.Ending[tp] // The metadata does not show the result yet.
	if hasJustEnded || !planExpectsTarget {
		return plans.FinishFirst
	}
	online := k.session.View.Online(p, p.Replicas)
	replacement := plans.RunningMove{
		Partition: p,
		Inherited: k.session.View.Inherited[tp],
		IsOnline:  func(id state.BrokerID) bool { return slices.Contains(online, id) },
	}.ReplacementBy(m.Move.After)
	if replacement != plans.CancelFirst {
		return replacement
	}
	// Cancel only if that leaves the replicas that the plan shows. A plan without a cancel has no Origin, so it never
	// matches.
	leftByCancel, leftByPlannedCancel := k.originOf(tp), k.job.Assignment(tp).Origin
	if state.SameSet(leftByCancel, leftByPlannedCancel) {
		return plans.CancelFirst
	}
	return plans.FinishFirst
}

func (k *Reassign) isEarlierRunning(m *move) bool {
	if m.earlier == nil || !k.session.OwnsMove(m.Partition()) {
		return false
	}
	return k.isRunning(m.earlier.Task, k.session.View.Partition(m.Partition()))
}

// replacesEarlier reports whether the move starts while the earlier one is still running.
func (m *move) replacesEarlier() bool {
	return m.replacement == plans.CancelFirst || m.replacement == plans.Retarget
}

// completeRetarget ends the task of the earlier move if m has retargeted that move. Call it once the cluster shows m.
func (k *Reassign) completeRetarget(m *move, p *state.Partition) {
	if m.replacement != plans.Retarget {
		return
	}
	m.replacement = nothingToReplace
	m.earlier.Fail(noFailureMessage)
	// m continues the copies of the earlier move. Their bytes so far must not count as copied a second time.
	m.counted = maps.Clone(m.earlier.onDisk)
	k.meter.updateCopies(m, p)
}

// retargetOf returns the journal entry for the running move that m is about to retarget.
func (k *Reassign) retargetOf(m *move) journal.Retarget {
	p := k.session.View.Partition(m.Partition())
	return journal.Retarget{TopicPartition: m.Partition(), Copies: p.Adding, Earlier: p.Target()}
}

// sharesRecord reports whether the journal's record must stay although the task of m has ended. The journal has one
// record per partition, so an earlier move and its replacement share it.
func (k *Reassign) sharesRecord(m *move) bool {
	if isEarlierMove := m.later != nil; isEarlierMove {
		return k.hasTakenOverRecord(m.later)
	}
	return k.isEarlierRunning(m) // A replacement can fail before it starts, and leave the earlier move running.
}

// hasTakenOverRecord reports whether ballast has submitted the replacement of a move. From then on, the record
// describes the replacement.
func (k *Reassign) hasTakenOverRecord(replacement *move) bool {
	if replacement.Status == step.Succeeded {
		// A task also succeeds if somebody else has done its work.
		return startedByBallast(k.session, replacement.Task)
	}
	return replacement.Status == step.Submitted
}

// replacementGate closes if the earlier move of a partition cannot be replaced safely.
func (k *Reassign) replacementGate(m *move) *event.Blocker {
	p := k.session.View.Partition(m.Partition())
	if m.replacement == plans.CannotReplace {
		return k.cannotReplace(m.Partition(), p)
	}
	if m.replacement != plans.CancelFirst {
		return nil
	}
	onlyNewAreInSync := state.CountWithout(p.ISR, p.Adding) == 0
	if onlyNewAreInSync || k.space.producersNeed(m.earlier) {
		const advice = "Start its brokers, or lower its min.insync.replicas."
		return event.PartitionBlocker(takeoverGate, m.Partition(), event.NoBroker, advice,
			"its move to %v cannot be cancelled, because producers need a new replica", p.Target())
	}
	if m.cancelRefused != nil && k.session.View.At.Before(m.cancelRefused.Until) {
		return m.cancelRefused
	}
	return nil
}

// cannotReplace returns a blocker that leaves the choice to the user.
func (k *Reassign) cannotReplace(tp state.TopicPartition, p *state.Partition) *event.Blocker {
	const repair = "Bring that replica back, or declare replicas that include a new broker."
	const why = "its move to %v waits for a lost replica on broker %d, and a cancel would %s"
	online := k.session.View.Online(p, p.Target())
	lost := state.Without(p.Target(), online)[0] // plans.CannotReplace implies a lost replica.
	if k.session.View.Inherited[tp] != nil {
		const orCancel = " Or cancel the move with kafka-reassign-partitions, and apply again."
		return event.PartitionBlocker(takeoverGate, tp, lost, repair+orCancel,
			why, p.Target(), lost, "leave too many replicas").LastingIf(true)
	}
	discard := diag.Remedy{Purpose: "To discard the copies instead", Command: phrase.CancelCommand}
	return event.PartitionBlocker(takeoverGate, tp, lost, repair,
		why, p.Target(), lost, "drop a replica in sync that the plan keeps").With(discard).LastingIf(true)
}

// cancelEarlier cancels the earlier moves that the given moves replace.
func (k *Reassign) cancelEarlier(moves []*move) error {
	byPartition := map[state.TopicPartition]*move{}
	var toCancel []plans.Move
	for _, m := range moves {
		byPartition[m.Partition()] = m
		// Set Before to the replicas in the order in which Kafka leaves them. With any other order, Cancel would send a
		// second request to restore it. That is not needed here, since the planned move sets its own order next.
		p := k.session.View.Partition(m.Partition())
		toCancel = append(toCancel, plans.Move{
			Topic:     m.Topic,
			Partition: p.ID,
			Before:    state.Without(p.Replicas, p.Adding),
			After:     p.Target(),
		})
	}
	safe, unsafe, err := SafeToCancel(k.session, toCancel)
	if err != nil {
		return err
	}
	// If the planned move is cancelled later, the partition must return to the replica order in the journal, which
	// includes any demotion. Cancel removes the journal's record, so save that order first.
	for _, tp := range lists.Map(safe, plans.Move.Key) {
		byPartition[tp].sources = k.originOf(tp)
	}
	cancelled, refused, err := Cancel(k.session, safe)
	for _, tp := range lists.Map(cancelled, plans.Move.Key) {
		byPartition[tp].earlier.Fail(noFailureMessage)
		byPartition[tp].Ours = true // The cancel counts as the first request of the planned move.
	}
	for _, failure := range slices.Concat(unsafe, refused) {
		tp := state.TopicPartition{Topic: failure.Topic, Partition: failure.Partitions[0]}
		blocker := event.PartitionBlocker(takeoverGate, tp, event.NoBroker, "Correct that, and apply again.",
			"its earlier move cannot be cancelled: %s", failure.Why)
		blocker.Until = k.session.View.At.Add(cancelAgainAfter)
		byPartition[tp].cancelRefused = blocker.LastingIf(true)
	}
	return err
}

// originOf returns a partition's replicas without those that a running move adds. During a move, they are in the
// journal's order if the journal has the same brokers.
func (k *Reassign) originOf(tp state.TopicPartition) []state.BrokerID {
	p := k.session.View.Partition(tp)
	if !p.InFlight() {
		return p.Replicas
	}
	origin := state.Without(p.Replicas, p.Adding)
	if recorded := k.session.Recorded.Moves[tp].Before; state.SameSet(recorded, origin) {
		return recorded
	}
	return origin
}

// newReceivers returns the receivers of a pending move, without the receivers of the move that it replaces.
func (m *move) newReceivers() []state.BrokerID {
	if m.replacesEarlier() {
		return state.Without(m.receivers, m.earlier.receivers)
	}
	return m.receivers
}

// hasCopyThatStays reports whether m is a move of an earlier run, and the plan keeps one of its new replicas.
func (m *move) hasCopyThatStays() bool {
	return m.later != nil && state.Overlap(m.receivers, m.later.Move.After)
}

// givesWay reports whether a move of an earlier run is exempt from the limits on concurrent moves. A move that is being
// replaced must not block its replacement. A slow move outside -target must not hold up the run.
func (m *move) givesWay() bool {
	later := m.later
	if later == nil {
		isOutsideTarget := m.Unrelated
		return isOutsideTarget
	}
	isAboutToStart := later.Status == step.Pending && !later.Blocked() && !later.Postponed
	return isAboutToStart && later.replacesEarlier()
}
