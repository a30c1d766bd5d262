package placement

import (
	"slices"

	"ballast/state"
)

// disk is the space on a broker under the placement so far, in bytes.
type disk struct {
	*Disk           // nil if the space is unknown
	freeAtEnd int64 // the free space once the plan is applied
	arriving  int64 // the size of all copies to the broker
}

// freeAtPeak returns the space for more copies at the worst moment of the run, minus a reserve.
// In the worst case, all copies arrive before any replica leaves.
func (d *disk) freeAtPeak() int64 {
	reserve := min(d.Capacity/100*peakReservePercent, max(0, d.Free/2))
	return d.Free - reserve - d.arriving
}

// capacity returns the size of the disk in bytes, or 0 if it is unknown.
func (d *disk) capacity() float64 {
	if d.Disk == nil {
		return 0
	}
	return float64(d.Capacity + d.Cordoned)
}

// pressure grades how full a disk is. Replicas go to the lowest grade. Within a grade, other
// goals decide, so that a topic is still spread if all disks are about equally full.
type pressure int

const (
	plentyOfSpace pressure = iota
	lowSpace               // less than state.DiskReserve is free at the end
	criticalSpace          // less than criticalPercent is free at the end
	fullAtPeak             // the copies fit only if other replicas leave first
	full                   // the copies do not fit
)

// Limits for free space, in percent of the capacity.
const (
	criticalPercent = 3
	// peakReservePercent is left to producers during the run, but at most half of the free space.
	peakReservePercent = 5
)

// newDisks returns the disks without any replica of the problem. assign adds them.
func newDisks(in *Problem) []disk {
	disks := make([]disk, len(in.Brokers))
	for b := range disks {
		if d := in.Brokers[b].Disk; d != nil {
			disks[b] = disk{Disk: d, freeAtEnd: d.Free + d.Released}
		}
	}
	for i := range in.Topics {
		for j := range in.Topics[i].Partitions {
			p := &in.Topics[i].Partitions[j]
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

// occupy takes disk space on b for a replica of a partition. Negative bytes release it.
func (m *model) occupy(p *partition, b int16, bytes int64) {
	if p.usesDiskOf(b) {
		m.disks[b].freeAtEnd -= bytes
	}
	if !p.wasOn(b) {
		m.disks[b].arriving += bytes
	}
}

// pressureAtEnd grades a disk after the plan, if bytes are added to it.
func (d *disk) pressureAtEnd(added int64) pressure {
	switch free := d.freeAtEnd - added; {
	case d.Disk == nil || free >= state.DiskReserve(d.Capacity):
		return plentyOfSpace
	case free >= d.Capacity/100*criticalPercent:
		return lowSpace
	case free >= 0:
		return criticalSpace
	}
	return full
}

// moment is the time at which a copy must fit on its disk.
type moment int

const (
	atEnd  moment = iota // once the plan is applied
	atPeak               // also if all copies arrive before any replica leaves
)

// pressureWith grades the disk of b if it gets a copy of a partition.
func (m *model) pressureWith(p *partition, b int16, when moment) pressure {
	d := &m.disks[b]
	if d.Disk == nil || p.bytes() == 0 {
		return d.pressureAtEnd(0)
	}
	needed := state.DiskNeeded(p.bytes(), m.Headroom)
	inOneDirectory := max(d.Free, d.freeAtEnd) - d.Scattered
	switch {
	case needed > min(d.freeAtEnd, inOneDirectory):
		return full
	case when == atPeak && needed > d.freeAtPeak():
		return fullAtPeak
	}
	return d.pressureAtEnd(p.bytes())
}

// hasSpace reports whether the disk space lets a replica move between two brokers: it must
// fit, and must not go to a disk with a higher pressure.
func (m *model) hasSpace(p *partition, from, to int16, when moment) bool {
	if p.wasOn(to) {
		return m.disks[to].pressureAtEnd(p.bytes()) < full
	}
	target := m.pressureWith(p, to, when)
	return target == plentyOfSpace || target <= min(criticalSpace, m.disks[from].pressureAtEnd(0))
}

// brokersWithoutSpace returns the brokers that would get more replicas of a topic with
// EvenReplicas if they had the disk space.
func (m *model) brokersWithoutSpace(t *topic) []int16 {
	if !t.mustBeEven || !t.lackedSpace {
		return nil
	}
	counts := make([]int32, len(m.Brokers))
	t.countReplicas(counts)
	var out []int16
	for _, to := range t.Eligible {
		blocked := func(p partition) bool { return !p.fixed && m.onlySpacePrevents(&p, to, counts) }
		if slices.ContainsFunc(t.partitions, blocked) {
			out = append(out, to)
		}
	}
	return out
}

// onlySpacePrevents reports whether a legal move to a broker would even out counts, but lacks the space.
func (m *model) onlySpacePrevents(p *partition, to int16, counts []int32) bool {
	return slices.ContainsFunc(p.brokers, func(from int16) bool {
		evensOut := p.allows(from) && m.skewChange(p.topic.replicaTotals, counts, from, to) < 0
		return evensOut && m.canMove(p, from, to) && !m.hasSpace(p, from, to, atEnd)
	})
}
