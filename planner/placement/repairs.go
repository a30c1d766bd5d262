package placement

import (
	"cmp"
	"slices"

	"ballast/internal/lists"
	"ballast/planner/logdirs"
	"ballast/state"
)

// This file chooses which lost replicas are rebuilt if the remaining disks cannot hold all of them. The space goes
// first to the copies that restore writes. Then it goes, copy by copy, to the partitions with the fewest replicas.
//
// A full disk would stop far more partitions than one copy protects. So only the copies that restore writes, and tiny
// ones, can use a disk's reserve, which is state.MinFree.

// Repair describes a partition that must replace lost replicas.
type Repair struct {
	// Live counts the replicas that are online.
	Live int
	// Replaced has the brokers of the lost replicas.
	Replaced []int16
	// Placeholders has those of Replaced that can stay in the list if only some copies fit. In [1 2 3] -> [1 4 3],
	// the dead broker 3 preserves the replication factor, so that a later plan completes the repair.
	Placeholders []int16
	// MinCopies is the fewest copies that the partition can get. It is math.MaxInt if it must get all or none.
	MinCopies int
	// MaxCopies limits the copies, unless it is 0.
	MaxCopies int
	// ForWrites is 0, or the number of copies after which the partition accepts writes again. It is at least MinCopies.
	ForWrites int
}

// rationRepairs returns a model whose repairs are affordable, which can be m itself. It also returns the ids of the
// partitions that do not get all their copies, by the index of their topic. m.placeReplicas must have run.
func (m *model) rationRepairs() (*model, map[int][]int32) {
	if m.repairsFit() && !m.repairsTakeTooMuch() {
		return m, nil
	}
	r := m.rationForWrites()
	r.addRedundancy()
	reduced, unrepaired := r.reducedProblem()
	if len(unrepaired) > 0 {
		m = newModel(reduced)
		m.placeReplicas()
	}
	// The usual placement is more even than the ration, so it stays if it is affordable. The ration also ignores the
	// copies of other partitions, so it does not displace them for headroom alone. A good order may provide that.
	hasOtherCopies := slices.ContainsFunc(m.partitions, func(p partition) bool {
		return p.Repair == nil && p.bytes() > 0 && p.copies() > 0
	})
	if m.repairsTakeTooMuch() || (!m.repairsFit() && !hasOtherCopies) {
		for _, rationed := range r.repairs {
			if p := m.counterpartOf(rationed); !p.preplaced {
				m.assignAll(p, slices.Repeat([]int16{none}, len(p.brokers)))
				m.assignAll(p, rationed.brokers)
				p.neededRank = rationed.neededRank
			}
		}
	}
	return m, unrepaired
}

// counterpartOf returns m's version of a partition of another model.
func (m *model) counterpartOf(p *partition) *partition {
	return &m.topics[p.topic.index].partitions[p.id]
}

// receivers returns the brokers that get a copy in the placement so far.
func (p *partition) receivers() []int16 {
	return lists.Filter(p.brokers, func(b int16) bool { return b != none && !p.wasOn(b) })
}

// repairsFit reports whether each copy of a repair has its headroom, even if it starts after all other copies.
func (m *model) repairsFit() bool {
	for i := range m.partitions {
		p := &m.partitions[i]
		if p.Repair == nil || p.bytes() == 0 {
			continue
		}
		for _, b := range p.receivers() {
			// The copy is already charged to the disk. Add its bytes back to get the space in which it starts.
			d := &m.disks[b]
			if d.Disk != nil && !logdirs.Fits(p.bytes(), d.freeAtEnd+p.bytes(), m.Headroom) {
				return false
			}
			if d.dirs != nil && !d.dirs.fits(0, m.Headroom) {
				return false
			}
		}
	}
	return true
}

