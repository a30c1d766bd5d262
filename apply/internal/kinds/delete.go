package kinds

import (
	"context"
	"fmt"

	"github.com/dustin/go-humanize"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// DeleteTopic is the kind of step that deletes a topic. Right before the request, it checks that the topic
// holds no more data than the plan allows.
type DeleteTopic struct {
	step.Basic
	session *session.Session
	job     *step.Job
}

var _ step.Destroyer = (*DeleteTopic)(nil)

// NewDeleteTopic returns the kind for one run.
func NewDeleteTopic(s *session.Session, job *step.Job) *DeleteTopic {
	return &DeleteTopic{session: s, job: job}
}

func (*DeleteTopic) Info() step.Info {
	return step.Info{
		Kind:       plans.DeleteTopic,
		Noun:       "deletion of",
		Done:       "Deleted",
		AlreadyErr: kerr.UnknownTopicOrPartition,
	}
}

func (*DeleteTopic) Rights(s *plans.Step) []state.Right {
	return []state.Right{{Operation: state.OpDelete, Topic: s.Topic}}
}

func (k *DeleteTopic) Check(t *step.Task) step.Observation {
	topic := k.session.View.Topic(t.Topic)
	// A client can auto-create the topic again right after its deletion. The old topic is gone, so the task is done.
	wasRequested := t.Ours
	if topic == nil || (wasRequested && k.job.IsRecreated(topic)) {
		return step.Completed
	}
	return step.NotStarted
}

func (k *DeleteTopic) Request(ctx context.Context, tasks []*step.Task) ([]error, error) {
	return k.session.Cluster.DeleteTopics(ctx, lists.Map(tasks, func(t *step.Task) string { return t.Topic }))
}

func (*DeleteTopic) Destroys(*plans.Step) bool { return true }

// Unconsented returns why the plan's consent does not cover deleting the live topic, or "" if it does.
func (k *DeleteTopic) Unconsented(s *plans.Step, live *state.Snapshot) string {
	if k.job.Plan.Hosted() {
		// Hosted clusters often let nobody read their log dirs. Treat that like a cluster without DescribeLogDirs.
		live = live.Hosted()
	}
	if why := k.whyNotDeletable(s, live); why != "" {
		return "not deleted, because " + why
	}
	return ""
}

// whyNotDeletable returns the reason why a topic must not be deleted, or "" if it can be. A topic with
// tiered storage needs explicit consent, because its remote records are in no log dir and cannot be
// measured. If the topic must be empty, whyNotDeletable reads its offsets from the cluster.
func (k *DeleteTopic) whyNotDeletable(s *plans.Step, live *state.Snapshot) string {
	change := k.job.Changes[s.Topic]
	offersNoSizes := live.Lacks(state.DescribeLogDirsAPI)
	t := live.Topic(s.Topic)
	switch {
	case s.MaxBytes == nil:
		return "the plan has no max_bytes for it"
	case t == nil:
		return "the metadata no longer shows it"
	case k.job.IsRecreated(t):
		return step.Recreated.Why
	case !s.AllowRemote && t.Config == nil:
		return "its configs cannot be read, so it may use tiered storage"
	case !s.AllowRemote && t.HasRemoteData():
		return "it uses tiered storage, whose size is unknown. A new plan says how to delete it anyway"
	case offersNoSizes && change != nil && change.AllowUnknownSize:
		return "" // The plan has consent to delete it unmeasured.
	case t.FirstLeaderless() >= 0:
		return fmt.Sprintf("partition %d has no leader, so its size is unknown", t.FirstLeaderless())
	case offersNoSizes:
		return k.whyNotEmpty(t, "the cluster offers no sizes")
	case !t.Size().Known:
		return "its size cannot be read"
	case t.Size().Bytes > *s.MaxBytes:
		return fmt.Sprintf("it holds %s bytes, more than max_bytes = %s",
			humanize.Comma(t.Size().Bytes), humanize.Comma(*s.MaxBytes))
	case *s.MaxBytes == 0:
		return k.whyNotEmpty(t, "max_bytes is 0")
	}
	return ""
}

// whyNotEmpty returns "" if the offsets of all partitions show that a topic has no records. Otherwise it
// returns the reason to keep the topic. Offsets are more current than the sizes of log dirs.
// whyMustBeEmpty is a text for the message, such as "max_bytes is 0".
func (k *DeleteTopic) whyNotEmpty(t *state.Topic, whyMustBeEmpty string) string {
	var offsets map[int32]state.Offsets
	readOffsets := func(ctx context.Context) (err error) {
		offsets, err = k.session.Cluster.Offsets(ctx, t.Name)
		return err
	}
	err := k.session.RetryRead("the offsets of topic "+t.Name, session.MeasureTimeout, readOffsets)
	if err != nil {
		return err.Error()
	}
	for i := range t.Partitions {
		o, known := offsets[int32(i)]
		if !known {
			return fmt.Sprintf("the offsets of partition %d cannot be read, so it may hold records", i)
		}
		if o.Earliest != o.Latest {
			return fmt.Sprintf("partition %d has records %d to %d, and %s", i, o.Earliest, o.Latest-1, whyMustBeEmpty)
		}
	}
	return ""
}
