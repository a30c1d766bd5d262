package moves

import (
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file handles a planned move whose partition an earlier run is still moving. Both moves have a task.
// The planned one waits for the earlier one, unless the plan says to replace it (plans.Assignment.Origin).
//
// Kafka accepts a new target during a move, but then counts the old target among the original replicas. A
// later cancel would keep it, and raise the replication factor. So the earlier move is cancelled first. That
// happens only once its replacement has passed all gates, has a slot, and has its throttle.

const (
	takeoverGate = "takeover"
	// cancelAgainAfter is how long to wait after a cancel was refused.
	cancelAgainAfter = time.Minute
)

// isSameMove reports whether a planned move is the one in the journal, or only waits for it. A change of the
// order is not the same move as the copy that it follows.
func isSameMove(planned, recorded *plans.Move) bool {
	onlyReorders := func(m *plans.Move) bool { return state.SameSet(m.Before, m.After) && !slices.Equal(m.Before, m.After) }
	return state.SameSet(planned.After, recorded.After) && (!onlyReorders(planned) || onlyReorders(recorded))
}

// followEarlier updates what a pending move does about the earlier move of its partition. That one can also
// end by itself before it is cancelled, which changes what is left to copy.
func (k *Reassign) followEarlier(m *move, p *state.Partition) {
	origin, present := k.job.Assignment(m.Partition()).Origin, state.Without(p.Replicas, p.Adding)
	isRunning := m.earlier != nil && startedByBallast(k.session, m.earlier.Task) && k.session.OwnsMove(m.Partition())
	m.replacesEarlier = isRunning && state.SameSet(present, origin) && state.SameSet(p.Target(), m.Move.Before)
	mayBeUnseen := m.earlier != nil && k.job.MayMissEarlierMove(k.session, m.Partition())
	m.awaitsEarlier = (isRunning && !m.replacesEarlier) || mayBeUnseen
	if origin == nil || state.SameSet(present, m.sources) {
		return
	}
	if state.SameSet(present, origin) || state.SameSet(present, m.Move.Before) {
		m.sources, m.receivers = present, state.Without(m.Move.After, present)
		k.meter.updateCopies(m, p)
	}
}

// cancelGate closes if the earlier move that a move replaces cannot be cancelled safely.
func (k *Reassign) cancelGate(m *move) *event.Blocker {
	if !m.replacesEarlier {
		return nil
	}
	p := k.session.View.Partition(m.Partition())
	if state.CountWithout(p.ISR, p.Adding) == 0 || k.space.producersNeed(m.earlier) {
		return event.PartitionBlocker(takeoverGate, m.Partition(), event.NoBroker, "Start its brokers, or lower its min.insync.replicas.",
			"its move to %v cannot be cancelled, because producers need a new replica", p.Target())
	}
	if m.cancelRefused != nil && k.session.View.At.Before(m.cancelRefused.Until) {
		return m.cancelRefused
	}
	return nil
}

// cancelEarlier cancels the earlier moves that the given moves replace.
func (k *Reassign) cancelEarlier(moves []*move) error {
	byPartition := map[state.TopicPartition]*move{}
	var earlier []plans.Move
	for _, m := range moves {
		byPartition[m.Partition()] = m
		// Before has the order in which Kafka leaves the replicas. It need not be restored for a moment.
		p := k.session.View.Partition(m.Partition())
		earlier = append(earlier, plans.Move{Topic: m.Topic, Partition: p.ID, Before: state.Without(p.Replicas, p.Adding), After: p.Target()})
	}
	safe, unsafe, err := SafeToCancel(k.session, earlier)
	if err != nil {
		return err
	}
	for _, old := range safe {
		byPartition[old.Key()].sources = k.originalOrder(old)
	}
	cancelled, refused, err := Cancel(k.session, safe)
	for _, tp := range lists.Map(cancelled, plans.Move.Key) {
		byPartition[tp].earlier.Fail("")
		byPartition[tp].Ours = true
	}
	for _, l := range slices.Concat(unsafe, refused) {
		tp := state.TopicPartition{Topic: l.Topic, Partition: l.Partitions[0]}
		blocker := event.PartitionBlocker(takeoverGate, tp, event.NoBroker, "Correct that, and apply again.",
			"its earlier move cannot be cancelled: %s", l.Why)
		blocker.Until = k.session.View.At.Add(cancelAgainAfter)
		byPartition[tp].cancelRefused = blocker.LastingIf(true)
	}
	return err
}

// originalOrder returns the replicas from before a running move, in the order that the journal has for them.
func (k *Reassign) originalOrder(running plans.Move) []state.BrokerID {
	if recorded := k.session.Recorded.Moves[running.Key()].Before; state.SameSet(recorded, running.Before) {
		return recorded
	}
	return running.Before
}

// givesWay reports whether the move is an earlier one whose replacement waits only for a slot. It then
// does not count against the limits, or it would keep its own replacement from starting.
func (m *move) givesWay() bool {
	next := m.later
	return next != nil && next.replacesEarlier && next.Status == step.Pending && !next.Blocked && !next.Postponed
}
