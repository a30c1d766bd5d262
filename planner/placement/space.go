package placement

import (
	"cmp"
	"slices"

	"ballast/planner/logdirs"
	"ballast/state"
)

// This file keeps track of disk space while replicas are placed. A copy must fit on its disk once
// the plan is applied. If possible, it should also fit at the peak of the run, when copies have
// arrived but the old replicas have not been deleted yet.
//
// A disk has two amounts of free space, for two moments:
//
//	freeAtPeak  all copies have arrived, and no replica has left yet
//	freeAtEnd   the old replicas and the plan's deleted topics are gone

// disk is the space on a broker under the placement so far, in bytes.
type disk struct {
	// Disk is nil if the space is unknown.
	*Disk
	// freeAtEnd is the free space once the plan is applied.
	freeAtEnd int64
	// arriving is the total size of the copies to the broker.
	arriving int64
	// growth is the sum of Partition.Growth of the broker's replicas, and added is the part of new partitions.
	growth, added float64
	// minFree is the state.MinFree of the whole disk.
	minFree int64
	// dirs is nil unless the broker has several log dirs.
	dirs *packing
	// dirsAboveMinFree is like dirs, but counts only the free space beyond each log dir's state.MinFree. It is nil
	// if minFree is 0, or the capacities of the log dirs are unknown.
	dirsAboveMinFree *packing
}

// newDisk returns a disk as it is once the moves in flight have ended.
func newDisk(in *Disk, headroom float64) disk {
	d := disk{Disk: in, freeAtEnd: in.Free + in.Released, minFree: state.MinFree(in.Capacity, headroom)}
	if len(in.LogDirs) > 0 {
		d.dirs = &packing{free: slices.Clone(in.LogDirs)}
	}
	if len(in.LogDirCapacities) > 0 && d.minFree > 0 {
		d.dirsAboveMinFree = &packing{free: slices.Clone(in.LogDirs)}
		for i, capacity := range in.LogDirCapacities {
			d.dirsAboveMinFree.free[i] -= state.MinFree(capacity, headroom)
		}
	}
	return d
}

// chargeLogDirs takes the space for a partition's replica from the disk's log dirs. Negative bytes give the space
// back. b must be the disk's broker.
func (d *disk) chargeLogDirs(p *Partition, b int16, bytes int64) {
	if d.dirs != nil {
		d.dirs.charge(p, b, bytes)
	}
	if d.dirsAboveMinFree != nil {
		d.dirsAboveMinFree.charge(p, b, bytes)
	}
}

// fits reports whether a further copy fits on the disk, even if it starts after all other copies.
func (d *disk) fits(size int64, headroom float64) bool {
	if !logdirs.Fits(size, d.freeAtEnd, headroom) {
		return false
	}
	return d.dirs == nil || d.dirs.fits(size, headroom)
}

// packing says whether the copies to a broker fit into its log dirs. A replica that the broker already has occupies a
// known log dir. A copy has no log dir yet, so packing only remembers its size, and tries out where it could go.
type packing struct {
	// free has the space of each log dir without the copies, once other replicas have left.
	free []int64
	// copies has the sizes of the copies, sorted, and copied is their sum.
	copies []int64
	copied int64
	// isPacked means that left and overflows are up to date. The method pack computes them on demand.
	// They depend on the headroom, so all calls of fits on one packing must pass the same headroom.
	isPacked bool
	// left has the free space of each log dir with the copies in it.
	left []int64
	// overflows means that some copy fits into no log dir.
	overflows bool
}

// charge takes the space for broker b's replica of a partition. The argument bytes is p.bytes() to take the space,
// or -p.bytes() to give it back.
func (k *packing) charge(p *Partition, b int16, bytes int64) {
	k.isPacked = false
	i := slices.IndexFunc(p.LogDirs, func(r ReplicaDir) bool { return r.Broker == b })
	if isCopy := i < 0; isCopy {
		k.chargeCopy(p.bytes(), bytes)
		return
	}
	// If Dir is none, moving the replica away makes no room for copies, so there is nothing to track.
	if dir := p.LogDirs[i].Dir; dir != none {
		k.free[dir] -= bytes
	}
}

// chargeCopy adds a copy of the given size if bytes is positive. If bytes is negative, it removes such a copy, which
// an earlier call must have added.
func (k *packing) chargeCopy(size, bytes int64) {
	k.copied += bytes
	at, _ := slices.BinarySearch(k.copies, size)
	if bytes > 0 {
		k.copies = slices.Insert(k.copies, at, size)
	} else if bytes < 0 {
		k.copies = slices.Delete(k.copies, at, at+1)
	}
}

