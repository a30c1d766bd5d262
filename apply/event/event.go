package event

import (
	"time"

	"ballast/apply/throttle"
	"ballast/plans"
	"ballast/state"
)

// Kind says what an Event is about.
type Kind string

// The kinds of events.
const (
	Started          Kind = "started"           // the run has the lock, and the plan is still true
	Already          Kind = "already"           // something was as planned before: nothing was written
	Adopted          Kind = "adopted"           // moves to the planned brokers are already in flight, and are not submitted again
	Submitted        Kind = "submitted"         // moves were submitted
	Progressed       Kind = "progress"          // the moves have advanced: see Progress
	StepDone         Kind = "step_done"         // a part of the plan is done
	Elected          Kind = "elected"           // preferred leaders lead
	GateWaiting      Kind = "gate_waiting"      // parts of the plan wait for something: see Blockers
	GateOpen         Kind = "gate_open"         // they no longer wait
	Deferred         Kind = "deferred"          // a part has waited too long, but still starts if its gate opens
	Failed           Kind = "failed"            // a part has failed; the others continue
	ThrottleSet      Kind = "throttle_set"      // throttles are on and were read back
	ThrottleRestored Kind = "throttle_restored" // throttles are as they were before
	ThrottleLeft     Kind = "throttle_left"     // somebody has changed a throttle: it is theirs now
	MinISRHeld       Kind = "min_isr_held"      // a topic's min.insync.replicas is lowered for its copies
	MinISRRestored   Kind = "min_isr_restored"  // it has its earlier value again
	Skipped          Kind = "skipped"           // something is not done on purpose, such as a dead broker's throttle
	Retry            Kind = "retry"             // a request is repeated once its effect is known
	Canceled         Kind = "canceled"          // moves were cancelled
	Drained          Kind = "drained"           // what a drained broker's log dirs hold
	Warning          Kind = "warning"           // an operator should know this; the run continues
	Stopped          Kind = "stopped"           // the run ends, and something is left to do
	Done             Kind = "done"              // the cluster is as planned
)

// Event is something that happens while a plan is carried out. It is plain data; only
// the fields that go with Kind are set.
type Event struct {
	At         time.Time              `json:"at"`
	Kind       Kind                   `json:"event"`
	Message    string                 `json:"message"`         // one sentence that says all of it
	Step       int                    `json:"step,omitempty"`  // its id in the plan
	Steps      int                    `json:"steps,omitempty"` // how many the plan has
	StepKind   plans.Kind             `json:"step_kind,omitempty"`
	Address    plans.Address          `json:"address,omitempty"` // set if the event is about one address
	Topic      string                 `json:"topic,omitempty"`   // set if the event is about one topic
	Partitions []state.TopicPartition `json:"partitions,omitempty"`
	Brokers    []state.BrokerID       `json:"brokers,omitempty"`
	Blockers   []Blocker              `json:"holds,omitempty"` // what is waited for
	Waited     float64                `json:"waited_seconds,omitempty"`
	Timeout    float64                `json:"timeout_seconds,omitempty"`
	Progress   *Progress              `json:"progress,omitempty"`
	Throttles  []ThrottleChange       `json:"throttles,omitempty"`
}

// Progress is how far the moves of a plan have come.
type Progress struct {
	Moves     int     `json:"moves"`
	MovesDone int     `json:"moves_done"`
	InFlight  int     `json:"in_flight"`
	Bytes     int64   `json:"bytes"` // all bytes to copy, without unknown sizes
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
