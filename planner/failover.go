package planner

import (
	"cmp"
	"slices"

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
	byBroker := make([]plans.Loss, len(c.brokers))
	for i := range c.brokers {
		byBroker[i].Broker = &c.brokers[i].ID
	}
	countLosses(c, after, byBroker, func(broker int16) int16 { return broker })
	out.BrokerLoss = new(slices.MaxFunc(byBroker, compareLosses))

	if len(c.usedRacks()) > 1 {
		byRack := make([]plans.Loss, len(c.racks)+1) // the last is for brokers without a rack
		for i, rack := range c.racks {
			byRack[i].Rack = rack
		}
		countLosses(c, after, byRack, func(broker int16) int16 { return c.brokers[broker].rackIndex })
		out.RackLoss = new(slices.MaxFunc(byRack[:len(c.racks)], compareLosses))
	}
	return out
}

func compareLosses(a, b plans.Loss) int {
	return cmp.Or(cmp.Compare(a.Offline, b.Offline), cmp.Compare(a.BelowMinISR, b.BelowMinISR))
}

// maxNamedOffline is how many offline partitions a plans.Loss names.
const maxNamedOffline = 5

// countLosses counts for each failure domain the partitions that go offline, or refuse writes with
// acks=all, if it fails. domainOf maps the index of a broker to an index of losses.
func countLosses(c *cluster, s *state.Snapshot, losses []plans.Loss, domainOf func(broker int16) int16) {
	inSyncByDomain := map[int16]int{}
	for _, t := range s.Topics {
		minISR := max(1, c.configs.minISR(t.Config))
		for i := range t.Partitions {
			p := &t.Partitions[i]
			needed := s.RequiredISR(p, minISR)
			clear(inSyncByDomain)
			inSync := c.alive(p.ISR)
			for _, id := range inSync {
				inSyncByDomain[domainOf(c.indexOf[id])]++
			}
			for domain, lost := range inSyncByDomain {
				loss := &losses[domain]
				switch remaining := len(inSync) - lost; {
				case remaining == 0:
					loss.Offline++
					if loss.Offline <= maxNamedOffline {
						loss.Partitions = append(loss.Partitions, partitionName(t.Name, p.ID))
					}
				case len(inSync) >= needed && remaining < needed:
					loss.BelowMinISR++
				}
			}
		}
	}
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
