package apply

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/temporary"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// createTopic creates a topic with its replicas and configs.
type createTopic struct {
	basicKind
	shown map[temporary.Key]reading
}

func (*createTopic) info() kindInfo {
	return kindInfo{
		kind:        plans.CreateTopic,
		noun:        "creation of",
		done:        "Created",
		whyReverted: "it was created, but no longer exists",
		alreadyErr:  kerr.TopicAlreadyExists,
	}
}

func (*createTopic) rights(s *plans.Step) []state.Right {
	return []state.Right{{Operation: state.OpCreate, Topic: s.Topic}}
}

func (k *createTopic) read(tasks []*task) (err error) {
	k.shown, err = k.readConfigs(configKeys(tasks), nil)
	return err
}

// check also compares the configs, since a client can create the topic first.
func (k *createTopic) check(t *task) finding {
	topic := k.view.Topic(t.topic)
	if topic == nil {
		return notStarted
	}
	if why := differsFrom(topic, t.step.Moves); why != "" {
		return conflict("it already exists, but %s", why)
	}
	for _, c := range t.step.Config {
		shown := k.shown[temporary.TopicKey(t.topic, c.Name)]
		if !shown.Known || shown.Deleted {
			return configsUnknown(t.topic)
		}
		if !sameValue(c.Name, shown.Own, c.After) {
			return conflict("it already exists, but %s is %s", c.Name, state.QuoteValue(shown.Own))
		}
	}
	return awaitLeaders(topic, t.step.Moves)
}

func (k *createTopic) gate(t *task) *Hold { return k.health.newPartitionsGate(t.step.Moves) }

// admit drops the holds of deleted topics of the same names. Their restore would remove a
// declared value.
func (k *createTopic) admit(ready []*task) ([]*task, error) {
	holds := mapSlice(ready, func(t *task) temporary.Key { return temporary.MinISRKey(t.topic) })
	if err := k.settings.forget(holds); err != nil {
		return nil, err
	}
	return ready, k.disks.assignNewPartitions(ready)
}

func (k *createTopic) request(ctx context.Context, tasks []*task) ([]error, error) {
	return k.Cluster.CreateTopics(ctx, mapSlice(tasks, func(t *task) state.NewTopic {
		topic := state.NewTopic{Name: t.topic, Assignments: replicaLists(t.step.Moves), Config: map[string]string{}}
		for _, c := range t.step.Config {
			if c.After != nil {
				topic.Config[c.Name] = *c.After
			}
		}
		return topic
	}))
}

func replicaLists(moves []plans.Move) [][]state.BrokerID {
	return mapSlice(moves, func(m plans.Move) []state.BrokerID { return m.After })
}

// partitionsAfter returns how many partitions a topic has once the new ones exist.
func partitionsAfter(added []plans.Move) int32 {
	if len(added) == 0 {
		return 0
	}
	return added[len(added)-1].Partition + 1
}

// differsFrom says how the last partitions of a topic differ from the planned ones, or "".
func differsFrom(t *state.Topic, planned []plans.Move) string {
	if want := partitionsAfter(planned); len(t.Partitions) != int(want) || len(planned) > int(want) {
		return fmt.Sprintf("it has %s, not %d", phrase.Count(len(t.Partitions), "partition"), want)
	}
	for i, p := range t.Partitions[len(t.Partitions)-len(planned):] {
		if !slices.Equal(p.Target(), planned[i].After) {
			return fmt.Sprintf("partition %d is on %v, not on %v", p.ID, p.Target(), planned[i].After)
		}
	}
	return ""
}

// awaitLeaders completes the creation of partitions once all of them have leaders.
func awaitLeaders(t *state.Topic, added []plans.Move) finding {
	for i, p := range t.Partitions[len(t.Partitions)-len(added):] {
		if p.Leader == state.NoLeader {
			return inProgress(hold("leader", added[i].Key(), noBroker, "Start one of its brokers.", "it has no leader yet"))
		}
	}
	return completed
}
