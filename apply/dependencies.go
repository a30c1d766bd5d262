package apply

import (
	"slices"

	"ballast/apply/internal/step"
	"ballast/planner/plans"
)

// dependencies works out which tasks must wait for other tasks. A plan orders its steps in two ways. With
// Step.WaitsFor, a task waits as long as the earlier task is active, even if it then fails. With
// Step.Needs, a task starts only if the earlier task has succeeded.
type dependencies struct {
	steps  []plans.Step
	byStep map[int][]*step.Task
}

// stepState sums up the tasks of a step.
type stepState struct {
	active bool
	// unmetNeed is a task that has not succeeded and that the run no longer waits for, or nil.
	unmetNeed *step.Task
}

func newDependencies(steps []plans.Step, tasks []*step.Task) dependencies {
	d := dependencies{steps: steps, byStep: map[int][]*step.Task{}}
	for _, t := range tasks {
		if t.Step == nil {
			continue
		}
		d.byStep[t.Step.ID] = append(d.byStep[t.Step.ID], t)
	}
	for _, tasks := range d.byStep {
		if tasks[0].Move != nil {
			slices.SortFunc(tasks, comparePartitions)
		}
	}
	return d
}

func comparePartitions(a, b *step.Task) int { return a.Partition().Compare(b.Partition()) }

// ofSamePartition returns the task in a sorted list that has the partition of t, or nil.
func ofSamePartition(sorted []*step.Task, t *step.Task) *step.Task {
	if i, found := slices.BinarySearchFunc(sorted, t, comparePartitions); found {
		return sorted[i]
	}
	return nil
}

// update sets Blocked and UnmetNeed of all tasks. A step waits only for earlier steps, so one pass in the
// plan's order is enough.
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
			// If both steps have one task per partition, a task waits only for the task of the same
			// partition.
			before = stateOf(ofSamePartition(others, t))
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
