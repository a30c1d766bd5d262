package planner

import (
	"cmp"
	"slices"

	"ballast/internal/lists"
	"ballast/planner/placement"
)

// This file has the rule rack_spread = "keep": new replicas are spread evenly, but no existing one moves because
// of its rack.

// keptBounds returns a partition's bounds for rack_spread = "keep". They are the bounds of an even spread, widened
// just enough that no replica moves because of its rack or site. It returns nil if an eligible broker has no rack.
func keptBounds(topo *topology, p *placement.Partition, eligible []int16) []placement.Bound {
	// A broker does not count for the spread if its replica is lost and will not be rebuilt.
	if len(p.Lost) > 0 {
		eligible = slices.DeleteFunc(slices.Clone(eligible), p.IsDropped)
	}
	if len(eligible) == 0 || len(topo.withoutRack(eligible)) > 0 {
		return nil
	}
	eligibleIn := topo.countByDomain(eligible)
	withFewestMoves := spreadWithFewestMoves(topo, p, eligible)
	bounds := topo.domains.EvenBounds(p.RF, eligibleIn)

	keepsFactor := len(p.Replicas) == int(p.RF)
	// Racks come first among the domains, so a rack's index is also its index in bounds and eligibleIn.
	switch {
	case mustKeepRacks(topo, p, eligible):
		for rack := range topo.racks {
			bounds[rack] = placement.Exactly(withFewestMoves[rack])
		}
	case keepsFactor:
		capForAbsentRacks(topo, p, eligibleIn, bounds)
	}
	return widenToInclude(bounds, withFewestMoves)
}

// capForAbsentRacks lowers the racks' upper bounds in place, as if the absent racks took their share of the replicas.
// A rack is absent if it has no eligible broker, and one of its brokers is down or takes no new replicas.
//
// For example, a partition has three replicas in three racks, and one rack restarts. An even spread over the other two
// racks would allow a move that puts two replicas into one rack. The cap keeps their upper bound at 1.
//
// The cap never forces a move, because keptBounds then widens the bounds to include the replicas that stay.
func capForAbsentRacks(topo *topology, p *placement.Partition, eligibleIn []int16, bounds []placement.Bound) {
	isInAbsentRack := func(b *brokerModel) bool {
		return (b.isDown() || b.noNewReplicas) && eligibleIn[b.rackIndex] == 0
	}
	// The rack of a broker that is down can be unknown. So assume that each of these brokers has a rack of its own.
	maxAbsentRacks := len(topo.brokersWhere(isInAbsentRack))
	if maxAbsentRacks == 0 {
		return
	}
	eligibleByRack := eligibleIn[:len(topo.racks)]
	usableRacks := len(lists.Filter(eligibleByRack, func(brokers int16) bool { return brokers > 0 }))
	maxPerRack := placement.Exactly(p.RF).Split(usableRacks + maxAbsentRacks).Max // RF / racks, rounded up
	for rack := range topo.racks {
		bounds[rack].Max = min(bounds[rack].Max, maxPerRack)
	}
}

// mustKeepRacks reports whether a partition needs no new replicas, and has a replica whose rack is
// unknown. Its replicas must then stay in their racks. Otherwise a move could put a second replica into
// the unknown rack.
func mustKeepRacks(topo *topology, p *placement.Partition, eligible []int16) bool {
	mustLeave := func(at int16) bool { return !canStayOn(topo, p, eligible, at) }
	isComplete := len(p.Replicas) == int(p.RF) && !slices.ContainsFunc(p.Replicas, mustLeave)
	return isComplete && len(topo.withoutRack(p.Replicas)) > 0
}

// canStayOn reports whether a partition can keep its replica on a broker.
func canStayOn(topo *topology, p *placement.Partition, eligible []int16, at int16) bool {
	if slices.Contains(p.Lost, at) {
		return false
	}
	return topo.brokers[at].isDown() || slices.Contains(p.Stays, at) || slices.Contains(eligible, at)
}

// spreadWithFewestMoves returns how many replicas of a partition each rack and site holds if as few replicas as
// possible move. New replicas go to the emptiest rack of the emptiest site. Surplus replicas leave the fullest rack of
// the fullest site.
func spreadWithFewestMoves(topo *topology, p *placement.Partition, eligible []int16) []int16 {
	staying := lists.Filter(p.Replicas, func(at int16) bool { return canStayOn(topo, p, eligible, at) })
	held := topo.countByDomain(staying)
	byReplicas := func(a, b int16) int { return topo.compareReplicas(held, a, b) }
	rackOf := func(at int16) int16 { return topo.brokers[at].rackIndex }
	if surplus := len(staying) - int(p.RF); surplus >= 0 {
		// The order breaks ties: of equally full racks, the first one loses a replica.
		racks := slices.Sorted(slices.Values(lists.Map(staying, rackOf)))
		for range surplus {
			topo.domains.Add(held, slices.MaxFunc(racks, byReplicas), -1)
		}
		return held
	}
	candidates := lists.Filter(eligible, func(at int16) bool { return !slices.Contains(p.Replicas, at) })
	openRacks := lists.Map(candidates, rackOf) // A rack appears once for each of its candidates.
	for n := len(staying); n < int(p.RF) && len(openRacks) > 0; n++ {
		rack := slices.MinFunc(openRacks, byReplicas)
		topo.domains.Add(held, rack, 1)
		taken := slices.Index(openRacks, rack)
		openRacks = slices.Delete(openRacks, taken, taken+1)
	}
	return held
}

// compareReplicas orders two racks by the number of replicas in their sites, and then by the number in the racks
// themselves. The argument held counts the replicas of one partition in each domain.
func (t *topology) compareReplicas(held []int16, a, b int16) int {
	return cmp.Or(cmp.Compare(held[t.domains.SiteOf(a)], held[t.domains.SiteOf(b)]), cmp.Compare(held[a], held[b]))
}
