package planner

import (
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/state"
)

// This file works out how failed log dirs and log_dir blocks affect which replicas a broker can keep or get.

// uncordon makes the model look as if the cordon of an earlier drain were gone. Apply removes that cordon before it
// places replicas on the broker. Log dirs that somebody had cordoned before the drain stay cordoned.
func (b *brokerModel) uncordon() {
	b.Cordoned = false
	b.LogDirs = slices.Clone(b.LogDirs) // The snapshot must not change.
	for i := range b.LogDirs {
		b.LogDirs[i].Cordoned = surelyPredatesDrain(b.LogDirs[i].Path, b.Config[state.CordonConfig].Value)
	}
}

// surelyPredatesDrain reports whether a log dir was certainly cordoned before a drain cordoned the whole broker. Only
// the journal knows for sure, and the planner does not read it. So the response is inferred from cordonedPaths, the
// present value of cordoned.log.dirs:
//   - "*", or the path of the broker's only log dir: no single log dir was cordoned before.
//   - "/a,/b,/c": the drain has appended to an existing list, so "/a" was cordoned before. "/b" may have been too, but
//     the result is false for it. So the planner may treat "/b" as open, although it stays cordoned.
func surelyPredatesDrain(path, cordonedPaths string) bool {
	return strings.HasPrefix(cordonedPaths, path+",")
}

// closeLogDirs keeps new replicas out of the log dirs that the blocks empty. It marks these log dirs as cordoned, and
// adds them to b.emptiedDirs. The whole broker gets no new replicas if one of them has failed, or if no log dir is left
// that accepts replicas.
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

// drainsLogDir reports whether the broker has a working log dir whose block says drain = true.
func (b *brokerModel) drainsLogDir() bool {
	drains := func(d state.LogDir) bool { return !d.Offline && b.logDirBlocks.At(d.Path).Drain }
	return slices.ContainsFunc(b.LogDirs, drains)
}

// replacesFailed reports whether the plan rebuilds a partition's replica elsewhere because its log dir has failed.
func (b *brokerModel) replacesFailed(p *state.Partition) bool {
	if !b.Alive || !slices.Contains(p.Offline, b.ID) {
		return false
	}
	// If the replica may be in /a or in /b, a block for /a alone does not ask to rebuild it. Both need a block.
	candidates := b.failedDirsThatMayHold(p)
	isEmptied := func(d state.LogDir) bool { return b.logDirBlocks.At(d.Path).Empties() }
	return len(candidates) > 0 && lists.All(candidates, isEmptied)
}

// failedDirsThatMayHold returns the failed log dirs in which the broker's replica of a partition can be. If the
// snapshot does not say where the replica is, these are all failed log dirs of the broker.
func (b *brokerModel) failedDirsThatMayHold(p *state.Partition) []state.LogDir {
	failed := lists.Filter(b.LogDirs, func(d state.LogDir) bool { return d.Offline })
	path := p.LogDirs.On(b.ID)
	if path == "" {
		return failed
	}
	return lists.Filter(failed, func(d state.LogDir) bool { return d.Path == path })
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
