package step

import (
	"context"
	"errors"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// Kind is one kind of step, such as the creation of a topic. The loop and the preflight use steps only
// through this interface and its extensions, which are below and in lag.go.
// docs/architecture.md says how to add a kind.
//
// In each round, the loop calls Read, Check, Ended, Gate, Admit, Request and Temporary, in this order.
type Kind interface {
	// Info returns the constants of the kind, such as its words for messages.
	Info() Info
	// Tasks splits the plan's steps of this kind into parts that succeed or fail alone.
	Tasks(steps []*plans.Step) []*Task
	// Permissions returns the permissions that a step needs.
	Permissions(s *plans.Step) []state.Permission

	// Read fetches the data that Check and Gate need beyond the metadata, such as configs or ACLs.
	Read(unfinished []*Task) error
	// Check reports how far a task is, by comparing the cluster with the state before and after the task.
	//
	// If the cluster lacks a write that Kafka has accepted, either a broker is behind, or somebody has undone the
	// write. The loop counts the write as undone once the same broker has first shown it and then lacks it. So the
	// loop needs the responses of single brokers. A kind can supply them in two ways:
	//   - Check asks the brokers itself, and returns their responses in Observation.ShownByBrokers. ACLs are checked this
	//     way.
	//   - The kind implements Placer, if its write puts replicas on brokers. The loop then asks the brokers.
	//
	// Without such responses, a task whose write stays missing times out, and fails as "not verified".
	// A kind with Info.BypassesMetadata needs no responses, because lag never hides the writes of such a kind.
	Check(t *Task) Observation
	// Ended is called with the tasks that have succeeded or failed since its last call.
	Ended(tasks []*Task) error
	// Gate returns what a task has to wait for before its request, or nil.
	Gate(t *Task) *event.Blocker
	// Admit chooses which of the ready tasks start in this round, for example to keep to a limit. A task is ready
	// if Gate has returned nil for it.
	Admit(ready []*Task) ([]*Task, error)
	// Request sends one request for the tasks. taskErrs[i] is nil if Kafka has accepted tasks[i]. requestErr is set if
	// the request has failed as a whole, and taskErrs can then be nil. session.SendFunc has the details.
	Request(ctx context.Context, tasks []*Task) (taskErrs []error, requestErr error)
	// Temporary adds to wanted the temporary settings, such as throttles, that the kind needs now. The kind must
	// remember its tasks from the earlier calls. At the end of the round, the loop writes the wanted settings, and
	// restores every setting that no kind has added.
	//
	// So a task that needs a setting first cannot start at once. For example, Admit holds a move back in one round,
	// Temporary adds the move's throttle, and Admit starts the move in a later round.
	Temporary(wanted temporary.Wanted)
}

// Conditional is a kind that can refuse a whole plan.
type Conditional interface {
	Kind
	// Precondition returns a refusal if the plan's steps of this kind must not start in
	// the live cluster. The preflight calls it if there are such steps.
	Precondition() error
}

// Destroyer is a kind whose steps can delete records.
type Destroyer interface {
	Kind
	// Destroys reports whether a step can delete records. If so, the loop reads the whole cluster right
	// before the request, and calls Unconsented.
	Destroys(s *plans.Step) bool
	// Unconsented checks whether a step would delete records of the live cluster without consent. If so, it
	// returns an explanation. It returns "" if the step can run.
	Unconsented(s *plans.Step, live *state.Snapshot) string
}

// ClusterWide is a kind whose steps have no topic, but can affect all topics.
type ClusterWide interface {
	Kind
	// DependsOnAllISRs reports whether the gate of a step checks the ISRs of all topics, as it does for a change of the
	// default min.insync.replicas. A gate sees the ISRs of only one broker's metadata, which can be stale. So right
	// before the request, the loop asks two brokers for all ISRs. If either contradicts that metadata, the step waits.
	DependsOnAllISRs(s *plans.Step) bool
}

// Copier is a kind whose tasks copy data. Such tasks take long, and can continue after the run has ended.
type Copier interface {
	Kind
	Annotator
	// CancelUnsafe cancels the copies that must not continue, and reports whether it has sent a cancel.
	// The loop calls it before Admit. After a cancel, no task of this kind starts in the same round.
	CancelUnsafe() (bool, error)
}

// Annotator is a kind whose requests change what the journal knows about copies.
type Annotator interface {
	// Annotate adds details to the journal's record of a request, so that `ballast cancel` and later runs
	// can find the copies.
	Annotate(w *journal.Write, tasks []*Task)
}

// Batcher is a kind whose requests are announced to the user as numbered batches: "Batch 3: gates passed, ...".
type Batcher interface {
	// DescribeBatch returns the size and the passed gates of a batch that was just submitted. The caller sets Number.
	DescribeBatch(tasks []*Task) event.Batch
}

// Cleaner is a kind that has something to undo at the end of a run, however the run ends.
type Cleaner interface {
	// CleanUp undoes the kind's temporary changes. Its error names the changes that remain.
	CleanUp() error
}

// Guard is a kind that can give up work in order to protect clients, including the work of earlier runs.
type Guard interface {
	// Failure says what the kind has given up, or is nil. The run then fails, even if all steps of its plan are done.
	Failure() error
}

// Admit returns the ready tasks of a kind that start now. If the kind has just cancelled a copy, no task
// starts, because the gates must first see the result of the cancel.
func Admit(kind Kind, ready []*Task) ([]*Task, error) {
	if copier, ok := kind.(Copier); ok {
		if cancelled, err := copier.CancelUnsafe(); cancelled || err != nil {
			return nil, err
		}
	}
	return kind.Admit(ready)
}

// Send sends one request for tasks of a kind, and records it in the journal.
//
// taskErrs[i] is nil if Kafka has accepted tasks[i]. If the request has failed as a whole, each affected task has that
// error. Send marks all tasks as submitted, even those with an error. The caller decides which to retry or to fail.
//
// stopErr is set if the run must stop writing, for example because its lock is lost. Send then marks the tasks only
// if it has sent the request.
func Send(s *session.Session, kind Kind, tasks []*Task) (taskErrs []error, stopErr error) {
	w := journal.Write{Op: journal.Op(kind.Info().Kind), Items: lists.Map(tasks, (*Task).Item)}
	if annotator, ok := kind.(Annotator); ok {
		annotator.Annotate(&w, tasks)
	}
	return s.Write(w, len(tasks), func(ctx context.Context) ([]error, error) {
		errs, err := kind.Request(ctx, tasks)
		for _, t := range tasks {
			t.Ours = true
			t.SetStatus(Submitted)
		}
		return errs, err
	})
}

// Info has the constants of a kind of step.
type Info struct {
	Kind plans.Kind
	// APIs lists the Kafka APIs that the kind needs, and that some clusters lack.
	APIs []state.API

	// Noun comes before a task's subject in messages, for example "creation of".
	Noun string
	// Started announces tasks that take long, for example "Moving". It is empty for quick tasks.
	Started string
	// Done announces tasks that have succeeded, for example "Created".
	Done string
	// DoneEvent is the kind of event that announces a success. It defaults to event.StepDone.
	DoneEvent event.Kind
	// WhyReverted is the failure message for a task whose write somebody has undone, for example "another tool has
	// cancelled its move".
	WhyReverted string

	// AlreadyErr is the error with which Kafka says that there is nothing left to do, such as TOPIC_ALREADY_EXISTS.
	// The cause can be an earlier try whose response was lost, or somebody else's request.
	AlreadyErr error
	// RetryErr is an error after which this kind's request can succeed later, in addition to the errors
	// that are retried for all kinds.
	RetryErr error

	// BypassesMetadata is true if a broker carries out the request without the controller. The broker then shows the
	// result at once, even if its metadata is behind.
	BypassesMetadata bool

	// FailsAlone is true if the failure of a task leaves other tasks alone. By default, the pending tasks with the same
	// Task.Address fail too. For example, if the move of orders-0 fails, the move of orders-1 does not start.
	FailsAlone bool
}

// ReplyOf says what Kafka's error for one task proves about the effect of the task's request.
func (i Info) ReplyOf(taskErr error) Reply {
	switch {
	case taskErr == nil:
		return CarriedOut // Kafka has accepted this very request.
	case i.AlreadyErr != nil && errors.Is(taskErr, i.AlreadyErr):
		return Confirmed // The work is done, but somebody else's request may have done it.
	}
	return Unconfirmed
}

// Basic provides default methods for a Kind. Embed it, and implement at least Info, Permissions, Check and
// Request.
type Basic struct{}

// Tasks returns one task per step.
func (Basic) Tasks(steps []*plans.Step) []*Task {
	return lists.Map(steps, func(s *plans.Step) *Task {
		return &Task{Step: s, Address: s.Address, Topic: s.Topic}
	})
}

func (Basic) Read([]*Task) error                   { return nil }
func (Basic) Ended([]*Task) error                  { return nil }
func (Basic) Gate(*Task) *event.Blocker            { return nil }
func (Basic) Admit(ready []*Task) ([]*Task, error) { return ready, nil }
func (Basic) Temporary(temporary.Wanted)           {}

// PartitionTasks returns one task for each partition in the Moves of the steps.
func PartitionTasks(steps []*plans.Step) []*Task {
	var tasks []*Task
	for _, s := range steps {
		for i := range s.Moves {
			tasks = append(tasks, &Task{Step: s, Address: s.Address, Topic: s.Topic, Move: &s.Moves[i]})
		}
	}
	return tasks
}
