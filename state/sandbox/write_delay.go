package sandbox

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file simulates how long writes with acks=all wait. A client measures that delay in two steps. It reads the log
// end, such as offset 100. Then it reads the high watermark until that has reached 100 too.
//
// The sandbox simulates producers by their rates, so their records have no exact times. To make the measurement exact,
// each read of the log end appends one record whose time is known: a pendingWrite. The high watermark passes that
// record only after the write delay.

// maxReplicaLag is Kafka's default replica.lag.time.max.ms.
const maxReplicaLag = 30 * time.Second

// debuggingReplica is the replica id with which ListOffsets returns the log end, and not the
// high watermark.
const debuggingReplica = -2

// pendingWrite is a record that a read of the log end has appended, and that is not committed yet.
type pendingWrite struct {
	// end is the offset after the record.
	end int64
	// at is when the record was appended.
	at time.Time
}

// writeDelay returns how long the oldest write with acks=all to a partition has been waiting. That
// is the delay of the slowest link among its in-sync replicas, plus the longest time for which a
// follower has held up writes.
func (c *cluster) writeDelay(p *partition) time.Duration {
	c.allocateBandwidth() // This brings the rates of the copies up to date.
	var worstLink time.Duration
	worstFollower := c.stalledFor(p)
	for _, id := range p.isr {
		b := c.byID[id]
		worstLink = max(worstLink, b.linkDelay())
		if !b.running { // Writes wait for a stopped broker until it leaves the ISR.
			stoppedAt := b.changedAt
			worstFollower = max(worstFollower, c.now.Sub(stoppedAt))
		}
	}
	for _, f := range p.followers {
		if c.waitsFor(f) {
			// Writes wait only for a follower whose broker is up, so changedAt is when the broker was unfenced.
			returnedAt := c.byID[f.broker].changedAt
			worstFollower = max(worstFollower, c.now.Sub(returnedAt))
		}
	}
	return worstLink + worstFollower
}

// waitsFor reports whether writes wait for a follower outside the ISR. They do if the follower can copy
// again, and was in sync within maxReplicaLag, as in Kafka's Partition.maybeIncrementLeaderHW. A
// throttle that slows such a follower therefore stops the writes.
func (c *cluster) waitsFor(f *follower) bool {
	return !f.caughtUp && c.now.Sub(f.leftISRAt) < maxReplicaLag && c.canCopy(f)
}

// advanceHighWatermark commits the writes that have waited long enough, and drops them from p.pending. It returns
// the high watermark: the offset up to which all replicas in sync have a partition's records.
func (c *cluster) advanceHighWatermark(p *partition) int64 {
	p.applyTurnover(c.now) // This brings the log's start and end up to date.
	delay := c.delayOfProducers(p)

	// Start with an estimate. At 100 records per second and a delay of 2 s, the last 200 records still wait.
	waitingRecords := int64(p.writeRate() * delay.Seconds() / float64(p.log.bytesPerRecord()))
	committed := p.log.end - waitingRecords

	// The pending writes have exact times, so they correct the estimate. Those as old as the delay are committed.
	for len(p.pending) > 0 && c.now.Sub(p.pending[0].at) >= delay {
		committed = max(committed, p.pending[0].end)
		p.pending = p.pending[1:]
	}
	// The younger ones still wait, so the high watermark stops before the first of them.
	if len(p.pending) > 0 {
		firstUncommitted := p.pending[0].end - 1
		committed = min(committed, firstUncommitted)
	}

	// The high watermark never moves back, even if the delay grows. It also stays within the log.
	p.committed = min(max(committed, p.committed, p.log.start), p.log.end)
	return p.committed
}

// delayOfProducers returns how long the writes of a partition's producers wait, or 0 if it has no producers. As in
// Kafka, a leader that waits for no follower commits at once, however full its link is.
func (c *cluster) delayOfProducers(p *partition) time.Duration {
	hasProducers := p.writeRate() > 0
	isLeaderAlone := len(p.isr) < 2 && !slices.ContainsFunc(p.followers, c.waitsFor) && c.stalledFor(p) == 0
	if !hasProducers || isLeaderAlone {
		return 0
	}
	return c.writeDelay(p)
}

// advanceLogEnd responds to a client's request for the log end. If the partition has producers, it first appends a
// pendingWrite.
//
// Without that record, slow producers would hide the delay. If their last write was 10 s ago and the delay is 2 s, the
// high watermark is already at the log end, and the client would measure no delay.
func (c *cluster) advanceLogEnd(p *partition) int64 {
	c.advanceHighWatermark(p)
	if p.writeRate() > 0 {
		p.log.end++
		p.pending = append(p.pending, pendingWrite{end: p.log.end, at: c.now})
	}
	return p.log.end
}

// WriteDelay returns how long writes with acks=all to a partition wait now, whether it has
// producers or not. It is 0 if the partition does not exist.
func (v View) WriteDelay(tp state.TopicPartition) time.Duration {
	p := v.cluster.partition(tp.Topic, tp.Partition)
	if p == nil {
		return 0
	}
	return v.cluster.writeDelay(p)
}

// WorstWriteDelay returns the longest WriteDelay of the partitions that have producers.
func (v View) WorstWriteDelay() (worst time.Duration) {
	for p := range v.cluster.withProducers() {
		worst = max(worst, v.cluster.writeDelay(p))
	}
	return worst
}

// DenyLogEnds returns a fault that responds to requests for log ends with an error code. Requests for
// high watermarks still work.
func DenyLogEnds(code int16) Fault {
	return Fault{Key: kmsg.ListOffsets.Int16(), Code: code, Only: func(r kmsg.Request) bool {
		return r.(*kmsg.ListOffsetsRequest).ReplicaID == debuggingReplica
	}}
}
