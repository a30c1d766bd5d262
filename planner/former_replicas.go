package planner

import (
	"slices"

	"ballast/internal/lists"
	"ballast/planner/placement"
	"ballast/state"
)

// No copy must go to a broker that is still in the partition's ELR: see state.Partition.FormerReplicas. Placement
// avoids such a broker if it can. Otherwise the partition waits.

// avoidingFormerReplicas returns p with its former replicas as Lost, if its rules can be met without those brokers.
// Otherwise it returns p as it is.
func (in *topicInput) avoidingFormerReplicas(
	p placement.Partition, id int32, problem *placement.Problem,
) placement.Partition {
	live := in.topic.livePartitions()
	if int(id) >= len(live) || len(live[id].ELR) == 0 || p.Pin != nil {
		return p
	}
	former := in.cluster.brokersWhere(func(b *brokerModel) bool {
		return slices.Contains(live[id].FormerReplicas(), b.ID) && !slices.Contains(p.Replicas, b.index)
	})
	if len(former) == 0 {
		return p
	}
	avoiding := p
	avoiding.Lost = slices.Concat(p.Lost, former)
	avoiding.Bounds = in.ownBounds(&avoiding, id)
	alone := in.rules
	alone.Partitions = []placement.Partition{avoiding}
	if !placement.Feasible(problem, &alone) {
		return p
	}
	return avoiding
}

// awaitELR postpones each partition whose new list has a former replica. The list can stay if a lower min ISR or the
// other copies restore writes first, because that empties the ELR.
func awaitELR(c *clusterModel, t *topicModel) {
	t.awaitsELR = map[int32][]state.BrokerID{}
	for i := range t.livePartitions() {
		p := &t.live.Partitions[i]
		if len(p.ELR) == 0 {
			continue
		}
		added := state.Without(t.after[i], p.Replicas)
		former := lists.Filter(added, func(id state.BrokerID) bool { return slices.Contains(p.ELR, id) })
		refusesWrites := !c.snapshot.Writable(p, c.configs.minISR(t.live.Config))
		restoresWritesFirst := refusesWrites && copiesForWrites(c, t, p) <= len(added)-len(former)
		if len(former) > 0 && !restoresWritesFirst {
			t.awaitsELR[p.ID] = former
			postpone(c.topology, t, p.ID)
		}
	}
}
