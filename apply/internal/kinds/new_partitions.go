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

func (*newPartitions) IsShown(t *step.Task, topic *state.Topic) bool {
	return len(topic.Partitions) >= t.Step.Growth().After
}

// nextBatch returns as many of the ready tasks, in order, as fit into maxUnseenPartitions. A task that exceeds the
// limit by itself starts alone.
func (k *newPartitions) nextBatch(ready []*step.Task) []*step.Task {
	added := func(t *step.Task) int { return t.Step.Growth().After - t.Step.Growth().Before }
	unseen := 0
	for _, t := range k.tasks {
		isAwaited := t.Status == step.Submitted && t.Active()
		onlyLacksLeaders := t.Seen == step.StageInProgress // The brokers already show the new partitions.
		if isAwaited && !onlyLacksLeaders {
			unseen += added(t)
		}
	}
	for i, t := range ready {
		if unseen > 0 && unseen+added(t) > maxUnseenPartitions {
			return ready[:i]
		}
		unseen += added(t)
	}
	return ready
}
