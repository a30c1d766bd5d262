package kafka

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka/connection"
)

// fetch returns the messages of the journal's topic from an offset on. It retries while a failover may still give the
// topic a leader that answers, for up to twice the client's timeout.
//
// Pass kafka.LastOffset to learn only the topic's bounds. The response then has:
//   - only HighWatermark, if l.contents already reaches the end of the topic
//   - HighWatermark and LogStartOffset otherwise
func (l *Log) fetch(ctx context.Context, offset int64) (*kafka.FetchResponse, error) {
	for began := time.Now(); ; {
		leader, err := l.leader(ctx)
		var resp *kafka.FetchResponse
		if err == nil {
			resp, err = l.fetchFrom(ctx, leader, offset)
		}
		if err == nil {
			return resp, nil
		}
		l.knownLeader = nil
		refusal, hasErrorCode := errors.AsType[*state.Error](err)
		isFinalRefusal := hasErrorCode && !kerr.IsRetriable(kerr.ErrorForCode(refusal.Code))
		isOverdue := time.Since(began) >= 2*l.client.opts.Timeout
		holdsLock := l.lock != nil
		switch {
		case lacksRight(err):
			return nil, l.missingRight(ctx, state.Right{Operation: state.OpRead, Topic: l.opts.Topic})
		case isFinalRefusal || errors.Is(err, connection.ErrClientClosed):
			return nil, fmt.Errorf("reading the journal's topic %q: %w", l.opts.Topic, err)
		case isOverdue:
			return nil, l.unavailable(err)
		case !holdsLock && l.isPermanent(err): // A holder keeps trying, since giving up would fail its run.
			return nil, l.unavailable(err)
		}
		if sleep(ctx, 100*time.Millisecond) != nil {
			return nil, l.unavailable(err)
		}
	}
}

// isPermanent reports whether an error will persist even if the caller waits for a failover.
// For example, Kafka never replaces a leader that a firewall hides only from this machine.
func (l *Log) isPermanent(err error) bool {
	noAnswer, ok := errors.AsType[*state.NoAnswerError](err)
	if !ok {
		return errors.Is(err, state.ErrClosedOnRequest)
	}
	b := l.client.brokers.withID(noAnswer.Broker)
	// A broker that has just begun to fail may have died. By default, Kafka replaces a dead leader within nine
	// seconds, which is less than SilenceTimeout.
	mayFailOver := b != nil && b.Health() == connection.Failing && b.FailingFor() < connection.SilenceTimeout
	return !mayFailOver
}

// leader returns the leader of the topic. The result is cached until a fetch fails.
func (l *Log) leader(ctx context.Context) (state.BrokerID, error) {
	if l.knownLeader != nil {
		return *l.knownLeader, nil
	}
	s, err := l.client.topicsFrom(ctx, anyBroker, []string{l.opts.Topic})
	if err != nil {
		return 0, err
	}
	p := s.Partition(state.TopicPartition{Topic: l.opts.Topic})
	switch {
	case s.IsUnread(state.PartTopic):
		return 0, kafkaError(kerr.TopicAuthorizationFailed.Code, nil)
	case p == nil || p.Leader == state.NoLeader:
		return 0, kafkaError(kerr.LeaderNotAvailable.Code, nil)
	default:
		l.knownLeader = &p.Leader
		return p.Leader, nil
	}
}

// fetchFrom is one attempt of fetch.
func (l *Log) fetchFrom(ctx context.Context, leader state.BrokerID, offset int64) (*kafka.FetchResponse, error) {
	if offset == kafka.LastOffset {
		tp := state.TopicPartition{Topic: l.opts.Topic}
		query := []state.OffsetQuery{{TopicPartition: tp, Leader: leader}}
		ends, err := l.client.listOffsets(ctx, query, consumerReplica, latestOffset)
		if err != nil {
			return nil, err
		}
		offset = ends[tp]
		hasReadAll := offset > 0 && offset == l.contents.end
		if hasReadAll {
			// The request below would only add LogStartOffset, which is not needed without new messages.
			return &kafka.FetchResponse{HighWatermark: offset}, nil
		}
	}
	partition := kmsg.NewFetchRequestTopicPartition()
	partition.FetchOffset, partition.PartitionMaxBytes = offset, maxBatchBytes
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes = maxBatchBytes
	req.Topics = []kmsg.FetchRequestTopic{{Topic: l.opts.Topic, Partitions: []kmsg.FetchRequestTopicPartition{partition}}}
	resp, err := req.RequestWith(ctx, l.client.readFrom(leader))
	if err == nil {
		err = kafkaError(resp.ErrorCode, nil)
	}
	if err != nil {
		return nil, err
	}
	// Kafka sends an empty answer while the client exceeds a quota.
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		_ = sleep(ctx, time.Duration(resp.ThrottleMillis)*time.Millisecond) // The caller checks ctx.
		return nil, errors.New("the answer to Fetch is empty")
	}
	p := &resp.Topics[0].Partitions[0]
	if err := kafkaError(p.ErrorCode, nil); err != nil {
		return nil, err
	}
	records, err := decodeRecords(p.RecordBatches)
	return &kafka.FetchResponse{LogStartOffset: p.LogStartOffset, HighWatermark: p.HighWatermark, Records: records}, err
}

// decodeRecords decodes the record batches of a fetch. It puts their length in front of them,
// because kafka-go expects that.
func decodeRecords(batches []byte) (kafka.RecordReader, error) {
	var set protocol.RecordSet
	length := binary.BigEndian.AppendUint32(nil, uint32(len(batches)))
	_, err := set.ReadFrom(bytes.NewBuffer(append(length, batches...)))
	if set.Records == nil {
		return kafka.NewRecordReader(), err
	}
	return set.Records, err
}
