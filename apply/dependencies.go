package apply

import (
	"slices"

	"ballast/apply/step"
	"ballast/plans"
	"ballast/state"
)

// dependencies finds out which tasks wait for others. A task that comes after another one
// waits while the run waits for that one. A task that needs another one starts only if that
// one has succeeded.
type dependencies struct {
	steps       []plans.Step
	byStep      map[int][]*step.Task
	byPartition map[stepPartition]*step.Task
}

type stepPartition struct {
	step      int
	partition state.TopicPartition
}

// stepState sums up the tasks of a step.
type stepState struct {
	active    bool
	unmetNeed *step.Task // one that has not succeeded, and that the run no longer waits for
}

func newDependencies(steps []plans.Step, tasks []*step.Task) dependencies {
	d := dependencies{steps: steps, byStep: map[int][]*step.Task{}, byPartition: map[stepPartition]*step.Task{}}
	for _, t := range tasks {
		if t.Step == nil {
			continue
		}
		d.byStep[t.Step.ID] = append(d.byStep[t.Step.ID], t)
		if t.Move != nil {
			d.byPartition[stepPartition{t.Step.ID, t.Partition()}] = t
		}
	}
	return d
}

// update sets blocked and UnmetNeed of all tasks. A step only waits for earlier ones, so one
// pass is enough.
func (d dependencies) update() {
	states := map[int]stepState{}
	for i := range d.steps {
		id := d.steps[i].ID
		for _, t := range d.byStep[id] {
			d.updateTask(t, states)
		}
		states[id] = stateOf(d.byStep[id]...)
	}
}

func (d dependencies) updateTask(t *step.Task, states map[int]stepState) {
	t.Blocked = false
	t.UnmetNeed = nil
	if t.Status != step.Pending {
		return
	}
	for _, id := range t.Step.WaitsFor {
		before := states[id]
		if others := d.byStep[id]; t.Move != nil && len(others) > 0 && others[0].Move != nil {
			// Between two steps about partitions, each partition waits only for itself.
			before = stateOf(d.byPartition[stepPartition{id, t.Partition()}])
		}
		if before.unmetNeed != nil && slices.Contains(t.Step.Needs, id) {
			t.UnmetNeed = before.unmetNeed
		}
		t.Blocked = t.Blocked || before.active || t.UnmetNeed != nil
	}
}

func stateOf(tasks ...*step.Task) (s stepState) {
	for _, t := range tasks {
		switch {
		case t == nil, t.Status == step.Succeeded:
		case t.Active():
			s.active = true
		case s.unmetNeed == nil:
			s.unmetNeed = t
		}
	}
	return s
}
