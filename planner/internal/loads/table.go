package loads

import (
	"ballast/planner/internal/topology"
	"ballast/plans"
	"ballast/state"
)

// Table compares the brokers before and after the plan.
func Table(topo *topology.Topology, before, after *state.Snapshot) []plans.Broker {
	out := make([]plans.Broker, len(topo.Brokers))
	loadsBefore := brokerLoads(topo, before)
	loadsAfter := brokerLoads(topo, after)
	for i := range topo.Brokers {
		b := &topo.Brokers[i]
		out[i] = plans.Broker{ID: b.ID, Rack: b.Rack, Drains: b.Drains, Cordons: b.Cordons, Before: loadsBefore[i], After: loadsAfter[i]}
	}
	return out
}

// brokerLoads returns what each broker holds once all moves in flight have ended.
func brokerLoads(topo *topology.Topology, s *state.Snapshot) []plans.Load {
	out := make([]plans.Load, len(topo.Brokers))
	for i := range s.Topics {
		for j := range s.Topics[i].Partitions {
			p := &s.Topics[i].Partitions[j]
			for k, b := range p.Target() {
				load := &out[topo.Broker(b).Index]
				load.Replicas++
				if p.Size.Known {
					load.Bytes += p.Size.Bytes
				}
				if k == 0 {
					load.Leaders++
				}
			}
		}
	}
	return out
}
