package planner

import (
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// This file has the rules for partitions that have replicas on failed brokers or disks.

// lacksSource reports whether a partition has no replica to copy from, for good or for now.
func lacksSource(topo *topology, p *state.Partition) bool {
	return isLost(topo, p) || awaitsFailedDisk(topo, p)
}

// isLost reports whether a partition has no live leader, and one of its replicas is declared dead. Moving such a
// partition would not bring the data back.
func isLost(topo *topology, p *state.Partition) bool {
	if hasLiveLeader(topo, p) {
		return false
	}
	return slices.ContainsFunc(p.Replicas, func(id state.BrokerID) bool { return hasDeadReplica(topo.broker(id), p) })
}

// hasDeadReplica reports whether the configuration gives up a broker's replica of p. Either the broker is declared
// dead, or the replica is in a failed log dir that a log_dir block empties, for example with dead = true.
func hasDeadReplica(b *brokerModel, p *state.Partition) bool {
	return b.dead || b.replacesFailed(p)
}

// awaitsFailedDisk reports whether a partition has a replica on a failed disk, and no replica that a new move could
// start from. The plan leaves such a partition where it is, because the disk can come back.
func awaitsFailedDisk(topo *topology, p *state.Partition) bool {
	// A replica that is offline although its broker runs is on a failed disk.
	hasReplicaOnFailedDisk := len(topo.alive(p.Offline)) > 0
	if !hasReplicaOnFailedDisk {
		return false
	}
	if !hasLiveLeader(topo, p) {
		return true // Kafka copies a new replica from the leader.
	}
	// A live leader is not enough if a move is in flight, because the planner starts from the target of that move.
	// For example, p moves from [1] to [2], and the disk of broker 2 fails. Broker 1 still leads, but the target [2]
	// has no online replica.
	return topo.countOnline(p, p.Target()) == 0
}

// hasLiveLeader reports whether a partition has a leader, and the leader's broker runs.
func hasLiveLeader(topo *topology, p *state.Partition) bool {
	return topo.broker(p.Leader).Alive // Without a leader, the id is unknown, and an unknown broker is not alive.
}

// withoutSurplusOffline removes offline replicas from a list that is longer than rf. A replica is offline if its broker
// does not run, or its disk has failed. With rf = 2 and broker 2 down, [1 2 3] becomes [1 3].
//
// This choice is not left to package placement, which might pick [1 2] to satisfy a rack rule. A reassignment to
// [1 2] could hang until broker 2 is back.
//
// Two kinds of brokers stay in the list: those for which isAwaited returns true, and draining ones, which placement
// removes anyway. So the result can still be longer than rf.
func withoutSurplusOffline(
	topo *topology, p *state.Partition, list []state.BrokerID, rf int, isAwaited func(*brokerModel) bool,
) []state.BrokerID {
	isRemovable := func(id state.BrokerID) bool {
		b := topo.broker(id)
		isOffline := !b.Alive || slices.Contains(p.Offline, id)
		return isOffline && !b.drains && !isAwaited(b)
	}
	list = slices.Clone(list)
	for len(list) > rf && slices.ContainsFunc(list, isRemovable) {
		surplus := mostCrowdedReplica(topo, list, lists.Filter(list, isRemovable))
		list = slices.DeleteFunc(list, func(id state.BrokerID) bool { return id == surplus })
	}
	return list
}

// mostCrowdedReplica returns the candidate whose site has the most replicas of the list. If sites tie, the rack with
// the most replicas decides. If racks tie too, the last candidate wins. There must be at least one candidate.
//
// For example, the list is [1 2 3], and brokers 1 and 2 share a rack. Of the candidates 2 and 3, the result is 2.
// Removing that replica keeps the partition in both racks.
func mostCrowdedReplica(topo *topology, list, candidates []state.BrokerID) state.BrokerID {
	replicasByDomain := topo.countByDomain(topo.indexes(list))
	most := candidates[0]
	for _, id := range candidates[1:] {
		if topo.compareRackFullness(replicasByDomain, topo.broker(id).rackIndex, topo.broker(most).rackIndex) >= 0 {
			most = id
		}
	}
	return most
}
