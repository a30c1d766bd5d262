package step

import (
	"fmt"

	"ballast/apply/event"
	"ballast/config/diag"
)

// Observation is the result of comparing a task with the cluster. The zero value has StageUnknown.
type Observation struct {
	Stage Stage
	// Why is the explanation for the user in StageUnknown, StageKafkaDidOtherwise and StageConflict. In StageLate, the
	// user sees the explanation only if the task gives up waiting for the brokers to show its write.
	Why string
	// Remedy is shown after Why. It can be nil.
	Remedy *diag.Remedy
	// Blocker is what a task in StageInProgress waits for. It is nil if the task is advancing.
	Blocker *event.Blocker
	// ShownByBrokers says which brokers show the task's write. It is nil unless brokers were asked individually.
	ShownByBrokers *Propagation
}

// With returns a copy of the observation with the given remedy.
func (o Observation) With(remedy *diag.Remedy) Observation {
	o.Remedy = remedy
	return o
}

// Stage says how far a task has come in the cluster.
type Stage int

// The stages of a task.
const (
	StageUnknown           Stage = iota // The cluster cannot be read, so the task neither starts nor ends.
	StageNotStarted                     // The cluster is as the plan assumes before the task.
	StageInProgress                     // The cluster is on its way to the planned state.
	StageCompleted                      // The cluster is as planned.
	StageLate                           // The request was carried out, but the brokers do not show that yet.
	StageKafkaDidOtherwise              // The cluster has accepted the request, but did something else.
	StageConflict                       // Somebody else has changed what the task is about.
)

// These observations are the same for every task.
var (
	NotStarted   = Observation{Stage: StageNotStarted}
	Completed    = Observation{Stage: StageCompleted}
	TopicMissing = Conflict("it no longer exists")
)

// InProgress returns an observation with StageInProgress. Pass a nil blocker if the task is advancing.
func InProgress(blocker *event.Blocker) Observation {
	return Observation{Stage: StageInProgress, Blocker: blocker}
}

// Conflict returns an observation with StageConflict. It formats the explanation like fmt.Sprintf.
func Conflict(why string, args ...any) Observation {
	return Observation{Stage: StageConflict, Why: fmt.Sprintf(why, args...)}
}

// Altered returns an observation with StageKafkaDidOtherwise. It formats the explanation like fmt.Sprintf.
func Altered(why string, args ...any) Observation {
	return Observation{Stage: StageKafkaDidOtherwise, Why: fmt.Sprintf(why, args...)}
}

// Unreadable returns an observation with StageUnknown. It formats the explanation like fmt.Sprintf.
func Unreadable(why string, args ...any) Observation {
	return Observation{Stage: StageUnknown, Why: fmt.Sprintf(why, args...)}
}
