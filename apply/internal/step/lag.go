package step

import (
	"fmt"

	"ballast/state"
)

// This file has the types with which a Kind of task reports brokers that are behind. A broker is behind if its
// metadata lacks recent writes. The loop reacts to such brokers in lag.go of package apply.

// Propagation says which brokers show a task's write, and which do not. Brokers that gave no response are in neither
// list.
type Propagation struct{ ShownBy, Behind []state.BrokerID }

// Add notes the response of one broker.
func (a *Propagation) Add(id state.BrokerID, isShown bool) {
	if isShown {
		a.ShownBy = append(a.ShownBy, id)
	} else {
		a.Behind = append(a.Behind, id)
	}
}

// Observation sums up the responses, of which there must be at least one:
//   - If all responses show the write, the task is completed.
//   - If some responses show the write and the task is submitted, the task is late.
//   - Otherwise the stage is StageNotStarted, even for a submitted task. If no broker shows the write, the responses do
//     not prove that it was carried out. The loop then waits if Kafka has accepted the request, and retries if the
//     request got no response.
func (a *Propagation) Observation(t *Task) Observation {
	switch {
	case len(a.Behind) == 0:
		return Completed
	case len(a.ShownBy) > 0 && t.Status == Submitted:
		return Observation{Stage: StageLate, ShownByBrokers: a}
	}
	return Observation{Stage: StageNotStarted, ShownByBrokers: a}
}

// Late is the observation for a task whose write was carried out, but is not shown by the brokers yet. It has no
// responses of single brokers.
var Late = Observation{Stage: StageLate}

// LateOr is like Late, but also names a second possible reason why the write is missing, besides lag. The user sees
// that reason if the brokers never show the write. It is formatted like fmt.Sprintf.
func LateOr(why string, args ...any) Observation {
	return Observation{Stage: StageLate, Why: fmt.Sprintf(why, args...)}
}

// Placer is an optional interface for a Kind whose requests put new replicas on brokers. New replicas keep a broker
// busy, so the loop starts no such task on a broker that is behind.
type Placer interface {
	// Receivers returns the brokers that get a replica.
	Receivers(t *Task) []state.BrokerID
	// IsShown reports whether a broker has learned of a task's request. The argument topic comes from the metadata of
	// that broker alone. Metadata does not report moves, so Adding and Removing are empty in all partitions.
	IsShown(t *Task, topic *state.Topic) bool
}

// Urgent is an optional interface for a Kind with tasks that must not wait for brokers that are behind.
type Urgent interface {
	IsUrgent(t *Task) bool
}

// IsUrgent reports whether the task must not wait for brokers that are behind.
func (t *Task) IsUrgent() bool {
	kind, ok := t.Kind.(Urgent)
	return ok && kind.IsUrgent(t)
}
