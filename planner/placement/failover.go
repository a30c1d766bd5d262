package placement

import (
	"cmp"
	"runtime"
	"slices"
	"sync"
)

// chooseNextLeaders chooses the second broker of each list that changes, so that no broker
// leads much more than others after a failure. It returns them by partition, with none for
// lists that stay as they are.
//
// If a leader fails, Kafka elects the first replica of the list that is alive and in sync. So the
// second place matters, and choosing it costs neither a copy nor an election.
func (m *model) chooseNextLeaders() []int16 {
	next := make([]int16, len(m.partitions))
	led := make([][]int32, len(m.Brokers))
	for i := range m.partitions {
		p := &m.partitions[i]
		next[i] = none
		switch {
		case p.leader == none:
		case m.Brokers[p.leader].Alive:
			led[p.leader] = append(led[p.leader], int32(i))
		default:
			next[i] = m.actingLeader(p)
		}
	}
	// The failures of two brokers are independent, so each processor takes some brokers.
	var all sync.WaitGroup
	processors := runtime.GOMAXPROCS(0)
	for first := range processors {
		f := failover{model: m, flow: newFlow(len(m.Brokers)), led: led, nextLeader: next, leaders: make([]int32, len(m.Brokers))}
		all.Go(func() {
			for b := first; b < len(m.Brokers); b += processors {
				f.spreadLeadersOf(int16(b))
			}
		})
	}
	all.Wait()
	return next
}

// actingLeader returns the broker that should lead while the preferred leader is down, or none.
func (m *model) actingLeader(p *partition) int16 {
	if has(p.brokers, p.Leader) {
		return p.Leader // it has already taken over
	}
	for _, b := range p.orderedReplicas(none) {
		if m.Brokers[b].Alive && !m.Brokers[b].NoLeaders {
			return b
		}
	}
	return none
}

// failover plans the failure of one broker after the other. It is a network whose units are
// indexes of open.
type failover struct {
	*model
	flow       *flow
	led        [][]int32 // by broker: the partitions that it leads
	nextLeader []int16   // by partition: the result
	leaders    []int32   // by broker: how many partitions it leads after the failure
	open       []takeover
}

// takeover is a partition of the failed broker whose second place can be chosen.
type takeover struct {
	partition  int32
	candidates []int16
	chosen     int16
}

// spreadLeadersOf chooses the brokers that take over from a failed one.
func (f *failover) spreadLeadersOf(failed int16) {
	f.open = f.open[:0]
	f.flow.nodes = f.flow.nodes[:0]
	for b := range f.leaders {
		f.leaders[b] = int32(len(f.led[b]))
	}
	for _, i := range f.led[failed] {
		p := &f.partitions[i]
		if !p.pinned && !p.keepsList() {
			f.addOpen(i)
		} else if b := f.firstAlive(p.Replicas, failed); b != none {
			f.leaders[b]++
		}
	}
	for i := range f.open {
		t := &f.open[i]
		t.chosen = slices.MinFunc(t.candidates, func(a, b int16) int { return cmp.Compare(f.leaders[a], f.leaders[b]) })
		f.leaders[t.chosen]++
	}
	for _, b := range f.flow.nodes {
		f.updateCosts(b)
	}
	f.flow.optimize(f)
	for _, t := range f.open {
		f.nextLeader[t.partition] = t.chosen
	}
}

// addOpen adds a partition to open, if any of its replicas can take over.
func (f *failover) addOpen(i int32) {
	p := &f.partitions[i]
	candidates := f.candidates(p)
	if len(candidates) == 0 {
		return
	}
	f.open = append(f.open, takeover{partition: i, candidates: candidates})
	for _, b := range p.brokers {
		if !has(f.flow.nodes, b) {
			f.flow.nodes = append(f.flow.nodes, b)
		}
	}
}

// candidates returns the followers that should take a partition over: of those that are online,
// the ones with the best leader rank.
func (f *failover) candidates(p *partition) []int16 {
	online := slices.DeleteFunc(slices.Clone(p.brokers), func(b int16) bool {
		return b == p.leader || !f.Brokers[b].Alive || has(p.Offline, b)
	})
	bestRank := int16(anyRank)
	for _, b := range online {
		bestRank = min(bestRank, f.leaderRank(p.topic, b))
	}
	return slices.DeleteFunc(online, func(b int16) bool { return f.leaderRank(p.topic, b) > bestRank })
}

// updateCosts sets what a broker's last leader and one more cost.
func (f *failover) updateCosts(b int16) {
	f.flow.nextUnit[b] = cost{topicSkew: int64(f.leaders[b]) + 1}
	f.flow.lastUnit[b] = cost{topicSkew: int64(f.leaders[b])}
}

// relaxArcs offers each second place to the other candidates. That is free: the list changes anyway.
func (f *failover) relaxArcs() {
	var free cost
	for unit := range f.open {
		t := &f.open[unit]
		for _, b := range t.candidates {
			if b != t.chosen {
				f.flow.relax(t.chosen, b, int32(unit), &free)
			}
		}
	}
}

func (f *failover) move(unit int32, to int16) {
	from := f.open[unit].chosen
	f.open[unit].chosen = to
	f.leaders[from]--
	f.leaders[to]++
	f.updateCosts(from)
	f.updateCosts(to)
}

func (f *failover) legal(int32) bool                 { return true }
func (f *failover) prefers(int32, int16, int16) bool { return false }
