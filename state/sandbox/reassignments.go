package sandbox

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
)

// This file starts, lists, cancels and completes reassignments, following Kafka's controller.

// maxEntries is how many partitions one request can change.
const maxEntries = 10_000

// alterReassignments starts and cancels reassignments. As the controller does, it checks every entry against the state
// before the request, and only then changes the partitions.
func alterReassignments(
	c *call, req *kmsg.AlterPartitionAssignmentsRequest, resp *kmsg.AlterPartitionAssignmentsResponse,
) {
	targets := c.checkEntries(req, resp)
	// The moves start in the order of the request, not that of the map, so that tests are repeatable.
	for _, t := range req.Topics {
		for _, entry := range t.Partitions {
			p := c.partition(t.Topic, entry.Partition)
			if target, isAccepted := targets[p]; isAccepted {
				delete(targets, p)        // A partition with several entries is reassigned only once.
				_ = c.reassign(p, target) // checkEntries has accepted the target.
			}
		}
	}
}

// checkEntries writes the result of each entry of a request into resp. It returns the new replica list of each
// partition that has a valid entry. A nil list cancels the partition's move. Of several valid entries for one
// partition, the last wins.
func (c *call) checkEntries(
	req *kmsg.AlterPartitionAssignmentsRequest, resp *kmsg.AlterPartitionAssignmentsResponse,
) map[*partition][]int32 {
	targets := map[*partition][]int32{}
	entryNumber := 0
	for i, t := range req.Topics {
		for j, entry := range t.Partitions {
			entryNumber++
			p, err := c.checkReassignment(t.Topic, entry, entryNumber)
			if err == nil {
				targets[p] = entry.Replicas
			}
			item := &resp.Topics[i].Partitions[j]
			item.ErrorCode, item.ErrorMessage = encodeError(err)
		}
	}
	return targets
}

// checkReassignment returns the partition that an entry of a request names, or the reason why the
// entry is refused. The request's first entry has the number 1.
func (c *call) checkReassignment(
	name string, entry kmsg.AlterPartitionAssignmentsRequestTopicPartition, entryNumber int,
) (*partition, error) {
	if c.topics[name] == nil {
		return nil, refuse(kerr.UnknownTopicOrPartition, "Unable to find a topic named %s.", name)
	}
	p := c.partition(name, entry.Partition)
	switch {
	case p == nil:
		return nil, refuse(kerr.UnknownTopicOrPartition, "Unable to find partition %s:%d.", name, entry.Partition)
	case entryNumber > maxEntries: // The request is too large. Only the entries past the limit are refused.
		return nil, refuse(kerr.UnknownServerError, "")
	case entry.Replicas == nil: // The entry cancels a move.
		_, _, err := c.reverted(p)
		return p, err
	}
	return p, c.checkTarget(entry.Replicas, anyRF)
}

func listReassignments(
	c *call, req *kmsg.ListPartitionReassignmentsRequest, resp *kmsg.ListPartitionReassignmentsResponse,
) {
	resp.Topics = nil // responseTo has added every requested topic, but only those with a move are listed.
	for _, p := range c.movesInFlight() {
		namesPartition := func(t kmsg.ListPartitionReassignmentsRequestTopic) bool {
			return t.Topic == p.topic.name && slices.Contains(t.Partitions, p.id)
		}
		if req.Topics != nil && !slices.ContainsFunc(req.Topics, namesPartition) {
			continue
		}
		if n := len(resp.Topics); n == 0 || resp.Topics[n-1].Topic != p.topic.name {
			resp.Topics = append(resp.Topics, kmsg.ListPartitionReassignmentsResponseTopic{Topic: p.topic.name})
		}
		out := &resp.Topics[len(resp.Topics)-1]
		out.Partitions = append(out.Partitions, kmsg.ListPartitionReassignmentsResponseTopicPartition{
			Partition: p.id, Replicas: c.listedReplicas(p, p.replicas), AddingReplicas: p.adding, RemovingReplicas: p.removing,
		})
	}
}

// movesInFlight returns the partitions that are being reassigned, sorted by topic and id. It first removes ended
// moves and duplicates from c.moved. The result is c.moved itself, so the caller must not change it.
func (c *cluster) movesInFlight() []*partition {
	hasEnded := func(p *partition) bool {
		isTopicDeleted := c.topics[p.topic.name] != p.topic
		return !p.inFlight() || isTopicDeleted
	}
	c.moved = slices.DeleteFunc(c.moved, hasEnded)
	slices.SortFunc(c.moved, (*partition).compare)
	c.moved = slices.Compact(c.moved)
	return c.moved
}

