package kinds

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	"ballast/apply/internal/disks"
	"ballast/apply/internal/health"
	"ballast/apply/internal/session"
	"ballast/apply/internal/settings"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// CreateTopic is the kind of step that creates a topic, with its replicas and configs.
type CreateTopic struct {
	newPartitions
	health   *health.Health
	disks    *disks.Disks
	settings *settings.Settings

	// shown has the topic configs that the last Read has found in the cluster.
	shown map[temporary.Key]session.Reading
}

// NewCreateTopic returns the kind for one run.
func NewCreateTopic(s *session.Session, h *health.Health, d *disks.Disks, temp *settings.Settings) *CreateTopic {
	return &CreateTopic{newPartitions: newPartitions{session: s}, health: h, disks: d, settings: temp}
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

func (*CreateTopic) Permissions(s *plans.Step) []state.Permission {
	return []state.Permission{{Operation: state.OpCreate, Topic: s.Topic}}
}

func (k *CreateTopic) Read(tasks []*step.Task) (err error) {
	k.shown, err = k.session.ReadConfigs(configKeys(tasks), nil)
	return err
}

// Check compares an existing topic with the step, including its configs. A client may have created the
// topic first, with other settings.
//
// A difference is Altered if the cluster has accepted this task's request, but may have done something else. Any other
// difference is a Conflict, which means that somebody else has created or changed the topic.
func (k *CreateTopic) Check(t *step.Task) step.Observation {
	topic := k.session.View.Topic(t.Topic)
	if topic == nil {
		return step.NotStarted
	}
	isCreatedByTask := t.Reply == step.CarriedOut
	if why, remedy := differsFrom(k.session.View, topic, t.Step); why != "" {
		if isClustersOwnChoice(t, remedy) {
			return step.Altered("the cluster has created it, but %s", why).With(remedy)
		}
		return step.Conflict("it already exists, but %s", why)
	}
	for _, c := range t.Step.Config {
		shown := k.shown[temporary.TopicKey(t.Topic, c.Name)]
		if !shown.Known || shown.Deleted {
			return configsUnknown(t, shown)
		}
		key := plans.ConfigKey(t.Topic, c.Name)
		switch {
		case sameOverride(key, shown.Own, c.After):
			continue // This config is as planned.
		case isCreatedByTask:
			// The explanation goes on with a second cause: "..., or the cluster ignores it."
			explanation := explainMissingChange(c, "Either somebody has changed it")
			return step.Altered("the cluster accepted %s, but it is %s. %s",
				describeChange(c), state.QuoteValue(shown.Own), explanation)
		default:
			return step.Conflict("it already exists, but %s is %s", c.Name, showOverride(key, shown.Own, c.After))
		}
	}
	return awaitLeaders(topic, t.Step)
}

// Ended tells the health gates about the new topics.
func (k *CreateTopic) Ended(tasks []*step.Task) error {
	for _, t := range tasks {
		if t.Status == step.Succeeded {
			k.health.NoteCreated(t.Step)
		}
	}
	return nil
}

func (k *CreateTopic) Gate(t *step.Task) *event.Blocker {
	return k.health.NewPartitionsGate(t.Step.Moves)
}

// Admit picks the next batch of tasks to start, and chooses the log dirs of its replicas.
//
// The journal may still have a min ISR to restore for a deleted topic with the same name. Admit makes the journal
// forget it, because restoring it would overwrite the min ISR of the new topic.
func (k *CreateTopic) Admit(ready []*step.Task) ([]*step.Task, error) {
	ready = k.nextBatch(ready)
	minISRKeys := lists.Map(ready, func(t *step.Task) temporary.Key { return temporary.MinISRKey(t.Topic) })
	if err := k.settings.Forget(minISRKeys); err != nil {
		return nil, err
	}
	return ready, k.disks.AssignNewPartitions(ready)
}

func (k *CreateTopic) Request(ctx context.Context, tasks []*step.Task) ([]error, error) {
	return k.session.Cluster.CreateTopics(ctx, lists.Map(tasks, func(t *step.Task) state.NewTopic {
		topic := state.NewTopic{Name: t.Topic, Assignments: step.ReplicaLists(t.Step.Moves), Config: map[string]string{}}
		topic.Partitions = int32(t.Step.Growth().After)
		topic.ReplicationFactor = int16(t.Step.ReplicationFactor)
		for _, c := range t.Step.Config {
			if c.After != nil {
				topic.Config[c.Name] = *c.After
			}
		}
		return topic
	}))
}

// differsFrom compares a live topic with a step that creates it or adds partitions to it. why describes the first
// difference, and is empty if there is none.
//
// A hosted cluster can override the requested replication factor or brokers. For these two differences, remedy tells
// the user how to accept the cluster's choice. Otherwise remedy is nil.
func differsFrom(v *session.View, t *state.Topic, s *plans.Step) (why string, remedy *diag.Remedy) {
	planned := s.Growth().After
	isMalformed := len(s.Moves) > planned // A valid step has at most one replica list for each partition.
	if len(t.Partitions) != planned || isMalformed {
		return fmt.Sprintf("it has %s, not %d", phrase.Count(len(t.Partitions), "partition"), planned), nil
	}
	factor := v.HostedFactor(t) // This is the lowest replica count of the partitions, or 0 if it is unknown.
	areFactorsKnown := factor > 0 && s.ReplicationFactor > 0
	if areFactorsKnown && factor != s.ReplicationFactor {
		return fmt.Sprintf("it has %s, not %d", phrase.Count(factor, "replica"), s.ReplicationFactor),
			&diag.Remedy{Purpose: "To accept that", In: "its block", Declare: fmt.Sprint("replication_factor = ", factor)}
	}
	// s.Moves has the replica lists of the new partitions, which are the topic's last ones. If a topic grows from 4 to
	// 6 partitions, s.Moves[0] is for partition 4. s.Moves is empty if the cluster places the replicas itself.
	placed := t.Partitions[planned-len(s.Moves):]
	for i, p := range placed {
		if !slices.Equal(p.Target(), s.Moves[i].After) {
			return fmt.Sprintf("partition %d is on %v, not on %v", p.ID, p.Target(), s.Moves[i].After), &plans.HostedAdvice
		}
	}
	return "", nil
}

// awaitLeaders returns Completed once all partitions that a step has created have a leader, and InProgress
// until then.
func awaitLeaders(t *state.Topic, s *plans.Step) step.Observation {
	for _, p := range t.Partitions {
		isNew := int(p.ID) >= s.Growth().Before
		if isNew && p.Leader == state.NoLeader {
			tp := state.TopicPartition{Topic: t.Name, Partition: p.ID}
			blocker := event.PartitionBlocker("leader", tp, event.NoBroker, "Start one of its brokers.", "it has no leader yet")
			return step.InProgress(blocker)
		}
	}
	return step.Completed
}
