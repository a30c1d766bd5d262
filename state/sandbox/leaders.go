package sandbox

import (
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file does what Kafka's controller does for partitions: it keeps the ISR and the eligible
// leader replicas, fences brokers, and elects leaders.

// updateFollowers gives p one follower for each replica outside the ISR, and no others. In the sandbox, a replica in
// the ISR is not called a follower. Existing followers keep their progress. New followers start with startBytes.
func (c *cluster) updateFollowers(p *partition, startBytes float64) {
	c.dropObsoleteFollowers(p)
	for _, id := range without(p.replicas, p.isr) {
		if p.follower(id) != nil {
			continue
		}
		f := &follower{p: p, broker: id, bytes: startBytes, startAt: c.now.Add(c.CopyDelay), visibleAt: c.now.Add(logDelay)}
		p.followers = append(p.followers, f)
		c.outOfSync = append(c.outOfSync, f)
		c.ratesStale = true
	}
}

// dropObsoleteFollowers removes the followers that have joined the ISR or are no longer replicas of p.
func (c *cluster) dropObsoleteFollowers(p *partition) {
	var kept []*follower
	for _, f := range p.followers {
		if slices.Contains(p.replicas, f.broker) && !slices.Contains(p.isr, f.broker) {
			kept = append(kept, f)
		} else {
			f.removed = true // allocateBandwidth later deletes f from c.outOfSync.
			c.ratesStale = true
		}
	}
	p.followers = kept
}

// joinISR adds a caught-up follower to the ISR. If the follower can no longer copy, it
// stays out and must catch up again.
func (c *cluster) joinISR(f *follower) {
	p := f.p
	c.saveMetadata(p)
	if !c.canCopy(f) {
		c.fallBehindAgain(f)
		return
	}
	p.isr = with(p.isr, f.broker)
	c.updateFollowers(p, 0)
	epoch := p.epoch
	c.completeMove(p)
	c.trimELR(p) // Kafka ends the move in the same change, so only the ISR after the move counts.
	if p.epoch != epoch {
		c.stallAfterNewEpoch(f)
	}
}

// fallBehindAgain ends the caught-up state of a follower. While a follower is caught up, it counts as having the whole
// partition, and f.bytes is not updated. The partition may have grown meanwhile, so f.bytes is brought up to date here.
func (c *cluster) fallBehindAgain(f *follower) {
	f.caughtUp = false
	f.bytes = float64(f.p.size)
	c.ratesStale = true
}

// trimELR removes the members of the ISR from the eligible leader replicas (ELR). Once the ISR has reached
// the min ISR, it empties the ELR (KIP-966). For the ELR, the min ISR is always capped at the number of replicas. So a
// partition whose replicas are all in sync has no ELR, even with 2 replicas and a min ISR of 3.
func (c *cluster) trimELR(p *partition) {
	cappedMinISR := min(c.minISR(p.topic), len(p.replicas))
	if len(p.isr) >= cappedMinISR {
		p.elr = nil
	} else {
		p.elr = without(p.elr, p.isr)
	}
}

// effectiveMinISR returns how many replicas must be in sync for a write with acks=all. Some clusters
// cap the min ISR at the number of replicas, including those that are being added
// (Partition.effectiveMinIsr).
func (c *cluster) effectiveMinISR(p *partition) int {
	if c.Snapshot.CapsMinISR() {
		return min(c.minISR(p.topic), len(p.replicas))
	}
	return c.minISR(p.topic)
}

func (c *cluster) minISR(t *topic) int {
	v, _ := c.topicValue(t, state.MinISRConfig, nil)
	n, err := strconv.Atoi(v)
	if err != nil {
		return 1
	}
	return n
}

// leaveISR takes a replica out of the ISR, even the last one. If that leaves the ISR below the min
// ISR, the replica becomes an eligible leader replica. This is KIP-966, which new clusters have
// turned on.
func (c *cluster) leaveISR(p *partition, id int32) {
	if !slices.Contains(p.isr, id) {
		return
	}
	c.saveMetadata(p)
	// Add the replica to the ELR in any case. trimELR empties the ELR again if the ISR is still large enough.
	otherELR := without(p.elr, []int32{id}) // The replica must not be listed twice.
	p.elr = with(otherELR, id)
	p.isr = without(p.isr, []int32{id})
	if p.leftISRAt == nil {
		p.leftISRAt = map[int32]time.Time{}
	}
	p.leftISRAt[id] = c.now
	if len(p.isr) == 0 && p.leader >= 0 {
		p.lastKnownELR = []int32{p.leader}
	}
	c.trimELR(p)
	c.updateFollowers(p, float64(p.size))
	p.follower(id).leftISRAt, p.follower(id).epoch = c.now, p.epoch
}

// register handles the start of a broker. After a crash, the broker may lack records, so it leaves every ELR.
func (c *cluster) register(b *broker) {
	if !b.crashed {
		return
	}
	b.crashed = false
	for _, name := range c.names {
		for _, p := range c.topics[name].partitions {
			if slices.Contains(p.elr, b.id) {
				c.saveMetadata(p)
				p.elr = without(p.elr, []int32{b.id})
				c.ensureLeader(p)
			}
		}
	}
}

// eligibleLeaders returns the replicas that can be elected once the ISR is empty. See state.Partition.ELR.
func (p *partition) eligibleLeaders() []int32 {
	if len(p.elr) == 0 {
		return p.lastKnownELR
	}
	return p.elr
}

// clearELRs erases the ELR and the last known leader of a topic's partitions, as any write of its min ISR does.
func (c *cluster) clearELRs(t *topic) {
	for _, p := range t.partitions {
		if len(p.eligibleLeaders()) > 0 {
			c.saveMetadata(p)
			p.elr, p.lastKnownELR = nil, nil
		}
	}
}

// ensureLeader elects a leader unless the current one is still valid. It takes the first replica
// that is alive and in sync. If the ISR is empty, it takes the first eligible leader replica that is alive.
// If the ELR is empty too, it takes the last known leader. Otherwise the partition has no leader.
func (c *cluster) ensureLeader(p *partition) {
	if p.leader >= 0 && slices.Contains(p.isr, p.leader) && c.usable(p, p.leader) {
		return
	}
	leader := int32(-1)
	for _, id := range p.replicas {
		if slices.Contains(p.isr, id) && c.usable(p, id) {
			leader = id
			break
		}
	}
	if leader < 0 && len(p.isr) == 0 && !p.isOrphaned {
		for _, id := range p.replicas {
			if slices.Contains(p.eligibleLeaders(), id) && c.usable(p, id) {
				leader = id
				c.electOutsideISR(p, id)
				break
			}
		}
	}
	c.setLeader(p, leader)
}

// electOutsideISR makes a replica from outside the ISR the only member of the ISR, and truncates the
// other replicas to its log. The caller then makes it the leader with setLeader.
func (c *cluster) electOutsideISR(p *partition, id int32) {
	c.saveMetadata(p)
	size := p.bytesAt(id)
	c.truncateFollowers(p, size)
	if size < p.size {
		c.storedBytes -= p.log.truncate(size, p.size)
	}
	p.size = size
	if isUnclean := !slices.Contains(p.elr, id); isUnclean {
		p.elr = nil
	}
	p.isr, p.lastKnownELR = []int32{id}, nil
	c.trimELR(p)
	c.updateFollowers(p, float64(size))
}

// truncateFollowers cuts each replica outside the ISR down to at most size bytes, and updates the use of its disk.
// Afterwards no follower counts as caught up. Call it before p.size changes, because bytesAt takes p.size as the old
// size of a caught-up follower.
func (c *cluster) truncateFollowers(p *partition, size int64) {
	for _, id := range p.replicas {
		f := p.follower(id)
		if f == nil {
			continue
		}
		before := float64(p.bytesAt(id))
		after := float64(min(int64(f.bytes), size))
		c.useDisk(p, id, after-before)
		f.bytes = after
		f.caughtUp = false
	}
}

func (c *cluster) setLeader(p *partition, id int32) {
	if p.leader != id {
		c.saveMetadata(p)
		p.leader = id
		p.epoch++
		c.ratesStale = true
		if id >= 0 && c.trimmedStart(p, id) > 0 { // Followers adopt the first offset of their leader.
			c.deleteLocalBefore(p, c.trimmedStart(p, id))
		}
	}
}

// fence marks a broker as down, as the controller does when a session expires. The broker's replicas leave the ISR, and
// its partitions get new leaders.
func (c *cluster) fence(b *broker) {
	b.fenceAt = noEvent
	if b.fenced {
		return
	}
	b.fenced = true
	c.ratesStale = true
	c.eachPartitionOn(b.id, func(p *partition) {
		c.leaveISR(p, b.id)
		c.failOver(p)
	})
	if c.controller == b.id {
		c.pickController()
	}
}

// unfence marks a restarted broker as alive, and elects leaders for its partitions that have none.
func (c *cluster) unfence(b *broker) {
	b.joinAt = noEvent
	b.fenced = false
	b.changedAt = c.now
	c.ratesStale = true
	c.eachPartitionOn(b.id, func(p *partition) {
		if p.leader < 0 {
			c.failOver(p)
		}
	})
	c.pickController()
}

// pickController chooses the broker that the metadata names as the controller. It keeps the current
// one if that is alive. With KRaft, this broker only forwards requests to the real controller.
func (c *cluster) pickController() {
	if c.alive(c.controller) {
		return
	}
	c.controller = -1
	for _, b := range c.brokers {
		if !b.fenced {
			c.controller = b.id
			return
		}
	}
}

func (c *cluster) eachPartitionOn(id int32, f func(*partition)) {
	for _, name := range c.names {
		for _, p := range c.topics[name].partitions {
			if slices.Contains(p.replicas, id) {
				f(p)
			}
		}
	}
}

// The types of election.
const (
	preferredElection = 0
	uncleanElection   = 1
)

func isElectionType(kind int8) bool { return kind == preferredElection || kind == uncleanElection }

// electLeaders responds to an ElectLeaders request. resp arrives with one item for each partition that the request
// names, and electLeaders fills in each item's error. A request whose Topics is nil means all partitions.
func electLeaders(c *call, req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse) {
	isForAllTopics := req.Topics == nil
	if isForAllTopics {
		// The request names no partitions, so resp has no items yet. Name them all, and build resp again.
		req.Topics = c.allTopicsToElect()
		const noError = 0
		rebuilt := responseTo(req, noError).(*kmsg.ElectLeadersResponse)
		*resp = *rebuilt
	}
	if !isElectionType(req.ElectionType) {
		resp.ErrorCode = kerr.InvalidRequest.Code // Below, elect gives each partition this error, too.
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			p.ErrorCode, p.ErrorMessage = encodeError(c.elect(t.Topic, p.Partition, req.ElectionType))
		}
	}
	if isForAllTopics {
		omitUnneededElections(resp)
	}
}