// reassign starts a reassignment, or cancels one if target is nil
// (ReplicationControlManager.changePartitionReassignment).
//
// As in Kafka, a second reassignment of a moving partition can end with other replicas than it asked for. It keeps the
// old p.adding if it adds no replica, and the old p.removing if it removes none. For example, during [1 2] -> [1 3],
// p.removing is [2]. A reassignment to [1 2 3] removes nothing, so p.removing stays, and the move ends with [1 3].
func (c *cluster) reassign(p *partition, target []int32) error {
	if target == nil {
		replicas, isr, err := c.reverted(p)
		if err == nil {
			p.isOrphaned = p.isOrphaned || (len(isr) == 0 && len(p.isr) > 0)
			c.setAssignment(p, replicas, isr)
		}
		return err
	}
	if err := c.checkAssignment(target, anyRF); err != nil {
		return err
	}
	if c.ZooKeeper && p.inFlight() {
		c.dropCopiesAtOnce(p, without(p.adding, target))
	}
	removing := without(p.replicas, target)
	adding := without(target, p.replicas)
	p.movedTo = append(without(p.movedTo, adding), adding...)
	slices.Sort(removing)
	slices.Sort(adding)
	c.moved = append(c.moved, p)
	c.createLogs(p, adding)
	c.saveMetadata(p)
	p.replicas = append(slices.Clone(target), removing...)
	if len(removing) > 0 {
		p.removing = removing
	}
	if len(adding) > 0 {
		p.adding = adding
	}
	c.updateFollowers(p, 0)
	p.skipTiered()
	c.completeMove(p)
	return nil
}

// completeMove ends a reassignment if the replicas that it waits for are in sync, and at least one replica stays in the
// ISR. Kafka ignores min.insync.replicas here.
func (c *cluster) completeMove(p *partition) {
	if !p.inFlight() {
		return
	}
	target := without(p.replicas, p.removing)
	isr := without(p.isr, p.removing)
	if len(isr) > 0 && containsAll(isr, c.replicasToAwait(p, target)) {
		c.setAssignment(p, target, isr)
	}
}

// replicasToAwait returns the replicas that must be in sync before a partition's move to target can end. Usually these
// are the added replicas. If the replication factor shrinks, or Kafka is older than 4.3, they are the whole target.
func (c *cluster) replicasToAwait(p *partition, target []int32) []int32 {
	// During a move, p.replicas has both the old and the added replicas, such as [1 3 2] for [1 2] -> [1 3].
	factorBefore := len(p.replicas) - len(p.adding)
	if c.Before43 || c.ZooKeeper || len(target) < factorBefore {
		return target
	}
	return p.adding
}

// setAssignment sets a partition's replicas and ISR, and ends any move in flight.
func (c *cluster) setAssignment(p *partition, replicas, isr []int32) {
	c.saveMetadata(p)
	removesReplica := !containsAll(replicas, p.replicas)
	leaderBefore := p.leader
	for _, id := range without(p.replicas, replicas) {
		c.dropLog(p, id)
	}
	// A replica in sync that is removed counts as having left the ISR. So it can stay eligible, although its log is gone.
	p.elr = slices.Concat(p.elr, without(p.isr, isr))
	p.replicas = replicas
	p.isr = isr
	p.adding = nil
	p.removing = nil
	c.trimELR(p)
	c.updateFollowers(p, 0)
	c.ensureLeader(p)
	// Removing a replica raises the leader epoch. If the leader has changed, setLeader has done that already.
	if removesReplica && p.leader == leaderBefore {
		p.epoch++
	}
	c.ratesStale = true
}

// reverted returns the replicas and the ISR that a partition has after its move is cancelled
// (PartitionReassignmentRevert). The set of replicas is the same as before the move, but their
// order can differ.
func (c *cluster) reverted(p *partition) (replicas, isr []int32, err error) {
	if !p.inFlight() {
		return nil, nil, refuse(kerr.NoReassignmentInProgress, "")
	}
	replicas = without(p.replicas, p.adding)
	isr = without(p.isr, p.adding)
	if len(isr) == 0 && !c.ZooKeeper {
		if !c.allowsUncleanElections(p.topic) {
			return nil, nil, refuse(kerr.InvalidReplicaAssignment,
				"Unable to revert partition assignment for %s:%d because it would require an unclean leader election.",
				p.topic.name, p.id)
		}
		isr = slices.Clip(replicas[:1]) // The unclean election declares the first replica to be in sync.
	}
	return replicas, isr, nil
}

// anyRF lets checkAssignment accept any replication factor.
const anyRF = -1

// checkTarget is like checkAssignment, for a replica list in a client's request. Such a list must
// also not name a cordoned broker, even one that already has the replica.
func (c *cluster) checkTarget(list []int32, rf int) error {
	if err := c.checkAssignment(list, rf); err != nil {
		return err
	}
	for _, id := range list {
		if lists.All(c.byID[id].dirs, (*logDir).cordoned) {
			return refuse(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but all its log directories are cordoned.", id)
		}
	}
	return nil
}

// checkAssignment checks that the brokers of a list are distinct and registered. Unless rf is anyRF, the list must have
// rf brokers. It follows Kafka's validateManualPartitionAssignment.
func (c *cluster) checkAssignment(list []int32, rf int) error {
	if len(list) == 0 {
		return refuse(kerr.InvalidReplicaAssignment, "The manual partition assignment includes an empty replica list.")
	}
	sorted := slices.Clone(list)
	slices.Sort(sorted)
	for i, id := range sorted {
		if b := c.byID[id]; b == nil || b.isUnregistered() {
			return refuse(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes broker %d, but no such broker is registered.", id)
		}
		if i > 0 && id == sorted[i-1] {
			return refuse(kerr.InvalidReplicaAssignment,
				"The manual partition assignment includes the broker %d more than once.", id)
		}
	}
	if rf != anyRF && len(list) != rf {
		return refuse(kerr.InvalidReplicaAssignment,
			"The manual partition assignment includes a partition with %d replica(s), but this is not consistent with "+
				"previous partitions, which have %d replica(s).", len(list), rf)
	}
	return nil
}
