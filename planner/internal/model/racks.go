package model

import (
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/internal/topology"
	"ballast/planner/placement"
	"ballast/state"
)

// RackRule returns a topic's rack rule, and the brokers whose missing racks make it
// impossible to follow.
func RackRule(c *Cluster, want *config.Topic) (rule placement.Spread, rackless []state.BrokerID) {
	if want.Replicas.PerRack != nil {
		return placement.SpreadPerRack, nil
	}
	switch want.Replicas.RackSpread {
	case config.SpreadNone, config.SpreadKeep: // see keptRackBounds
		return placement.SpreadNone, nil
	case config.SpreadEven:
		return placement.SpreadEven, c.Rackless(c.Eligible(want))
	case config.SpreadDistinct:
		return placement.SpreadDistinct, c.Rackless(c.Eligible(want))
	case config.SpreadDefault:
	}
	alive := c.Where(func(b *topology.Broker) bool { return b.Alive })
	if rackless = c.Rackless(alive); len(rackless) == len(alive) {
		return placement.SpreadNone, nil
	}
	return placement.SpreadEven, rackless
}

// PerRack returns the replicas that a topic's per_rack asks for, by the index of the rack.
func PerRack(topo *topology.Topology, want *config.Topic) []int16 {
	return lists.Map(topo.Racks, func(rack string) int16 { return int16(want.Replicas.PerRack[rack]) })
}

// RackBounds returns how many replicas of a partition each rack can hold, by rack; nil if
// racks do not matter.
func RackBounds(topo *topology.Topology, t *Topic, p *placement.Partition, rf int) []placement.Bound {
	if p.Bounds != nil || t.Rules.Spread == placement.SpreadNone {
		return p.Bounds[:min(len(p.Bounds), len(topo.Racks))]
	}
	eligibleIn := t.EligibleIn
	if len(p.Lost) > 0 {
		eligibleIn = topo.CountRacks(slices.DeleteFunc(slices.Clone(t.Rules.Eligible), p.IsDropped))
	}
	return t.Rules.RackBounds(int16(rf), eligibleIn)[:len(topo.Racks)]
}

// BreaksRacks reports whether a list of replicas breaks a partition's rack rule.
func BreaksRacks(topo *topology.Topology, t *Topic, partition int32, list []state.BrokerID, rf int) bool {
	bounds := RackBounds(topo, t, &t.Rules.Partitions[partition], rf)
	inRack := topo.CountRacks(topo.Indexes(list))
	for rack, b := range bounds {
		tooFew := len(list) >= rf && inRack[rack] < b.Lo // a shorter list can still fill the rack
		if tooFew || inRack[rack] > b.Hi {
			return true
		}
	}
	return false
}
