package apply

import (
	"cmp"
	"slices"

	"ballast/apply/event"
	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

// dependencies works out which tasks must wait for other tasks. It has one entry per step, in the plan's order.
//
// A task waits while the steps in its Step.WaitsFor are active, and can start even if they then fail. Step.Needs names
// those of the steps that must also succeed. An urgent task can start sooner in both cases: see holdsBack.
// A repair does not wait for a min ISR whose gate is closed.
type dependencies []stepTasks

// stepTasks has the tasks of one step, and what they wait for.
type stepTasks struct {
	// tasks is sorted by partition if the step has one task per partition.
	tasks         []*step.Task
	prerequisites []prerequisite
	// state sums up the tasks, as of the last call of dependencies.update.
	state stepState
}

// prerequisite links a step to an earlier one.
type prerequisite struct {
	earlier *stepTasks
	// mustSucceed is true if the earlier step is in Step.Needs, and not only in Step.WaitsFor.
	mustSucceed bool
	// counterparts is set if both steps have one task per partition. Task i of the later step then waits only for
	// counterparts[i], which is the earlier step's task for the same partition. If the earlier step has no such task,
	// counterparts[i] is nil, and task i does not wait for that step.
	counterparts []*step.Task
}

// stateFor sums up the earlier tasks that task i of the later step waits for.
func (p prerequisite) stateFor(i int) stepState {
	if p.counterparts != nil {
		return stateOf(p.counterparts[i])
	}
	return p.earlier.state
}

// stepState sums up some or all tasks of a step.
type stepState struct {
	// active means that at least one of the tasks is active. See step.Task.Active.
	active bool
	// awaitsOnlyBrokers means that the controller has carried out all active tasks, and only brokers are behind.
	awaitsOnlyBrokers bool
	// unsuccessful is the first task that is inactive without having succeeded, or nil. For example, the task has
	// failed, is postponed, or has an UnmetNeed itself.
	unsuccessful *step.Task
}

// holdsBack reports whether t must wait because the earlier tasks that s sums up are still active.
//
// An urgent task waits only until the controller has carried out those tasks, and not until all brokers show that. For
// example, the demotion of broker 3 is urgent, and broker 3 may be the very broker that is behind.
func (s stepState) holdsBack(t *step.Task) bool {
	if s.awaitsOnlyBrokers && t.IsUrgent() {
		return false
	}
	return s.active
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
			slices.SortFunc(s.tasks, comparePartitions) // For later steps, waitFor searches these tasks by partition.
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

// awaitsMinISRGate reports whether the step changes a min ISR, and cannot do so yet. Such a step has a single task.
func (s *stepTasks) awaitsMinISRGate() bool {
	return len(s.tasks) == 1 && s.tasks[0].Blocker != nil && s.tasks[0].Blocker.Gate == event.MinISRChangeGate
}

// waitFor adds an earlier step to the prerequisites of s. The tasks of both steps must be in their final order.
func (s *stepTasks) waitFor(earlier *stepTasks, mustSucceed bool) {
	p := prerequisite{earlier: earlier, mustSucceed: mustSucceed}
	if s.isPerPartition() && earlier.isPerPartition() {
		p.counterparts = lists.Map(s.tasks, func(t *step.Task) *step.Task { return ofSamePartition(earlier.tasks, t) })
	}
	s.prerequisites = append(s.prerequisites, p)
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
//
// The pass also carries a failure down a chain of steps. Suppose that C needs B, B needs A, and A has failed. B gets A
// as its UnmetNeed. A task with an UnmetNeed is not active, so B counts as unsuccessful, and becomes C's UnmetNeed.
func (d dependencies) update() {
	for i := range d {
		s := &d[i]
		for j := range s.tasks {
			s.updateTask(j)
		}
		s.state = stateOf(s.tasks...)
	}
}

// updateTask sets the fields UnmetNeed and AwaitsTask of task i. The states of the earlier steps must be up to date.
func (s *stepTasks) updateTask(i int) {
	t := s.tasks[i]
	t.UnmetNeed = nil
	if t.Status != step.Pending {
		t.AwaitsTask = false // Only a pending task can wait.
		return
	}
	awaitsActiveTask := false
	for _, p := range s.prerequisites {
		if t.Repairs && p.earlier.awaitsMinISRGate() {
			continue // That gate may open only after the repair. Only a move to fewer replicas needs the new value.
		}
		earlierState := p.stateFor(i)
		if p.mustSucceed && earlierState.unsuccessful != nil {
			t.UnmetNeed = earlierState.unsuccessful
		}
		if earlierState.holdsBack(t) {
			awaitsActiveTask = true
		}
	}
	t.AwaitsTask = awaitsActiveTask || t.UnmetNeed != nil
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
		allCarriedOut = allCarriedOut && countsAsCarriedOut(t)
	}
	s.awaitsOnlyBrokers = s.active && allCarriedOut
	return s
}

// countsAsCarriedOut reports whether the controller has nothing left to do for an active task, so that the task only
// waits for brokers to show the result.
func countsAsCarriedOut(t *step.Task) bool {
	if _, isCopy := t.Kind.(step.Copier); isCopy {
		// A copy can end in two ways: it completes, or somebody cancels it. Until the brokers show the result, the two
		// look the same.
		return false
	}
	// Late is set if Kafka has accepted the task's request, such as a config change, but brokers do not show it yet.
	return t.Late
}