// fits reports whether all copies fit into the log dirs, together with one more copy of the given size.
func (k *packing) fits(size int64, headroom float64) bool {
	largest := size
	if n := len(k.copies); n > 0 {
		largest = max(size, k.copies[n-1])
	}
	var totalFree int64
	for _, bytes := range k.free {
		totalFree += bytes
	}
	// Try a shortcut before packing. However the copies are packed, some log dir has at least meanLeft free.
	// If even the largest copy fits into that space, every copy finds a log dir.
	meanLeft := (totalFree - k.copied) / int64(len(k.free))
	if logdirs.Fits(largest, meanLeft, headroom) {
		return true
	}
	if !k.isPacked {
		k.pack(headroom)
	}
	return !k.overflows && logdirs.Fits(size, slices.Max(k.left), headroom)
}

// pack puts the copies into the log dirs, the largest first.
func (k *packing) pack(headroom float64) {
	k.isPacked = true
	k.left = append(k.left[:0], k.free...)
	k.overflows = false
	for _, bytes := range slices.Backward(k.copies) {
		if dir := logdirs.Pack(bytes, k.left, headroom); dir < 0 {
			k.overflows = true
			return
		}
	}
}

// freeAtPeak returns the space for more copies at the worst moment of the run, minus a reserve.
// In the worst case, all copies arrive before any replica leaves.
func (d *disk) freeAtPeak() int64 {
	halfOfFree := max(0, d.Free/2)
	reserve := min(d.Capacity/100*peakReservePercent, halfOfFree)
	return d.Free - reserve - d.arriving
}

// capacity returns the size of the disk in bytes, including its cordoned log dirs, or 0 if it is unknown.
func (d *disk) capacity() float64 {
	if d.Disk == nil {
		return 0
	}
	return float64(d.Capacity + d.Cordoned)
}

// pressure grades how full a disk is. A replica goes to a disk with the lowest grade. The grades
// are coarse so that other goals decide among disks that are about equally full. Otherwise all
// replicas of a topic would go to the emptiest disk.
type pressure int

const (
	plentyOfSpace pressure = iota
	// lowSpace means that less than state.NearlyFullBelow (10 %) is free once the plan is applied.
	lowSpace
	// belowMinFree means that less than state.MinFree (5 %) is free once the plan is applied, either on the whole
	// disk or on a log dir that must take a copy.
	belowMinFree
	// criticalSpace means that less than criticalPercent is free once the plan is applied.
	criticalSpace
	// fullAtPeak means that the copies fit only if other replicas leave first.
	fullAtPeak
	// full means that the copies do not fit at all.
	full
)

// These limits for free space are in percent of a disk's capacity.
const (
	criticalPercent = 3
	// peakReservePercent is kept free for producers during the run. freeAtPeak limits this reserve to half of the
	// free space.
	peakReservePercent = 5
)

// newDisks returns the disks as they would be without any replica of the problem. model.assign then
// charges each replica to its disk when it places it.
//
// For example, a disk has 50 GB free and holds one replica of 10 GB. It starts with a freeAtEnd of 60 GB. If the
// replica stays, chargeDisk takes the 10 GB again. If the replica moves away, the 10 GB are free for copies.
func newDisks(in *Problem) []disk {
	disks := make([]disk, len(in.Brokers))
	for b := range disks {
		if d := in.Brokers[b].Disk; d != nil {
			disks[b] = newDisk(d, in.Headroom)
		}
	}
	for i := range in.Topics {
		for j := range in.Topics[i].Partitions {
			p := &in.Topics[i].Partitions[j]
			// Give back the space of each replica: first to its log dir, then to the disk as a whole.
			for _, r := range p.LogDirs {
				disks[r.Broker].chargeLogDirs(p, r.Broker, -p.bytes())
			}
			for _, b := range p.Replicas {
				if p.usesDiskOf(b) {
					disks[b].freeAtEnd += p.bytes()
				}
			}
		}
	}
	return disks
}

// usesDiskOf reports whether a replica on b is in a usable log directory.
func (p *Partition) usesDiskOf(b int16) bool { return !has(p.Lost, b) && !has(p.Offline, b) }

// chargeDisk takes the space for a replica of a partition from the disk of broker b if sign is 1. If sign is -1, it
// gives the space back.
func (m *model) chargeDisk(p *partition, b int16, sign int64) {
	bytes, growth := sign*p.bytes(), float64(sign*p.Growth)
	if p.usesDiskOf(b) { // A replica in a failed log dir takes none of the usable space.
		m.disks[b].freeAtEnd -= bytes
		m.disks[b].growth += growth
	}
	if p.isNew() {
		m.disks[b].added += growth
	}
	if isCopy := !p.wasOn(b); isCopy {
		m.disks[b].arriving += bytes
	}
	m.disks[b].chargeLogDirs(p.Partition, b, bytes)
}

// pressureAtEnd grades the disk after the plan, with the given number of extra bytes on it.
func (d *disk) pressureAtEnd(added int64) pressure {
	if d.Disk == nil {
		return plentyOfSpace
	}
	free := d.freeAtEnd - added
	if free >= state.NearlyFullBelow(d.Capacity) {
		return plentyOfSpace
	}
	critical := d.Capacity / 100 * criticalPercent
	switch {
	case free >= critical && free >= d.minFree:
		return lowSpace
	case free >= critical:
		return belowMinFree
	case free >= 0:
		return criticalSpace
	}
	return full
}

