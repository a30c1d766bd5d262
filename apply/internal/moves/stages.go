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
// One task runs both stages, and its Move is always the present stage. The journal records each stage as an ordinary
// move. A later run tells the stages apart by their replicas: see startsWithFirstStage.
//
// The first stage is over once its copies are in sync. Before Kafka 4.3, the reassignment does not end then, but waits
// for the lost replica on broker 3. The second stage replaces that reassignment, as described in takeover.go.

// errFirstStageRefused means that Kafka has refused the replica list of a first stage. That list keeps a dead broker,
// such as broker 3 above. Kafka refuses it if the broker is unregistered or cordoned, which a plan cannot always know.
var errFirstStageRefused = errors.New("its first stage was refused, so all its copies start at once")

// stages is the state of a move that is planned in two stages. It is zero for any other move.
type stages struct {
	// whole is the planned move. It is set only while the task's Move is the first stage.
	whole *plans.Move
	// plannedCopies counts the copies of both stages.
	plannedCopies int
	// secondDiskTurn is the move's diskTurn after the first stage.
	secondDiskTurn int
	// isRefused is true if Kafka has refused the first stage.
	isRefused bool
}

// beginFirstStage gives a task the move of its first stage. It does nothing if the plan has no first stage, or if the
// time for that stage has passed.
func (k *Reassign) beginFirstStage(t *step.Task) stages {
	whole := t.Move
	first := k.spec.Assignment(t.Partition()).FirstStage
	if first == nil || !k.startsWithFirstStage(t, first) {
		return stages{}
	}
	t.Move = &plans.Move{Topic: whole.Topic, Partition: whole.Partition, Before: whole.Before, After: first}
	return stages{whole: whole, plannedCopies: state.CountWithout(whole.After, whole.Before)}
}

// startsWithFirstStage reports whether this run must start or continue the first stage of a task. The task must still
// have its planned move. The argument first has the replicas of the first stage.
func (k *Reassign) startsWithFirstStage(t *step.Task, first []state.BrokerID) bool {
	p := k.session.View.Partition(t.Partition())
	if p == nil {
		return false
	}
	// In the example, the partition must be on [1 2 3] or [1 4 3], or on its way there. Any other target means that the
	// second stage has begun, or that somebody else has moved the partition.
	isBeforeSecondStage := state.SameSet(p.Target(), t.Move.Before) || state.SameSet(p.Target(), first)
	if !isBeforeSecondStage {
		return false
	}
	// An earlier run may have submitted [1 4 5] although the view does not show it, as with a broker that is behind.
	hasSubmittedSecondStage := state.SameSet(k.session.RecordedMove(t.Partition()).After, t.Move.After)
	return !hasSubmittedSecondStage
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
		k.beginSecondStage(m, p)
		return
	}
	if hasStarted := isRunning || m.Status != step.Pending; hasStarted {
		return
	}
	if m.isRefused || !restoresWrites(k.session, k.spec, first) {
		k.continueFrom(first.Before, m, p)
	}
}

// beginSecondStage turns a first stage that has done its work into the pending second stage.
//
// The reassignment of the first stage may still be running, and the second stage must then replace it. takeover.go
// already replaces the running move of an earlier run, which it finds in m.earlier. So m.earlier gets a copy of the
// first stage. The copy is not in the queue, and the loop does not know its task, so it needs no link back to m.
func (k *Reassign) beginSecondStage(m *move, p *state.Partition) {
	first := *m.Move
	earlier := *m
	earlier.Task = &step.Task{Topic: m.Topic, Move: &first, Status: step.Submitted} // m goes on using its own task.
	m.earlier = &earlier
	k.continueFrom(first.After, m, p)
}

// continueFrom turns a first stage into a pending move from the given replicas to the planned ones.
func (k *Reassign) continueFrom(replicas []state.BrokerID, m *move, p *state.Partition) {
	rest := *m.whole
	rest.Before = replicas
	m.Move, m.whole = &rest, nil
	m.diskTurn, m.secondDiskTurn = m.secondDiskTurn, 0
	m.sources, m.receivers = rest.Before, state.Without(rest.After, rest.Before)
	m.SetStatus(step.Pending)
	m.Reply = step.Unconfirmed
	m.Retries = 0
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
	delete(k.handledFailedDir, m) // A failed log dir of a new receiver gets its own warning and cancel.
}

// noteRefusedStages finds the first stages whose replica list Kafka has refused. The list errs has one entry per
// task. The entries of refused stages are wrapped in errFirstStageRefused, in place, so that the loop retries them.
func (k *Reassign) noteRefusedStages(tasks []*step.Task, errs []error) {
	for i, err := range errs {
		if m := k.byTask[tasks[i]]; m.whole != nil && errors.Is(err, kerr.InvalidReplicaAssignment) {
			m.isRefused = true
			errs[i] = fmt.Errorf("%w: %w", errFirstStageRefused, err)
		}
	}
}

// addOtherStage completes a report that has only the present stage of m, so that the report covers the whole move.
// During the first stage, it adds the copies of the second as still to do. During the second stage, it adds the copies
// of the first as done.
func (m *move) addOtherStage(report *event.Progress) {
	if m.plannedCopies == 0 { // The move has no stages, or copies nothing.
		return
	}
	// m.copies counts only the present stage. If the first stage was skipped, that is all copies, and nothing is added.
	otherCopies := max(m.plannedCopies-m.copies, 0)
	bytes := m.bytesPerCopy() * int64(otherCopies)
	report.Bytes += bytes
	if isFirstStageOver := m.whole == nil; isFirstStageOver {
		report.BytesDone += bytes
	}
}
