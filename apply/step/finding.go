package step

import (
	"fmt"

	"ballast/apply/event"
)

// Finding is what the cluster shows of a task. The zero value is unknown.
type Finding struct {
	Stage Stage
	Why   string      // of unknown, altered and conflict
	Hold  *event.Hold // of InProgress: what it waits for, or nil if it advances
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

// Findings that need no details.
var (
	NotStarted   = Finding{Stage: StageNotStarted}
	Completed    = Finding{Stage: StageCompleted}
	TopicMissing = Conflict("it no longer exists")
)

// InProgress returns the finding of a task that waits for a hold, or advances if that is nil.
func InProgress(h *event.Hold) Finding { return Finding{Stage: StageInProgress, Hold: h} }

// Conflict returns the finding of a task that somebody else has got in the way of. Why is a format.
func Conflict(why string, args ...any) Finding {
	return Finding{Stage: StageConflict, Why: fmt.Sprintf(why, args...)}
}

// Altered returns the finding of a task whose request the cluster has accepted, but not followed.
// Why is a format.
func Altered(why string, args ...any) Finding {
	return Finding{Stage: StageAltered, Why: fmt.Sprintf(why, args...)}
}

// Unreadable returns the finding of a task whose stage is unknown. Why is a format.
func Unreadable(why string, args ...any) Finding {
	return Finding{Stage: StageUnknown, Why: fmt.Sprintf(why, args...)}
}
