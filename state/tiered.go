package state

import (
	"slices"
	"strings"
)

// SkipTieredConfig is the broker config with which a new replica starts after the last offset in
// tiered storage (KIP-1023). Without it, the replica copies all that is on the leader's disk.
const SkipTieredConfig = "follower.fetch.last.tiered.offset.enable"

// Tiered reports whether the topic is known to keep old records in remote storage (KIP-405).
func (t *Topic) Tiered() bool { return isTrue(t.Config[RemoteStorage]) }

func isTrue(v ConfigValue) bool { return strings.EqualFold(strings.TrimSpace(v.Value), "true") }

// SkipsTiered reports whether all live brokers are known to have SkipTieredConfig turned on. If
// only some brokers have it, ballast assumes that every new replica copies the whole local log.
func (s *Snapshot) SkipsTiered() bool {
	return !slices.ContainsFunc(s.Brokers, func(b Broker) bool { return b.Alive && !isTrue(b.Config[SkipTieredConfig]) })
}

// BytesBefore estimates the bytes of a log before an offset. Kafka does not report them, so the
// estimate assumes that all records have the same size.
func (r LogReading) BytesBefore(offset int64) int64 {
	if offset <= r.Earliest || r.Latest <= r.Earliest {
		return 0
	}
	share := float64(min(offset, r.Latest)-r.Earliest) / float64(r.Latest-r.Earliest)
	return min(r.Size.Bytes, int64(share*float64(r.Size.Bytes)))
}

// CopySize returns the bytes that a new replica copies. The replica still needs disk space for the
// whole Size, because it grows to that size as producers write.
func (p *Partition) CopySize() Size {
	return Size{Bytes: max(0, p.Size.Bytes-p.Skipped), Known: p.Size.Known}
}
