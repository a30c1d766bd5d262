package step

import (
	"ballast/apply/session"
	"ballast/apply/temporary"
	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// Job is what a run carries out, and the cluster that it began with. It does not change during
// the run.
type Job struct {
	Plan          *plans.Plan
	Limits        config.Apply                      // the plan's, unless flags or -resume replace them
	ThrottleGiven bool                              // by a flag, so it also holds for the moves of earlier runs
	Changes       map[string]*plans.Change          // by topic
	MinISRHolds   map[string]*plans.TemporaryMinISR // by topic: those that the live cluster needs
	Initial       *session.View                     // the whole cluster before the first write, with configs and sizes
}

// NewJob returns the job of a plan in the session's view of the cluster. A throttle in bytes per
// second replaces the plan's; 0 is none, and nil keeps the plan's.
func NewJob(s *session.Session, plan *plans.Plan, throttle *int64) *Job {
	j := &Job{
		Plan:          plan,
		Limits:        plan.Apply,
		ThrottleGiven: throttle != nil,
		Changes:       map[string]*plans.Change{},
		MinISRHolds:   map[string]*plans.TemporaryMinISR{},
		Initial:       session.NewView(temporary.WithoutHolds(s.View.Snapshot, s.Recorded.SortedSettings()), s.View.At),
	}
	if j.ThrottleGiven {
		j.Limits.Throttle = config.Throttle{BytesPerSecond: *throttle}
	}
	minISR := j.Initial.MinISRs()
	for i := range plan.Changes {
		c := &plan.Changes[i]
		j.Changes[c.Topic] = c
		if h := plans.TemporaryMinISRFor(c, j.Initial.Snapshot, minISR[c.Topic]); h != nil {
			j.MinISRHolds[c.Topic] = h
		}
	}
	return j
}

// StepsOf returns the plan's steps of a kind.
func (j *Job) StepsOf(kind plans.Kind) (steps []*plans.Step) {
	for i := range j.Plan.Steps {
		if j.Plan.Steps[i].Kind == kind {
			steps = append(steps, &j.Plan.Steps[i])
		}
	}
	return steps
}

// Recreated is the observation for a topic that IsRecreated.
var Recreated = Conflict("it was deleted and created again")

// IsRecreated reports whether a topic is another one than in the plan or at the start, by its
// id (KIP-516).
func (j *Job) IsRecreated(t *state.Topic) bool {
	if c := j.Changes[t.Name]; c != nil && c.TopicID != "" && t.ID != "" {
		return c.TopicID != t.ID
	}
	was := j.Initial.Topic(t.Name)
	return was != nil && was.HasDifferentID(t)
}
