package sandbox

import (
	"slices"
	"strings"
	"time"

	"ballast/state"
)

// The sandbox uploads nothing, but it has the remote offsets of its snapshot. A new replica does not
// copy the bytes of Partition.Skipped. As in Kafka, it then reports a smaller size than the other replicas,
// until retention has deleted those records from them, too. Sandbox.Snapshot, and the check whether a disk
// overflows, count its full size at once, so a test notices a disk that would fill later.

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
	share := min(1, float64(p.skipped)/float64(p.size))
	return p.log.start + int64(share*float64(p.log.end-p.log.start))
}

// skipTiered credits the replicas that a move adds with the bytes that they skip.
func (p *partition) skipTiered() {
	for _, f := range p.followers {
		if f.skipped == 0 && !f.caughtUp && slices.Contains(p.adding, f.broker) {
			f.skipped = min(float64(p.skipped), float64(p.size)-f.bytes)
			f.bytes += f.skipped
		}
	}
}

// reserveSkipped counts the full size of a replica that has caught up, and notes at which offset it starts.
func (c *cluster) reserveSkipped(f *follower) {
	if f.skipped == 0 {
		return
	}
	d := c.byID[f.broker].dir(f.p)
	if d.startsAt == nil {
		d.startsAt = map[*partition]int64{}
	}
	f.p.applyTurnover(c.now)
	d.startsAt[f.p] = f.p.firstUntiered()
	d.used += f.skipped
	f.skipped = 0
}

// lacks returns the bytes that a replica has skipped, and that the other replicas still have.
func (d *logDir) lacks(p *partition) int64 {
	records := min(d.startsAt[p], p.log.end) - p.log.start
	if records <= 0 {
		return 0
	}
	return int64(float64(p.size) * float64(records) / float64(p.log.end-p.log.start))
}

// reportedFree returns the free bytes that DescribeLogDirs shows, or -1 if they are unknown.
func (d *logDir) reportedFree(now time.Time) int64 {
	free, known := d.free()
	for p := range d.startsAt {
		if p.applyTurnover(now); known {
			free += d.lacks(p)
		}
	}
	return free
}

// lastUploadedOffset is the timestamp with which ListOffsets asks for the last offset in tiered storage.
const lastUploadedOffset = -5

func (t *topic) isTiered() bool { return strings.EqualFold(t.overrides[state.RemoteStorage], "true") }

// lastUploaded returns the last offset in tiered storage, or -1. Uploads keep up, unless the snapshot shows more.
func (p *partition) lastUploaded() int64 {
	switch first := p.firstUntiered(); {
	case !p.topic.isTiered():
		return -1
	case first >= 0:
		return first - 1
	}
	return p.log.end - 1
}

// waitsForLocalRecord reports whether a new replica cannot start, because it skips tiered records and the leader has
// no others. Kafka 4.4 behaves like this.
func (c *cluster) waitsForLocalRecord(f *follower) bool {
	if p := f.p; p.size > 0 || p.turnover > 0 || p.log.start == 0 || !p.topic.isTiered() || !slices.Contains(p.adding, f.broker) {
		return false
	}
	set := c.brokerSettings(c.byID[f.broker], state.SkipTieredConfig)
	return len(set) > 0 && strings.EqualFold(set[0].value, "true")
}
