package step

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/journal"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// Task is the unit of work of a run: a part of a step that succeeds or fails on its own. Moves and
// elections have one task per partition. Other steps are a single task.
type Task struct {
	Kind Kind
	// Step is nil for a move that an earlier run has started, and that is not in this plan.
	Step    *plans.Step
	Address plans.Address
	// Topic is empty if the task is not about a topic.
	Topic string
	// Move is set if the task changes the replicas or the leader of one partition.
	Move *plans.Move
	// DirMove is set if the task moves a replica between log dirs.
	DirMove *plans.LogDirMove
	// Repairs is true if Move gives the partition more online replicas, and does not lower its replication factor.
	// It is updated only while the task waits for another task.
	Repairs bool
	// Unrelated is true for a move of an earlier run that is outside of this run's -target.
	Unrelated bool

	Status Status
	// Failure says why the task failed. It is empty if the task only failed because another one did.
	Failure string
	// Remedies are shown after Failure.
	Remedies []diag.Remedy
	// Ours is true once a run of this plan has sent the task's request.
	Ours bool
	// Reply says what is known about the effect of the task's last request.
	Reply Reply

	// Seen is the stage that this round's check has found. It is StageUnknown if the round has skipped the task.
	Seen Stage
	// MismatchSince is when the cluster began to show something unexpected. See NoteMismatch.
	MismatchSince time.Time
	// Late is true while the task waits for brokers that do not show the effect of its request yet.
	Late bool
	// Retries counts the requests that had no effect. FirstTry is when the first of them failed, and
	// NextTry is the earliest time for the next request.
	Retries  int
	FirstTry time.Time
	NextTry  time.Time

	// A pending task can wait in line, which has no timeout. Or a gate can be closed for it, for example because a replica
	// is out of sync. If the gate stays closed for gate_timeout, or is not expected to open, the run postpones the task.

	// AwaitsTask is true while the plan puts another task first.
	AwaitsTask bool
	// IsFarBack is true while thousands of other moves come first. The loop then does not check the task in every round.
	IsFarBack bool
	// LacksTime is true if the task would not finish within -max-duration. NeverFits is true if even the whole of
	// -max-duration is too short for it.
	LacksTime, NeverFits bool
	// UnmetNeed is a task that this one needs, and that has failed or was postponed.
	UnmetNeed *Task
	// Blocker is set while a gate is closed for the task. BlockedSince is when the wait began.
	Blocker      *event.Blocker
	BlockedSince time.Time
	// PostponedBy has the Blocker.Key of each blocker that has ever postponed the task.
	PostponedBy []string
	// Postponed is true if the run no longer waits for the gate. The task still starts if the gate opens
	// before the run ends.
	Postponed bool
}

// SetStatus changes the task's status, and ends the waits that belong to the old status. It does nothing if the task
// already has that status, or has finished.
func (t *Task) SetStatus(to Status) {
	if !slices.Contains(transitions[t.Status], to) {
		return
	}
	t.Status = to
	t.LacksTime = false
	t.MismatchSince = time.Time{}
	t.Late = false
	t.WaitFor(nil, time.Time{})
}

// Fail ends the task without success.
func (t *Task) Fail(why string) { t.FailAs(Failed, why) }

// FailAs is like Fail, with the status Failed or Outdated.
func (t *Task) FailAs(status Status, why string) {
	if !t.Finished() {
		t.Failure = why
		t.SetStatus(status)
	}
}

// Finished reports whether the task has succeeded or failed.
func (t *Task) Finished() bool { return t.Status != Pending && t.Status != Submitted }

// PreconditionMet reports whether this round has found the cluster as the task needs it to start.
func (t *Task) PreconditionMet() bool { return t.Seen == StageNotStarted }

// IsAbandoned reports whether the task is a move of an earlier run that was cancelled or replaced.
func (t *Task) IsAbandoned() bool {
	isFromEarlierRun := t.Step == nil
	return isFromEarlierRun && t.Finished() && t.Status != Succeeded
}

// Active reports whether the task keeps the run from ending.
func (t *Task) Active() bool {
	if t.Finished() || t.Postponed || t.UnmetNeed != nil {
		return false
	}
	if t.Unrelated {
		return t.awaitsProofOfEnd()
	}
	return true
}

