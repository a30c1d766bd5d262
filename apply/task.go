package apply

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"ballast/apply/journal"
	"ballast/plans"
	"ballast/state"
)

// task is a part of a step that succeeds or fails alone: the whole step, or one partition.
type task struct {
	kind    stepKind
	step    *plans.Step // nil for a move that an earlier run began and this plan does not have
	address plans.Address
	topic   string            // "" if it is not about a topic
	move    *plans.Move       // nil if it is not about the replicas or the leader of one partition
	dirMove *plans.LogDirMove // nil if it does not move a replica between log dirs

	status   taskStatus
	ours     bool   // a run of this plan has sent its request
	accepted bool   // and Kafka has accepted it
	failure  string // why it failed; "" if it failed with another task
	outdated bool   // it failed because the cluster is no longer as the plan assumes

	asAssumed     bool      // the last check found the cluster as the plan assumes
	mismatchSince time.Time // since when the cluster shows something unexpected
	retries       int       // requests without effect
	firstTry      time.Time
	nextTry       time.Time

	blocked     bool  // it waits for another task
	unmetNeed   *task // a task that it needs, and that has failed or was postponed
	hold        *Hold // the gate that it waits for
	heldSince   time.Time
	postponed   bool     // the run no longer waits for the gate. The task still starts if that opens
	postponedBy []string // the keys of all holds that have postponed it
	tooLong     bool     // it would not end within -max-duration
	unrelated   bool     // an earlier run began it, and this run has other targets
}

// taskStatus is the state of a task.
type taskStatus int

const (
	pending   taskStatus = iota // its request is still to be sent
	submitted                   // its request was sent, or the cluster is already at work on it
	succeeded                   // the cluster shows the result
	failed                      // it cannot be done any more
)

// transitions has the states that can follow each state.
var transitions = map[taskStatus][]taskStatus{
	pending:   {submitted, succeeded, failed},
	submitted: {pending, succeeded, failed}, // pending again if the request was lost
	succeeded: {},
	failed:    {},
}

// setStatus changes the state, if the table allows it.
func (t *task) setStatus(to taskStatus) {
	if !slices.Contains(transitions[t.status], to) {
		return
	}
	t.status = to
	t.mismatchSince = time.Time{}
	t.waitFor(nil, time.Time{})
}

// fail ends the task without success.
func (t *task) fail(why string) {
	if !t.finished() {
		t.failure = why
		t.setStatus(failed)
	}
}

// finished reports whether the task has succeeded or failed.
func (t *task) finished() bool { return t.status == succeeded || t.status == failed }

// active reports whether the run still waits for the task.
func (t *task) active() bool {
	return !t.finished() && !t.postponed && !t.unrelated && t.unmetNeed == nil
}

// waitFor notes the gate that the task waits for, or nil.
func (t *task) waitFor(h *Hold, now time.Time) {
	switch {
	case h == nil:
		t.postponed = false
	case t.hold == nil:
		t.heldSince = now
	}
	t.hold = h
}

// metadataGracePeriod is how long the effect of a request can take to show. Metadata was
// seen to lag by a second and a half.
const metadataGracePeriod = 10 * time.Second

// mismatchLasts notes that the cluster shows something unexpected. It reports whether that
// has lasted longer than metadata can lag, so one stale answer never decides.
func (t *task) mismatchLasts(now time.Time) bool {
	if t.mismatchSince.IsZero() {
		t.mismatchSince = now
	}
	return now.Sub(t.mismatchSince) >= metadataGracePeriod
}

// partition returns the partition of a task that is about one.
func (t *task) partition() state.TopicPartition {
	if t.dirMove != nil {
		return t.dirMove.TopicPartition
	}
	return t.move.Key()
}

func (t *task) hasPartition() bool { return t.move != nil || t.dirMove != nil }

// partitionsOf returns the partitions of those tasks that are about one.
func partitionsOf(tasks []*task) []state.TopicPartition {
	return mapSlice(filter(tasks, (*task).hasPartition), (*task).partition)
}

// item names the task in the journal.
func (t *task) item() journal.Item {
	if t.dirMove != nil {
		return journal.LogDirItem(t.dirMove)
	}
	if t.move != nil {
		return journal.Item{Address: t.address, N: t.move.Partition}
	}
	return journal.Item{Address: t.address, N: int32(t.step.ID)}
}

// name returns what the task is about, for lists: "orders-0", "orders" or "broker 4".
func (t *task) name() string {
	if t.dirMove != nil {
		return fmt.Sprintf("%s on broker %d", t.partition(), t.dirMove.Broker)
	}
	if t.move != nil {
		return t.partition().String()
	}
	return cmp.Or(t.topic, t.address.Words())
}

// subject is like name, for sentences.
func (t *task) subject() string {
	if !t.hasPartition() && t.topic != "" {
		return fmt.Sprintf("topic %q", t.topic)
	}
	return t.name()
}

// String returns words such as "move of orders-0".
func (t *task) String() string { return t.kind.info().noun + " " + t.subject() }
