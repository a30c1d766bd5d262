package sandbox

import "slices"

// The sandbox has no tiered storage. It only simulates Partition.Skipped of a snapshot: a new
// replica does not copy these bytes. They are added to its disk as soon as it has caught up. In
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
