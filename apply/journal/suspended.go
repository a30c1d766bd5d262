package journal

import "encoding/json"

// Suspended is an unfinished plan that waits while a plan with a limited scope runs. Its
// fields are those of Begin.
type Suspended struct {
	Plan     json.RawMessage `json:"plan"`
	Outline  *Outline        `json:"outline,omitempty"`
	Throttle *int64          `json:"throttle,omitempty"`
	Baseline Baseline        `json:"baseline"`
}

// Begin returns the record from which the plan can be resumed.
func (s Suspended) Begin() *Begin {
	return &Begin{Plan: s.Plan, Outline: s.Outline, Throttle: s.Throttle, Baseline: s.Baseline, Waiting: true}
}
