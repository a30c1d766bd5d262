package step

import (
	"ballast/plans"
)

// Left is a part of the plan that was not carried out.
type Left struct {
	Step       int           `json:"step"`
	Kind       plans.Kind    `json:"kind"`
	Address    plans.Address `json:"address,omitempty"`
	Topic      string        `json:"topic,omitempty"`
	Partitions []int32       `json:"partitions,omitempty"`
	Why        string        `json:"why,omitempty"`
}

// Left describes a task that was not carried out.
func (t *Task) Left() Left {
	l := Left{Step: t.Step.ID, Kind: t.Step.Kind, Address: t.Address, Topic: t.Topic, Why: t.Failure}
	if t.hasPartition() {
		l.Partitions = []int32{t.Partition().Partition}
	}
	switch {
	case t.UnmetNeed != nil:
		l.Why = "it needs the " + t.UnmetNeed.String()
	case t.Postponed:
		l.Why = t.Blocker.Why
	}
	return l
}
