package step

import (
	"ballast/apply/event"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// Left describes a part of the plan that was not carried out, for the result of a command. Step is the id
// of its step. Partitions is empty if the part is the whole step.
type Left struct {
	Step       int           `json:"step"`
	Kind       plans.Kind    `json:"kind"`
	Address    plans.Address `json:"address,omitempty"`
	Topic      string        `json:"topic,omitempty"`
	Partitions []int32       `json:"partitions,omitempty"`
	Why        string        `json:"why,omitempty"`
	Remedies   []diag.Remedy `json:"remedies,omitempty"`
	// Blocker is what a postponed part has waited for, or nil. With several Partitions, it is that of the first.
	Blocker *event.Blocker `json:"-"`
	// AwaitsWindow is the result of Task.AwaitsWindow.
	AwaitsWindow bool `json:"-"`
}

// Left describes the task as a part of the plan that was not carried out, with the reason if there is one.
func (t *Task) Left() Left {
	l := Left{
		Step:     t.Step.ID,
		Kind:     t.Step.Kind,
		Address:  t.Address,
		Topic:    t.Topic,
		Why:      t.whyLeft(),
		Remedies: t.Remedies,

		AwaitsWindow: t.AwaitsWindow(),
	}
	if t.Postponed && t.UnmetNeed == nil {
		l.Blocker = t.Blocker
	}
	if t.Step.Kind == plans.SetValues && t.Failure == "" {
		l.Remedies = retentionAlone(t.Step)
	}
	if t.hasPartition() {
		l.Partitions = []int32{t.Partition().Partition}
	}
	return l
}

// retentionAlone returns the command for a default retention that waits in one step with the default min ISR, if any.
// The min ISR can wait for copies that need the very space which a shorter retention frees.
func retentionAlone(s *plans.Step) []diag.Remedy {
	entity, _ := s.Address.Entity()
	var targets []string
	for _, c := range s.Config {
		if state.IsRetentionKey(entity.Kind().Key(c.Name).Topic) {
			targets = append(targets, plans.ValueKey(entity, c.Name).Target())
		}
	}
	if len(targets) == 0 || s.Changed(state.MinISRConfig) == nil {
		return nil
	}
	command := phrase.ApplyCommand.With(phrase.TargetFlags(targets)...)
	return []diag.Remedy{{Purpose: "To apply the retention alone", Command: command}}
}

// whyLeft says why the task was not carried out. It returns "" if the task has recorded no reason.
func (t *Task) whyLeft() string {
	switch {
	case t.UnmetNeed != nil:
		return "it needs the " + t.UnmetNeed.String() // For example, "it needs the move of orders-0".
	case t.Postponed:
		return t.Blocker.Why // A postponed task keeps the Blocker that it has waited for.
	}
	return t.Failure
}