// repairsTakeTooMuch reports whether a repair exceeds its MaxCopies, or uses more reserves than its writes need.
func (m *model) repairsTakeTooMuch() bool {
	usesReserve := func(b int16) bool {
		d := &m.disks[b]
		return !d.keepsMinFree(0) && d.arriving > d.tinyGrowth()
	}
	for i := range m.partitions {
		p := &m.partitions[i]
		if p.Repair == nil || p.bytes() == 0 {
			continue
		}
		if !p.Repair.allows(p.copies()) || len(lists.Filter(p.receivers(), usesReserve)) > p.Repair.ForWrites {
			return true
		}
	}
	return false
}

func (r *Repair) allows(copies int) bool { return r.MaxCopies == 0 || copies <= r.MaxCopies }

// ration hands out disk space to repairs. It has its own model, which starts with only the replicas that stay.
type ration struct {
	filler
	// repairs has the partitions that need copies. Small ones come first, so that as many as possible fit.
	repairs []*partition
}

func newRation(in *Problem) *ration {
	m := newModel(in)
	m.keepReplicas()
	r := &ration{filler: filler{model: m, byFreeSpace: true, inDomain: make([]int16, m.domains.Len())}}
	for i := range m.partitions {
		if p := &m.partitions[i]; p.Repair != nil && has(p.brokers, none) {
			r.repairs = append(r.repairs, p)
		}
	}
	slices.SortStableFunc(r.repairs, func(a, b *partition) int { return cmp.Compare(a.Size, b.Size) })
	return r
}

// rationForWrites returns a ration with only the copies that restore writes. That is bin packing, so it takes the best
// of three greedy tries: small partitions first, large ones first, and only on the brokers that m has chosen.
func (m *model) rationForWrites() (best *ration) {
	fewestLeft := len(m.partitions) + 1
	for _, try := range []struct{ largeFirst, asPlaced bool }{{}, {largeFirst: true}, {largeFirst: true, asPlaced: true}} {
		r := newRation(m.Problem)
		unwritable := lists.Filter(r.repairs, func(p *partition) bool { return p.Repair.ForWrites > 0 })
		if try.largeFirst {
			slices.Reverse(unwritable)
		}
		left := 0
		for _, p := range unwritable {
			isAllowed := func(b int16) bool { return !try.asPlaced || has(m.counterpartOf(p).brokers, b) }
			if !r.extend(p, p.Repair.ForWrites, isAllowed) {
				left++
			}
		}
		if left < fewestLeft {
			best, fewestLeft = r, left
		}
		if left == 0 {
			break
		}
	}
	return best
}

// addRedundancy places the copies that writes do not need, as far as they leave the reserves alone.
func (r *ration) addRedundancy() {
	forWrites := lists.Map(r.disks, func(d disk) int64 { return d.arriving })
	open := lists.Filter(r.repairs, func(p *partition) bool { return has(p.brokers, none) })
	sizes := lists.Map(open, func(p *partition) int64 { return p.bytes() })
	// A copy is tiny only if every small partition could get as much. Otherwise each run would take another bite of the
	// reserve, and scheduled jobs would fill the disk.
	isTiny := func(p *partition, b int16) bool {
		allowance := r.disks[b].tinyGrowth()
		smallPartitions, _ := slices.BinarySearch(sizes, allowance+1)
		taken := r.disks[b].arriving - forWrites[b]
		return taken+p.bytes() <= allowance && p.bytes() <= allowance/int64(max(1, smallPartitions))
	}
	for live := 0; len(open) > 0; live++ {
		open = slices.DeleteFunc(open, func(p *partition) bool {
			placed := len(p.receivers())
			if p.Repair.Live+placed > live {
				return false
			}
			goal := min(max(placed+1, p.Repair.MinCopies), p.copies())
			// The copies of another change, such as a drain, come all at once. If they use a reserve, the planner
			// postpones that change.
			servesOtherChange := goal > len(p.Repair.Replaced)
			if servesOtherChange {
				goal = p.copies()
			}
			isAllowed := func(b int16) bool { return servesOtherChange || r.disks[b].keepsMinFree(p.bytes()) || isTiny(p, b) }
			return !r.extend(p, goal, isAllowed) || !has(p.brokers, none)
		})
	}
}

