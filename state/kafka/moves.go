package kafka

import (
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
)

// Reassignments lists the moves in flight, sorted by topic and partition (KIP-455). It needs
// Describe on the cluster. It fails if the request is refused or not answered.
func (c *Client) Reassignments(ctx context.Context) (moves []state.OngoingReassignment, err error) {
	err = c.awaitControllerOrFailFast(ctx, func(ctx context.Context) (err error) {
		moves, err = c.readReassignments(ctx)
		return err
	})
	return moves, err
}

func (c *Client) readReassignments(ctx context.Context) ([]state.OngoingReassignment, error) {
	req := kmsg.NewPtrListPartitionReassignmentsRequest()
	req.Topics = nil // Nil asks for all topics. An empty list would ask for none.
	var resp *kmsg.ListPartitionReassignmentsResponse
	err := c.readFromController(ctx, func(from requester) (err error) {
		if resp, err = req.RequestWith(ctx, from); err != nil {
			return err
		}
		return kafkaError(resp.ErrorCode, resp.ErrorMessage)
	})
	if err != nil {
		return nil, err
	}
	var out []state.OngoingReassignment
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			out = append(out, state.OngoingReassignment{
				TopicPartition: state.TopicPartition{Topic: t.Topic, Partition: p.Partition},
				// Some clusters list only the target as the replicas, without those being removed.
				Replicas: state.Union(state.BrokerIDs(p.Replicas), state.BrokerIDs(p.RemovingReplicas)...),
				Adding:   state.BrokerIDs(p.AddingReplicas),
				Removing: state.BrokerIDs(p.RemovingReplicas),
			})
		}
	}
	slices.SortFunc(out, func(a, b state.OngoingReassignment) int { return a.TopicPartition.Compare(b.TopicPartition) })
	return out, nil
}

// movesIfOffered is like Reassignments, but returns no moves and no error if the cluster lacks that
// request.
func (c *Client) movesIfOffered(ctx context.Context) ([]state.OngoingReassignment, error) {
	if !c.Supports(state.ListReassignmentsAPI) {
		return nil, nil
	}
	return c.Reassignments(ctx)
}

// addMoves adds the moves in flight to a snapshot. The controller listed its moves twice:
// before and after the snapshot's metadata was read. The controller is ahead of
// the brokers, so its replica lists replace those of the metadata. addMoves reports whether the
// metadata was consistent with the two lists.
func addMoves(s *state.Snapshot, before, after []state.OngoingReassignment) (consistent bool) {
	copyMovesToPartitions(s, before, after)
	consistent = true
	// With ZooKeeper, brokers can briefly show an ISR with brokers that are not replicas. Partitions that s shares
	// with the previous snapshot were already corrected there, so this loop does not change them.
	for _, p := range s.Partitions {
		if hadNonReplicas := dropNonReplicas(p); hadNonReplicas {
			consistent = false
		}
	}
	return consistent && len(endedButStillShown(s, before, after)) == 0
}

// copyMovesToPartitions copies the replica lists of the moves in after to the snapshot's partitions.
//
// RefreshMetadata lets s share a topic's partitions with the previous snapshot, unless the topic has a move in
// before. Partitions that may be shared are cloned first, so that the previous snapshot does not change.
func copyMovesToPartitions(s *state.Snapshot, before, after []state.OngoingReassignment) {
	movingBefore := lists.Map(before, func(m state.OngoingReassignment) string { return m.Topic })
	ownsPartitions := lists.Set(movingBefore)
	for _, m := range after {
		if t := s.Topic(m.Topic); t != nil && !ownsPartitions[m.Topic] {
			t.Partitions = slices.Clone(t.Partitions)
			ownsPartitions[m.Topic] = true
		}
		p := s.Partition(m.TopicPartition)
		if p == nil {
			continue
		}
		p.Replicas = m.Replicas
		p.Adding = m.Adding
		p.Removing = m.Removing
	}
}

// endedButStillShown returns the moves that ended between two listings, but whose old and new replicas are both still
// in the snapshot. For example, a move from [1 2] to [1 3] is still shown as [1 3 2]. The partition would then seem
// to have a replication factor of 3.
func endedButStillShown(s *state.Snapshot, before, after []state.OngoingReassignment) []state.OngoingReassignment {
	partitionOf := func(m state.OngoingReassignment) state.TopicPartition { return m.TopicPartition }
	isStillMoving := lists.Set(lists.Map(after, partitionOf))
	return lists.Filter(before, func(m state.OngoingReassignment) bool {
		hasEnded := !isStillMoving[m.TopicPartition]
		p := s.Partition(m.TopicPartition)
		showsOldAndNew := p != nil && len(m.Removing) > 0 && slices.Equal(p.Replicas, m.Replicas)
		return hasEnded && showsOldAndNew
	})
}

