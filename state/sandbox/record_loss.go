package sandbox

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file has the ways in which Kafka loses records during moves and elections.

// allowsUncleanElections reports whether the controller can elect a replica of the topic that is out of sync. The
// topic's value and a dynamic default both win over the controller's file.
func (c *cluster) allowsUncleanElections(t *topic) bool {
	value, source := c.topicValue(t, state.UncleanElection, nil)
	isFromFile := source == kmsg.ConfigSourceDefaultConfig || source == kmsg.ConfigSourceStaticBrokerConfig
	return strings.EqualFold(value, "true") || (isFromFile && c.UncleanController)
}

// failOver gives a partition a leader after a broker or a log dir has failed or returned, and ends its move if it can.
func (c *cluster) failOver(p *partition) {
	c.ensureLeader(p)
	if p.leader < 0 && c.allowsUncleanElections(p.topic) {
		_ = c.electUnclean(p) // Without a live replica, the partition stays offline.
	}
	c.completeMove(p)
}

// electAfterConfigChange holds the unclean elections that new configs allow. KRaft does that only minutes later.
func (c *cluster) electAfterConfigChange() {
	for _, name := range c.names {
		for _, p := range c.topics[name].partitions {
			if p.leader < 0 {
				c.failOver(p)
			}
		}
	}
}

// dropCopiesAtOnce deletes some of the replicas that a move is adding, as a controller with ZooKeeper does. If only
// those were in sync, no election brings the partition back.
func (c *cluster) dropCopiesAtOnce(p *partition, dropped []int32) {
	isr := without(p.isr, dropped)
	p.isOrphaned = p.isOrphaned || (len(isr) == 0 && len(p.isr) > 0)
	adding, removing := without(p.adding, dropped), p.removing
	c.setAssignment(p, without(p.replicas, dropped), isr)
	p.adding, p.removing = adding, removing
}

// isUnknownToController reports whether the controller does not learn that a follower's log dir has failed.
func (c *cluster) isUnknownToController(p *partition, id int32) bool {
	return c.LateLogDirs && c.alive(id) && id != p.leader && slices.Contains(p.movedTo, id)
}

// TrimReplica lets a follower drop the older half of its records, as a shorter retention of its broker does. It stays
// in sync. Once it leads, the other replicas drop those records too. It fails unless the broker follows the partition.
func (s *Sandbox) TrimReplica(tp state.TopicPartition, id state.BrokerID) error {
	c, unlock := s.lock()
	defer unlock()
	p := c.partition(tp.Topic, tp.Partition)
	if p == nil || p.leader == int32(id) || !slices.Contains(p.replicas, int32(id)) {
		return fmt.Errorf("broker %d does not follow %s", id, tp)
	}
	c.trimReplica(p, int32(id))
	return nil
}

func (c *cluster) trimReplica(p *partition, id int32) {
	c.byID[id].dir(p).setStart(p, (p.log.start+p.log.end)/2)
}

// trimmedStart returns the first offset of a replica that has dropped records which the leader has, or else 0.
func (c *cluster) trimmedStart(p *partition, id int32) int64 {
	if start := c.byID[id].dir(p).startsAt[p]; start > p.log.start && p.skippable == 0 {
		return min(start, p.log.end)
	}
	return 0
}
