package kinds

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	"ballast/apply/internal/health"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// Demote is the kind of step that takes leaders off a broker without waiting for any copy. It has one task
// per partition. A task submits the partition's replicas in another order, and elects the first of them. The set of
// replicas never changes, and the new leader is in sync. So a demotion starts even on an unhealthy cluster.
//
// This file tells three changes of a partition apart. They happen in this order:
//   - An earlier move, such as [1 2 5] -> [1 2 3], may still be running when the plan begins. If ballast has started
//     that move, the reorder works during it, and the bytes that it has copied are kept.
//   - The reorder, such as [1 2 3] -> [2 3 1], is what the task submits. It is stored in Task.Move.
//   - The plan's reassignment, such as [2 3 1] -> [2 3 4], is a later step. Not every partition has one.
//
// The partition's plans.Assignment spans the last two changes: Before is [1 2 3], and After is [2 3 4].
type Demote struct {
	step.Basic
	session       *session.Session
	spec          *step.Spec
	health        *health.Health
	leaderChanges *step.LeaderBudget

	tasks   []*step.Task
	cordons *cordonLifter
}

// NewDemote returns the kind for one run.
func NewDemote(s *session.Session, spec *step.Spec, h *health.Health, leaders *step.LeaderBudget) *Demote {
	return &Demote{session: s, spec: spec, health: h, leaderChanges: leaders, cordons: newCordonLifter(s, spec.Plan)}
}

func (*Demote) Info() step.Info {
	return step.Info{
		Kind:       plans.Demote,
		APIs:       []state.API{state.AlterReassignmentsAPI, state.ElectLeadersAPI},
		Noun:       "leader change of",
		Done:       "Moved the leader of",
		DoneEvent:  event.Elected,
		AlreadyErr: kerr.ElectionNotNeeded,
		RetryErr:   kerr.PreferredLeaderNotAvailable,
		FailsAlone: true,
	}
}

func (k *Demote) Tasks(steps []*plans.Step) []*step.Task {
	k.tasks = step.PartitionTasks(steps)
	return k.tasks
}

func (k *Demote) Permissions(s *plans.Step) []state.Permission {
	mayLiftCordon := slices.ContainsFunc(k.cordons.liftable, s.Reorders)
	if mayLiftCordon { // A cordon is a broker config.
		return []state.Permission{{Operation: state.OpAlter}, {Operation: state.OpAlterConfigs}}
	}
	return []state.Permission{{Operation: state.OpAlter}}
}

// Check completes a task once the old replica order is gone, and the right broker leads. The right leader alone is not
// enough: if broker 2 already leads [1 2 3], the next preferred election would return the partition to broker 1.
func (k *Demote) Check(t *step.Task) step.Observation {
	p := k.session.View.Partition(t.Partition())
	switch {
	case p == nil:
		return step.TopicMissing
	case k.session.View.MovesUnknown:
		return step.Unreadable("the moves in progress cannot be read")
	}
	a := k.spec.Assignment(t.Partition())
	if showsReorderOrLater(p, a) && hasNewLeader(p, a, t.Move.After[0]) {
		return step.Completed
	}
	return step.NotStarted
}

// showsReorderOrLater reports whether a partition's replica list shows the reorder, or another list that the plan
// leads to. For [1 2 3] -> [2 3 4], that is the reordered list [2 3 1], a running move to [2 3 4], or [2 3 4] itself.
func showsReorderOrLater(p *state.Partition, a *plans.Assignment) bool {
	if a.IsStopover(p.Target()) || p.IsOn(a.After) {
		return true
	}
	if state.SameSet(a.Before, a.After) {
		// The plan starts no copy for this partition. So a running move to a.After is an earlier move, which proves
		// nothing about the reorder.
		return false
	}
	return p.IsMovingTo(a.After)
}

// hasNewLeader reports whether the broker that the task elects leads a partition, or whether any other broker has taken
// over since the plan was made. For example, the task elects broker 2 of [2 3 1], but the partition has since been
// reassigned to [4 3 2], and broker 4 leads it.
func hasNewLeader(p *state.Partition, a *plans.Assignment, toElect state.BrokerID) bool {
	if p.Leader == toElect {
		return true
	}
	return p.Leader != state.NoLeader && p.Leader != a.LeaderBefore
}

// Gate opens if the request changes only the order of the replicas, and the new leader is in sync.
//
// Otherwise the blocker is marked as permanent, so the run postpones the task at once. Waiting would delay the plan's
// reassignment, which comes after the demotion and can be an urgent repair.
func (k *Demote) Gate(t *step.Task) *event.Blocker {
	tp, leader := t.Partition(), t.Move.After[0]
	p := k.session.View.Partition(tp) // Check has found the partition.
	switch {
	case p.InFlight() && !k.session.OwnsMove(tp):
		return k.health.RunningMove(tp).PermanentIf(true)
	case k.hasSentReassignment(tp), !state.SameSet(p.Target(), t.Move.After):
		return event.PartitionBlocker("replicas_changed", tp, event.NoBroker, "Plan again.",
			"its replicas have changed").PermanentIf(true)
	case !slices.Contains(p.ISR, leader) || !k.session.View.Alive[leader]:
		return event.PartitionBlocker(plans.GateInSync, tp, leader, event.CheckReplica,
			"its new leader, broker %d, is out of sync", leader).PermanentIf(true)
	case k.isHandover(t):
		return k.handoverGate(t)
	}
	if blocker := k.health.NewLeaderGate(tp, leader); blocker != nil {
		return blocker.PermanentIf(true)
	}
	return nil
}

