package kafka

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
)

// uncertainCommits are the errors after which the coordinator's log can still have the write.
var uncertainCommits = []error{kerr.RequestTimedOut, kerr.CoordinatorNotAvailable, kerr.NotCoordinator}

// CommitOffsets sets offsets of a group without members in one request, and creates the group if necessary. Kafka
// accepts any number as an offset. The result has an error for each partition that has failed, which can be an
// *UncertainError.
func (c *Client) CommitOffsets(
	ctx context.Context, group string, offsets map[state.TopicPartition]int64,
) map[state.TopicPartition]error {
	return c.writeOffsets(ctx, group, slices.Collect(maps.Keys(offsets)), commitRequest(group, offsets))
}

// DeleteOffsets deletes offsets of a group in one request. Kafka refuses the topics to which a member subscribes. The
// result is as for CommitOffsets.
func (c *Client) DeleteOffsets(
	ctx context.Context, group string, partitions []state.TopicPartition,
) map[state.TopicPartition]error {
	req := &kmsg.OffsetDeleteRequest{Group: group}
	for _, ofTopic := range lists.GroupBy(partitions, func(tp state.TopicPartition) string { return tp.Topic }) {
		topic := kmsg.OffsetDeleteRequestTopic{Topic: ofTopic[0].Topic}
		for _, tp := range ofTopic {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetDeleteRequestTopicPartition{Partition: tp.Partition})
		}
		req.Topics = append(req.Topics, topic)
	}
	return c.writeOffsets(ctx, group, partitions, req)
}

// DeleteGroup deletes a group without members, and its offsets. The group's configs stay. The error can be an
// *UncertainError.
func (c *Client) DeleteGroup(ctx context.Context, group string) error {
	var whole state.TopicPartition
	req := &kmsg.DeleteGroupsRequest{Groups: []string{group}}
	return c.writeOffsets(ctx, group, []state.TopicPartition{whole}, req)[whole]
}

// writeOffsets sends a request that can be repeated while the coordinator moves, and returns the partitions' errors.
func (c *Client) writeOffsets(
	ctx context.Context, group string, partitions []state.TopicPartition, req kmsg.Request,
) map[state.TopicPartition]error {
	failed := map[state.TopicPartition]error{}
	err := c.atCoordinator(ctx, group, func(id state.BrokerID) error {
		return c.write(ctx, id, func(to requester) error {
			resp, err := to(ctx, req)
			if err != nil {
				return err
			}
			return noteOffsetErrors(kmsg.NameForKey(req.Key()), offsetErrorCodes(resp, partitions), failed)
		})
	})
	for _, tp := range partitions {
		if err != nil && failed[tp] == nil {
			failed[tp] = err
		}
	}
	return failed
}

// commitRequest names no member and no leader epoch. An old epoch would make a consumer suspect a truncated log.
func commitRequest(group string, offsets map[state.TopicPartition]int64) *kmsg.OffsetCommitRequest {
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Group = group
	partitions := slices.SortedFunc(maps.Keys(offsets), state.TopicPartition.Compare)
	for _, ofTopic := range lists.GroupBy(partitions, func(tp state.TopicPartition) string { return tp.Topic }) {
		topic := kmsg.OffsetCommitRequestTopic{Topic: ofTopic[0].Topic}
		for _, tp := range ofTopic {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{
				Partition: tp.Partition, Offset: offsets[tp], Timestamp: -1, LeaderEpoch: -1, Metadata: new(""),
			})
		}
		req.Topics = append(req.Topics, topic)
	}
	return req
}

// offsetErrorCodes returns each partition's code in a response. The code of a whole group applies to all partitions.
func offsetErrorCodes(response kmsg.Response, partitions []state.TopicPartition) map[state.TopicPartition]int16 {
	codes := map[state.TopicPartition]int16{}
	switch resp := response.(type) {
	case *kmsg.OffsetCommitResponse:
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				codes[state.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = p.ErrorCode
			}
		}
	case *kmsg.OffsetDeleteResponse:
		for _, tp := range partitions {
			codes[tp] = resp.ErrorCode
		}
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				codes[state.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = cmp.Or(resp.ErrorCode, p.ErrorCode)
			}
		}
	case *kmsg.DeleteGroupsResponse:
		for _, g := range resp.Groups {
			codes[state.TopicPartition{}] = g.ErrorCode
		}
	}
	return codes
}

// noteOffsetErrors updates failed from a response. It returns an error if the coordinator has moved or is starting.
func noteOffsetErrors(
	request string, codes map[state.TopicPartition]int16, failed map[state.TopicPartition]error,
) (moved error) {
	for tp, code := range codes {
		err := kafkaError(code, nil)
		if IsCoordinatorChange(err) {
			moved = err
		}
		switch {
		case err == nil:
			delete(failed, tp)
		case isAny(err, uncertainCommits):
			failed[tp] = &UncertainError{Request: request, Err: err}
		case !errors.As(failed[tp], new(*UncertainError)): // A refusal does not settle an earlier try.
			failed[tp] = err
		}
	}
	return moved
}

// IsCoordinatorChange reports whether an error means that a group's coordinator is starting or has moved.
func IsCoordinatorChange(err error) bool { return isAny(err, coordinatorChanges) }