// AwaitsWindow reports whether the task waits for a window, or needs a task that does.
func (t *Task) AwaitsWindow() bool {
	if t.UnmetNeed != nil {
		return t.UnmetNeed.AwaitsWindow()
	}
	return t.Blocker != nil && t.Blocker.Gate == event.WindowGate
}

// awaitsProofOfEnd reports whether an Unrelated move seems to have ended, but the run is not yet sure of that.
//
// A run does not wait for such a move to copy its data. But suppose that somebody cancels the move. The run then notes
// a mismatch, which could also come from one stale response. The run stays until the mismatch is confirmed or gone,
// because it can restore the move's throttles only once the move has certainly ended.
func (t *Task) awaitsProofOfEnd() bool { return !t.MismatchSince.IsZero() }

// WillRun reports whether the task is in progress, or is expected to start in this run. If the run is stopping, no task
// is expected to start. Neither is a Postponed task, although its gate could still open in time.
func (t *Task) WillRun(stopping bool) bool { return t.Status == Submitted || (t.Active() && !stopping) }

// WaitFor sets the blocker that the task waits for. A nil blocker ends the wait, and the task is no longer Postponed.
func (t *Task) WaitFor(blocker *event.Blocker, now time.Time) {
	if blocker == nil {
		t.Blocker = nil
		t.Postponed = false
		return
	}
	if t.startsNewWait(blocker) {
		t.BlockedSince = now
	}
	t.Blocker = blocker
}

// startsNewWait reports whether the time toward gate_timeout starts from zero if the task gets the next blocker.
//
// If one blocker follows another, the time normally keeps running, so gate_timeout limits the whole wait. Two waits
// must not use up the time of the gate that follows. One for lagging brokers has its own timeout, and one for an outage
// can last as long as the repair.
func (t *Task) startsNewWait(next *event.Blocker) bool {
	if t.Blocker == nil {
		return true
	}
	return (t.Blocker.IsLag() && !next.IsLag()) || (t.Blocker.Outage && !next.Outage)
}

// NoteMismatch notes that the cluster shows something unexpected for the task. It reports whether the
// mismatch has lasted for session.MetadataGracePeriod, so that a single stale response never fails a task.
func (t *Task) NoteMismatch(now time.Time) (isPastGracePeriod bool) {
	if t.MismatchSince.IsZero() {
		t.MismatchSince = now
	}
	return now.Sub(t.MismatchSince) >= session.MetadataGracePeriod
}

// Partition returns the task's partition. The task must have a Move or a DirMove.
func (t *Task) Partition() state.TopicPartition {
	if t.DirMove != nil {
		return t.DirMove.TopicPartition
	}
	return t.Move.Key()
}

func (t *Task) hasPartition() bool { return t.Move != nil || t.DirMove != nil }

// PartitionsOf returns the partitions of the tasks. It skips tasks that are not about one partition.
func PartitionsOf(tasks []*Task) []state.TopicPartition {
	return lists.Map(lists.Filter(tasks, (*Task).hasPartition), (*Task).Partition)
}

// Item names the task in the journal.
func (t *Task) Item() journal.Item {
	if t.DirMove != nil {
		return journal.LogDirItem(t.DirMove)
	}
	if t.Move != nil {
		return journal.Item{Address: t.Address, Partition: t.Move.Partition}
	}
	return journal.Item{Address: t.Address, Step: t.Step.ID}
}

// Name returns what the task is about, for lists: "orders-0", "orders-0 on broker 4", "orders" or "broker 4".
func (t *Task) Name() string {
	if t.DirMove != nil {
		return fmt.Sprintf("%s on broker %d", t.Partition(), t.DirMove.Broker)
	}
	if t.Move != nil {
		return t.Partition().String()
	}
	return cmp.Or(t.Topic, t.Address.Describe())
}

// Subject is like Name, but for use in a sentence: a topic becomes `topic "orders"`.
func (t *Task) Subject() string {
	if !t.hasPartition() && t.Topic != "" {
		return fmt.Sprintf("topic %q", t.Topic)
	}
	return t.Name()
}

// String returns words such as "move of orders-0".
func (t *Task) String() string { return t.Kind.Info().Noun + " " + t.Subject() }

// ReplicaLists returns the target replica list of each move.
func ReplicaLists(moves []plans.Move) [][]state.BrokerID {
	return lists.Map(moves, func(m plans.Move) []state.BrokerID { return m.After })
}
