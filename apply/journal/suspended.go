package journal

import "encoding/json"

// Suspended is an unfinished plan that is set aside while a plan with a limited scope runs, such as one
// made with -target. Its fields mean the same as those of the type Begin.
type Suspended struct {
	Plan     json.RawMessage `json:"plan"`
	Outline  *Outline        `json:"outline,omitempty"`
	Throttle *int64          `json:"throttle,omitempty"`
	Baseline Baseline        `json:"baseline"`
}

// Begin returns the content of a begin record that makes the plan resumable again. The record is marked as
// Waiting, because it starts no run.
func (s Suspended) Begin() *Begin {
	return &Begin{Plan: s.Plan, Outline: s.Outline, Throttle: s.Throttle, Baseline: s.Baseline, Waiting: true}
}
