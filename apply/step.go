package apply

import (
	"context"
	"fmt"

	"ballast/apply/journal"
	"ballast/plans"
	"ballast/state"
)

// stepKind is one kind of step, such as the creation of a topic. The loop and the preflight
// know steps only through this interface. To add a kind, write a type that embeds basicKind
// (step_partitions.go is the smallest), and add it to newKinds. See also docs/architecture.md.
//
// In each round, the loop calls read, check, ended, gate, admit, annotate, request and
// temporary, in this order.
type stepKind interface {
	// info returns the names and the error codes of the kind.
	info() kindInfo
	// tasks splits the plan's steps of this kind into parts that succeed or fail alone.
	tasks(steps []*plans.Step) []*task
	// rights returns the rights that a step needs.
	rights(s *plans.Step) []state.Right
	// precondition returns a *Refusal if the plan's steps of this kind must not start in the
	// live cluster. The preflight calls it if there are such steps.
	precondition() error
	// destroys reports whether a step can delete records. If so, the loop reads the whole
	// cluster right before the request, and asks unconsented.
	destroys(s *plans.Step) bool
	// unconsented says why a step would delete records in the live cluster that nobody has
	// agreed to lose, or returns "".
	unconsented(s *plans.Step, live *state.Snapshot) string

	// read reads what the unfinished tasks depend on and metadata does not show.
	read(unfinished []*task) error
	// check compares a task with the cluster: with what it assumes, and what it leads to.
	check(t *task) finding
	// ended is called with the tasks that have succeeded or failed since its last call.
	ended(tasks []*task) error
	// gate returns what a task has to wait for before its request, or nil.
	gate(t *task) *Hold
	// admit returns those of the tasks with open gates that start now.
	admit(ready []*task) ([]*task, error)
	// annotate adds details to the journal's record of a request. Work that outlasts a run
	// needs them, so that cancel and later runs can find it.
	annotate(w *journal.Write, tasks []*task)
	// request sends one request for the tasks, and returns an error for each of them.
	request(ctx context.Context, tasks []*task) ([]error, error)
	// temporary adds the temporary settings that the tasks need now. All others are restored.
	temporary(wanted wantedSettings)
}

// newKinds returns all kinds of step, in the order in which they start within a round.
func newKinds(r *run) []stepKind {
	basic := basicKind{r}
	moves := &reassign{basicKind: basic}
	return []stepKind{
		&changeACLs{basicKind: basic},
		&cordon{basicKind: basic},
		&createTopic{basicKind: basic},
		&setConfig{basicKind: basic},
		moves,
		&moveLogDir{basicKind: basic, reassign: moves},
		&addPartitions{basic},
		&electLeaders{basic},
		&deleteTopic{basic},
		&changeACLs{basicKind: basic, revokes: true},
	}
}

// kindInfo has the constants of a kind of step.
type kindInfo struct {
	kind plans.Kind
	apis []state.API // required APIs that some clusters lack

	noun        string    // before a task's subject: "creation of"
	started     string    // if tasks take long: "Moving"
	done        string    // "Created"
	doneEvent   EventKind // "" for EventStepDone
	whyReverted string    // why a task fails if Kafka has accepted it, but does not show it

	alreadyErr error // Kafka's error if an earlier request, whose answer was lost, was carried out
	retryErr   error // an error after which the request can succeed later, beyond the usual ones

	failsAlone bool // the other tasks of the address continue after a failure
}

// basicKind has the defaults for a kind whose steps are one task each, and destroy nothing.
type basicKind struct{ *run }

func (basicKind) tasks(steps []*plans.Step) []*task {
	return mapSlice(steps, func(s *plans.Step) *task {
		return &task{step: s, address: s.Address, topic: s.Topic}
	})
}

func (basicKind) precondition() error                             { return nil }
func (basicKind) destroys(*plans.Step) bool                       { return false }
func (basicKind) unconsented(*plans.Step, *state.Snapshot) string { return "" }
func (basicKind) read([]*task) error                              { return nil }
func (basicKind) ended([]*task) error                             { return nil }
func (basicKind) gate(*task) *Hold                                { return nil }
func (basicKind) admit(ready []*task) ([]*task, error)            { return ready, nil }
func (basicKind) annotate(*journal.Write, []*task)                {}
func (basicKind) temporary(wantedSettings)                        {}

// partitionTasks returns one task for each partition of some steps.
func partitionTasks(steps []*plans.Step) []*task {
	var tasks []*task
	for _, s := range steps {
		for i := range s.Moves {
			tasks = append(tasks, &task{step: s, address: s.Address, topic: s.Topic, move: &s.Moves[i]})
		}
	}
	return tasks
}

// finding is what the cluster shows of a task. The zero value is unknown.
type finding struct {
	stage stage
	why   string // of unknown and conflict
	hold  *Hold  // of inProgress: what it waits for, or nil if it advances
}

// stage is how far the cluster is with a task.
type stage int

const (
	stageUnknown    stage = iota // it cannot be read, so the task neither starts nor ends
	stageNotStarted              // as the plan assumes
	stageInProgress              // on its way to what the plan wants
	stageCompleted               // as the plan wants
	stageConflict                // somebody else has changed it
)

var (
	notStarted   = finding{stage: stageNotStarted}
	completed    = finding{stage: stageCompleted}
	topicMissing = conflict("it no longer exists")
)

func inProgress(h *Hold) finding { return finding{stage: stageInProgress, hold: h} }

func conflict(why string, args ...any) finding {
	return finding{stage: stageConflict, why: fmt.Sprintf(why, args...)}
}

func unreadable(why string, args ...any) finding {
	return finding{stage: stageUnknown, why: fmt.Sprintf(why, args...)}
}
