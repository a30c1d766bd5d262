package step

import (
	"time"

	"ballast/apply/internal/session"
	"ballast/apply/temporary"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// Spec holds the plan that a run carries out, and the state of the cluster at its start. It does not change
// once the run has its tasks.
type Spec struct {
	Plan *plans.Plan
	// Declared is the configuration. It is empty if the run has none.
	Declared *config.Desired
	// Limits are the plan's apply settings, with the throttle from -throttle if that flag is given.
	Limits config.Apply
	// ThrottleGiven is true if -throttle is given. That throttle also applies to moves of earlier runs.
	ThrottleGiven bool
	// WindowOfLastJob is the opening of the last window in which an earlier job has had its turn.
	WindowOfLastJob time.Time
	// Changes has the plan's changes by topic name.
	Changes map[string]*plans.Change
	// TemporaryMinISRs has the min ISRs that the run must lower, by topic name. A topic's min ISR stays lowered during
	// its copies. The values are computed from the live cluster instead of taken from the plan.
	TemporaryMinISRs map[string]*plans.TemporaryMinISR
	// Initial is the whole cluster before the first write, with configs and sizes. If an earlier run has left
	// a temporary min ISR in place, the topic appears with its original min ISR.
	Initial *session.View
}

// NewSpec returns the Spec for a plan, starting from the session's current view. If throttle is not nil, it
// replaces the plan's throttle. The unit is bytes per second, and 0 turns the throttle off.
func NewSpec(s *session.Session, plan *plans.Plan, throttle *int64) *Spec {
	withOriginalMinISRs := temporary.WithOriginalMinISRs(s.View.Snapshot, s.Recorded.SortedSettings())
	spec := &Spec{
		Plan:             plan,
		Declared:         &config.Desired{},
		Limits:           plan.Apply,
		ThrottleGiven:    throttle != nil,
		Changes:          map[string]*plans.Change{},
		TemporaryMinISRs: map[string]*plans.TemporaryMinISR{},
		Initial:          session.NewView(withOriginalMinISRs, s.View.At),
	}
	if spec.ThrottleGiven {
		spec.Limits.Throttle = config.Throttle{BytesPerSecond: *throttle}
	}
	minISR := spec.Initial.MinISRs()
	for i := range plan.Changes {
		c := &plan.Changes[i]
		spec.Changes[c.Topic] = c
		if h := plans.TemporaryMinISRFor(c, spec.Initial.Snapshot, minISR[c.Topic]); h != nil {
			spec.TemporaryMinISRs[c.Topic] = h
		}
	}
	return spec
}

// Assignment returns the plan's assignment of a partition. If the plan has none, the result is empty, but not nil.
func (spec *Spec) Assignment(tp state.TopicPartition) *plans.Assignment {
	if c := spec.Changes[tp.Topic]; c != nil {
		if a := c.Assignment(tp.Partition); a != nil {
			return a
		}
	}
	return &plans.Assignment{}
}

// OnlyBalances reports whether the balance block is the plan's only -target, as in a scheduled job.
func (spec *Spec) OnlyBalances() bool {
	return len(spec.Plan.Targets) == 1 && spec.Plan.Targets[0] == "balance"
}

// StepsOf returns the plan's steps of a kind.
func (spec *Spec) StepsOf(kind plans.Kind) (steps []*plans.Step) {
	for i := range spec.Plan.Steps {
		if spec.Plan.Steps[i].Kind == kind {
			steps = append(steps, &spec.Plan.Steps[i])
		}
	}
	return steps
}

// Recreated is the conflict of an unfinished task whose topic was deleted and created again.
var Recreated = Conflict("it was deleted and created again")

// IsRecreated reports whether a topic was deleted and created again under the same name. It compares the
// topic's id (KIP-516) with the id in the plan or, if the plan has none, with the id at the start of the
// run.
func (spec *Spec) IsRecreated(t *state.Topic) bool {
	if c := spec.Changes[t.Name]; c != nil && c.TopicID != "" && t.ID != "" {
		return c.TopicID != t.ID
	}
	was := spec.Initial.Topic(t.Name)
	return was != nil && was.HasDifferentID(t)
}

// MinISROn is state.Snapshot.MinISROn for the time of a run. A min ISR that the plan sets is the same on all brokers.
func (spec *Spec) MinISROn(leader state.BrokerID, topic string, minISR int) int {
	own := spec.Initial.MinISROn(leader, topic, minISR)
	if own == minISR || spec.Plan.DefaultsChange().InheritedAs(state.MinISRConfig) != nil {
		return minISR
	}
	if c := spec.Changes[topic]; c != nil && c.Changed(state.MinISRConfig) != nil {
		return minISR
	}
	return own
}
