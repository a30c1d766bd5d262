package planner

import (
	"slices"

	"ballast/config"
	"ballast/planner/placement"
	"ballast/state"
)

// This file decides which replica leads a partition, as far as package placement has not done that.

// withAllowedLeader returns a replica list for a partition, reordered if necessary. It reorders the list
// if a broker with leaders = false would lead, or if a new list begins with a replica that Kafka cannot
// elect. A list that names an unregistered broker is returned unchanged, since Kafka would refuse any new
// order.
func withAllowedLeader(topo *topology, p *state.Partition, list []state.BrokerID) []state.BrokerID {
	first := topo.broker(topo.firstAlive(list))
	cannotBeElected := first.Alive && !first.ReplicaState(p).CanLead() && !slices.Equal(list, p.Target())
	mustHandOver := topo.broker(p.Leader).noLeaders || topo.broker(leaderAfterMove(topo, p)).noLeaders
	// A pin must not give leaders back to a demoted broker whose block is outside of the scope.
	mustNotLead := first.noLeaders || (first.noNewLeaders && first.ID != topo.firstAlive(p.Target()))
	if (!mustHandOver && !mustNotLead && !cannotBeElected) || topo.namesUnregistered(list) {
		return list
	}
	firstThat := func(holds func(*brokerModel) bool) int {
		return slices.IndexFunc(list, func(id state.BrokerID) bool { return holds(topo.broker(id)) })
	}
	i := firstThat(func(b *brokerModel) bool { return b.canLead(p) })
	if i < 0 && cannotBeElected {
		i = firstThat(func(b *brokerModel) bool { return b.ReplicaState(p).CanLead() })
	}
	if i < 0 && cannotBeElected {
		i = firstThat(func(b *brokerModel) bool { return b.ReplicaState(p).Online() })
	}
	if i <= 0 {
		return list
	}
	return ledBy(topo, list, list[i])
}

// ledBy returns a replica list with one of its brokers first. Kafka fails over in the order of the list, so
// brokers with leaders = false go last.
func ledBy(topo *topology, list []state.BrokerID, first state.BrokerID) []state.BrokerID {
	leader := []state.BrokerID{first}
	followers := state.Without(list, leader)
	last := slices.DeleteFunc(slices.Clone(followers), func(id state.BrokerID) bool { return topo.broker(id).acceptsLeaders() })
	return slices.Concat(leader, state.Without(followers, last), last)
}

// needsElection reports whether a partition that keeps its list needs a preferred leader election.
// It does if the topic chooses its leaders, or if its leader is on a broker with leaders = false.
func needsElection(topo *topology, t *topicModel, p *state.Partition) bool {
	first, leader := p.Target()[0], leaderAfterMove(topo, p)
	wanted := t.choosesLeaders() || topo.broker(leader).noLeaders
	return wanted && topo.broker(first).ReplicaState(p).CanLead() && p.Leader != first && leader != first
}

// leaderAfterMove returns the leader of a partition once its move in flight has ended. Kafka changes the leader at
// that point if the move removes it (KIP-455).
func leaderAfterMove(topo *topology, p *state.Partition) state.BrokerID {
	if p.InFlight() && !slices.Contains(topo.alive(p.Target()), p.Leader) {
		return topo.firstAlive(p.Target())
	}
	return p.Leader
}

// leaderRanks returns each broker's rank in a leader preference, where 0 is the best. The listed brokers come
// first, then the brokers of the listed racks, and then those of the listed sites. All other brokers share the
// last rank.
func leaderRanks(brokers []brokerModel, l *config.Leaders) []int16 {
	ranks := make([]int16, len(brokers))
	for i := range brokers {
		b := &brokers[i]
		if at := slices.Index(l.Brokers, b.ID); at >= 0 {
			ranks[i] = int16(at)
		} else if at := slices.Index(l.Racks, b.Rack); at >= 0 {
			ranks[i] = int16(len(l.Brokers) + at)
		} else if at := slices.Index(l.Sites, b.site); at >= 0 {
			ranks[i] = int16(len(l.Brokers) + len(l.Racks) + at)
		} else {
			ranks[i] = int16(l.Places())
		}
	}
	return ranks
}

// hasPreferredPlace reports whether a list has a broker that the topic's leader preference names.
func hasPreferredPlace(topo *topology, rules *placement.Topic, list []state.BrokerID) bool {
	return slices.ContainsFunc(list, func(id state.BrokerID) bool { return rules.LeaderRank[topo.broker(id).index] < rules.LeaderRanks })
}
