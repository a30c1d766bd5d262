package step

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/apply/session"
	"ballast/internal/lists"
	"ballast/plans"
	"ballast/state"
)

// Task is a part of a step that succeeds or fails alone: the whole step, or one partition.
type Task struct {
	Kind    Kind
	Step    *plans.Step // nil for a move that an earlier run began and this plan does not have
	Address plans.Address
	Topic   string            // "" if it is not about a topic
	Move    *plans.Move       // nil if it is not about the replicas or the leader of one partition
	DirMove *plans.LogDirMove // nil if it does not move a replica between log dirs

	Status    Status
	Ours      bool   // a run of this plan has sent its request
	Accepted  bool   // Kafka has accepted that request
	Effective bool   // Kafka has not answered that it was done already
	Failure   string // why it failed; "" if it failed with another task
	Outdated  bool   // it failed because the cluster is no longer as the plan assumes

	AsAssumed     bool      // the last check found the cluster as the plan assumes
	MismatchSince time.Time // since when the cluster shows something unexpected
	Retries       int       // requests without effect
	FirstTry      time.Time
	NextTry       time.Time

	Blocked      bool           // it waits for another task
	UnmetNeed    *Task          // a task that it needs, and that has failed or was postponed
	Blocker      *event.Blocker // the gate that it waits for
	BlockedSince time.Time
	Postponed    bool     // the run no longer waits for the gate. The task still starts if that opens
	PostponedBy  []string // the keys of all blockers that have postponed it
	TooLong      bool     // it would not end within -max-duration
	Unrelated    bool     // an earlier run began it, and this run has other targets
}

// Status is the state of a task.
type Status int

// The states of a task.
const (
	Pending   Status = iota // its request is still to be sent
	Submitted               // its request was sent, or the cluster is already at work on it
	Succeeded               // the cluster shows the result
	Failed                  // it cannot be done any more
)

// transitions has the states that can follow each state.
var transitions = map[Status][]Status{
	Pending:   {Submitted, Succeeded, Failed},
	Submitted: {Pending, Succeeded, Failed}, // pending again if the request was lost
	Succeeded: {},
	Failed:    {},
}

// SetStatus changes the state, if the table allows it.
func (t *Task) SetStatus(to Status) {
	if !slices.Contains(transitions[t.Status], to) {
		return
	}
	t.Status = to
	t.MismatchSince = time.Time{}
	t.WaitFor(nil, time.Time{})
}

// Fail ends the task without success.
func (t *Task) Fail(why string) {
	if !t.Finished() {
		t.Failure = why
		t.SetStatus(Failed)
	}
}

// Finished reports whether the task has succeeded or failed.
func (t *Task) Finished() bool { return t.Status == Succeeded || t.Status == Failed }

// Active reports whether the run still waits for the task.
func (t *Task) Active() bool {
	return !t.Finished() && !t.Postponed && !t.Unrelated && t.UnmetNeed == nil
}

// WillRun reports whether the task is in progress, or is expected to start in this run.
func (t *Task) WillRun(stopping bool) bool { return t.Status == Submitted || (t.Active() && !stopping) }

// WaitFor notes the gate that the task waits for, or nil.
func (t *Task) WaitFor(h *event.Blocker, now time.Time) {
	switch {
	case h == nil:
		t.Postponed = false
	case t.Blocker == nil:
		t.BlockedSince = now
	}
	t.Blocker = h
}

// MismatchLasts notes that the cluster shows something unexpected. It reports whether that
// has lasted longer than metadata can lag, so one stale answer never decides.
func (t *Task) MismatchLasts(now time.Time) bool {
	if t.MismatchSince.IsZero() {
		t.MismatchSince = now
	}
	return now.Sub(t.MismatchSince) >= session.MetadataGracePeriod
}

// Partition returns the partition of a task that is about one.
func (t *Task) Partition() state.TopicPartition {
	if t.DirMove != nil {
		return t.DirMove.TopicPartition
	}
	return t.Move.Key()
}

func (t *Task) hasPartition() bool { return t.Move != nil || t.DirMove != nil }

// PartitionsOf returns the partitions of those tasks that are about one.
func PartitionsOf(tasks []*Task) []state.TopicPartition {
	return lists.Map(lists.Filter(tasks, (*Task).hasPartition), (*Task).Partition)
}

// Item names the task in the journal.
func (t *Task) Item() journal.Item {
	if t.DirMove != nil {
		return journal.LogDirItem(t.DirMove)
	}
	if t.Move != nil {
		return journal.Item{Address: t.Address, N: t.Move.Partition}
	}
	return journal.Item{Address: t.Address, N: int32(t.Step.ID)}
}

// Name returns what the task is about, for lists: "orders-0", "orders" or "broker 4".
func (t *Task) Name() string {
	if t.DirMove != nil {
		return fmt.Sprintf("%s on broker %d", t.Partition(), t.DirMove.Broker)
	}
	if t.Move != nil {
		return t.Partition().String()
	}
	return cmp.Or(t.Topic, t.Address.Words())
}

// Subject is like name, for sentences.
func (t *Task) Subject() string {
	if !t.hasPartition() && t.Topic != "" {
		return fmt.Sprintf("topic %q", t.Topic)
	}
	return t.Name()
}

// String returns words such as "move of orders-0".
func (t *Task) String() string { return t.Kind.Info().Noun + " " + t.Subject() }

// ReplicaLists returns the replicas that some partitions get.
func ReplicaLists(moves []plans.Move) [][]state.BrokerID {
	return lists.Map(moves, func(m plans.Move) []state.BrokerID { return m.After })
}