// dropNonReplicas removes the brokers that are not replicas from a partition's ISR, and clears its
// leader if that is not a replica. It reports whether it changed anything.
func dropNonReplicas(p *state.Partition) (changed bool) {
	notReplica := func(id state.BrokerID) bool { return !slices.Contains(p.Replicas, id) }
	if slices.ContainsFunc(p.ISR, notReplica) {
		p.ISR = slices.DeleteFunc(slices.Clone(p.ISR), notReplica)
		changed = true
	}
	if p.Leader != state.NoLeader && notReplica(p.Leader) {
		p.Leader = state.NoLeader
		changed = true
	}
	return changed
}

// Reassign submits reassignments (KIP-455), and cancels those with nil Replicas. It returns one error per item, and a
// separate error if the whole request has failed.
func (c *Client) Reassign(ctx context.Context, moves []state.Reassignment) ([]error, error) {
	writer := batchWriter[state.Reassignment, state.TopicPartition]{
		name: state.AlterReassignmentsAPI.Name,
		key:  func(m state.Reassignment) state.TopicPartition { return m.TopicPartition },
		send: c.sendReassignments,
	}
	return writer.write(ctx, c, anyBroker, moves)
}

func (c *Client) sendReassignments(
	ctx context.Context, to requester, moves []state.Reassignment,
) (map[state.TopicPartition]error, error) {
	byTopic := map[string][]kmsg.AlterPartitionAssignmentsRequestTopicPartition{}
	for _, m := range moves {
		p := kmsg.AlterPartitionAssignmentsRequestTopicPartition{Partition: m.Partition, Replicas: state.Int32s(m.Replicas)}
		byTopic[m.Topic] = append(byTopic[m.Topic], p)
	}
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.TimeoutMillis = c.brokerTimeoutMillis()
	for _, topic := range slices.Sorted(maps.Keys(byTopic)) {
		req.Topics = append(req.Topics, kmsg.AlterPartitionAssignmentsRequestTopic{Topic: topic, Partitions: byTopic[topic]})
	}
	resp, err := req.RequestWith(ctx, to)
	if err == nil {
		err = kafkaError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, err
	}
	errs := map[state.TopicPartition]error{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			errs[state.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = kafkaError(p.ErrorCode, p.ErrorMessage)
		}
	}
	return errs, nil
}

// ElectPreferred elects the preferred leaders (KIP-460). It never asks for an unclean
// election. It succeeds for a partition whose preferred replica already leads.
//
// It returns one error per partition, such as kerr.PreferredLeaderNotAvailable if the preferred
// replica is down or out of sync. The last result is set if a whole request has failed.
func (c *Client) ElectPreferred(ctx context.Context, partitions []state.TopicPartition) ([]error, error) {
	writer := batchWriter[state.TopicPartition, state.TopicPartition]{
		name: state.ElectLeadersAPI.Name,
		key:  identity[state.TopicPartition],
		send: c.sendElections,
	}
	return writer.write(ctx, c, anyBroker, partitions)
}

func (c *Client) sendElections(
	ctx context.Context, to requester, batch []state.TopicPartition,
) (map[state.TopicPartition]error, error) {
	const preferredElection = 0
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = preferredElection
	req.TimeoutMillis = c.brokerTimeoutMillis()
	for topic, ids := range idsByTopic(batch) {
		req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: topic, Partitions: ids})
	}
	resp, err := req.RequestWith(ctx, to)
	if err == nil {
		err = kafkaError(resp.ErrorCode, nil)
	}
	if err != nil {
		return nil, err
	}
	errs := map[state.TopicPartition]error{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			err := kafkaError(p.ErrorCode, p.ErrorMessage)
			if p.ErrorCode == kerr.ElectionNotNeeded.Code {
				err = nil
			}
			errs[state.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = err
		}
	}
	return errs, nil
}

// idsByTopic yields each topic with the ids of its partitions, as requests list them. The topics
// are sorted.
func idsByTopic(partitions []state.TopicPartition) iter.Seq2[string, []int32] {
	ids := map[string][]int32{}
	for _, tp := range partitions {
		ids[tp.Topic] = append(ids[tp.Topic], tp.Partition)
	}
	return func(yield func(string, []int32) bool) {
		for _, topic := range slices.Sorted(maps.Keys(ids)) {
			if !yield(topic, ids[topic]) {
				return
			}
		}
	}
}
