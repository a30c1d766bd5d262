package placement

import (
	"cmp"
	"slices"

	"ballast/planner/logdirs"
	"ballast/planner/schedule"
)

// This file chooses which lost replicas are rebuilt if the remaining disks cannot hold all of them.

// repairsWithoutSpace returns the partitions whose repair must wait, by the index of their topic. It is empty
// if the placement so far fits. Otherwise the space goes to the repairs in their order of urgency.
func (m *model) repairsWithoutSpace() map[int][]int32 {
	if !m.overfillsForRepairs() {
		return nil
	}
	// Start again in a separate model, with only the replicas that stay. Then add the repairs one by one.
	trial := newModel(m.Problem)
	trial.keepReplicas()
	f := filler{
		model:       trial,
		byFreeSpace: true,
		ofTopic:     make([]int32, len(m.Brokers)),
		inDomain:    make([]int16, m.domains.Len()),
	}
	var repairs []*partition
	for i := range trial.partitions {
		p := &trial.partitions[i]
		hasUnplacedReplica := has(p.brokers, none)
		if p.Repair != nil && hasUnplacedReplica {
			repairs = append(repairs, p)
		}
	}
	// Among equally urgent repairs, small partitions come first, so that as many repairs as possible fit.
	slices.SortStableFunc(repairs, func(a, b *partition) int {
		byUrgency := schedule.Compare(&schedule.Move{Need: *a.Repair}, &schedule.Move{Need: *b.Repair})
		return cmp.Or(byUrgency, cmp.Compare(a.Size, b.Size))
	})
	unrepaired := map[int][]int32{}
	for _, p := range repairs {
		beforeRepair := slices.Clone(p.brokers)
		f.complete(p)
		// A full disk would stop far more partitions than one repair protects. So only a partition that
		// refuses writes is allowed to use up the disk's reserve.
		mustKeepReserve := !p.Repair.Unwritable
		if !trial.copiesFit(p, mustKeepReserve) {
			trial.assignAll(p, beforeRepair)
			unrepaired[p.topic.index] = append(unrepaired[p.topic.index], p.id)
		}
	}
	return unrepaired
}

// overfillsForRepairs reports whether the placement so far has a repair that does not fit on its disk.
func (m *model) overfillsForRepairs() bool {
	const mustKeepReserve = false
	for i := range m.partitions {
		if p := &m.partitions[i]; p.Repair != nil && !m.copiesFit(p, mustKeepReserve) {
			return true
		}
	}
	return false
}

// copiesFit reports whether the placed copies of a partition have their headroom, even if they start after all other
// copies. With mustKeepReserve, peakReservePercent of each disk must also stay free.
func (m *model) copiesFit(p *partition, mustKeepReserve bool) bool {
	lacksSpace := func(b int16) bool {
		if b == none || p.wasOn(b) || m.disks[b].Disk == nil {
			return false
		}
		d := &m.disks[b]
		freeAfterCopies := d.freeAtEnd - d.Deleted // Deleted topics free their space only after the copies.
		// The copy of p is already charged to the disk, so add its bytes back.
		freeWithoutThisCopy := freeAfterCopies + p.bytes()
		if !logdirs.Fits(p.bytes(), freeWithoutThisCopy, m.Headroom) {
			return true
		}
		// The log dirs already count this copy, so they need no further bytes.
		if d.dirs != nil && !d.dirs.fits(0, m.Headroom) {
			return true
		}
		reserve := d.Capacity / 100 * peakReservePercent
		return mustKeepReserve && d.freeAtEnd < reserve
	}
	return p.bytes() == 0 || !slices.ContainsFunc(p.brokers, lacksSpace)
}
