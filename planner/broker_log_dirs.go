package planner

import (
	"slices"
	"strings"

	"ballast/config"
	"ballast/state"
)

// This file works out how failed log dirs and log_dir blocks affect which replicas a broker can keep or get.

// uncordon makes the model look as if the cordon of an earlier drain were gone. Apply removes that cordon before it
// places replicas on the broker.
func (b *brokerModel) uncordon() {
	b.Cordoned = false
	b.LogDirs = slices.Clone(b.LogDirs) // The snapshot must not change.
	// Log dirs that were cordoned before the drain stay cordoned. The planner does not read the journal, so it
	// infers them from cordoned.log.dirs:
	//   - "*": the drain found no list, so no log dir stays cordoned.
	//   - "/a,/b,/c": the drain appended to a list. Only the first entry, "/a", is certain to be from that list.
	cordonedPaths := b.Config[state.CordonConfig].Value
	for i := range b.LogDirs {
		isFirstOfSeveral := strings.HasPrefix(cordonedPaths, b.LogDirs[i].Path+",")
		b.LogDirs[i].Cordoned = isFirstOfSeveral
	}
}

// closeLogDirs keeps new replicas out of the log dirs that the blocks empty, by treating them
// as cordoned. It closes the whole broker if such a log dir has failed, or if no log dir is left open.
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
		// Until it restarts, a broker refuses to copy the partitions that it had in a failed log dir. After they are
		// rebuilt elsewhere, the planner cannot identify these partitions. So the broker gets no new replicas at all.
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
