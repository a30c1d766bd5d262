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

// isLost reports whether a partition has no live leader, and one of its replicas is on a broker or log dir that is
// dead for good. Moving such a partition would not bring the data back.
func isLost(topo *topology, p *state.Partition) bool {
	hasLiveLeader := topo.broker(p.Leader).Alive
	return !hasLiveLeader && slices.ContainsFunc(p.Target(), func(id state.BrokerID) bool {
		return topo.broker(id).dead || topo.broker(id).replacesFailed(p)
	})
}

// withoutSurplusOffline removes offline replicas from a list that is longer than rf. A replica is offline if its broker
// does not run, or its disk has failed. With rf = 2 and broker 2 down, [1 2 3] becomes [1 3].
//
// This choice is not left to package placement, which might pick [1 2] to satisfy a rack rule. A reassignment to
// [1 2] could hang until broker 2 is back.
//
// Replicas in the fullest site and rack go first. Two kinds of brokers stay in the list: those for which isAwaited
// returns true, and draining ones, which placement removes anyway. So the result can still be longer than rf.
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
		held := topo.countByDomain(topo.indexes(list))
		candidates := lists.Filter(list, isRemovable)
		slices.Reverse(candidates) // MaxFunc picks the first of equals, and a tie should remove the later replica.
		surplus := slices.MaxFunc(candidates, func(a, b state.BrokerID) int {
			return topo.compareReplicas(held, topo.broker(a).rackIndex, topo.broker(b).rackIndex)
		})
		list = slices.DeleteFunc(list, func(id state.BrokerID) bool { return id == surplus })
	}
	return list
}

// awaitsFailedDisk reports whether a partition's data may be only in a failed log dir. Such a partition must not
// move: there is nothing to copy from, and the disk can come back.
func awaitsFailedDisk(topo *topology, p *state.Partition) bool {
	// A replica that is offline although its broker runs is on a failed disk.
	hasReplicaOnFailedDisk := len(topo.alive(p.Offline)) > 0
	if !hasReplicaOnFailedDisk {
		return false
	}
	hasLiveLeader := topo.broker(p.Leader).Alive
	isTargetOffline := topo.countOnline(p, p.Target()) == 0 // During a move, the leader can be outside the target.
	return !hasLiveLeader || isTargetOffline
}
