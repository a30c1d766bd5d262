package planner

import (
	"slices"

	"ballast/state"
)

// This file has the rules for partitions that have replicas on failed brokers or disks.

// isLost reports whether no live replica has the data of a partition, and a broker or log dir
// that had it is dead for good. Moving such a partition would not bring the data back.
func isLost(topo *topology, p *state.Partition) bool {
	return !topo.broker(p.Leader).Alive && slices.ContainsFunc(p.Target(), func(id state.BrokerID) bool {
		return topo.broker(id).dead || topo.broker(id).replacesFailed(p)
	})
}

// withoutSurplusDead shortens a list to rf replicas, as far as it can do so by removing replicas on brokers that are
// down or on failed disks. It starts with the site and the rack that have the most replicas. Otherwise a rack rule
// could keep a dead replica instead of a live one, and Kafka would not end that move before the broker is back. It
// keeps the brokers for which isAwaited returns true.
func withoutSurplusDead(
	topo *topology, p *state.Partition, list []state.BrokerID, rf int, isAwaited func(*brokerModel) bool,
) []state.BrokerID {
	list = slices.Clone(list)
	for len(list) > rf {
		held := topo.countByDomain(topo.indexes(list))
		surplus := -1
		for i, id := range list {
			b := topo.broker(id)
			down := !b.Alive || slices.Contains(p.Offline, id)
			// Of two replicas in equally full racks, the later one in the list is removed.
			inFullestRack := surplus < 0 ||
				topo.compareReplicas(held, b.rackIndex, topo.broker(list[surplus]).rackIndex) >= 0
			if down && !b.drains && !isAwaited(b) && inFullestRack {
				surplus = i
			}
		}
		if surplus < 0 {
			break
		}
		list = slices.Delete(list, surplus, surplus+1)
	}
	return list
}

// awaitsFailedDisk reports whether a partition's data may be only in a failed log dir. Such a partition must not
// move: there is nothing to copy from, and the disk can come back.
func awaitsFailedDisk(topo *topology, p *state.Partition) bool {
	if len(topo.alive(p.Offline)) == 0 {
		return false
	}
	return !topo.broker(p.Leader).Alive || topo.countOnline(p, p.Target()) == 0
}
