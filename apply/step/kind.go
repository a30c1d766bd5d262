package step

import (
	"context"

	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/apply/session"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/plans"
	"ballast/state"
)

// Kind is one kind of step, such as the creation of a topic. The loop and the preflight know
// steps only through this interface and the three below. docs/architecture.md says how to add one.
//
// In each round, the loop calls Read, Check, Ended, Gate, Admit, Request and Temporary, in this
// order.
type Kind interface {
	// Info returns the names and the error codes of the kind.
	Info() Info
	// Tasks splits the plan's steps of this kind into parts that succeed or fail alone.
	Tasks(steps []*plans.Step) []*Task
	// Rights returns the rights that a step needs.
	Rights(s *plans.Step) []state.Right

	// Read reads what the unfinished tasks depend on and metadata does not show.
	Read(unfinished []*Task) error
	// Check compares a task with the cluster: with what it assumes, and what it leads to.
	Check(t *Task) Observation
	// Ended is called with the tasks that have succeeded or failed since its last call.
	Ended(tasks []*Task) error
	// Gate returns what a task has to wait for before its request, or nil.
	Gate(t *Task) *event.Blocker
	// Admit returns those of the tasks with open gates that start now.
	Admit(ready []*Task) ([]*Task, error)
	// Request sends one request for the tasks, and returns an error for each of them.
	Request(ctx context.Context, tasks []*Task) ([]error, error)
	// Temporary adds the temporary settings that the tasks need now. All others are restored.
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
	// Destroys reports whether a step can delete records. If so, the loop reads the whole
	// cluster right before the request, and asks Unconsented.
	Destroys(s *plans.Step) bool
	// Unconsented says why a step would delete records in the live cluster that nobody has
	// agreed to lose, or returns "".
	Unconsented(s *plans.Step, live *state.Snapshot) string
}

// Copier is a kind whose tasks copy data. They take long, and can outlast the run.
type Copier interface {
	Kind
	// CancelUnsafe cancels the copies that must not continue, and reports whether it has tried
	// to. The loop calls it before Admit, and then starts nothing of this kind in that round.
	CancelUnsafe() (bool, error)
	// Annotate adds details to the journal's record of a request, so that cancel and later runs
	// can find the copies.
	Annotate(w *journal.Write, tasks []*Task)
}

// Admit returns those of the ready tasks of a kind that start now. None starts in the round of
// a cancel, since the gates have to see its result.
func Admit(kind Kind, ready []*Task) ([]*Task, error) {
	if copier, ok := kind.(Copier); ok {
		if cancelled, err := copier.CancelUnsafe(); cancelled || err != nil {
			return nil, err
		}
	}
	return kind.Admit(ready)
}

// Send sends one request for tasks of a kind between its two records in the journal, and marks
// them as submitted. Its results are those of session.Session.Write.
func Send(s *session.Session, kind Kind, tasks []*Task) ([]error, error) {
	w := journal.Write{Op: journal.Op(kind.Info().Kind), Items: lists.Map(tasks, (*Task).Item)}
	if copier, ok := kind.(Copier); ok {
		copier.Annotate(&w, tasks)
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
	APIs []state.API // required APIs that some clusters lack

	Noun        string     // before a task's subject: "creation of"
	Started     string     // if tasks take long: "Moving"
	Done        string     // "Created"
	DoneEvent   event.Kind // "" for event.StepDone
	WhyReverted string     // why a task fails if Kafka has accepted it, but does not show it

	AlreadyErr error // Kafka's error if an earlier request, whose answer was lost, was carried out
	RetryErr   error // an error after which the request can succeed later, beyond the usual ones

	FailsAlone bool // the other tasks of the address continue after a failure
}

// Basic has the defaults of a kind. Embed it, and write Info, Rights, Check and Request.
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

// PartitionTasks returns one task for each partition of some steps.
func PartitionTasks(steps []*plans.Step) []*Task {
	var tasks []*Task
	for _, s := range steps {
		for i := range s.Moves {
			tasks = append(tasks, &Task{Step: s, Address: s.Address, Topic: s.Topic, Move: &s.Moves[i]})
		}
	}
	return tasks
}
