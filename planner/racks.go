package planner

import (
	"cmp"
	"slices"

	"ballast/planner/placement"
)

// keptRackBounds returns a partition's bounds by rack for rack_spread = "keep". They are
// those of an even spread, widened just enough that no replica moves because of its rack.
// It returns nil if an eligible broker has no rack.
func keptRackBounds(topo *topology, p *placement.Partition, eligible []int16) []placement.Bound {
	if len(p.Lost) > 0 {
		eligible = slices.DeleteFunc(slices.Clone(eligible), p.IsDropped)
	}
	if len(eligible) == 0 || len(topo.rackless(eligible)) > 0 {
		return nil
	}
	if mustKeepRacks(topo, p, eligible) {
		var exact []placement.Bound
		for _, replicas := range evenestSpread(topo, p, eligible) {
			exact = append(exact, placement.Bound{Min: replicas, Max: replicas})
		}
		return exact
	}
	var racks int16
	eligibleIn := topo.countRacks(eligible)
	for _, brokers := range eligibleIn {
		racks += min(brokers, 1)
	}
	// A rack that is down must not raise the limit of the others, or its restart would start moves.
	// The same holds for one whose drain is outside of the scope.
	mostRacks := racks
	if len(p.Replicas) == int(p.RF) {
		inAbsentRack := func(b *brokerModel) bool { return (b.isDown() || b.closed) && eligibleIn[b.rackIndex] == 0 }
		mostRacks += int16(len(topo.where(inAbsentRack)))
	}
	even := placement.Bound{Min: placement.EvenBound(p.RF, racks).Min, Max: placement.EvenBound(p.RF, mostRacks).Max}
	var bounds []placement.Bound
	for _, replicas := range evenestSpread(topo, p, eligible) {
		bounds = append(bounds, even.Including(replicas))
	}
	return bounds
}

// mustKeepRacks reports whether a partition needs no other replicas, and has one in an unknown rack.
// A move to another rack could then put two replicas into the same one.
func mustKeepRacks(topo *topology, p *placement.Partition, eligible []int16) bool {
	mustLeave := func(at int16) bool { return !canStayOn(topo, p, eligible, at) }
	isComplete := len(p.Replicas) == int(p.RF) && !slices.ContainsFunc(p.Replicas, mustLeave)
	return isComplete && len(topo.rackless(p.Replicas)) > 0
}

// canStayOn reports whether a partition can keep its replica on a broker.
func canStayOn(topo *topology, p *placement.Partition, eligible []int16, at int16) bool {
	isExempt := topo.brokers[at].isDown() || slices.Contains(p.Stays, at)
	return (isExempt || slices.Contains(eligible, at)) && !slices.Contains(p.Lost, at)
}

// evenestSpread returns a partition's replicas by rack if all stay that can, new ones go
// to the racks with the fewest, and surplus ones leave the racks with the most.
func evenestSpread(topo *topology, p *placement.Partition, eligible []int16) []int16 {
	staying := slices.DeleteFunc(slices.Clone(p.Replicas), func(at int16) bool { return !canStayOn(topo, p, eligible, at) })
	unused := slices.DeleteFunc(slices.Clone(eligible), func(at int16) bool { return slices.Contains(p.Replicas, at) })
	inRack := topo.countRacks(staying)
	for n := len(staying); n > int(p.RF); n-- {
		inRack[slices.Index(inRack, slices.Max(inRack))]--
	}
	inSameRack := func(at int16) int16 { return inRack[topo.brokers[at].rackIndex] }
	for n := len(staying); n < int(p.RF) && len(unused) > 0; n++ {
		next := slices.MinFunc(unused, func(a, b int16) int { return cmp.Compare(inSameRack(a), inSameRack(b)) })
		inRack[topo.brokers[next].rackIndex]++
		unused = slices.DeleteFunc(unused, func(at int16) bool { return at == next })
	}
	return inRack[:len(topo.racks)]
}
