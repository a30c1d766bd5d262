package sandbox

import (
	"slices"
	"strings"
	"time"

	"ballast/state"
)

// This file simulates tiered storage. The sandbox uploads nothing, but keeps the remote offsets of its snapshot.
//
// A new replica can skip the oldest bytes of a partition, because they are already in tiered storage. For example, a
// partition has 100 GB, and partition.skippable is 60 GB:
//
//  1. When the move starts, skipTiered counts 60 GB as copied, and notes them in follower.skipped.
//  2. The replica copies the other 40 GB. As in Kafka, it then reports a size of 40 GB.
//  3. The replica grows to 100 GB as producers write, because retention at first deletes only records that it has
//     skipped. logDir.missingBytes is the part of the 60 GB by which it still has to grow.
//
// A test must notice a disk that would fill in step 3. So reserveSkipped counts the 60 GB as used at the end of step 2.
// Sandbox.Snapshot and the disk overflow check see those reserved bytes, but DescribeLogDirs does not show them.

// ListOffsets accepts these values in place of a timestamp.
const (
	// localStartOffset asks for the first offset on the leader's disk.
	localStartOffset = -4
	// lastUploadedOffset asks for the last offset in tiered storage.
	lastUploadedOffset = -5
	// pendingUploadOffset asks for the first offset that is not in tiered storage (KIP-1023).
	pendingUploadOffset = -6
)

// firstUntiered returns the first offset after the skippable bytes, which is where a new replica starts. It returns -1
// if there is nothing to skip.
func (p *partition) firstUntiered() int64 {
	if p.skippable == 0 || p.size == 0 {
		return -1
	}
	skippedFraction := min(1, float64(p.skippable)/float64(p.size))
	return p.log.start + int64(skippedFraction*float64(p.log.end-p.log.start))
}

// skipTiered counts the skippable bytes as already copied, for each replica that a move adds.
func (p *partition) skipTiered() {
	for _, f := range p.followers {
		hasSkipped := f.skipped != 0 // A replica that an earlier move has added must not skip twice.
		if !hasSkipped && !f.caughtUp && slices.Contains(p.adding, f.broker) {
			f.skipped = min(float64(p.skippable), float64(p.size)-f.bytes)
			f.bytes += f.skipped
		}
	}
}

// reserveSkipped counts the skipped bytes of a replica that has caught up as used on its disk. It resets f.skipped.
// From then on, logDir.startsAt records what the replica has skipped, in the form of the replica's first offset.
func (c *cluster) reserveSkipped(f *follower) {
	if f.skipped == 0 {
		return
	}
	d := c.byID[f.broker].dir(f.p)
	f.p.applyTurnover(c.now) // firstUntiered needs the current offsets.
	d.setStart(f.p, f.p.firstUntiered())
	d.used += f.skipped
	f.skipped = 0
}

func (d *logDir) setStart(p *partition, offset int64) {
	if d.startsAt == nil {
		d.startsAt = map[*partition]int64{}
	}
	d.startsAt[p] = offset
}

// missingBytes returns by how much the dir's replica of p is smaller than a full replica. These are the bytes that the
// replica has skipped, and that retention has not yet deleted from the other replicas.
func (d *logDir) missingBytes(p *partition) int64 {
	replicaStart := min(d.startsAt[p], p.log.end) // It is 0 for a replica that has skipped nothing.
	skippedRecords := replicaStart - p.log.start
	if skippedRecords <= 0 {
		return 0
	}
	return int64(float64(p.size) * float64(skippedRecords) / float64(p.log.end-p.log.start))
}

// reportedFree returns the free bytes that DescribeLogDirs shows, or -1 if they are unknown. Missing bytes
// count as free here, because they are only reserved and were never written.
func (d *logDir) reportedFree(now time.Time) int64 {
	free, known := d.free()
	for p := range d.startsAt {
		p.applyTurnover(now) // missingBytes needs the current offsets.
		if known {
			free += d.missingBytes(p)
		}
	}
	return free
}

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

// hasOnlyRemoteRecords reports whether the partition has records in tiered storage, but none on the leader's disk.
func (p *partition) hasOnlyRemoteRecords() bool {
	hasProducers := p.turnover > 0
	hasLocalRecords := p.size > 0 || hasProducers
	wasWritten := p.log.start != 0 // An empty log that was never written starts at 0.
	return !hasLocalRecords && wasWritten && p.topic.isTiered()
}

// waitsForLocalRecord reports whether a new replica cannot start, because it skips tiered records and the leader has no
// local records. Kafka 4.4 behaves like this. See state.Topic.CannotStartCopy.
func (c *cluster) waitsForLocalRecord(f *follower) bool {
	if !f.p.hasOnlyRemoteRecords() || !slices.Contains(f.p.adding, f.broker) {
		return false
	}
	settings := c.brokerSettings(c.byID[f.broker], state.SkipTieredConfig)
	if len(settings) == 0 {
		return false
	}
	effective := settings[0]
	return strings.EqualFold(effective.value, "true")
}
