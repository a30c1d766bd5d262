package topology

import (
	"slices"
	"strings"

	"ballast/config"
	"ballast/state"
)

// This file has what failed log dirs and log_dir blocks mean for the choice of brokers.

// uncordon shows the broker without its cordon, which apply removes before it places replicas there.
func (b *Broker) uncordon() {
	b.Cordoned = false
	b.LogDirs = slices.Clone(b.LogDirs) // the snapshot keeps its own
	for i := range b.LogDirs {
		// A drain appends to an existing list of cordoned log dirs, and apply restores that list.
		// Only the journal has its length, but it includes at least the first entry.
		b.LogDirs[i].Cordoned = strings.HasPrefix(b.Config[state.CordonConfig].Value, b.LogDirs[i].Path+",")
	}
}

// CloseLogDirs keeps new replicas out of the log dirs that the blocks empty, by treating them
// as cordoned.
func (b *Broker) CloseLogDirs(blocks config.LogDirs) {
	b.LogDirs = slices.Clone(b.LogDirs) // the snapshot keeps its own
	for _, block := range blocks {
		dir := b.LogDir(block.Path)
		if dir == nil || !block.Empties() {
			continue
		}
		dir.Cordoned = true
		b.EmptiedDirs = append(b.EmptiedDirs, dir.Path)
		// Until it restarts, a broker never copies a partition that it had in a failed log dir.
		// Once these are rebuilt elsewhere, nothing shows which they were.
		b.Closed = b.Closed || dir.Offline || !slices.ContainsFunc(b.LogDirs, state.LogDir.AcceptsReplicas)
	}
}

// DrainsLogDir reports whether the plan empties a log dir of the broker that still works.
func (b *Broker) DrainsLogDir() bool {
	return slices.ContainsFunc(b.LogDirs, func(d state.LogDir) bool { return !d.Offline && b.LogDirBlocks.At(d.Path).Drain })
}

// ReplacesFailed reports whether the plan rebuilds a partition's replica because its log dir has
// failed. Kafka does not say which failed log dir had it, so all of them must be declared.
func (b *Broker) ReplacesFailed(p *state.Partition) bool {
	if !b.Alive || !slices.Contains(p.Offline, b.ID) {
		return false
	}
	path := p.LogDirs.On(b.ID)
	declared := false
	for _, d := range b.LogDirs {
		if !d.Offline || (path != "" && d.Path != path) {
			continue
		}
		if !b.LogDirBlocks.At(d.Path).Empties() {
			return false
		}
		declared = true
	}
	return declared
}

// Evicts reports whether a log_dir block makes a partition's replica leave the broker.
func (b *Broker) Evicts(p *state.Partition) bool {
	return len(b.LogDirBlocks) > 0 && (b.Overflow[p] || b.ReplacesFailed(p))
}

// CordonedCapacity returns the bytes of the log dirs that are cordoned, but not being emptied.
func (b *Broker) CordonedCapacity() (sum int64) {
	for _, dir := range b.LogDirs {
		if dir.Cordoned && !dir.Offline && !slices.Contains(b.EmptiedDirs, dir.Path) {
			sum += dir.Total.Bytes
		}
	}
	return sum
}
