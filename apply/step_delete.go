package apply

import (
	"context"
	"fmt"

	"github.com/dustin/go-humanize"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/plans"
	"ballast/state"
)

// deleteTopic deletes a topic, unless it holds more than the plan allows.
type deleteTopic struct{ basicKind }

func (*deleteTopic) info() kindInfo {
	return kindInfo{
		kind:        plans.DeleteTopic,
		noun:        "deletion of",
		done:        "Deleted",
		whyReverted: "it was deleted, but exists again",
		alreadyErr:  kerr.UnknownTopicOrPartition,
	}
}

func (*deleteTopic) rights(s *plans.Step) []state.Right {
	return []state.Right{{Operation: state.OpDelete, Topic: s.Topic}}
}

func (k *deleteTopic) check(t *task) finding {
	topic := k.view.Topic(t.topic)
	if topic == nil || (t.ours && k.isRecreated(topic)) { // a client can create it again at once
		return completed
	}
	return notStarted
}

func (k *deleteTopic) request(ctx context.Context, tasks []*task) ([]error, error) {
	return k.Cluster.DeleteTopics(ctx, mapSlice(tasks, func(t *task) string { return t.topic }))
}

func (*deleteTopic) destroys(*plans.Step) bool { return true }

func (k *deleteTopic) unconsented(s *plans.Step, live *state.Snapshot) string {
	if why := k.whyKept(s, live.Topic(s.Topic)); why != "" {
		return "not deleted, because " + why
	}
	return ""
}

// whyKept says why a topic must not be deleted, or "". Records in tiered storage are in no
// log dir, so they cannot be measured.
func (k *deleteTopic) whyKept(s *plans.Step, t *state.Topic) string {
	switch {
	case s.MaxBytes == nil:
		return "the plan has no max_bytes for it"
	case t == nil:
		return "the metadata no longer shows it"
	case k.isRecreated(t):
		return recreated.why
	case !s.AllowRemote && t.Config == nil:
		return "its configs cannot be read, so it may use tiered storage"
	case !s.AllowRemote && t.Tiered():
		return "it uses tiered storage, whose size is unknown. To delete it anyway, set allow_remote = true"
	case firstLeaderless(t) >= 0:
		return fmt.Sprintf("partition %d has no leader, so its size is unknown", firstLeaderless(t))
	case !t.Size().Known:
		return "its size cannot be read"
	case t.Size().Bytes > *s.MaxBytes:
		return fmt.Sprintf("it holds %s bytes, more than max_bytes = %s", humanize.Comma(t.Size().Bytes), humanize.Comma(*s.MaxBytes))
	case *s.MaxBytes == 0:
		return k.whyNotEmpty(t)
	}
	return ""
}

// whyNotEmpty checks the offsets, because the log dirs can show a record late.
func (k *deleteTopic) whyNotEmpty(t *state.Topic) string {
	var offsets map[int32]state.Offsets
	err := k.retryRead("the offsets of topic "+t.Name, measureTimeout, func(ctx context.Context) (err error) {
		offsets, err = k.Cluster.Offsets(ctx, t.Name)
		return err
	})
	if err != nil {
		return err.Error()
	}
	for i := range t.Partitions {
		o, known := offsets[int32(i)]
		if !known {
			return fmt.Sprintf("the offsets of partition %d cannot be read, so it may hold records", i)
		}
		if o.Earliest != o.Latest {
			return fmt.Sprintf("partition %d has records %d to %d, and max_bytes is 0", i, o.Earliest, o.Latest-1)
		}
	}
	return ""
}