// hasSentReassignment reports whether the plan's reassignment of a partition has been sent to Kafka. That can happen
// before the reorder if the run has postponed the task. It is then too late to reorder: submitting [2 3 1] would undo
// the reassignment to [2 3 4].
//
// The response comes from the journal, because the metadata may not show the reassignment yet. An earlier move does not
// count, since Outcomes has only the requests of the current plan.
func (k *Demote) hasSentReassignment(tp state.TopicPartition) bool {
	_, wasSent := k.session.Recorded.Outcomes[journal.MoveRequest(plans.Reassign, tp.Topic, tp.Partition)]
	return wasSent
}

// isHandover reports whether a task changes the leader only to shorten the run. New replicas copy from the leader, so
// a leader on a less busy broker speeds them up.
func (k *Demote) isHandover(t *step.Task) bool { return k.spec.Assignment(t.Partition()).Handover }

// IsUrgent implements step.Urgent. A demotion must not wait for a broker whose metadata is behind, because that is
// often the very broker to demote.
func (k *Demote) IsUrgent(t *step.Task) bool {
	return !k.isHandover(t) && k.spec.Assignment(t.Partition()).HasUrgentInterim()
}

// handoverGate returns the blocker of a handover, or nil. A handover is not urgent, so it waits for a healthy cluster.
//
// Once the run has postponed a handover, the plan's reassignment and the cordon go ahead without it. It is then too
// late to reorder, even if the cluster recovers. Check completes the task when the reassignment has changed the leader.
func (k *Demote) handoverGate(t *step.Task) *event.Blocker {
	wasEverPostponed := len(t.PostponedBy) > 0
	if wasEverPostponed {
		return t.Blocker // Returning the blocker of the previous round keeps the gate closed.
	}
	return k.health.OutageGate(t.Partition())
}

// Admit starts as many tasks as the limit on leader changes allows.
//
// Kafka refuses a replica list that names a cordoned broker. So Admit first restores the cordons that no longer block
// any task, and lifts those that block ready tasks. No task starts until the controller has had time to see a lift.
func (k *Demote) Admit(ready []*step.Task) ([]*step.Task, error) {
	keepLifted := k.brokersToSubmit(lists.Filter(k.tasks, (*step.Task).Active))
	if err := k.cordons.restore(keepLifted); err != nil {
		return nil, err
	}
	if mustWait, err := k.cordons.lift(k.brokersToSubmit(ready)); mustWait || err != nil {
		return nil, err
	}
	var admitted []*step.Task
	for _, t := range k.urgentFirst(ready) {
		isAlreadyCounted := t.Retries > 0 // The first attempt has counted against the limit.
		if isAlreadyCounted || k.leaderChanges.TryElection(t.Partition(), k.session.View.At) {
			admitted = append(admitted, t)
		}
	}
	return admitted, nil
}

// urgentFirst returns the tasks with the urgent demotions before the others, so that those get only what is
// left of the limit on leader changes.
func (k *Demote) urgentFirst(tasks []*step.Task) []*step.Task {
	return slices.Concat(lists.Filter(tasks, k.IsUrgent), slices.DeleteFunc(slices.Clone(tasks), k.IsUrgent))
}

// needsReorder reports whether an election alone would not complete a task.
func (k *Demote) needsReorder(t *step.Task) bool {
	p := k.session.View.Partition(t.Partition())
	return p != nil && !slices.Equal(p.Target(), t.Move.After)
}

// brokersToSubmit returns the brokers in the replica lists that the tasks still have to submit.
func (k *Demote) brokersToSubmit(tasks []*step.Task) map[state.BrokerID]bool {
	brokers := map[state.BrokerID]bool{}
	for _, t := range lists.Filter(tasks, k.needsReorder) {
		for _, id := range t.Move.After {
			brokers[id] = true
		}
	}
	return brokers
}

// Annotate adds a task's reorder to the journal record if the reorder changes an earlier move of ballast's.
func (k *Demote) Annotate(w *journal.Write, tasks []*step.Task) {
	for _, t := range tasks {
		if k.session.OwnsMove(t.Partition()) {
			w.Moves = append(w.Moves, *t.Move)
		}
	}
}

// Request reorders the replicas, and then elects the new leader of each partition whose reorder has succeeded. The
// controller handles both requests, so the election need not wait until the metadata shows the reorder.
func (k *Demote) Request(ctx context.Context, tasks []*step.Task) ([]error, error) {
	errOf := map[*step.Task]error{}
	if toReorder := lists.Filter(tasks, k.needsReorder); len(toReorder) > 0 {
		errs, err := k.session.Cluster.Reassign(ctx, lists.Map(toReorder, func(t *step.Task) state.Reassignment {
			return state.Reassignment{TopicPartition: t.Partition(), Replicas: t.Move.After}
		}))
		if err != nil {
			return nil, err
		}
		for i, t := range toReorder {
			errOf[t] = errs[i]
		}
	}
	if toElect := lists.Filter(tasks, func(t *step.Task) bool { return errOf[t] == nil }); len(toElect) > 0 {
		errs, err := k.session.Cluster.ElectPreferred(ctx, step.PartitionsOf(toElect))
		if err != nil {
			return nil, err
		}
		for i, t := range toElect {
			errOf[t] = errs[i]
		}
	}
	return lists.Map(tasks, func(t *step.Task) error { return errOf[t] }), nil
}

// CleanUp restores the cordons that this run, or an earlier one, has lifted.
func (k *Demote) CleanUp() error { return k.cordons.restoreAll() }
