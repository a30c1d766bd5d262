package kafka

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
)

// addOpenTransactions sets Positions.OpenTransaction of partitions that have offsets. That field only adds a hint to
// the output, so failures are ignored.
func (c *Client) addOpenTransactions(ctx context.Context, s *state.Snapshot, queries []state.OffsetQuery) {
	askLeaders(queries, func(ofLeader []state.OffsetQuery) error {
		req := offsetsRequest(ofLeader, consumerReplica, func(state.OffsetQuery) int64 { return latestOffset })
		req.IsolationLevel = readCommitted
		responses, err := c.sendOffsetsRequest(ctx, ofLeader[0].Leader, req)
		for tp, stable := range responses {
			if p := s.Partition(tp); p != nil && p.Offsets != nil && stable.Offset < p.Offsets.Latest {
				p.Offsets.OpenTransaction = &stable.Offset
			}
		}
		return err
	})
}

// HaveGaps reports for each partition whether some of its offsets can lack a record, because of compaction or
// transactions. A partition has no entry if that is unknown, as without DescribeConfigs and Read on its topic.
//
// A leader forgets a producer after producer.id.expiration.ms, so HaveGaps misses older transactions.
func (c *Client) HaveGaps(ctx context.Context, queries []state.OffsetQuery) map[state.TopicPartition]bool {
	names := lists.SortedUnique(lists.Map(queries, func(q state.OffsetQuery) string { return q.Topic }))
	configs, _, _ := c.Configs(ctx, lists.Map(names, func(name string) state.ConfigResource {
		return state.ConfigResource{Type: state.TopicResource, Name: name}
	}), []string{state.CleanupPolicy})
	gaps := c.haveTransactions(ctx, queries)
	for _, q := range queries {
		i, _ := slices.BinarySearch(names, q.Topic)
		if policy, isKnown := configs[i][state.CleanupPolicy]; state.Compacts(policy.Value) {
			gaps[q.TopicPartition] = true
		} else if !isKnown && !gaps[q.TopicPartition] {
			delete(gaps, q.TopicPartition)
		}
	}
	return gaps
}

// haveTransactions reports for each partition whether its leader knows a transactional producer. A partition without
// a response has no entry.
func (c *Client) haveTransactions(ctx context.Context, queries []state.OffsetQuery) map[state.TopicPartition]bool {
	isTransactional := func(p kmsg.DescribeProducersResponseTopicPartitionActiveProducer) bool {
		return p.CoordinatorEpoch >= 0 || p.CurrentTxnStartOffset >= 0 // Only a transaction's marker sets that epoch.
	}
	found := map[state.TopicPartition]bool{}
	var mu sync.Mutex
	askLeaders(queries, func(ofLeader []state.OffsetQuery) error {
		req := kmsg.NewPtrDescribeProducersRequest()
		for _, ofTopic := range lists.GroupBy(ofLeader, func(q state.OffsetQuery) string { return q.Topic }) {
			ids := lists.Map(ofTopic, func(q state.OffsetQuery) int32 { return q.Partition })
			req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: ofTopic[0].Topic, Partitions: ids})
		}
		resp, err := req.RequestWith(ctx, c.readFrom(ofLeader[0].Leader))
		if err != nil {
			return err
		}
		mu.Lock()
		defer mu.Unlock()
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if tp := (state.TopicPartition{Topic: t.Topic, Partition: p.Partition}); p.ErrorCode == 0 {
					found[tp] = slices.ContainsFunc(p.ActiveProducers, isTransactional)
				}
			}
		}
		return nil
	})
	return found
}
