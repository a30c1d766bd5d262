package kinds

import (
	"slices"

	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/planner/plans"
	"ballast/state"
)

// maxUnseenPartitions limits the new partitions that the controller has accepted, and that the brokers do not show
// yet. A broker applies no other metadata while it creates their logs, not even a change of leaders.
const maxUnseenPartitions = 2000

// newPartitions is the common part of CreateTopic and AddPartitions.
type newPartitions struct {
	step.Basic
	session *session.Session
	tasks   []*step.Task
}

var _ step.Placer = (*newPartitions)(nil)

// Tasks returns the tasks of the steps, and keeps them for nextBatch.
func (k *newPartitions) Tasks(steps []*plans.Step) []*step.Task {
	k.tasks = k.Basic.Tasks(steps)
	return k.tasks
}

// Receivers returns the brokers that get a replica. If the cluster places the replicas, any live broker can get one.
func (k *newPartitions) Receivers(t *step.Task) []state.BrokerID {
	if clusterPlacesReplicas := len(t.Step.Moves) == 0; clusterPlacesReplicas {
		return k.session.View.LiveBrokers()
	}
	return slices.Concat(step.ReplicaLists(t.Step.Moves)...)
}

// IsShown reports whether a broker's metadata has all partitions that the task creates.
func (*newPartitions) IsShown(t *step.Task, topic *state.Topic) bool {
	return len(topic.Partitions) >= t.Step.Growth().After
}

// nextBatch returns as many of the ready tasks, in order, as fit into maxUnseenPartitions.
func (k *newPartitions) nextBatch(ready []*step.Task) []*step.Task {
	added := func(t *step.Task) int { return t.Step.Growth().After - t.Step.Growth().Before }
	unseen := 0
	for _, t := range k.tasks {
		if hasUnseenPartitions(t) {
			unseen += added(t)
		}
	}
	for i, t := range ready {
		// A task that would run alone may exceed the limit. Otherwise a very large topic could never be created.
		hasOtherTasks := unseen > 0
		if hasOtherTasks && unseen+added(t) > maxUnseenPartitions {
			return ready[:i]
		}
		unseen += added(t)
	}
	return ready
}

// hasUnseenPartitions reports whether a task has sent its request, and still waits for the brokers to show the new
// partitions. A task in StageInProgress is past that point: its partitions are shown, and only lack a leader (see
// awaitLeaders).
func hasUnseenPartitions(t *step.Task) bool {
	return t.Status == step.Submitted && t.Active() && t.Seen != step.StageInProgress
}
