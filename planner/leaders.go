package planner

import (
	"slices"
	"strings"

	"ballast/config"
	"ballast/planner/placement"
	"ballast/state"
)

// withAllowedLeader moves another replica to the front of a list if a broker with
// leaders = false would lead the partition, or if a new list begins with a replica that Kafka cannot
// elect. A list that Kafka would refuse stays as it is.
func withAllowedLeader(topo *topology, p *state.Partition, list []state.BrokerID) []state.BrokerID {
	first := topo.broker(topo.firstAlive(list))
	cannotBeElected := first.Alive && !first.ReplicaState(p).CanLead() && !slices.Equal(list, p.Target())
	if (!topo.broker(p.Leader).noLeaders && !first.noLeaders && !cannotBeElected) || topo.namesUnregistered(list) {
		return list
	}
	firstThat := func(holds func(*broker) bool) int {
		return slices.IndexFunc(list, func(id state.BrokerID) bool { return holds(topo.broker(id)) })
	}
	i := firstThat(func(b *broker) bool { return b.canLead(p) })
	if i < 0 && cannotBeElected {
		i = firstThat(func(b *broker) bool { return b.ReplicaState(p).CanLead() })
	}
	if i < 0 && cannotBeElected {
		i = firstThat(func(b *broker) bool { return b.ReplicaState(p).Online() })
	}
	if i <= 0 {
		return list
	}
	// Kafka fails over in the order of the list, so brokers with leaders = false go last.
	leader := list[i : i+1]
	followers := state.Without(list, leader)
	last := slices.DeleteFunc(slices.Clone(followers), func(id state.BrokerID) bool { return topo.broker(id).acceptsLeaders() })
	return slices.Concat(leader, state.Without(followers, last), last)
}

// needsElection reports whether a partition that keeps its list needs a preferred leader election.
// It does if the topic chooses its leaders, or if its leader is on a broker with leaders = false.
// A move in flight can itself change the leader when it ends (KIP-455).
func needsElection(topo *topology, t *topic, p *state.Partition) bool {
	target := p.Target()
	first := target[0]
	leader := p.Leader
	if p.InFlight() && !slices.Contains(topo.alive(target), leader) {
		leader = topo.firstAlive(target)
	}
	wanted := t.choosesLeaders() || topo.broker(leader).noLeaders
	return wanted && topo.broker(first).ReplicaState(p).CanLead() && p.Leader != first && leader != first
}

// choosesLeaders reports whether the topic's leaders block asks for balance or a place.
func (t *topic) choosesLeaders() bool {
	if !t.choosesOrder() {
		return false
	}
	leaders := &t.want.Leaders
	return leaders.Balance == config.BalanceTopic || len(leaders.Racks)+len(leaders.Brokers) > 0
}

// leaderRanks returns each broker's rank in a leader preference: brokers in their order,
// then racks in theirs.
func leaderRanks(brokers []broker, l *config.Leaders) []int16 {
	ranks := make([]int16, len(brokers))
	for i := range brokers {
		b := &brokers[i]
		if at := slices.Index(l.Brokers, b.ID); at >= 0 {
			ranks[i] = int16(at)
		} else if at := slices.Index(l.Racks, b.Rack); at >= 0 {
			ranks[i] = int16(len(l.Brokers) + at)
		} else {
			ranks[i] = int16(len(l.Brokers) + len(l.Racks))
		}
	}
	return ranks
}

// preferredPlaces describes a leader preference: "on broker 1, then in rack "r1"".
func preferredPlaces(l *config.Leaders) string {
	var places []string
	if len(l.Brokers) > 0 {
		places = append(places, "on "+nounAndList("broker", "%d", l.Brokers))
	}
	if len(l.Racks) > 0 {
		places = append(places, "in "+nounAndList("rack", "%q", l.Racks))
	}
	return strings.Join(places, ", then ")
}

// hasPreferredPlace reports whether a list has a broker that the topic's leader preference names.
func hasPreferredPlace(topo *topology, rules *placement.Topic, list []state.BrokerID) bool {
	return slices.ContainsFunc(list, func(id state.BrokerID) bool { return rules.LeaderRank[topo.indexOf[id]] < rules.LeaderRanks })
}
