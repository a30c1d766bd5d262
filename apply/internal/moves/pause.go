package moves

import (
	"cmp"
	"slices"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file decides which tasks a pause holds back: copies and balancing. The repair of a partition that refuses writes
// is exempt. A run does not wait for the tasks that are held back, so it soon releases the lock.
//
// A pause does not stop a copy that is already running. It slows that copy with a throttle (see slowForPause).

// pauseBlocker returns the blocker of a task that waits for the end of the pause.
func pauseBlocker(s *session.Session) *event.Blocker {
	return event.ClusterBlocker(event.PauseGate, event.NoBroker, "", "copies and balancing are %s", s.Pause).
		With(diag.Remedy{Purpose: "To end the pause", Command: phrase.UnpauseCommand}).PermanentIf(true)
}

// GateWithPause returns what a pending task must wait for, or nil. The argument gate is the method Gate of the
// task's kind.
func GateWithPause(
	s *session.Session, spec *step.Spec, t *step.Task, gate func(*step.Task) *event.Blocker,
) *event.Blocker {
	if s.Pause == nil {
		return gate(t)
	}
	if mustWaitForPause(s, spec, t) {
		return pauseBlocker(s)
	}
	blocker := gate(t)
	if blocker == nil || !blocker.AwaitsMove {
		return blocker
	}
	// If the task waits for a move that the pause slows, then it really waits for the end of the pause.
	awaited := state.TopicPartition{Topic: blocker.Topic, Partition: blocker.Partition}
	if pauseSlows(s, spec, awaited) {
		return pauseBlocker(s)
	}
	return blocker
}

// SlowedByPause returns a blocker for a task in progress that the pause slows, and otherwise nil. A pause slows every
// copy between log dirs. It slows a copy between brokers unless that copy restores writes.
func SlowedByPause(s *session.Session, spec *step.Spec, t *step.Task) *event.Blocker {
	_, isCopier := t.Kind.(step.Copier)
	if s.Pause == nil || !isCopier {
		return nil
	}
	if t.DirMove != nil || pauseSlows(s, spec, t.Partition()) {
		return pauseBlocker(s)
	}
	return nil
}

// mustWaitForPause reports whether a pending task must not start during a pause. If the task has a Move, the view must
// show its partition. That is the case once the task's precondition is met.
func mustWaitForPause(s *session.Session, spec *step.Spec, t *step.Task) bool {
	if t.Step.Kind == plans.AddPartitions {
		return awaitsOwnCopies(s, spec.Changes[t.Topic])
	}
	if t.Move == nil {
		copiesBetweenLogDirs := t.DirMove != nil
		return copiesBetweenLogDirs
	}
	if preparesCopy(spec, t) {
		return true // The copy itself is held back, so the preparation can wait too.
	}
	if copiesBetweenBrokers(s, spec, t) {
		return !restoresWrites(s, spec, *t.Move)
	}
	// The task needs no copy. For example, it reorders replicas or elects a leader.
	return balancesLeader(spec, t.Partition())
}

// awaitsOwnCopies reports whether a topic still lacks copies that its own block asks for. Its new partitions follow
// those copies, so that a cancel leaves nothing that cannot be reverted.
func awaitsOwnCopies(s *session.Session, c *plans.Change) bool {
	return slices.ContainsFunc(c.Assignments, func(a plans.Assignment) bool {
		p := s.View.Partition(state.TopicPartition{Topic: c.Topic, Partition: a.Partition})
		isOwn := slices.Contains(a.ChargedTo(c.Topic), plans.TopicAddress(c.Topic))
		return isOwn && p != nil && state.CountWithout(a.After, p.Replicas) > 0
	})
}

// preparesCopy reports whether a task changes a partition's leader only to speed up a later copy. New replicas fetch
// from the leader, so a plan can first move the leadership away from a broker that is a bottleneck.
func preparesCopy(spec *step.Spec, t *step.Task) bool {
	return t.Step.Kind == plans.Demote && spec.Assignment(t.Partition()).Handover
}

// copiesBetweenBrokers reports whether a task's Move puts a replica on a broker that has none when the move starts.
func copiesBetweenBrokers(s *session.Session, spec *step.Spec, t *step.Task) bool {
	p := s.View.Partition(t.Partition())
	replicasAtStart := p.Replicas
	// A Reassign task whose assignment has an Origin first cancels the partition's running move.
	cancelsEarlierMove := t.Step.Kind == plans.Reassign && spec.Assignment(t.Partition()).Origin != nil
	if cancelsEarlierMove {
		replicasAtStart = state.Without(p.Replicas, p.Adding) // The cancel drops the replicas that are being added.
	}
	newReplicas := state.CountWithout(t.Move.After, replicasAtStart)
	return newReplicas > 0
}

// restoresWrites reports whether a move repairs a partition that refuses writes. It uses the min ISR that is in effect
// during the moves of the run.
func restoresWrites(s *session.Session, spec *step.Spec, m plans.Move) bool {
	p := s.View.Partition(m.Key())
	if p == nil {
		return false
	}
	minISR := spec.MinISROn(p.Leader, m.Topic, minISRDuringMoves(s, spec, m.Topic))
	if s.View.CarriedOver[m.Key()] != nil && plans.MoveStopsWrites(s.View.Snapshot, p, minISR) {
		return true // The move cannot be cancelled, so only its end brings writes back.
	}
	return plans.RestoresWrites(s.View.Snapshot, p, m.After, minISR)
}

// minISRDuringMoves returns the min ISR that a topic has during the moves of a run, or 0 if it is unknown.
func minISRDuringMoves(s *session.Session, spec *step.Spec, name string) int {
	if live, isRead := s.LiveMinISRs[name]; isRead {
		return live
	}
	topic := spec.Initial.Topic(name)
	if topic == nil {
		return 0
	}
	minISR, _ := topic.MinISR()
	inEffectAtStart := cmp.Or(topic.TemporaryMinISR, minISR) // An earlier run may have left the min ISR lowered.
	// If the plan lowers the min ISR, it does so before the moves. The method accepts nil, for a topic without a change.
	return spec.Changes[name].MinISRDuringMoves(inEffectAtStart)
}

// balancesLeader reports whether the plan changes a partition's replica order or leader only for balance.
//
// A pause holds balancing back, because this run's configuration may be out of date. For example, an operator demotes
// broker 1 from another git checkout. Balancing in this run would then give the leaders back to broker 1.
func balancesLeader(spec *step.Spec, tp state.TopicPartition) bool {
	a := spec.Assignment(tp)
	if a.EndsDemotion() {
		return true // Giving leaders back to a broker is balancing.
	}
	keepsBrokers := a.After != nil && state.SameSet(a.Before, a.After)
	// A merge that lowers the replication factor also sorts the remaining replicas by rules that nobody has edited.
	onlyShrinks := spec.Plan.Scope.IsMerge && len(a.After) < len(a.Before) && a.Copies() == 0
	replacesLeader := onlyShrinks && slices.Index(a.After, a.Before[0]) > 0
	if !keepsBrokers && !replacesLeader {
		return false
	}
	if slices.ContainsFunc(a.Causes, plans.Address.IsBroker) {
		return false // A broker block asks for the change, for example with leaders = false.
	}
	if slices.Contains(a.Causes, plans.BalanceAddress) {
		return true
	}
	// Neither a broker block nor the balance block causes the change. It counts as balancing, with two exceptions.
	if slices.Contains(a.Reasons, plans.ReasonPin) {
		return false // The topic's block pins the replicas in this order.
	}
	// During a pause, a job's plan has only the rules that somebody has edited.
	isMergedPreference := spec.Plan.Scope.IsMerge &&
		spec.Plan.Scope.HasKey(plans.TopicKey(tp.Topic, plans.FieldLeaders, ""))
	return !isMergedPreference
}

// pauseSlows reports whether ballast is copying a partition, and the pause applies to that copy.
func pauseSlows(s *session.Session, spec *step.Spec, tp state.TopicPartition) bool {
	return s.Pause != nil && len(ownReceivers(s, tp)) > 0 && !restoresWrites(s, spec, s.RecordedMove(tp))
}

// ownReceivers returns the new replicas of ballast's move of a partition that are not in sync yet.
func ownReceivers(s *session.Session, tp state.TopicPartition) []state.BrokerID {
	if !s.OwnsMove(tp) {
		return nil
	}
	p := s.View.Partition(tp)
	return state.Without(p.Adding, p.ISR)
}
