package planner

import (
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/placement"
	"ballast/state"
)

// rackRule returns a topic's rack rule, and the brokers whose missing racks make it
// impossible to follow.
func rackRule(c *clusterModel, want *config.Topic) (rule placement.RackSpread, rackless []state.BrokerID) {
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
	alive := c.where(func(b *brokerModel) bool { return b.Alive })
	if rackless = c.rackless(alive); len(rackless) == len(alive) {
		return placement.SpreadNone, nil
	}
	return placement.SpreadEven, rackless
}

// perRack returns the replicas that a topic's per_rack asks for, by the index of the rack.
func perRack(topo *topology, want *config.Topic) []int16 {
	return lists.Map(topo.racks, func(rack string) int16 { return int16(want.Replicas.PerRack[rack]) })
}

// rackBounds returns how many replicas of a partition each rack can hold, by rack; nil if
// racks do not matter.
func rackBounds(topo *topology, t *topicModel, p *placement.Partition, rf int) []placement.Bound {
	if p.Bounds != nil || t.rules.RackSpread == placement.SpreadNone {
		return p.Bounds[:min(len(p.Bounds), len(topo.racks))]
	}
	eligibleIn := t.eligibleIn
	if len(p.Lost) > 0 {
		eligibleIn = topo.countRacks(slices.DeleteFunc(slices.Clone(t.rules.Eligible), p.IsDropped))
	}
	return t.rules.RackBounds(int16(rf), eligibleIn)[:len(topo.racks)]
}

// breaksRacks reports whether a list of replicas breaks a partition's rack rule.
func breaksRacks(topo *topology, t *topicModel, partition int32, list []state.BrokerID, rf int) bool {
	bounds := rackBounds(topo, t, &t.rules.Partitions[partition], rf)
	inRack := topo.countRacks(topo.indexes(list))
	for rack, b := range bounds {
		tooFew := len(list) >= rf && inRack[rack] < b.Min // a shorter list can still fill the rack
		if tooFew || inRack[rack] > b.Max {
			return true
		}
	}
	return false
}
