package apply

import (
	"time"

	"ballast/apply/throttle"
	"ballast/plans"
	"ballast/state"
)

// EventKind says what an Event is about.
type EventKind string

// The kinds of events.
const (
	EventStarted          EventKind = "started"           // the run has the lock, and the plan is still true
	EventAlready          EventKind = "already"           // something was as planned before: nothing was written
	EventAdopted          EventKind = "adopted"           // moves to the planned brokers are already in flight, and are not submitted again
	EventSubmitted        EventKind = "submitted"         // moves were submitted
	EventProgress         EventKind = "progress"          // of all moves: see Progress
	EventStepDone         EventKind = "step_done"         // a part of the plan is done
	EventElected          EventKind = "elected"           // preferred leaders lead
	EventGateWaiting      EventKind = "gate_waiting"      // parts of the plan wait for something: see Holds
	EventGateOpen         EventKind = "gate_open"         // and do so no longer
	EventDeferred         EventKind = "deferred"          // a part has waited too long, but still starts if its gate opens
	EventFailed           EventKind = "failed"            // a part has failed; the others continue
	EventThrottleSet      EventKind = "throttle_set"      // throttles are on and were read back
	EventThrottleRestored EventKind = "throttle_restored" // throttles are as they were before
	EventThrottleLeft     EventKind = "throttle_left"     // somebody has changed a throttle: it is theirs now
	EventMinISRHeld       EventKind = "min_isr_held"      // a topic's min.insync.replicas is lowered for its copies
	EventMinISRRestored   EventKind = "min_isr_restored"  // and is as before again
	EventSkipped          EventKind = "skipped"           // something is not done on purpose, such as a dead broker's throttle
	EventRetry            EventKind = "retry"             // a request is repeated once its effect is known
	EventCanceled         EventKind = "canceled"          // moves were cancelled
	EventDrained          EventKind = "drained"           // what a drained broker's log dirs hold
	EventWarning          EventKind = "warning"           // an operator should know this; the run continues
	EventStopped          EventKind = "stopped"           // the run ends, and something is left to do
	EventDone             EventKind = "done"              // the cluster is as planned
)

// Event is something that happens while a plan is carried out. It is plain data; only
// the fields that go with Kind are set.
type Event struct {
	At         time.Time              `json:"at"`
	Kind       EventKind              `json:"event"`
	Message    string                 `json:"message"`         // one sentence that says all of it
	Step       int                    `json:"step,omitempty"`  // its id in the plan
	Steps      int                    `json:"steps,omitempty"` // how many the plan has
	StepKind   plans.Kind             `json:"step_kind,omitempty"`
	Address    plans.Address          `json:"address,omitempty"` // if it is about one
	Topic      string                 `json:"topic,omitempty"`   // if it is about one
	Partitions []state.TopicPartition `json:"partitions,omitempty"`
	Brokers    []state.BrokerID       `json:"brokers,omitempty"`
	Holds      []Hold                 `json:"holds,omitempty"` // what is waited for
	Waited     float64                `json:"waited_seconds,omitempty"`
	Timeout    float64                `json:"timeout_seconds,omitempty"`
	Progress   *Progress              `json:"progress,omitempty"`
	Throttles  []ThrottleChange       `json:"throttles,omitempty"`
}

// Hold is a closed gate: one thing that parts of the plan wait for. It has nothing to do with
// a plans.MinISRHold, which is a temporary config.
type Hold struct {
	Gate       string         `json:"gate"`            // the gate's name, e.g. "under_replicated"
	Topic      string         `json:"topic,omitempty"` // "" if it is about a broker
	Partition  int32          `json:"partition"`
	Broker     state.BrokerID `json:"broker"`               // -1 if it is about none
	Why        string         `json:"why"`                  // what is wrong
	Do         string         `json:"do"`                   // what an operator can do
	Seconds    float64        `json:"seconds"`              // how long it has been waited for
	Partitions int            `json:"partitions,omitempty"` // how many wait for it

	lasting bool      // waiting does not help, so its tasks are postponed at once
	more    []*Hold   // further reasons of the same gate
	until   time.Time // of unhealthy partitions and brokers: they stay on hold until then
}

// Progress is how far the moves of a plan have come.
type Progress struct {
	Moves     int     `json:"moves"`
	MovesDone int     `json:"moves_done"`
	InFlight  int     `json:"in_flight"`
	Bytes     int64   `json:"bytes"` // to copy, of known sizes
	BytesDone int64   `json:"bytes_done"`
	Left      float64 `json:"left"`    // seconds, -1 if unknown
	Elapsed   float64 `json:"elapsed"` // seconds of this run
	throttle.Pace
}

// ThrottleChange is a throttle that was set or restored.
type ThrottleChange struct {
	Resource state.ConfigResource `json:"resource"`
	Name     string               `json:"name"`
	Before   *string              `json:"before"` // nil: the resource had no value of its own
	After    *string              `json:"after"`
}
