package planner

import (
	"ballast/planner/plans"
	"ballast/state"
)

// brokerTable returns the plan's list of brokers, with the load of each before and after the plan.
func brokerTable(topo *topology, before, after *state.Snapshot) []plans.Broker {
	out := make([]plans.Broker, len(topo.brokers))
	loadsBefore := brokerLoads(topo, before)
	loadsAfter := brokerLoads(topo, after)
	for i := range topo.brokers {
		b := &topo.brokers[i]
		out[i] = plans.Broker{
			ID:      b.ID,
			Rack:    b.Rack,
			Site:    b.site,
			Drains:  b.drains,
			Dead:    b.dead,
			Cordons: b.cordons,
			Before:  loadsBefore[i],
			After:   loadsAfter[i],
		}
	}
	return out
}

// brokerLoads returns what each broker holds once all moves in flight have ended, in the order of topo.brokers.
// Every broker with a replica in s must be in topo. Load.Leaders counts preferred leaders, not present ones.
func brokerLoads(topo *topology, s *state.Snapshot) []plans.Load {
	out := make([]plans.Load, len(topo.brokers))
	for i := range s.Topics {
		for j := range s.Topics[i].Partitions {
			p := &s.Topics[i].Partitions[j]
			for position, id := range p.Target() {
				load := &out[topo.broker(id).index]
				load.Replicas++
				if p.Size.Known {
					load.Bytes += p.Size.Bytes
				}
				if isPreferredLeader := position == 0; isPreferredLeader {
					load.Leaders++
				}
			}
		}
	}
	return out
}
