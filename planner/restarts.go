package planner

import (
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/placement"
	"ballast/state"
)

// A broker's restart can delay a change, but should not affect where the replicas end up. Placement treats a restarting
// broker as eligible for existing partitions. This file then holds back the partitions whose change needs that broker.
// If such a change cannot wait, its partition is placed again on live brokers.

// eligibleOnceBack returns the indexes of the brokers that are eligible for a topic, or that will be after their
// restart. It leaves out a restarting broker whose rack is unknown, unless the topic ignores racks.
func eligibleOnceBack(c *clusterModel, t *topicModel) []int16 {
	return c.brokersWhere(func(b *brokerModel) bool {
		if b.isRestarting() {
			topicExists := t.live != nil
			return topicExists && c.allows(t.want, b) && !needsRackOf(c.topology, t, b)
		}
		return c.whyIneligible(t.want, b) == usable
	})
}

// needsRackOf reports whether a broker's rack is unknown, and matters to a topic.
func needsRackOf(topo *topology, t *topicModel, b *brokerModel) bool {
	ignoresRacks := t.want != nil && t.want.Replicas.RackSpread == config.SpreadNone && t.want.Replicas.PerRack == nil
	return b.hasUnknownRack() && len(topo.racks) > 0 && !ignoresRacks
}

// markUrgent adds to t.urgent the partitions whose change needs a restarting broker, but cannot wait for it. It
// reports whether the topic must be placed again.
func markUrgent(c *clusterModel, t *topicModel) (again bool) {
	for id := range neededRestarts(c, t) {
		if !t.rules.Partitions[id].Urgent && cannotWait(c, t, &t.live.Partitions[id]) {
			if t.urgent == nil {
				t.urgent = map[int32]bool{}
			}
			t.urgent[id] = true
			again = true
		}
	}
	return again
}

// cannotWait reports whether a partition's change cannot wait for a restarting broker. That is so in four cases:
//   - The change adds no replica, and keeps only brokers that are down. Example: [1 2] -> [1] while 1 restarts.
//   - The change adds no replica and keeps one live broker, while the preferred leader is down.
//     Example: [1 2] -> [2] while 1 restarts.
//   - The change adds a replica, and restores writes.
//   - The change adds a replica, and moves data off a nearly full disk.
func cannotWait(c *clusterModel, t *topicModel, p *state.Partition) bool {
	before, after := p.Target(), t.after[p.ID]
	added := state.Without(after, before)
	if len(added) == 0 {
		keepsNoLiveBroker := len(c.alive(after)) == 0
		preferredIsDown := !c.broker(before[0]).Alive
		return keepsNoLiveBroker || (len(after) == 1 && preferredIsDown)
	}
	relievesFullDisk := func(id state.BrokerID) bool {
		disk := c.forecast().LogDir(id, p.LogDirs.On(id))
		isNearlyFull := disk != nil && disk.Capacity-disk.Used < state.DiskReserve(disk.Capacity)
		freesSpace := c.broker(id).Alive && p.Size.Bytes > 0
		return freesSpace && (isNearlyFull || spaceNeededSoon(c, id) > 0)
	}
	kept := state.Without(after, added)
	onlineAfter := c.countOnline(p, kept) + len(added)
	need := needOf(c, t, p, c.countOnline(p, before), onlineAfter)
	restoresWrites := need.Unwritable // needOf sets Unwritable only if the change is a repair.
	return restoresWrites || slices.ContainsFunc(state.Without(before, after), relievesFullDisk)
}

// awaitRestarts postpones the change of each partition that needs a restarting broker. The other
// partitions keep their new brokers.
func awaitRestarts(c *clusterModel, t *topicModel) {
	t.awaitsRestart = neededRestarts(c, t)
	for id := range t.awaitsRestart {
		t.rules.Partitions[id] = frozenPartition(c.topology, t, &t.live.Partitions[id])
		t.after[id] = c.ids(t.rules.Partitions[id].Replicas)
		delete(t.balanced, id)
	}
}

// neededRestarts returns, by partition, the restarting brokers that the placement so far needs.
func neededRestarts(c *clusterModel, t *topicModel) map[int32][]state.BrokerID {
	restarting := c.ids(c.brokersWhere((*brokerModel).isRestarting))
	if len(restarting) == 0 {
		return nil
	}
	needed := map[int32][]state.BrokerID{}
	for i := range t.livePartitions() {
		p := &t.live.Partitions[i]
		if state.SameSet(p.Target(), t.after[i]) {
			continue
		}
		isNeeded := func(id state.BrokerID) bool { return needsBroker(c.topology, t, p, c.broker(id)) }
		if ids := lists.Filter(restarting, isNeeded); len(ids) > 0 {
			needed[p.ID] = ids
		}
	}
	return needed
}

// needsBroker reports whether a partition can get its new brokers only once a restarting broker is back. Until then,
// Kafka cannot complete a copy to that broker, or a move to a shorter list that includes it.
func needsBroker(topo *topology, t *topicModel, p *state.Partition, b *brokerModel) bool {
	before, after := p.Target(), t.after[p.ID]
	isInOld, isInNew := slices.Contains(before, b.ID), slices.Contains(after, b.ID)
	getsCopy := isInNew && !isInOld
	isInShorterList := isInNew && len(after) < len(before)
	switch {
	case t.rules.Partitions[p.ID].Urgent:
		// An urgent partition was already placed again, and copies only to live brokers. It still has to wait if the
		// change only removes replicas, and keeps the restarting broker.
		addsNoReplica := state.CountWithout(after, before) == 0
		return isInShorterList && addsNoReplica
	case getsCopy, isInShorterList:
		return true
	case isInOld && !topo.broker(p.Leader).Alive:
		return true // The partition has no live leader to copy from.
	}
	// The only other reason to wait is that the broker's rack is unknown.
	if !needsRackOf(topo, t, b) {
		return false
	}
	if isInOld {
		// The broker could be in any rack, so the change waits if any rack or site would gain or lose a replica.
		return !slices.Equal(topo.countByDomain(topo.indexes(before)), topo.countByDomain(topo.indexes(after)))
	}
	if t.rules.RackSpread == placement.SpreadPerRack {
		return false // The topic declares its replicas per rack, so it does not try to span more racks.
	}
	// If the new list spans too few racks, the change waits: the broker may be in a rack that the list lacks.
	return costsRack(topo, before, after)
}

// costsRack reports whether a new list spans fewer racks than it could: it loses a rack, or adds a replica without
// adding a rack. For example, replicas in the racks [a b] that become [a b b] could have spanned three racks.
func costsRack(topo *topology, before, after []state.BrokerID) bool {
	countRacks := func(list []state.BrokerID) int {
		return len(lists.SortedUnique(lists.Map(list, func(id state.BrokerID) string { return topo.broker(id).Rack })))
	}
	added := max(0, len(after)-len(before))
	possible := min(len(after), countRacks(before)+added)
	return countRacks(after) < possible
}
