package kinds

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/disks"
	"ballast/apply/event"
	"ballast/apply/health"
	"ballast/apply/session"
	"ballast/apply/settings"
	"ballast/apply/step"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// CreateTopic creates a topic with its replicas and configs.
type CreateTopic struct {
	step.Basic
	session  *session.Session
	health   *health.Health
	disks    *disks.Disks
	settings *settings.Settings

	shown map[temporary.Key]session.Reading
}

// NewCreateTopic returns the kind for one run.
func NewCreateTopic(s *session.Session, h *health.Health, d *disks.Disks, temp *settings.Settings) *CreateTopic {
	return &CreateTopic{session: s, health: h, disks: d, settings: temp}
}

func (*CreateTopic) Info() step.Info {
	return step.Info{
		Kind:        plans.CreateTopic,
		Noun:        "creation of",
		Done:        "Created",
		WhyReverted: "it was created, but no longer exists",
		AlreadyErr:  kerr.TopicAlreadyExists,
	}
}

func (*CreateTopic) Rights(s *plans.Step) []state.Right {
	return []state.Right{{Operation: state.OpCreate, Topic: s.Topic}}
}

func (k *CreateTopic) Read(tasks []*step.Task) (err error) {
	k.shown, err = k.session.ReadConfigs(configKeys(tasks), nil)
	return err
}

// Check also compares the configs, since a client can create the topic first.
func (k *CreateTopic) Check(t *step.Task) step.Finding {
	topic := k.session.View.Topic(t.Topic)
	if topic == nil {
		return step.NotStarted
	}
	if why := differsFrom(topic, t.Step.Moves); why != "" {
		return step.Conflict("it already exists, but %s", why)
	}
	for _, c := range t.Step.Config {
		shown := k.shown[temporary.TopicKey(t.Topic, c.Name)]
		if !shown.Known || shown.Deleted {
			return configsUnknown(t.Topic)
		}
		if !sameValue(c.Name, shown.Own, c.After) {
			return step.Conflict("it already exists, but %s is %s", c.Name, state.QuoteValue(shown.Own))
		}
	}
	return awaitLeaders(topic, t.Step.Moves)
}

func (k *CreateTopic) Gate(t *step.Task) *event.Hold { return k.health.NewPartitionsGate(t.Step.Moves) }

// Admit drops the holds of deleted topics of the same names. Their restore would remove a
// declared value.
func (k *CreateTopic) Admit(ready []*step.Task) ([]*step.Task, error) {
	holds := lists.Map(ready, func(t *step.Task) temporary.Key { return temporary.MinISRKey(t.Topic) })
	if err := k.settings.Forget(holds); err != nil {
		return nil, err
	}
	return ready, k.disks.AssignNewPartitions(ready)
}

func (k *CreateTopic) Request(ctx context.Context, tasks []*step.Task) ([]error, error) {
	return k.session.Cluster.CreateTopics(ctx, lists.Map(tasks, func(t *step.Task) state.NewTopic {
		topic := state.NewTopic{Name: t.Topic, Assignments: step.ReplicaLists(t.Step.Moves), Config: map[string]string{}}
		for _, c := range t.Step.Config {
			if c.After != nil {
				topic.Config[c.Name] = *c.After
			}
		}
		return topic
	}))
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
func awaitLeaders(t *state.Topic, added []plans.Move) step.Finding {
	for i, p := range t.Partitions[len(t.Partitions)-len(added):] {
		if p.Leader == state.NoLeader {
			return step.InProgress(event.PartitionHold("leader", added[i].Key(), event.NoBroker, "Start one of its brokers.",
				"it has no leader yet"))
		}
	}
	return step.Completed
}
