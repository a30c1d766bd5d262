package kinds

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	"ballast/apply/internal/disks"
	"ballast/apply/internal/health"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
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

func (*AddPartitions) Rights(s *plans.Step) []state.Right {
	return []state.Right{{Operation: state.OpAlter, Topic: s.Topic}}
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
	mayBeOverridden := remedy != nil // differsFrom gives a remedy only if the cluster may have overridden the request.
	isCausedByCluster := t.Reply == step.CarriedOut && mayBeOverridden
	if why != "" && isCausedByCluster {
		return step.Altered("the cluster has added them, but %s", why).With(remedy)
	}
	if why != "" {
		return step.Conflict("%s. Somebody else has changed it", why)
	}
	return awaitLeaders(topic, t.Step)
}

// Gate waits until no partition of the topic is moving, and the brokers of the new partitions are up.
// Kafka requires new partitions to have as many replicas as partition 0, and during a move it counts both
// the old and the new replicas.
//
// Step.Moves has the replica lists of the new partitions. It is empty if the cluster places replicas itself.
// Such a cluster can move replicas at any time, so the step then has no gate.
func (k *AddPartitions) Gate(t *step.Task) *event.Blocker {
	if len(t.Step.Moves) == 0 {
		return nil
	}
	topic := k.session.View.Topic(t.Topic)
	for i := range topic.Partitions {
		p := &topic.Partitions[i]
		if !p.InFlight() {
			continue
		}
		tp := state.TopicPartition{Topic: t.Topic, Partition: p.ID}
		_, isOurs := k.session.Recorded.Moves[tp]
		hasJustEnded := k.session.View.Ending[tp] // The move is over, but the metadata still shows it.
		if !isOurs || hasJustEnded {
			return k.health.RunningMove(tp)
		}
		// ballast's own move is still running, so the blocker can offer to cancel it.
		return event.PartitionBlocker("topic_still", tp, event.NoBroker, "",
			"it is moving to %v, and new partitions have to wait for that", p.Target()).With(health.CancelOwnMoves).UntilMoved()
	}
	factor := len(topic.Partitions[0].Replicas)
	if planned := len(t.Step.Moves[0].After); factor != planned {
		first := state.TopicPartition{Topic: t.Topic, Partition: 0}
		// Partition 0 may have been moved already, and the brokers may not show that yet. So the difference counts
		// as lasting only after state.LagTimeout.
		isLasting := t.Blocker != nil && k.session.View.At.Sub(t.BlockedSince) >= state.LagTimeout
		return event.PartitionBlocker("topic_still", first, event.NoBroker, "Check why it was not moved.",
			"it has %s, and Kafka gives new partitions the same number, not %d",
			phrase.Count(factor, "replica"), planned).
			LastingIf(isLasting)
	}
	return k.health.NewPartitionsGate(t.Step.Moves)
}

// Admit chooses the log dirs of the new replicas, and starts the next batch.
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
