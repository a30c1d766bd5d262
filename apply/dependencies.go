package apply

import (
	"cmp"
	"slices"

	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

// dependencies works out which tasks must wait for other tasks. A plan orders its steps in two ways. With
// Step.WaitsFor, a task waits as long as the earlier task is active, even if it then fails. With
// Step.Needs, a task starts only if the earlier task has succeeded.
type dependencies []stepTasks

// stepTasks has the tasks of one step, and what they wait for.
type stepTasks struct {
	tasks []*step.Task
	waits []prerequisite
	state stepState
}

// prerequisite links a step to an earlier one.
type prerequisite struct {
	earlier *stepTasks
	// mustSucceed is true if the earlier step is in Step.Needs, and not only in Step.WaitsFor.
	mustSucceed bool
	// counterparts is set if both steps have one task per partition. Task i then waits only for counterparts[i], which
	// is the earlier step's task for the same partition, or nil.
	counterparts []*step.Task
}

// stepState sums up the tasks of a step.
type stepState struct {
	active bool
	// awaitsOnlyBrokers means that the controller has carried out all active tasks, and only brokers are behind.
	awaitsOnlyBrokers bool
	// unsuccessful is the first task that is neither active nor has succeeded, such as a failed one. It can be nil.
	unsuccessful *step.Task
}

func newDependencies(steps []plans.Step, tasks []*step.Task) dependencies {
	d := make(dependencies, len(steps))
	byID := map[int]*stepTasks{}
	for i := range steps {
		byID[steps[i].ID] = &d[i]
	}
	for _, t := range tasks {
		if t.Step != nil {
			byID[t.Step.ID].tasks = append(byID[t.Step.ID].tasks, t)
		}
	}
	for i := range d {
		s := &d[i]
		if s.isPerPartition() {
			slices.SortFunc(s.tasks, comparePartitions)
		}
		for _, id := range steps[i].WaitsFor {
			if earlier := byID[id]; earlier != nil {
				s.waitFor(earlier, slices.Contains(steps[i].Needs, id))
			}
		}
	}
	return d
}

func (s *stepTasks) isPerPartition() bool { return len(s.tasks) > 0 && s.tasks[0].Move != nil }

func (s *stepTasks) waitFor(earlier *stepTasks, mustSucceed bool) {
	w := prerequisite{earlier: earlier, mustSucceed: mustSucceed}
	if s.isPerPartition() && earlier.isPerPartition() {
		w.counterparts = lists.Map(s.tasks, func(t *step.Task) *step.Task { return ofSamePartition(earlier.tasks, t) })
	}
	s.waits = append(s.waits, w)
}

func comparePartitions(a, b *step.Task) int { return a.Partition().Compare(b.Partition()) }

// ofSamePartition returns the task in a sorted list that has the partition of t, or nil.
func ofSamePartition(sorted []*step.Task, t *step.Task) *step.Task {
	if i, found := slices.BinarySearchFunc(sorted, t, comparePartitions); found {
		return sorted[i]
	}
	return nil
}

// update marks the tasks that wait for other tasks. A step waits only for earlier steps, so one pass in the
// plan's order is enough.
func (d dependencies) update() {
	for i := range d {
		s := &d[i]
		for j := range s.tasks {
			s.updateTask(j)
		}
		s.state = stateOf(s.tasks...)
	}
}

func (s *stepTasks) updateTask(i int) {
	t := s.tasks[i]
	t.UnmetNeed = nil
	if t.Status != step.Pending {
		t.Turn = step.Next // Only a pending task can wait for its turn.
		return
	}
	awaitsActiveTask := false
	for _, w := range s.waits {
		earlier := w.earlier.state
		if w.counterparts != nil {
			earlier = stateOf(w.counterparts[i])
		}
		if earlier.unsuccessful != nil && w.mustSucceed {
			t.UnmetNeed = earlier.unsuccessful
		}
		// An urgent task starts once the controller has carried out the earlier tasks, even if brokers are still behind.
		overtakes := earlier.awaitsOnlyBrokers && t.IsUrgent()
		if earlier.active && !overtakes {
			awaitsActiveTask = true
		}
	}
	t.SetTurnIf(awaitsActiveTask || t.UnmetNeed != nil, step.AwaitsTask)
}

// stateOf sums up some tasks. It ignores nil.
func stateOf(tasks ...*step.Task) (s stepState) {
	allCarriedOut := true
	for _, t := range tasks {
		if t == nil || t.Status == step.Succeeded {
			continue
		}
		if !t.Active() {
			s.unsuccessful = cmp.Or(s.unsuccessful, t)
			continue
		}
		s.active = true
		_, isCopy := t.Kind.(step.Copier)
		// Late usually means that the controller has carried out the task, and only brokers are behind. For a copy, Late
		// proves nothing: somebody may have cancelled the copy instead.
		isCarriedOut := t.Late && !isCopy
		allCarriedOut = allCarriedOut && isCarriedOut
	}
	s.awaitsOnlyBrokers = s.active && allCarriedOut
	return s
}
