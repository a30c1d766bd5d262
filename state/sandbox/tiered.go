package sandbox

import (
	"slices"
	"strings"

	"ballast/state"
)

// The sandbox uploads nothing, but it has the remote offsets of its snapshot. A new replica does not
// copy the bytes of Partition.Skipped. They are added to its disk as soon as it has caught up. In
// Kafka, the replica takes as long as the local retention to reach its full size.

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
