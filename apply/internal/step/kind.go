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
// through this interface and its extensions below. docs/architecture.md says
// how to add a kind.
//
// In each round, the loop calls Read, Check, Ended, Gate, Admit, Request and Temporary, in this order.
type Kind interface {
	// Info returns the names and the error codes of the kind.
	Info() Info
	// Tasks splits the plan's steps of this kind into parts that succeed or fail alone.
	Tasks(steps []*plans.Step) []*Task
	// Rights returns the rights that a step needs.
	Rights(s *plans.Step) []state.Right

	// Read fetches the data that Check and Gate need beyond the metadata, such as configs or ACLs.
	Read(unfinished []*Task) error
	// Check reports how far a task is, by comparing the cluster with the state before and after the task.
	//
	// Stale metadata can look like an undone write. To let the loop tell them apart, fill in Observation.Answers or
	// implement Placer. A kind with Info.BypassesMetadata needs neither.
	Check(t *Task) Observation
	// Ended is called with the tasks that have succeeded or failed since its last call.
	Ended(tasks []*Task) error
	// Gate returns what a task has to wait for before its request, or nil.
	Gate(t *Task) *event.Blocker
	// Admit chooses which of the ready tasks start in this round, for example to keep to a limit. A task is ready
	// if Gate has returned nil for it.
	Admit(ready []*Task) ([]*Task, error)
	// Request sends one request for the tasks, and returns an error for each of them. The second result is
	// an error of the request as a whole.
	Request(ctx context.Context, tasks []*Task) ([]error, error)
	// Temporary adds to its argument the temporary settings that the tasks need now. The loop restores
	// every setting that no kind adds.
	Temporary(wanted temporary.Wanted)
}

// Conditional is a kind that can refuse a whole plan.
type Conditional interface {
	Kind
	// Precondition returns a *session.Refusal if the plan's steps of this kind must not start in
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
	// DependsOnAllISRs reports whether the gate of a step checks the ISRs of all topics. If so, the loop has two
	// brokers confirm them right before the request.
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
	// Annotate adds details to the journal's record of a request, so that cancel and later runs
	// can find the copies.
	Annotate(w *journal.Write, tasks []*Task)
}

// Cleaner is a kind that has something to undo at the end of a run, however the run ends.
type Cleaner interface {
	// CleanUp undoes the kind's temporary changes. Its error names the changes that remain.
	CleanUp() error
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

// Send sends one request for tasks of a kind, records it in the journal, and marks the tasks as submitted.
// It returns one error per task, and a separate error if the run must stop writing. See session.Session.Write.
func Send(s *session.Session, kind Kind, tasks []*Task) ([]error, error) {
	w := journal.Write{Op: journal.Op(kind.Info().Kind), Items: lists.Map(tasks, (*Task).Item)}
	if annotator, ok := kind.(Annotator); ok {
		annotator.Annotate(&w, tasks)
	}
	errs, err := s.Write(w, len(tasks), func(ctx context.Context) ([]error, error) { return kind.Request(ctx, tasks) })
	if err != nil {
		return nil, err
	}
	for _, t := range tasks {
		t.Ours = true
		t.SetStatus(Submitted)
	}
	return errs, nil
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

	// AlreadyErr is the error with which Kafka answers if the request was carried out before, for example
	// by an earlier try whose answer was lost.
	AlreadyErr error
	// RetryErr is an error after which this kind's request can succeed later, in addition to the errors
	// that are retried for all kinds.
	RetryErr error

	// BypassesMetadata is true if a broker carries out the request without the controller. The broker then shows the
	// result at once, even if its metadata is behind.
	BypassesMetadata bool

	// FailsAlone is true if the failure of a task does not fail the other tasks with the same address.
	FailsAlone bool
}

// ReplyOf classifies Kafka's answer to a request of this kind.
func (i Info) ReplyOf(answer error) Reply {
	switch {
	case answer == nil:
		return CarriedOut
	case i.AlreadyErr != nil && errors.Is(answer, i.AlreadyErr):
		return Confirmed
	}
	return Unconfirmed
}

// Basic provides default methods for a Kind. Embed it, and implement at least Info, Rights, Check and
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

// Batcher is a Kind whose requests are reported as batches.
type Batcher interface {
	// DescribeBatch returns the size and the passed gates of a batch that was just submitted. The caller sets Number.
	DescribeBatch(tasks []*Task) event.Batch
}