// allTopicsToElect returns the items of an ElectLeaders request that names every partition.
func (c *cluster) allTopicsToElect() (topics []kmsg.ElectLeadersRequestTopic) {
	for _, name := range c.names {
		t := kmsg.ElectLeadersRequestTopic{Topic: name}
		for _, p := range c.topics[name].partitions {
			t.Partitions = append(t.Partitions, p.id)
		}
		topics = append(topics, t)
	}
	return topics
}

// omitUnneededElections removes the partitions that needed no election, and then the topics without partitions.
func omitUnneededElections(resp *kmsg.ElectLeadersResponse) {
	isUnneeded := func(p kmsg.ElectLeadersResponseTopicPartition) bool {
		return p.ErrorCode == kerr.ElectionNotNeeded.Code
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		t.Partitions = slices.DeleteFunc(t.Partitions, isUnneeded)
	}
	isEmpty := func(t kmsg.ElectLeadersResponseTopic) bool { return len(t.Partitions) == 0 }
	resp.Topics = slices.DeleteFunc(resp.Topics, isEmpty)
}

// elect holds an election of the given type for one partition of the named topic.
func (c *cluster) elect(name string, partitionID int32, kind int8) error {
	if !isElectionType(kind) {
		return refuse(kerr.InvalidRequest, "Unknown election type %d", kind)
	}
	if c.topics[name] == nil {
		return refuse(kerr.UnknownTopicOrPartition, "No such topic as %s", name)
	}
	p := c.partition(name, partitionID)
	if p == nil {
		return refuse(kerr.UnknownTopicOrPartition, "No such partition as %s-%d", name, partitionID)
	}
	if kind == uncleanElection {
		return c.electUnclean(p)
	}
	preferred := p.replicas[0]
	eligible := slices.Contains(p.isr, preferred) || (len(p.isr) == 0 && slices.Contains(p.elr, preferred))
	switch {
	case p.leader == preferred:
		return refuse(kerr.ElectionNotNeeded, "Leader election not needed for topic partition.")
	case !c.usable(p, preferred) || !eligible:
		return refuse(kerr.PreferredLeaderNotAvailable, "The preferred leader was not available.")
	}
	if !slices.Contains(p.isr, preferred) {
		c.electOutsideISR(p, preferred)
	}
	c.setLeader(p, preferred)
	return nil
}

// electUnclean makes the first live replica the leader of a partition without one. As
// in Kafka, this can be an empty replica that is being added, which loses all data.
func (c *cluster) electUnclean(p *partition) error {
	if p.leader >= 0 {
		return refuse(kerr.ElectionNotNeeded, "Leader election not needed for topic partition.")
	}
	for _, id := range p.replicas {
		if c.usable(p, id) && !p.isOrphaned {
			c.electOutsideISR(p, id)
			c.setLeader(p, id)
			c.completeMove(p)
			return nil
		}
	}
	return refuse(kerr.EligibleLeadersNotAvailable, "No eligible leader was found for the partition.")
}
