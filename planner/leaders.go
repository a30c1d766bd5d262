package planner

import (
	"slices"
	"strings"

	"ballast/config"
	"ballast/planner/placement"
	"ballast/state"
)

// withAllowedLeader moves another replica to the front of a list if a broker with
// leaders = false would lead the partition, or if a new list begins with a replica on a failed disk.
// Kafka elects only replicas in sync, and new ones are in sync after the move.
func withAllowedLeader(topo *topology, p *state.Partition, list []state.BrokerID) []state.BrokerID {
	online := func(id state.BrokerID) bool { return topo.broker(id).Alive && !slices.Contains(p.Offline, id) }
	canLead := func(id state.BrokerID) bool {
		inSyncAfterMove := slices.Contains(p.ISR, id) || slices.Contains(p.Adding, id) || !slices.Contains(p.Replicas, id)
		return online(id) && topo.broker(id).acceptsLeaders() && inSyncAfterMove
	}
	first := topo.broker(topo.firstAlive(list))
	onFailedDisk := first.Alive && !online(first.ID) && !slices.Equal(list, p.Target())
	if !topo.broker(p.Leader).noLeaders && !first.noLeaders && !onFailedDisk {
		return list
	}
	i := slices.IndexFunc(list, canLead)
	if i < 0 && onFailedDisk {
		i = slices.IndexFunc(list, online)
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
	online := topo.broker(first).Alive && !slices.Contains(p.Offline, first)
	inSyncAfterMove := p.InFlight() || slices.Contains(p.ISR, first)
	return wanted && online && inSyncAfterMove && p.Leader != first && leader != first
}

// choosesLeaders reports whether the topic's leaders block asks for balance or a place.
func (t *topic) choosesLeaders() bool {
	if !t.hasSettings() {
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
