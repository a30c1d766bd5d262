package planner

import (
	"slices"
	"strings"

	"ballast/config"
	"ballast/state"
)

// This file works out how failed log dirs and log_dir blocks affect which replicas a broker can keep or get.

// uncordon makes the model look as if the broker's cordon were gone. Apply removes the cordon before it places
// replicas there.
func (b *brokerModel) uncordon() {
	b.Cordoned = false
	b.LogDirs = slices.Clone(b.LogDirs) // The snapshot must not change.
	// Log dirs that were cordoned before the drain stay cordoned. Only the journal has them, and the planner does
	// not read it. So infer what is certain from cordoned.log.dirs: a drain sets it to "*", unless it already lists
	// log dirs. Then the drain appends the rest, and "/a" becomes "/a,/b". So the first entry predates the drain.
	cordonedPaths := b.Config[state.CordonConfig].Value
	for i := range b.LogDirs {
		isFirstOfSeveral := strings.HasPrefix(cordonedPaths, b.LogDirs[i].Path+",")
		b.LogDirs[i].Cordoned = isFirstOfSeveral
	}
}

// closeLogDirs keeps new replicas out of the log dirs that the blocks empty, by treating them
// as cordoned. It closes the whole broker if such a log dir has failed, or if no other accepts replicas.
func (b *brokerModel) closeLogDirs(blocks config.LogDirs) {
	b.LogDirs = slices.Clone(b.LogDirs) // The snapshot must not change.
	for _, block := range blocks {
		dir := b.LogDir(block.Path)
		if dir == nil || !block.Empties() {
			continue
		}
		dir.Cordoned = true
		b.emptiedDirs = append(b.emptiedDirs, dir.Path)
		hasOpenDir := slices.ContainsFunc(b.LogDirs, state.LogDir.AcceptsReplicas)
		// Until it restarts, a broker never copies a partition that it had in a failed log dir. Once those
		// partitions are rebuilt elsewhere, nothing shows which they were. So no partition is safe to send there.
		if dir.Offline || !hasOpenDir {
			b.noNewReplicas = true
		}
	}
}

// drainsLogDir reports whether the plan empties a log dir of the broker that still works.
func (b *brokerModel) drainsLogDir() bool {
	drains := func(d state.LogDir) bool { return !d.Offline && b.logDirBlocks.At(d.Path).Drain }
	return slices.ContainsFunc(b.LogDirs, drains)
}

// replacesFailed reports whether the plan rebuilds a partition's replica elsewhere because its log dir has failed.
// If it is unknown which failed log dir held the replica, every failed log dir of the broker needs a block that
// empties it.
func (b *brokerModel) replacesFailed(p *state.Partition) bool {
	if !b.Alive || !slices.Contains(p.Offline, b.ID) {
		return false
	}
	path := p.LogDirs.On(b.ID)
	inEmptiedDir := false
	for _, d := range b.LogDirs {
		mayHoldReplica := path == "" || d.Path == path
		if !d.Offline || !mayHoldReplica {
			continue
		}
		if !b.logDirBlocks.At(d.Path).Empties() {
			return false
		}
		inEmptiedDir = true
	}
	return inEmptiedDir
}

// evicts reports whether a log_dir block makes a partition's replica leave the broker. Either the replica's log dir
// drains and no other has space for it (b.overflow), or its log dir has failed.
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
