package step

import (
	"fmt"

	"ballast/apply/event"
)

// Observation is what the cluster shows of a task. The zero value is unknown.
type Observation struct {
	Stage   Stage
	Why     string         // set if the state is unknown, altered or conflict
	Blocker *event.Blocker // set for InProgress: what it waits for, or nil if it advances
}

// Stage is how far the cluster is with a task.
type Stage int

// The stages.
const (
	StageUnknown    Stage = iota // it cannot be read, so the task neither starts nor ends
	StageNotStarted              // as the plan assumes
	StageInProgress              // on its way to the planned state
	StageCompleted               // as planned
	StageAltered                 // the cluster has accepted the request, and done something else
	StageConflict                // somebody else has changed it
)

// Observations that need no details.
var (
	NotStarted   = Observation{Stage: StageNotStarted}
	Completed    = Observation{Stage: StageCompleted}
	TopicMissing = Conflict("it no longer exists")
)

// InProgress returns the observation of a task that waits for a blocker, or advances if that is nil.
func InProgress(h *event.Blocker) Observation { return Observation{Stage: StageInProgress, Blocker: h} }

// Conflict returns the observation of a task that somebody else has got in the way of. Why is a format.
func Conflict(why string, args ...any) Observation {
	return Observation{Stage: StageConflict, Why: fmt.Sprintf(why, args...)}
}

// Altered returns the observation of a task whose request the cluster has accepted, but not followed.
// Why is a format.
func Altered(why string, args ...any) Observation {
	return Observation{Stage: StageAltered, Why: fmt.Sprintf(why, args...)}
}

// Unreadable returns the observation of a task whose stage is unknown. Why is a format.
func Unreadable(why string, args ...any) Observation {
	return Observation{Stage: StageUnknown, Why: fmt.Sprintf(why, args...)}
}
