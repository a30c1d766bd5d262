package apply

import (
	"slices"

	"ballast/plans"
	"ballast/state"
)

// dependencies finds out which tasks wait for others. A task that comes after another one
// waits while the run waits for that one. A task that needs another one starts only if that
// one has succeeded.
type dependencies struct {
	steps       []plans.Step
	byStep      map[int][]*task
	byPartition map[stepPartition]*task
}

type stepPartition struct {
	step      int
	partition state.TopicPartition
}

// stepState sums up the tasks of a step.
type stepState struct {
	active    bool
	unmetNeed *task // one that has not succeeded, and that the run no longer waits for
}

func newDependencies(steps []plans.Step, tasks []*task) dependencies {
	d := dependencies{steps: steps, byStep: map[int][]*task{}, byPartition: map[stepPartition]*task{}}
	for _, t := range tasks {
		if t.step == nil {
			continue
		}
		d.byStep[t.step.ID] = append(d.byStep[t.step.ID], t)
		if t.move != nil {
			d.byPartition[stepPartition{t.step.ID, t.partition()}] = t
		}
	}
	return d
}

// update sets blocked and unmetNeed of all tasks. A step only waits for earlier ones, so one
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

func (d dependencies) updateTask(t *task, states map[int]stepState) {
	t.blocked = false
	t.unmetNeed = nil
	if t.status != pending {
		return
	}
	for _, id := range t.step.WaitsFor {
		before := states[id]
		if others := d.byStep[id]; t.move != nil && len(others) > 0 && others[0].move != nil {
			// Between two steps about partitions, each partition waits only for itself.
			before = stateOf(d.byPartition[stepPartition{id, t.partition()}])
		}
		if before.unmetNeed != nil && slices.Contains(t.step.Needs, id) {
			t.unmetNeed = before.unmetNeed
		}
		t.blocked = t.blocked || before.active || t.unmetNeed != nil
	}
}

func stateOf(tasks ...*task) (s stepState) {
	for _, t := range tasks {
		switch {
		case t == nil, t.status == succeeded:
		case t.active():
			s.active = true
		case s.unmetNeed == nil:
			s.unmetNeed = t
		}
	}
	return s
}