// extend places copies on allowed brokers, until a partition has the given number of copies or needs no more. If they
// do not all fit, it places none, and returns false.
func (r *ration) extend(p *partition, copies int, isAllowed func(broker int16) bool) bool {
	r.accepts = func(b int16) bool {
		d := &r.disks[b]
		return d.Disk == nil || p.bytes() == 0 || (d.fits(p.bytes(), r.Headroom) && isAllowed(b))
	}
	before := slices.Clone(p.brokers)
	for n := len(p.receivers()) + 1; n <= copies && has(p.brokers, none); n++ {
		to := r.bestBroker(p, p.rankLimitOfNextReplica())
		if to == none && !p.topic.LeaderRequired { // A replica matters more than a preferred place for the leader.
			p.neededRank = anyRank
			to = r.bestBroker(p, anyRank)
		}
		if to == none || !p.Repair.allows(n) {
			r.assignAll(p, before)
			return false
		}
		r.assign(p, slices.Index(p.brokers, none), to)
	}
	return true
}

// reducedProblem returns a copy of the problem in which each incomplete repair is Frozen, or pinned to the copies that
// it has got. It also returns the ids of these partitions, by the index of their topic.
func (r *ration) reducedProblem() (*Problem, map[int][]int32) {
	reduced := *r.Problem
	reduced.Topics = slices.Clone(reduced.Topics)
	unrepaired := map[int][]int32{}
	for _, p := range r.repairs {
		if !has(p.brokers, none) {
			continue
		}
		t := &reduced.Topics[p.topic.index]
		if unrepaired[p.topic.index] == nil {
			t.Partitions = slices.Clone(t.Partitions)
		}
		unrepaired[p.topic.index] = append(unrepaired[p.topic.index], p.id)
		in := &t.Partitions[p.id]
		in.Movable, in.Reorderable, in.HasStandIn = false, false, false
		if len(p.receivers()) == 0 {
			in.Frozen = true
		} else {
			in.Pin, in.Stays, in.Lost = r.partialList(p), p.Replicas, nil
		}
	}
	return &reduced, unrepaired
}

// partialList returns the replica list of a partition that has only some of its copies. Each copy replaces a lost
// replica, if possible in its own rack. All other replicas stay, and so does the leader.
func (r *ration) partialList(p *partition) []int16 {
	list := lists.Filter(p.Replicas, func(b int16) bool { return !has(p.Repair.Replaced, b) })
	if i := slices.Index(list, p.Leader); i > 0 {
		list = slices.Insert(slices.Delete(list, i, i+1), 0, p.Leader)
	}
	list = append(list, p.receivers()...)
	inRack := make([]int, r.rackCount)
	for _, b := range list {
		inRack[r.rackOf[b]]++
	}
	placeholders := slices.SortedStableFunc(slices.Values(p.Repair.Placeholders), func(a, b int16) int {
		return cmp.Compare(inRack[r.rackOf[a]], inRack[r.rackOf[b]])
	})
	return append(list, placeholders...)[:len(p.Replicas)]
}

// keepsMinFree reports whether all copies, and a further one of the given size, leave state.MinFree on their log dirs.
func (d *disk) keepsMinFree(size int64) bool {
	if d.minFree == 0 {
		return true
	}
	if d.dirsAboveMinFree != nil {
		return d.dirsAboveMinFree.fits(size, noHeadroom)
	}
	return d.freeAtEnd-size >= d.minFree
}

// tinyGrowth returns the state.TinyGrowth of the smallest log dir. The disk's space must be known.
func (d *disk) tinyGrowth() int64 {
	if len(d.LogDirCapacities) > 0 {
		return state.TinyGrowth(slices.Min(d.LogDirCapacities))
	}
	return state.TinyGrowth(d.Capacity)
}
