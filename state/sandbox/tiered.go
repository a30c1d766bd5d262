package sandbox

import (
	"slices"
	"strings"
	"time"

	"ballast/state"
)

// This file simulates tiered storage. The sandbox uploads nothing, but keeps the remote offsets of its snapshot.
//
// A new replica can skip the oldest bytes of a partition, because they are already in tiered storage. The snapshot
// gives their number in state.Partition.Skipped. As in Kafka, the replica reports a smaller size at first. The sizes
// become equal once retention has deleted the skipped records from the other replicas.
//
// The sandbox reserves the full size on the disk as soon as the replica catches up. Sandbox.Snapshot and the disk
// overflow check count the reserved bytes, so a test notices a disk that would fill later.

// localStartOffset is the timestamp with which ListOffsets asks for the first offset on the leader's disk.
const localStartOffset = -4

// pendingUploadOffset is the timestamp with which ListOffsets asks for the first offset that is
// not in tiered storage (KIP-1023).
const pendingUploadOffset = -6

// firstUntiered returns the offset at which a new replica starts, or -1 if it skips nothing.
func (p *partition) firstUntiered() int64 {
	if p.skipped == 0 || p.size == 0 {
		return -1
	}
	skippedFraction := min(1, float64(p.skipped)/float64(p.size))
	return p.log.start + int64(skippedFraction*float64(p.log.end-p.log.start))
}

// skipTiered counts the skipped bytes as already copied, for each replica that a move adds.
func (p *partition) skipTiered() {
	for _, f := range p.followers {
		if f.skipped == 0 && !f.caughtUp && slices.Contains(p.adding, f.broker) {
			f.skipped = min(float64(p.skipped), float64(p.size)-f.bytes)
			f.bytes += f.skipped
		}
	}
}

// reserveSkipped adds a caught-up replica's skipped bytes to its disk's usage, and records the replica's first offset.
func (c *cluster) reserveSkipped(f *follower) {
	if f.skipped == 0 {
		return
	}
	d := c.byID[f.broker].dir(f.p)
	if d.startsAt == nil {
		d.startsAt = map[*partition]int64{}
	}
	f.p.applyTurnover(c.now) // firstUntiered needs the current offsets.
	d.startsAt[f.p] = f.p.firstUntiered()
	d.used += f.skipped
	f.skipped = 0
}

// skippedBytes returns the bytes that a replica has skipped, and that the other replicas still have.
func (d *logDir) skippedBytes(p *partition) int64 {
	replicaStart := min(d.startsAt[p], p.log.end) // It is 0 for a replica that has skipped nothing.
	skippedRecords := replicaStart - p.log.start
	if skippedRecords <= 0 {
		return 0
	}
	return int64(float64(p.size) * float64(skippedRecords) / float64(p.log.end-p.log.start))
}

// reportedFree returns the free bytes that DescribeLogDirs shows, or -1 if they are unknown. Skipped bytes
// count as free here, because they are only reserved and were never written.
func (d *logDir) reportedFree(now time.Time) int64 {
	free, known := d.free()
	for p := range d.startsAt {
		p.applyTurnover(now) // skippedBytes needs the current offsets.
		if known {
			free += d.skippedBytes(p)
		}
	}
	return free
}

// lastUploadedOffset is the timestamp with which ListOffsets asks for the last offset in tiered storage.
const lastUploadedOffset = -5

func (t *topic) isTiered() bool { return strings.EqualFold(t.overrides[state.RemoteStorage], "true") }

// lastUploaded returns the last offset in tiered storage, or -1. If the snapshot sets Partition.Skipped, only those
// bytes count as uploaded. Otherwise the whole log counts as uploaded.
func (p *partition) lastUploaded() int64 {
	if !p.topic.isTiered() {
		return -1
	}
	if first := p.firstUntiered(); first >= 0 {
		return first - 1
	}
	return p.log.end - 1
}

// waitsForLocalRecord reports whether a new replica cannot start, because it skips tiered records and the leader has no
// local records. Kafka 4.4 behaves like this.
func (c *cluster) waitsForLocalRecord(f *follower) bool {
	p := f.p
	hasProducers := p.turnover > 0
	hasLocalRecords := p.size > 0 || hasProducers
	hasOnlyRemoteRecords := !hasLocalRecords && p.log.start != 0 && p.topic.isTiered()
	if !hasOnlyRemoteRecords || !slices.Contains(p.adding, f.broker) {
		return false
	}
	settings := c.brokerSettings(c.byID[f.broker], state.SkipTieredConfig)
	if len(settings) == 0 {
		return false
	}
	effective := settings[0]
	return strings.EqualFold(effective.value, "true")
}
