package loads

import (
	"ballast/config"
	"ballast/findings"
	"ballast/planner/internal/topology"
	"ballast/plans"
	"ballast/state"
)

// Takeover returns what happens if any one broker, or any one rack, fails after the plan. It
// is nil if fewer than two brokers are alive.
func Takeover(d *config.Desired, topo *topology.Topology, before, after *state.Snapshot) *plans.Takeover {
	most, failed := mostLeaders(topo, after)
	if failed < 0 {
		return nil
	}
	mostBefore, _ := mostLeaders(topo, before)
	out := &plans.Takeover{MostLeadersAfter: most, MostLeadersBefore: mostBefore, WorstBroker: topo.Brokers[failed].ID}
	out.BrokerLoss, out.RackLoss = findings.WorstFailures(d, after)
	out.TrafficBefore = before.Failover(before)
	out.TrafficAfter = before.Failover(after)
	return out
}

// mostLeaders returns the most partitions that a broker leads after the failure of one
// other, and the index of the failed one. That is -1 if fewer than two brokers are alive.
func mostLeaders(topo *topology.Topology, s *state.Snapshot) (most, failed int) {
	leads, nextLeaders := leadershipOf(topo, s)
	failed = -1
	for b := range topo.Brokers {
		if !topo.Brokers[b].Alive {
			continue
		}
		gains := make([]int, len(leads))
		for _, nextLeader := range nextLeaders[b] {
			gains[nextLeader]++
		}
		for other := range topo.Brokers {
			if other == b || !topo.Brokers[other].Alive {
				continue
			}
			if n := leads[other] + gains[other]; failed < 0 || n > most {
				most = n
				failed = b
			}
		}
	}
	return most, failed
}

// leadershipOf returns how many partitions each broker leads, and who would lead them next:
// Kafka takes the first live replica of the list.
func leadershipOf(topo *topology.Topology, s *state.Snapshot) (leads []int, nextLeaders [][]int16) {
	leads = make([]int, len(topo.Brokers))
	nextLeaders = make([][]int16, len(topo.Brokers))
	for _, p := range s.Partitions {
		alive := topo.Alive(p.Target())
		if len(alive) == 0 {
			continue
		}
		leader := topo.Broker(alive[0]).Index
		leads[leader]++
		if len(alive) > 1 {
			nextLeaders[leader] = append(nextLeaders[leader], topo.Broker(alive[1]).Index)
		}
	}
	return leads, nextLeaders
}
