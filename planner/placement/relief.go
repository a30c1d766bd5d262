package placement

import (
	"cmp"
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// This file frees space on disks that cannot wait for the usual balancing. Balancing prefers a few large copies,
// which free nothing for hours. Balancing also pauses while a broker is down.

// relieveDisks moves small replicas off each disk that is about to fill (see Disk.NeededSoon). If the balance is
// paused, it also relieves the disks that are nearly full. The copies count against Balance.MaxCopy.
func (m *model) relieveDisks(isPaused bool) {
	if !slices.Contains(m.Balance.Measures, DiskUse) {
		return
	}
	// lacking returns how many more bytes a broker must free, after the moves that are planned so far. Each step
	// below updates m.disks, and so lowers the result. A result of 0 or less means that the broker needs no relief.
	lacking := func(broker int16) int64 {
		d := &m.disks[broker]
		if d.Disk == nil || m.Brokers[broker].Restarts {
			return 0
		}
		if d.NeededSoon == 0 && !isPaused {
			return 0 // The usual balancing handles this disk.
		}
		// Relief frees at least so much that the disk is no longer nearly full.
		wantedFree := max(d.NeededSoon, state.NearlyFullBelow(d.Capacity))
		return wantedFree - d.freeAtEnd
	}
	tooFull := lists.Filter(m.usable, func(broker int16) bool { return lacking(broker) > 0 })
	if len(tooFull) == 0 {
		return
	}
	slices.SortStableFunc(tooFull, func(a, b int16) int {
		return cmp.Compare(m.disks[a].freeAtEnd, m.disks[b].freeAtEnd)
	})
	b := newBalancer(m)
	b.budget = m.Balance.MaxCopy
	for _, from := range tooFull {
		for _, it := range b.quickestToMove(from, lacking(from)) {
			if lacking(from) <= 0 {
				break
			}
			if s, found := b.reliefStep(it, from); found {
				b.takeStep(s)
				it.rebalanced = true
				it.balancedFor = DiskUse
				it.relievesDisk = true
			}
		}
	}
}

// tooManyMoves decides which replicas are tiny. A replica is tiny if freeing the lacking bytes would take more than
// this many moves of its size. The number is only a rough choice.
const tooManyMoves = 200

// quickestToMove returns the items with data on a broker, in the order in which to move them away. The smallest come
// first, because a small copy ends soon. Tiny items are the exception, because each frees almost nothing. They come
// last, the largest first. For example, if 200 GB are lacking, the order is 1 GB, 50 GB, 900 MB, 1 MB.
func (b *balancer) quickestToMove(from int16, lacking int64) []*item {
	tinyBelow := lacking / tooManyMoves
	var useful, tiny []*item
	for i := range b.items {
		it := &b.items[i]
		isStillOnBroker := it.wasOn(from) && has(it.brokers, from)
		if !isStillOnBroker || it.bytes() == 0 {
			continue
		}
		if it.bytes() < tinyBelow {
			tiny = append(tiny, it)
		} else {
			useful = append(useful, it)
		}
	}
	slices.SortStableFunc(useful, func(x, y *item) int { return cmp.Compare(x.Size, y.Size) })
	slices.SortStableFunc(tiny, func(x, y *item) int { return cmp.Compare(y.Size, x.Size) })
	return append(useful, tiny...)
}

// reliefStep returns the step that moves a replica to a broker with plenty of space. It prefers the broker that
// receives the fewest bytes, so that the copies run in parallel.
func (b *balancer) reliefStep(it *item, from int16) (best step, found bool) {
	for _, to := range it.topic.Eligible {
		canReceive := b.disks[to].Disk != nil && !b.Brokers[to].Refills && !b.Brokers[to].Restarts
		if !canReceive || b.pressureWith(it.partition, to, atPeak) != plentyOfSpace {
			continue
		}
		if found && b.disks[to].arriving >= b.disks[best.to].arriving {
			continue
		}
		// If possible, the leader stays. The next choice is the new replica, and then any other.
		for _, leader := range slices.Concat([]int16{it.leader, to}, it.brokers) {
			if leader == from {
				continue
			}
			s := step{item: it, from: from, to: to, newLeader: leader}
			if b.isAllowed(s) && b.keepsReplicasSpread(s) && b.keepsLeadersSpread(s) {
				best, found = s, true
				break
			}
		}
	}
	return best, found
}

// fillsSoon reports whether the disk is about to fill, so that the balance must not copy to it.
func (d *disk) fillsSoon() bool { return d.Disk != nil && d.NeededSoon > 0 }
