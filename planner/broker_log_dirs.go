package planner

import (
	"slices"
	"strings"

	"ballast/config"
	"ballast/state"
)

// This file has what failed log dirs and log_dir blocks mean for the choice of brokers.

// uncordon shows the broker without its cordon, which apply removes before it places replicas there.
func (b *brokerModel) uncordon() {
	b.Cordoned = false
	b.LogDirs = slices.Clone(b.LogDirs) // the snapshot keeps its own
	for i := range b.LogDirs {
		// A drain appends to an existing list of cordoned log dirs, and apply restores that list.
		// Only the journal has its length, but it includes at least the first entry.
		b.LogDirs[i].Cordoned = strings.HasPrefix(b.Config[state.CordonConfig].Value, b.LogDirs[i].Path+",")
	}
}

// closeLogDirs keeps new replicas out of the log dirs that the blocks empty, by treating them
// as cordoned.
func (b *brokerModel) closeLogDirs(blocks config.LogDirs) {
	b.LogDirs = slices.Clone(b.LogDirs) // the snapshot keeps its own
	for _, block := range blocks {
		dir := b.LogDir(block.Path)
		if dir == nil || !block.Empties() {
			continue
		}
		dir.Cordoned = true
		b.emptiedDirs = append(b.emptiedDirs, dir.Path)
		// Until it restarts, a broker never copies a partition that it had in a failed log dir.
		// Once these are rebuilt elsewhere, nothing shows which they were.
		b.noNewReplicas = b.noNewReplicas || dir.Offline || !slices.ContainsFunc(b.LogDirs, state.LogDir.AcceptsReplicas)
	}
}

// drainsLogDir reports whether the plan empties a log dir of the broker that still works.
func (b *brokerModel) drainsLogDir() bool {
	return slices.ContainsFunc(b.LogDirs, func(d state.LogDir) bool { return !d.Offline && b.logDirBlocks.At(d.Path).Drain })
}

// replacesFailed reports whether the plan rebuilds a partition's replica because its log dir has
// failed. Kafka does not say which failed log dir had it, so all of them must be declared.
func (b *brokerModel) replacesFailed(p *state.Partition) bool {
	if !b.Alive || !slices.Contains(p.Offline, b.ID) {
		return false
	}
	path := p.LogDirs.On(b.ID)
	declared := false
	for _, d := range b.LogDirs {
		if !d.Offline || (path != "" && d.Path != path) {
			continue
		}
		if !b.logDirBlocks.At(d.Path).Empties() {
			return false
		}
		declared = true
	}
	return declared
}

// evicts reports whether a log_dir block makes a partition's replica leave the broker.
func (b *brokerModel) evicts(p *state.Partition) bool {
	return len(b.logDirBlocks) > 0 && (b.overflow[p] || b.replacesFailed(p))
}

// cordonedCapacity returns the bytes of the log dirs that are cordoned, but not being emptied.
func (b *brokerModel) cordonedCapacity() (sum int64) {
	for _, dir := range b.LogDirs {
		if dir.Cordoned && !dir.Offline && !slices.Contains(b.emptiedDirs, dir.Path) {
			sum += dir.Total.Bytes
		}
	}
	return sum
}
