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
// Describe on the cluster. It fails if the request is refused or not responded.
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

// addMoves adds the moves in flight to a snapshot. The arguments before and after are the moves that the controller
// listed before and after the snapshot's metadata was read.
//
// The metadata comes from a broker, which can be behind the controller. addMoves returns false if it finds a sign of
// that, so that the caller can read the metadata again. There are two such signs:
//   - A partition's leader or a member of its ISR is not one of its replicas.
//   - A move has ended, but its partition still shows the old replicas.
func addMoves(s *state.Snapshot, before, after []state.OngoingReassignment) (consistent bool) {
	unsharePartitions(s, before, after)
	copyMovesToPartitions(s, after)
	if hadNonReplicas := dropAllNonReplicas(s); hadNonReplicas {
		return false
	}
	return len(endedButStillShown(s, before, after)) == 0
}

// unsharePartitions makes it safe to modify the partitions of the topics that have a move in after.
//
// To save memory, RefreshMetadata lets s share the partitions of unchanged topics with the previous snapshot. Modifying
// a shared partition would change that snapshot too. So unsharePartitions gives s its own copy.
func unsharePartitions(s *state.Snapshot, before, after []state.OngoingReassignment) {
	// RefreshMetadata never shares the topics that were already moving before the read. They need no copy.
	movingBefore := lists.Map(before, func(m state.OngoingReassignment) string { return m.Topic })
	hasOwnCopy := lists.Set(movingBefore)
	for _, m := range after {
		if t := s.Topic(m.Topic); t != nil && !hasOwnCopy[m.Topic] {
			t.Partitions = slices.Clone(t.Partitions)
			hasOwnCopy[m.Topic] = true
		}
	}
}

// copyMovesToPartitions replaces the replica lists of the moving partitions with the controller's lists, which are
// newer than the metadata.
func copyMovesToPartitions(s *state.Snapshot, moves []state.OngoingReassignment) {
	for _, m := range moves {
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
		// m.Replicas has both the old and the new replicas. If the move removes none, that is also the correct final list.
		showsOldAndNew := p != nil && len(m.Removing) > 0 && slices.Equal(p.Replicas, m.Replicas)
		return hasEnded && showsOldAndNew
	})
}

// dropAllNonReplicas calls dropNonReplicas for every partition, and reports whether any has changed. It is needed with
// ZooKeeper, where the metadata can briefly show, for example, the replicas [1 3] with the ISR [1 2 3].
//
// It never modifies a partition that s shares with the previous snapshot. Such a partition has been through this
// function before, so it has nothing left to drop.
func dropAllNonReplicas(s *state.Snapshot) (changed bool) {
	for _, p := range s.Partitions {
		if dropNonReplicas(p) {
			changed = true
		}
	}
	return changed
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

// Reassign submits reassignments to the controller (KIP-455), and cancels those with nil Replicas. It returns one error
// per item, and a separate error if a whole request has failed.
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

// ElectPreferred asks the controller to elect the preferred leaders (KIP-460). It never asks for an unclean
// election. It succeeds for a partition whose preferred replica already leads.
//
// It returns one error per partition, such as kerr.PreferredLeaderNotAvailable if the preferred
// replica is down or out of sync. It returns a separate error if a whole request has failed.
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
