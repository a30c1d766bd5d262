package kinds

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	"ballast/apply/internal/disks"
	"ballast/apply/internal/health"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// AddPartitions is the kind of step that adds partitions to an existing topic.
type AddPartitions struct {
	newPartitions
	health *health.Health
	disks  *disks.Disks
}

// NewAddPartitions returns the kind for one run.
func NewAddPartitions(s *session.Session, h *health.Health, d *disks.Disks) *AddPartitions {
	return &AddPartitions{newPartitions: newPartitions{session: s}, health: h, disks: d}
}

func (*AddPartitions) Info() step.Info {
	return step.Info{
		Kind:        plans.AddPartitions,
		Noun:        "new partitions of",
		Done:        "Added partitions to",
		WhyReverted: "its new partitions no longer exist",
		AlreadyErr:  kerr.InvalidPartitions,
	}
}

func (*AddPartitions) Permissions(s *plans.Step) []state.Permission {
	return []state.Permission{{Operation: state.OpAlter, Topic: s.Topic}}
}

func (k *AddPartitions) Check(t *step.Task) step.Observation {
	topic := k.session.View.Topic(t.Topic)
	if topic == nil || len(topic.Partitions) == 0 {
		return step.TopicMissing
	}
	if len(topic.Partitions) == t.Step.Growth().Before {
		return step.NotStarted
	}
	why, remedy := differsFrom(k.session.View, topic, t.Step)
	if why == "" {
		return awaitLeaders(topic, t.Step)
	}
	if isClustersOwnChoice(t, remedy) {
		return step.Altered("the cluster has added them, but %s", why).With(remedy)
	}
	return step.Conflict("%s. Somebody else has changed it", why)
}

// isClustersOwnChoice reports whether the cluster, and not another client, has made a topic differ from a task's step.
// For example, the task asks for a partition on [1 2 3], and a hosted cluster accepts that but puts it on [4 5 6].
// The argument howToAccept is the remedy that differsFrom has returned for the difference.
func isClustersOwnChoice(t *step.Task, howToAccept *diag.Remedy) bool {
	if t.Reply != step.CarriedOut {
		return false // Another client's request may have created the partitions.
	}
	// A cluster can choose only the brokers and the replication factor. Only those two differences have a remedy.
	return howToAccept != nil
}

// Gate waits until Kafka can accept the planned replica lists of the new partitions, which are in Step.Moves.
// Kafka requires each list to be as long as that of an existing partition. During a move, it counts both the old and
// the new replicas. So Gate waits for three things:
//  1. No partition of the topic is moving.
//  2. Partition 0 has as many replicas as the new partitions get. If another partition differs, Kafka can refuse.
//  3. The brokers of the new partitions are up.
//
// Step.Moves is empty if the cluster places replicas itself. Such a cluster can move replicas at any time, so the step
// then has no gate.
func (k *AddPartitions) Gate(t *step.Task) *event.Blocker {
	if len(t.Step.Moves) == 0 {
		return nil
	}
	topic := k.session.View.Topic(t.Topic)
	if blocker := k.topicMoveBlocker(t, topic); blocker != nil {
		return blocker
	}
	if blocker := k.replicaCountBlocker(t, topic); blocker != nil {
		return blocker
	}
	return k.health.NewPartitionsGate(t.Step.Moves)
}

// topicMoveBlocker returns a blocker for the first partition of the topic that is moving, or nil if none is.
func (k *AddPartitions) topicMoveBlocker(t *step.Task, topic *state.Topic) *event.Blocker {
	for i := range topic.Partitions {
		p := &topic.Partitions[i]
		if !p.InFlight() {
			continue
		}
		tp := state.TopicPartition{Topic: t.Topic, Partition: p.ID}
		_, isOurs := k.session.Recorded.Moves[tp]
		hasJustEnded := k.session.View.Ending[tp] // The move is over, but the metadata still shows it.
		canOfferCancel := isOurs && !hasJustEnded && !k.session.View.IsOpenRepair(tp)
		if canOfferCancel {
			return event.PartitionBlocker("topic_still", tp, event.NoBroker, "",
				"it is moving to %v, and new partitions have to wait for that", p.Target()).
				With(health.CancelOwnMoves).UntilMoved()
		}
		return k.health.RunningMove(tp)
	}
	return nil
}

// replicaCountBlocker returns a blocker if partition 0 has another number of replicas than the new partitions get.
//
// For example, a plan raises the replication factor from 2 to 3, and also adds partitions. An earlier step must then
// have moved partition 0 to 3 replicas. If the brokers still show 2, either they lag, or that move has not happened.
func (k *AddPartitions) replicaCountBlocker(t *step.Task, topic *state.Topic) *event.Blocker {
	shown := len(topic.Partitions[0].Replicas)
	planned := len(t.Step.Moves[0].After)
	if shown == planned {
		return nil
	}
	// Lag stops being an explanation once the task has waited for state.LagTimeout. t.Blocker and t.BlockedSince
	// describe that wait as of the previous round.
	isPermanent := t.Blocker != nil && k.session.View.At.Sub(t.BlockedSince) >= state.LagTimeout
	first := state.TopicPartition{Topic: t.Topic, Partition: 0}
	return event.PartitionBlocker("topic_still", first, event.NoBroker, "Check why it was not moved.",
		"it has %s, and Kafka gives new partitions the same number, not %d", phrase.Count(shown, "replica"), planned).
		PermanentIf(isPermanent)
}

// Admit returns the next batch of tasks to start, and chooses the log dirs of their new replicas.
func (k *AddPartitions) Admit(ready []*step.Task) ([]*step.Task, error) {
	ready = k.nextBatch(ready)
	return ready, k.disks.AssignNewPartitions(ready)
}

func (k *AddPartitions) Request(ctx context.Context, tasks []*step.Task) ([]error, error) {
	return k.session.Cluster.AddPartitions(ctx, lists.Map(tasks, func(t *step.Task) state.NewPartitions {
		return state.NewPartitions{
			Topic:       t.Topic,
			Count:       int32(t.Step.Growth().After),
			Assignments: step.ReplicaLists(t.Step.Moves),
		}
	}))
}
