package sandbox

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file simulates how long writes with acks=all wait. A client measures that delay as the time
// that the high watermark takes to reach an earlier log end.

// maxReplicaLag is Kafka's default replica.lag.time.max.ms.
const maxReplicaLag = 30 * time.Second

// debuggingReplica is the replica id with which ListOffsets returns the log end, and not the
// high watermark.
const debuggingReplica = -2

// write is a record that a client has seen at the log end, and that is not committed yet.
type write struct {
	// end is the offset after the record.
	end int64
	at  time.Time
}

// writeDelay returns how long the oldest write with acks=all to a partition has been waiting. That
// is the delay of the slowest link among its in-sync replicas, plus the longest time for which a
// follower has held up writes.
func (c *cluster) writeDelay(p *partition) time.Duration {
	c.allocateBandwidth()
	var worstLink, worstFollower time.Duration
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
			returnedAt := c.byID[f.broker].changedAt // This broker is up, so changedAt is when it was unfenced.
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
//
// That offset trails the log end by what the simulated producers write during the write delay.
// As in Kafka, a leader that waits for no follower commits at once, however full its link is.
func (c *cluster) advanceHighWatermark(p *partition) int64 {
	p.applyTurnover(c.now)
	var delay time.Duration
	isLeaderAlone := len(p.isr) < 2 && !slices.ContainsFunc(p.followers, c.waitsFor)
	if p.writeRate() > 0 && !isLeaderAlone {
		delay = c.writeDelay(p)
	}
	waitingRecords := int64(p.writeRate() * delay.Seconds() / float64(p.log.bytesPerRecord()))
	committed := p.log.end - waitingRecords
	// That is only an estimate. The pending writes have exact times: each is committed once it is as old as the delay.
	for len(p.pending) > 0 && c.now.Sub(p.pending[0].at) >= delay {
		committed = max(committed, p.pending[0].end)
		p.pending = p.pending[1:]
	}
	if len(p.pending) > 0 {
		firstUncommitted := p.pending[0].end - 1 // This is the offset of the oldest record that still waits.
		committed = min(committed, firstUncommitted)
	}
	committed = max(committed, p.committed) // A longer delay does not take back what was committed.
	p.committed = min(max(committed, p.log.start), p.log.end)
	return p.committed
}

// advanceLogEnd lets a partition's producers write one more record, and returns the offset after the last record.
// The extra record lets a client measure the whole write delay even if the producers are slow.
func (c *cluster) advanceLogEnd(p *partition) int64 {
	c.advanceHighWatermark(p)
	if p.writeRate() > 0 {
		p.log.end++
		p.pending = append(p.pending, write{end: p.log.end, at: c.now})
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

// DenyLogEnds returns a fault that answers requests for log ends with an error code. Requests for
// high watermarks still work.
func DenyLogEnds(code int16) Fault {
	return Fault{Key: kmsg.ListOffsets.Int16(), Code: code, Only: func(r kmsg.Request) bool {
		return r.(*kmsg.ListOffsetsRequest).ReplicaID == debuggingReplica
	}}
}
