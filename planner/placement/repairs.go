package placement

import (
	"cmp"
	"slices"

	"ballast/planner/logdirs"
	"ballast/planner/schedule"
)

// This file chooses which lost replicas are rebuilt if the remaining disks cannot hold all of them.

// repairsWithoutSpace returns the ids of the partitions whose repair must wait, by the index of their topic.
//
// If all repairs fit in the placement so far, none waits, however little space they leave. Otherwise the space goes to
// the repairs in their order of urgency, and canAffordRepair applies a stricter test to each of them.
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
		if !trial.canAffordRepair(p) {
			trial.assignAll(p, beforeRepair)
			unrepaired[p.topic.index] = append(unrepaired[p.topic.index], p.id)
		}
	}
	return unrepaired
}

// overfillsForRepairs reports whether the placement so far has a repair that does not fit on its disk.
func (m *model) overfillsForRepairs() bool {
	for i := range m.partitions {
		if p := &m.partitions[i]; p.Repair != nil && !m.copiesFit(p) {
			return true
		}
	}
	return false
}

// canAffordRepair reports whether a repair that has just been placed can keep its space. A full disk would stop far
// more partitions than one repair protects. So only a partition that refuses writes can use up a disk's reserve.
func (m *model) canAffordRepair(p *partition) bool {
	return m.copiesFit(p) && (p.Repair.Unwritable || m.leavesReserve(p))
}

// copiesFit reports whether the placed copies of a partition have their headroom, even if they start after all other
// copies.
func (m *model) copiesFit(p *partition) bool {
	for _, d := range m.receivingDisks(p) {
		// The copy is already charged to the disk. Add its bytes back to get the space in which it starts.
		freeBeforeCopy := d.freeAfterCopies() + p.bytes()
		if !logdirs.Fits(p.bytes(), freeBeforeCopy, m.Headroom) {
			return false
		}
		// The copy is already among the copies of d.dirs too. So ask whether those fit, without a further one.
		const noFurtherCopy = 0
		if d.dirs != nil && !d.dirs.fits(noFurtherCopy, m.Headroom) {
			return false
		}
	}
	return true
}

// leavesReserve reports whether each disk that gets a copy of a partition has peakReservePercent free after the plan.
func (m *model) leavesReserve(p *partition) bool {
	for _, d := range m.receivingDisks(p) {
		reserve := d.Capacity / 100 * peakReservePercent
		if d.freeAtEnd < reserve {
			return false
		}
	}
	return true
}

// receivingDisks returns the disks that get data from the placed copies of a partition. It leaves out the disks whose
// space is unknown, because every copy is assumed to fit there.
func (m *model) receivingDisks(p *partition) (disks []*disk) {
	if p.bytes() == 0 {
		return nil
	}
	for _, b := range p.brokers {
		getsCopy := b != none && !p.wasOn(b)
		if getsCopy && m.disks[b].Disk != nil {
			disks = append(disks, &m.disks[b])
		}
	}
	return disks
}
