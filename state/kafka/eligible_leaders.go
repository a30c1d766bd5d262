package kafka

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
)

// This file reads which replicas outside of the ISR could lead a partition.

// partitionsPerPage is how many partitions one DescribeTopicPartitions returns at most;
// brokers have the same limit by default (max.request.partition.size.limit).
const partitionsPerPage = 2000

// addELR reads the eligible leader replicas (KIP-966). Only a replica outside of the ISR can be eligible, so addELR
// sends no request if all replicas are in sync.
func (c *Client) addELR(ctx context.Context, s *state.Snapshot) []state.Unread {
	described, unread := c.EligibleLeaders(ctx, s.UnderReplicatedTopics())
	for tp, d := range described {
		if p := s.Partition(tp); p != nil {
			p.ELR = d.ELR
		}
	}
	return unread
}

// EligibleLeaders returns the partitions of the named topics, with only Replicas, ISR, Leader and ELR. It also returns
// the topics that could not be read. Both results are nil if the brokers are too old to have eligible leader replicas.
func (c *Client) EligibleLeaders(
	ctx context.Context, topics []string,
) (partitions map[state.TopicPartition]*state.Partition, unread []state.Unread) {
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	if len(topics) == 0 || !c.supports(req.Key()) {
		return nil, nil
	}
	req.ResponsePartitionLimit = partitionsPerPage
	for _, name := range topics {
		req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: name})
	}
	partitions = map[state.TopicPartition]*state.Partition{}
	for len(req.Topics) > 0 { // Each round reads one page of partitions.
		r, err := req.RequestWith(ctx, c.readFromAny())
		if err != nil {
			for _, t := range req.Topics {
				unread = append(unread, state.NewUnread(state.PartELR, t.Topic, err))
			}
			break
		}
		for _, t := range r.Topics {
			if err := kafkaError(t.ErrorCode, nil); err != nil {
				unread = append(unread, state.NewUnread(state.PartELR, orEmpty(t.Topic), err))
			}
			for _, p := range t.Partitions {
				partitions[state.TopicPartition{Topic: orEmpty(t.Topic), Partition: p.Partition}] = partitionWithELR(&p)
			}
		}
		next := r.NextCursor
		if next == nil {
			break
		}
		req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: next.Topic, Partition: next.Partition}
		// Kafka returns topics in the order of their names, so the topics before the cursor are complete.
		isDone := func(t kmsg.DescribeTopicPartitionsRequestTopic) bool { return t.Topic < next.Topic }
		req.Topics = slices.DeleteFunc(req.Topics, isDone)
	}
	return partitions, unread
}

func partitionWithELR(p *kmsg.DescribeTopicPartitionsResponseTopicPartition) *state.Partition {
	elr := p.EligibleLeaderReplicas
	if len(elr) == 0 && len(p.ISR) == 0 {
		// A broker that has crashed leaves the ELR when it registers again, long before it has recovered its logs.
		elr = lists.Filter(p.LastKnownELR, func(id int32) bool { return id >= 0 })
	}
	return &state.Partition{
		ID:       p.Partition,
		Replicas: state.BrokerIDs(p.Replicas),
		ISR:      state.BrokerIDs(p.ISR),
		Leader:   state.BrokerID(p.LeaderID),
		ELR:      state.BrokerIDs(elr),
	}
}

// addSurvivors sets Partition.Survivors. Only advice depends on them, so a failure is not listed as unread.
func (c *Client) addSurvivors(ctx context.Context, s *state.Snapshot) {
	var queries []state.OffsetQuery
	for tp, p := range s.Partitions {
		if p.Leader == state.NoLeader && len(s.OnlineReplicas(p)) > 1 {
			for _, id := range s.OnlineReplicas(p) {
				queries = append(queries, state.OffsetQuery{TopicPartition: tp, Leader: id})
			}
		}
	}
	logs := map[state.BrokerID]map[state.TopicPartition]state.Survivor{}
	var mu sync.Mutex
	askLeaders(queries, func(ofBroker []state.OffsetQuery) error {
		found := c.readSurvivors(ctx, ofBroker)
		mu.Lock()
		defer mu.Unlock()
		logs[ofBroker[0].Leader] = found
		return nil
	})
	partitionOf := func(q state.OffsetQuery) state.TopicPartition { return q.TopicPartition }
	for _, ofPartition := range lists.GroupBy(queries, partitionOf) {
		var survivors []state.Survivor
		for _, q := range ofPartition {
			if log, isRead := logs[q.Leader][q.TopicPartition]; isRead {
				survivors = append(survivors, log)
			}
		}
		if len(survivors) == len(ofPartition) {
			s.Partition(ofPartition[0].TopicPartition).Survivors = survivors
		}
	}
}

// readSurvivors reads one broker's logs of offline partitions. With debugReplica, a broker responds although it is not
// the leader. The result lacks the logs that cannot be read.
func (c *Client) readSurvivors(
	ctx context.Context, ofBroker []state.OffsetQuery,
) map[state.TopicPartition]state.Survivor {
	if !c.findsNewestRecords() {
		return nil
	}
	ends, _ := c.listOffsets(ctx, ofBroker, debugReplica, latestOffset)
	newest, _ := c.requestOffsets(ctx, ofBroker, debugReplica, func(state.OffsetQuery) int64 { return newestRecord })
	logs := map[state.TopicPartition]state.Survivor{}
	for tp, end := range ends {
		if record := newest[tp]; record != nil {
			logs[tp] = state.Survivor{Broker: ofBroker[0].Leader, LeaderEpoch: record.LeaderEpoch, EndOffset: end}
		}
	}
	return logs
}
