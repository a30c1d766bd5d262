package planner

import (
	"slices"

	"ballast/internal/lists"
	"ballast/planner/placement"
	"ballast/planner/plans"
)

// New partitions cannot wait for a rack whose brokers are all down, so they get more replicas in the other racks. This
// file keeps their placement unmet, so that a later job spreads them.

// unmetForMissingRack returns an entry if a topic has partitions that need a broker which is down to follow their rack
// rule. It checks new partitions, and those whose placement a merge has in its scope.
func unmetForMissingRack(c *clusterModel, t *topicModel) []plans.Unmet {
	if !t.planned() || !t.followsDeclaration() || len(t.errors) > 0 || t.rules.RackSpread == placement.SpreadNone {
		return nil
	}
	down := brokersOfMissingRacks(c, t)
	if len(down) == 0 {
		return nil
	}
	usable := c.countByDomain(lists.SortedUnique(slices.Concat(t.rules.Eligible, down)))
	for i, list := range t.after {
		id := int32(i)
		isChecked := i >= len(t.livePartitions()) || (t.keys != nil && (t.keys.replicas || t.keys.placedPartitions[id]))
		if !isChecked || t.isPinned(id) {
			continue
		}
		bounds := t.rules.Bounds(c.domains, int16(len(list)), usable)
		if _, isBroken := brokenBound(c.topology, bounds, list, len(list)); isBroken {
			reason := "it spans too few racks, because " + brokerDown(plans.Waiting, c.brokers[down[0]].ID).why
			return []plans.Unmet{{Key: plans.TopicKey(t.name, plans.FieldReplicas, ""), State: plans.Waiting, Reason: reason}}
		}
	}
	return nil
}

// brokersOfMissingRacks returns the restarting brokers that a topic can use, if their rack has no live broker. Before
// Kafka 4.0, their racks are unknown unless they are declared. They then count if they are enough to fill any rack.
func brokersOfMissingRacks(c *clusterModel, t *topicModel) []int16 {
	liveIn, largest, unknown := map[string]int{}, 0, 0
	for i := range c.brokers {
		if b := &c.brokers[i]; b.Alive {
			liveIn[b.Rack]++
			largest = max(largest, liveIn[b.Rack])
		} else if b.isRestarting() && b.hasUnknownRack() {
			unknown++
		}
	}
	return c.brokersWhere(func(b *brokerModel) bool {
		isRackMissing := liveIn[b.Rack] == 0 && (!b.hasUnknownRack() || unknown >= largest)
		return b.isRestarting() && isRackMissing && c.allows(t.want, b)
	})
}