// moment is the time at which a copy must fit on its disk.
type moment int

const (
	// atEnd means that the copy must fit once the plan is applied.
	atEnd moment = iota
	// atPeak means that it must also fit if all copies arrive before any replica leaves.
	atPeak
)

// noHeadroom asks for no extra space, since a copy needs its size times the headroom.
const noHeadroom = 1

// pressureWith grades the disk of broker b as it would be with a copy of the partition on it.
func (m *model) pressureWith(p *partition, b int16, when moment) pressure {
	d := &m.disks[b]
	if d.Disk == nil || p.bytes() == 0 {
		return d.pressureAtEnd(0)
	}
	switch {
	case !d.fits(p.bytes(), m.Headroom):
		return full
	case when == atPeak && !logdirs.Fits(p.bytes(), d.freeAtPeak(), m.Headroom):
		return fullAtPeak
	case d.dirsAboveMinFree != nil && !d.dirsAboveMinFree.fits(p.bytes(), noHeadroom):
		return max(belowMinFree, d.pressureAtEnd(p.bytes()))
	}
	return d.pressureAtEnd(p.bytes())
}

// hasSpace reports whether the disk space lets a replica move between two brokers.
//
//   - A replica that returns to its old broker needs no copy, so it only has to fit.
//   - A copy must fit, and its target must not end with a higher pressure than its source has.
//   - If the replica was on its source before the plan, the copy is optional. It must then leave state.MinFree free.
func (m *model) hasSpace(p *partition, from, to int16, when moment) bool {
	if p.wasOn(to) {
		return m.disks[to].pressureAtEnd(p.bytes()) < full
	}
	targetPressure := m.pressureWith(p, to, when)
	isOptionalCopy := p.wasOn(from)
	if isOptionalCopy && m.disks[to].breaksMinFree(p.bytes(), targetPressure) {
		return false
	}
	return m.disks[from].canGiveTo(targetPressure)
}

// breaksMinFree reports whether a copy leaves less than state.MinFree free on the disk. The argument withCopy is the
// disk's pressure with that copy.
func (d *disk) breaksMinFree(size int64, withCopy pressure) bool {
	if d.minFree <= 0 {
		return false // The disk has no minimum, although it can still reach a higher grade such as criticalSpace.
	}
	if size <= 0 {
		return false // An empty copy takes no space, even from a disk that is already below the minimum.
	}
	return withCopy >= belowMinFree
}

// canGiveTo reports whether a replica can go from this disk to one that then has the given pressure. The
// replica must fit there, and the target's pressure must not exceed that of this disk.
func (d *disk) canGiveTo(target pressure) bool {
	return target < fullAtPeak && target <= d.pressureAtEnd(0)
}

// brokersWithoutSpace returns the brokers that would get more replicas of a topic with
// EvenReplicas if they had the disk space.
func (m *model) brokersWithoutSpace(t *topic) []int16 {
	if !t.mustBeEven || !t.lackedSpace {
		return nil
	}
	counts := make([]int32, len(m.Brokers))
	t.countReplicas(counts)
	mostLoaded := m.mostLoadedBroker(t, counts)
	var out []int16
	for _, to := range t.Eligible {
		// A broker has too few replicas if taking one from the most loaded broker would make the topic more even.
		hasTooFew := m.skewChange(t.replicaTotals, counts, mostLoaded, to) < 0
		if !hasTooFew {
			continue
		}
		for i := range t.partitions {
			if p := &t.partitions[i]; !p.preplaced && m.onlySpacePrevents(p, to, counts) {
				out = append(out, to)
				break
			}
		}
	}
	return out
}

// mostLoadedBroker returns the eligible broker whose last replica adds most to a topic's unevenness. With equal
// weights, that is the broker with the most replicas. The argument counts has the topic's replicas per broker.
func (m *model) mostLoadedBroker(t *topic, counts []int32) int16 {
	skewOfLast := func(b int16) int64 {
		countWithoutLast := counts[b] - 1
		return m.marginalTopicSkew(t.replicaTotals, b, countWithoutLast)
	}
	return slices.MaxFunc(t.Eligible, func(a, b int16) int { return cmp.Compare(skewOfLast(a), skewOfLast(b)) })
}

// onlySpacePrevents reports whether moving a replica of the partition to a broker would make the
// topic more even and meet the rules, but fails for lack of space. The argument counts has the topic's
// replicas per broker.
func (m *model) onlySpacePrevents(p *partition, to int16, counts []int32) bool {
	return slices.ContainsFunc(p.brokers, func(from int16) bool {
		evensOut := p.allows(from) && m.skewChange(p.topic.replicaTotals, counts, from, to) < 0
		return evensOut && m.canMove(p, from, to) && !m.hasSpace(p, from, to, atEnd)
	})
}
