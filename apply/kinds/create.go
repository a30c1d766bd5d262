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
func (k *CreateTopic) Check(t *step.Task) step.Observation {
	topic := k.session.View.Topic(t.Topic)
	if topic == nil {
		return step.NotStarted
	}
	if why, advice := differsFrom(k.session.View, topic, t.Step); why != "" && t.Effective && advice != "" {
		return step.Altered("the cluster has created it, but %s. %s", why, advice)
	} else if why != "" {
		return step.Conflict("it already exists, but %s", why)
	}
	for _, c := range t.Step.Config {
		shown := k.shown[temporary.TopicKey(t.Topic, c.Name)]
		if !shown.Known || shown.Deleted {
			return configsUnknown(t.Topic)
		}
		switch {
		case sameValue(c.Name, shown.Own, c.After):
		case t.Effective:
			return dropped(c, shown.Own)
		default:
			return step.Conflict("it already exists, but %s is %s", c.Name, state.QuoteValue(shown.Own))
		}
	}
	return awaitLeaders(topic, t.Step)
}

func (k *CreateTopic) Gate(t *step.Task) *event.Blocker {
	return k.health.NewPartitionsGate(t.Step.Moves)
}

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
		topic.Partitions, topic.ReplicationFactor = int32(t.Step.Growth().After), int16(t.Step.ReplicationFactor)
		for _, c := range t.Step.Config {
			if c.After != nil {
				topic.Config[c.Name] = *c.After
			}
		}
		return topic
	}))
}

// differsFrom says how the last partitions of a topic differ from those that a step adds, or "".
// If the cluster itself can be the cause, advice says what to do.
func differsFrom(v *session.View, t *state.Topic, s *plans.Step) (why, advice string) {
	n := s.Growth()
	if len(t.Partitions) != n.After || len(s.Moves) > n.After {
		return fmt.Sprintf("it has %s, not %d", phrase.Count(len(t.Partitions), "partition"), n.After), ""
	}
	if factor := v.HostedFactor(t); s.ReplicationFactor > 0 && factor > 0 && factor != s.ReplicationFactor {
		return fmt.Sprintf("it has %s, not %d", phrase.Count(factor, "replica"), s.ReplicationFactor),
			fmt.Sprintf("Declare replication_factor = %d", factor)
	}
	for i, p := range t.Partitions[n.After-len(s.Moves):] {
		if !slices.Equal(p.Target(), s.Moves[i].After) {
			return fmt.Sprintf("partition %d is on %v, not on %v", p.ID, p.Target(), s.Moves[i].After), plans.HostedAdvice
		}
	}
	return "", ""
}

// awaitLeaders completes the creation of partitions once all of them have leaders.
func awaitLeaders(t *state.Topic, s *plans.Step) step.Observation {
	for _, p := range t.Partitions {
		if int(p.ID) >= s.Growth().Before && p.Leader == state.NoLeader {
			tp := state.TopicPartition{Topic: t.Name, Partition: p.ID}
			return step.InProgress(event.PartitionBlocker("leader", tp, event.NoBroker, "Start one of its brokers.", "it has no leader yet"))
		}
	}
	return step.Completed
}
