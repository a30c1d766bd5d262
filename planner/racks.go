package planner

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner/placement"
	"ballast/plans"
	"ballast/state"
)

// This file has the rack rules.

// rackRule returns a topic's rack rule, and the brokers whose missing racks make it
// impossible to follow.
func rackRule(c *cluster, want *config.Topic) (rule placement.Spread, rackless []state.BrokerID) {
	if want.Replicas.PerRack != nil {
		return placement.SpreadPerRack, nil
	}
	switch want.Replicas.RackSpread {
	case config.SpreadNone, config.SpreadKeep: // see keptRackBounds
		return placement.SpreadNone, nil
	case config.SpreadEven:
		return placement.SpreadEven, c.rackless(c.eligible(want))
	case config.SpreadDistinct:
		return placement.SpreadDistinct, c.rackless(c.eligible(want))
	case config.SpreadDefault:
	}
	alive := c.where(func(b *broker) bool { return b.Alive })
	if rackless = c.rackless(alive); len(rackless) == len(alive) {
		return placement.SpreadNone, nil
	}
	return placement.SpreadEven, rackless
}

// rackBounds returns how many replicas of a partition each rack can hold, by rack; nil if
// racks do not matter.
func rackBounds(topo *topology, t *topic, p *placement.Partition, rf int) []placement.Bound {
	if p.Bounds != nil || t.rules.Spread == placement.SpreadNone {
		return p.Bounds[:min(len(p.Bounds), len(topo.racks))]
	}
	return t.rules.RackBounds(int16(rf), t.eligibleIn)[:len(topo.racks)]
}

// breaksRacks reports whether a list of replicas breaks a partition's rack rule.
func breaksRacks(topo *topology, t *topic, partition int32, list []state.BrokerID, rf int) bool {
	bounds := rackBounds(topo, t, &t.rules.Partitions[partition], rf)
	inRack := topo.countRacks(topo.indexes(list))
	for rack, b := range bounds {
		tooFew := len(list) >= rf && inRack[rack] < b.Lo // a shorter list can still fill the rack
		if tooFew || inRack[rack] > b.Hi {
			return true
		}
	}
	return false
}

// keptRackBounds returns a partition's bounds by rack for rack_spread = "keep". They are
// those of an even spread, widened just enough that no replica moves because of its rack.
// It returns nil if an eligible broker has no rack.
func keptRackBounds(topo *topology, p *placement.Partition, eligible []int16) []placement.Bound {
	if len(eligible) == 0 || len(topo.rackless(eligible)) > 0 {
		return nil
	}
	if mustKeepRacks(topo, p, eligible) {
		var exact []placement.Bound
		for _, replicas := range evenestSpread(topo, p, eligible) {
			exact = append(exact, placement.Bound{Lo: replicas, Hi: replicas})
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
		inAbsentRack := func(b *broker) bool { return (b.isDown() || b.closed) && eligibleIn[b.rackIndex] == 0 }
		mostRacks += int16(len(topo.where(inAbsentRack)))
	}
	var bounds []placement.Bound
	for _, replicas := range evenestSpread(topo, p, eligible) {
		bounds = append(bounds, placement.Bound{
			Lo: min(replicas, p.RF/racks),
			Hi: max(replicas, (p.RF+mostRacks-1)/mostRacks), // rounded up
		})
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

// warnSmallRacks warns if rack rules copy replicas to a rack whose brokers then hold far more than
// the others, such as the first broker of a new rack.
func warnSmallRacks(c *cluster, topics []*topic, p *plans.Plan, r *report) {
	const maxRatio = 1.5
	if p.Summary.ReplicasAdded == 0 {
		return
	}
	eligible := c.eligible(nil)
	for rack, required := range requiredByRack(c.topology, topics) {
		var growing []state.BrokerID
		var weight, otherWeight, otherReplicas float64
		for _, at := range eligible {
			b := &c.brokers[at]
			if int(b.rackIndex) != rack {
				otherWeight += float64(b.weight)
				otherReplicas += float64(p.Brokers[at].After.Replicas)
				continue
			}
			weight += float64(b.weight)
			if p.Brokers[at].After.Replicas > p.Brokers[at].Before.Replicas {
				growing = append(growing, b.ID)
			}
		}
		if len(growing) == 0 || otherReplicas == 0 {
			continue
		}
		if times := float64(required) * otherWeight / (weight * otherReplicas); times > maxRatio {
			r.warn("small_rack", "", config.Source{},
				fmt.Sprintf("Broker %s will hold %.1f times the replicas of brokers in other racks", phrase.List("%d", growing), times),
				fmt.Sprintf("The rack rule puts %s in rack %q, which has few brokers (%s). "+
					"Add brokers to the rack first, or keep topics out of it with replicas.racks.",
					phrase.Count(required, "replica"), c.racks[rack], c.byRack(eligible)))
		}
	}
}

// requiredByRack returns how many replicas the rack rules demand in each rack.
func requiredByRack(topo *topology, topics []*topic) []int {
	required := make([]int, len(topo.racks))
	for _, t := range topics {
		if !t.planned() || !t.hasSettings() {
			continue
		}
		rules := placement.Topic{Spread: t.rules.Spread, PerRack: t.rules.PerRack}
		if rules.Spread == placement.SpreadDistinct {
			rules.Spread = placement.SpreadEven // the same placements, but with lower bounds
		}
		for rack, bound := range rules.RackBounds(int16(t.factor()), t.eligibleIn)[:len(topo.racks)] {
			required[rack] += int(bound.Lo) * (len(t.after) - len(t.want.Replicas.Pin))
		}
	}
	return required
}
