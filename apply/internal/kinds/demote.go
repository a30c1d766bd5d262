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
// per partition. A task submits the partition's replicas in another order, and elects the first of them.
//
// That also works during one of ballast's own moves, which keeps the bytes that it has copied. The set of
// replicas never changes, and the new leader is in sync. So a demotion starts even on an unhealthy cluster.
//
// A task's Move is only the reorder, such as [1 2 3] -> [2 3 1]. The partition's Assignment is its whole change in the
// plan, such as [1 2 3] -> [2 3 4]. Another step moves the replicas afterwards.
type Demote struct {
	step.Basic
	session       *session.Session
	job           *step.Job
	health        *health.Health
	leaderChanges *step.LeaderBudget

	tasks   []*step.Task
	cordons *cordonLifter
}

// NewDemote returns the kind for one run.
func NewDemote(s *session.Session, job *step.Job, h *health.Health, leaders *step.LeaderBudget) *Demote {
	return &Demote{session: s, job: job, health: h, leaderChanges: leaders, cordons: newCordonLifter(s, job.Plan)}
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

func (k *Demote) Rights(s *plans.Step) []state.Right {
	if mayLiftCordon := slices.ContainsFunc(k.cordons.liftable, s.Reorders); mayLiftCordon {
		return []state.Right{{Operation: state.OpAlter}, {Operation: state.OpAlterConfigs}}
	}
	return []state.Right{{Operation: state.OpAlter}}
}

// Check completes a task once its partition has a new leader, even if the planned move has already begun or ended.
func (k *Demote) Check(t *step.Task) step.Observation {
	p := k.session.View.Partition(t.Partition())
	switch {
	case p == nil:
		return step.TopicMissing
	case k.session.View.MovesUnknown:
		return step.Unreadable("the moves in progress cannot be read")
	}
	a := k.job.Assignment(t.Partition())
	changesBrokers := !state.SameSet(a.Before, a.After)
	hasMoveEnded := p.IsOn(a.After)
	isMoveRunning := changesBrokers && p.IsMovingTo(a.After) // A plan that only reorders starts no copy.
	// For [1 2 3] -> [2 3 4], the reordered list [2 3 1] is a stopover: apply itself submits it on the way.
	followsPlan := hasMoveEnded || isMoveRunning || a.IsStopover(p.Target())
	hasPlannedLeader := p.Leader == t.Move.After[0]
	hasLeaderChanged := p.Leader != a.LeaderBefore && p.Leader != state.NoLeader
	if followsPlan && (hasPlannedLeader || hasLeaderChanged) {
		return step.Completed
	}
	return step.NotStarted
}

// Gate opens if the request changes only the order of the replicas, and the new leader is in sync.
//
// Otherwise the run postpones the task at once (see event.Blocker.Lasting). Waiting would delay the partition's move,
// which comes after the demotion and can be an urgent repair.
func (k *Demote) Gate(t *step.Task) *event.Blocker {
	tp, leader := t.Partition(), t.Move.After[0]
	p := k.session.View.Partition(tp)
	// A reorder would replace the partition's move. Ask the journal, since the metadata may not show that move yet.
	_, wasMoveSent := k.session.Recorded.Outcomes[journal.MoveRequest(plans.Reassign, tp.Topic, tp.Partition)]
	switch {
	case p.InFlight() && !k.session.OwnsMove(tp):
		return k.health.RunningMove(tp).LastingIf(true)
	case wasMoveSent, !state.SameSet(p.Target(), t.Move.After):
		return event.PartitionBlocker("replicas_changed", tp, event.NoBroker, "Plan again.",
			"its replicas have changed").LastingIf(true)
	case !slices.Contains(p.ISR, leader) || !k.session.View.Alive[leader]:
		return event.PartitionBlocker(plans.GateInSync, tp, leader, event.CheckReplica,
			"its new leader, broker %d, is out of sync", leader).LastingIf(true)
	case k.isHandover(t):
		return k.handoverGate(t)
	}
	return nil
}

// isHandover reports whether a task changes the leader only to shorten the run. See plans.Assignment.Handover.
func (k *Demote) isHandover(t *step.Task) bool { return k.job.Assignment(t.Partition()).Handover }

// IsUrgent implements step.Urgent. A demotion must not wait for a broker whose metadata is behind, because that is
// often the very broker to demote.
func (k *Demote) IsUrgent(t *step.Task) bool { return !k.isHandover(t) }

// handoverGate waits for a healthy cluster, since a handover is not urgent.
//
// Once the run has postponed a handover, the partition's move and the cordon go ahead without it. It is then too late
// to reorder, so the gate stays closed. Check completes the task when the move has changed the leader.
func (k *Demote) handoverGate(t *step.Task) *event.Blocker {
	if len(t.PostponedBy) > 0 {
		return t.Blocker // Keep the blocker that the task already has.
	}
	return k.health.Unhealthy
}

// Admit restores the cordons that no longer block any task, and lifts the cordons that block ready tasks. It starts as
// many tasks as the limit on leader changes allows.
func (k *Demote) Admit(ready []*step.Task) ([]*step.Task, error) {
	keepLifted := k.brokersToSubmit(lists.Filter(k.tasks, (*step.Task).Active))
	if err := k.cordons.restore(keepLifted); err != nil {
		return nil, err
	}
	if mustWait, err := k.cordons.lift(k.brokersToSubmit(ready)); mustWait || err != nil {
		return nil, err
	}
	handovers := lists.Filter(ready, k.isHandover)
	demotions := lists.Filter(ready, func(t *step.Task) bool { return !k.isHandover(t) })
	var admitted []*step.Task
	for _, t := range slices.Concat(demotions, handovers) {
		isAlreadyCounted := t.Retries > 0 // The first attempt has counted against the limit.
		if isAlreadyCounted || k.leaderChanges.TryElection(t.Partition(), k.session.View.At) {
			admitted = append(admitted, t)
		}
	}
	return admitted, nil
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

// Annotate adds the new replica order of ballast's running moves to the journal record.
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
