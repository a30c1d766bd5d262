package moves

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	"ballast/apply/internal/step"
	"ballast/planner/plans"
	"ballast/state"
)

// This file carries out a move in two stages, if its assignment has a plans.Assignment.FirstStage.
// For example, a partition on [1 2 3] has a min ISR of 2, and brokers 2 and 3 are lost. The plan moves it to [1 4 5].
// One new replica is enough to restore writes, so the first stage moves it only to [1 4 3].
//
// One task runs both stages, and its Move is always the present stage. The journal has no record of the stage, because
// the cluster shows it.
//
// The first stage is over once its copies are in sync. Before Kafka 4.3, the reassignment does not end then, but waits
// for the lost replica on broker 3. The second stage replaces that reassignment, as described in takeover.go.

// errFirstStageRefused means that Kafka has refused the replica list of a first stage. A plan cannot always know that a
// dead broker is unregistered or cordoned.
var errFirstStageRefused = errors.New("its first stage was refused, so all its copies start at once")

// stages is the state of a move that is planned in two stages. It is zero for any other move.
type stages struct {
	// whole is the planned move. It is set only while the task's Move is the first stage.
	whole *plans.Move
	// plannedCopies counts the copies of both stages.
	plannedCopies int
	// isRefused is true if Kafka has refused the first stage.
	isRefused bool
}

// beginFirstStage gives a task the move of its first stage. It does nothing if the plan has none, or if an earlier run
// has already submitted the planned replicas.
func (k *Reassign) beginFirstStage(t *step.Task) stages {
	first := k.job.Assignment(t.Partition()).FirstStage
	p := k.session.View.Partition(t.Partition())
	if first == nil || p == nil {
		return stages{}
	}
	whole := t.Move
	isBeforeSecondStage := state.SameSet(p.Target(), whole.Before) || state.SameSet(p.Target(), first)
	if !isBeforeSecondStage {
		return stages{}
	}
	journalHasPlannedReplicas := state.SameSet(k.session.RecordedMove(t.Partition()).After, whole.After)
	if journalHasPlannedReplicas {
		return stages{}
	}
	t.Move = &plans.Move{Topic: whole.Topic, Partition: whole.Partition, Before: whole.Before, After: first}
	return stages{whole: whole, plannedCopies: state.CountWithout(whole.After, whole.Before)}
}

// followStage ends the first stage of a move once it has done its work. It skips a first stage that Kafka has refused,
// or that writes no longer need.
func (k *Reassign) followStage(m *move, p *state.Partition) {
	if m.whole == nil || p == nil || k.session.View.MovesUnknown {
		return
	}
	first := *m.Move
	isRunning := k.isRunning(m.Task, p)
	hasEnded := !p.InFlight() && state.SameSet(p.Replicas, first.After)
	added := state.Without(first.After, first.Before)
	addedAreInSync := state.CountWithout(added, p.ISR) == 0
	hasDoneItsWork := hasEnded || (isRunning && addedAreInSync)
	if hasDoneItsWork {
		// From now on, the first stage is treated like the move of an earlier run. That lets the second stage
		// replace its reassignment, which may still be running.
		m.earlier = m.cloneAsSubmitted(first)
		k.continueFrom(first.After, m, p)
		return
	}
	if hasStarted := isRunning || m.Status != step.Pending; hasStarted {
		return
	}
	if m.isRefused || !restoresWrites(k.session, k.job, first) {
		k.continueFrom(first.Before, m, p)
	}
}

// cloneAsSubmitted returns a shallow copy of m with a task of its own, which shows the given stage as submitted.
// Later changes to the task of m do not affect the copy.
func (m *move) cloneAsSubmitted(stage plans.Move) *move {
	clone := *m
	clone.Task = &step.Task{Topic: m.Topic, Move: &stage, Status: step.Submitted}
	return &clone
}

// continueFrom turns a first stage into a pending move from the given replicas to the planned ones.
func (k *Reassign) continueFrom(replicas []state.BrokerID, m *move, p *state.Partition) {
	rest := *m.whole
	rest.Before = replicas
	m.Move, m.whole = &rest, nil
	m.sources, m.receivers = rest.Before, state.Without(rest.After, rest.Before)
	m.SetStatus(step.Pending)
	m.Reply, m.Retries = step.Unconfirmed, 0
	// The progress starts again from zero, except for these fields.
	m.copyProgress = copyProgress{
		counted: m.counted, // These bytes must not be counted twice.
		// The other fields describe the partition, so they hold for both stages.
		copyFrom:   m.copyFrom,
		untiered:   m.untiered,
		writeMeter: m.writeMeter,
	}
	k.meter.updateCopies(m, p)
	delete(k.throttles.listed, m) // The throttle that is in place does not cover the new receivers.
	delete(k.intoFailedDir, m)    // A failed log dir of a new receiver gets its own warning and cancel.
}

// noteRefusedStages finds the first stages whose replica list Kafka has refused. It wraps their errors in
// errFirstStageRefused, so that the loop retries their tasks. The list errs has one entry per task.
func (k *Reassign) noteRefusedStages(tasks []*step.Task, errs []error) {
	for i, err := range errs {
		if m := k.byTask[tasks[i]]; m.whole != nil && errors.Is(err, kerr.InvalidReplicaAssignment) {
			m.isRefused = true
			errs[i] = fmt.Errorf("%w: %w", errFirstStageRefused, err)
		}
	}
}

// addOtherStage adds the bytes of the past or coming stage to a report, so that it covers the whole move.
func (m *move) addOtherStage(p *event.Progress) {
	if m.plannedCopies == 0 { // The move has no stages, or copies nothing.
		return
	}
	// m.copies counts only the present stage.
	otherCopies := max(m.plannedCopies-m.copies, 0)
	bytes := m.bytesPerCopy() * int64(otherCopies)
	p.Bytes += bytes
	if isFirstStageOver := m.whole == nil; isFirstStageOver {
		p.BytesDone += bytes
	}
}
