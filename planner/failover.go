package planner

import (
	"ballast/findings"
	"ballast/plans"
	"ballast/state"
)

// takeover returns what happens if any one broker, or any one rack, fails after the plan. It
// is nil if fewer than two brokers are alive.
func takeover(c *cluster, after *state.Snapshot) *plans.Takeover {
	most, failed := mostLeaders(c.topology, after)
	if failed < 0 {
		return nil
	}
	before, _ := mostLeaders(c.topology, c.snapshot)
	out := &plans.Takeover{MostLeadersAfter: most, MostLeadersBefore: before, WorstBroker: c.brokers[failed].ID}
	out.BrokerLoss, out.RackLoss = findings.WorstFailures(c.config, after)
	out.TrafficBefore = c.snapshot.Failover(c.snapshot)
	out.TrafficAfter = c.snapshot.Failover(after)
	return out
}

// mostLeaders returns the most partitions that a broker leads after the failure of one
// other, and the index of the failed one. That is -1 if fewer than two brokers are alive.
func mostLeaders(topo *topology, s *state.Snapshot) (most, failed int) {
	leads, nextLeaders := leadershipOf(topo, s)
	failed = -1
	for b := range topo.brokers {
		if !topo.brokers[b].Alive {
			continue
		}
		gains := make([]int, len(leads))
		for _, nextLeader := range nextLeaders[b] {
			gains[nextLeader]++
		}
		for other := range topo.brokers {
			if other == b || !topo.brokers[other].Alive {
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
func leadershipOf(topo *topology, s *state.Snapshot) (leads []int, nextLeaders [][]int16) {
	leads = make([]int, len(topo.brokers))
	nextLeaders = make([][]int16, len(topo.brokers))
	for _, p := range s.Partitions {
		alive := topo.alive(p.Target())
		if len(alive) == 0 {
			continue
		}
		leader := topo.indexOf[alive[0]]
		leads[leader]++
		if len(alive) > 1 {
			nextLeaders[leader] = append(nextLeaders[leader], topo.indexOf[alive[1]])
		}
	}
	return leads, nextLeaders
}
