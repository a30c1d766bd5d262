package apply

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// addPartitions adds partitions to a topic.
type addPartitions struct{ basicKind }

func (*addPartitions) info() kindInfo {
	return kindInfo{
		kind:        plans.AddPartitions,
		noun:        "new partitions of",
		done:        "Added partitions to",
		whyReverted: "Kafka accepted its new partitions, but does not show them",
		alreadyErr:  kerr.InvalidPartitions,
	}
}

func (*addPartitions) rights(s *plans.Step) []state.Right {
	return []state.Right{{Operation: state.OpAlter, Topic: s.Topic}}
}

func (k *addPartitions) check(t *task) finding {
	topic := k.view.Topic(t.topic)
	if topic == nil || len(topic.Partitions) == 0 {
		return topicMissing
	}
	if len(topic.Partitions) == int(t.step.Moves[0].Partition) {
		return notStarted
	}
	if why := differsFrom(topic, t.step.Moves); why != "" {
		return conflict("%s. Somebody else has changed it", why)
	}
	return awaitLeaders(topic, t.step.Moves)
}

// gate waits for the topic's moves. Kafka takes the number of replicas from the list of
// partition 0, in which a move in flight has both the adding and the removing ones.
func (k *addPartitions) gate(t *task) *Hold {
	topic := k.view.Topic(t.topic)
	for i := range topic.Partitions {
		p := &topic.Partitions[i]
		if !p.InFlight() {
			continue
		}
		tp := state.TopicPartition{Topic: t.topic, Partition: p.ID}
		if _, ours := k.journalState.Moves[tp]; !ours {
			return foreignMove(tp, p)
		}
		return hold("topic_still", tp, noBroker, "Wait, or cancel the move: ballast cancel",
			"it is moving to %v, and new partitions have to wait for that", p.Target())
	}
	has := len(topic.Partitions[0].Replicas)
	if planned := len(t.step.Moves[0].After); has != planned {
		return hold("topic_still", state.TopicPartition{Topic: t.topic}, noBroker, "Check why it was not moved.",
			"it has %s, and Kafka gives new partitions the same number, not %d", phrase.Count(has, "replica"), planned).
			lastingIf(t.hold != nil && k.view.at.Sub(t.heldSince) >= metadataGracePeriod)
	}
	return k.health.newPartitionsGate(t.step.Moves)
}

func (k *addPartitions) admit(ready []*task) ([]*task, error) {
	return ready, k.disks.assignNewPartitions(ready)
}

func (k *addPartitions) request(ctx context.Context, tasks []*task) ([]error, error) {
	return k.Cluster.AddPartitions(ctx, mapSlice(tasks, func(t *task) state.NewPartitions {
		return state.NewPartitions{Topic: t.topic, Count: partitionsAfter(t.step.Moves), Assignments: replicaLists(t.step.Moves)}
	}))
}
