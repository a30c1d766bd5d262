package planner

import (
	"slices"

	"ballast/state"
)

// An outage must not block its own repair. If a topic's rules name a broker or rack that is
// down, its replicas do not move, and its configs can still change.

// isDown reports whether a broker does not run, and is expected back.
func (b *broker) isDown() bool { return !b.Alive && !b.drains }

// isRestarting reports whether a broker is down, and can be waited for.
func (b *broker) isRestarting() bool { return b.isDown() && !b.closed && !b.Unregistered }

// waitAdvice says what to do about brokers that are restarting.
func waitAdvice(ids []state.BrokerID) string {
	return "Wait for " + nounAndList("broker", "%d", ids) + " to come back, and plan again."
}

// isAwaitedInVain reports whether a broker keeps its replicas although it is not registered.
func (b *broker) isAwaitedInVain() bool { return b.Unregistered && !b.drains }

// hasUnknownRack reports whether a broker does not run, and neither Kafka nor the configuration has its rack.
func (b *broker) hasUnknownRack() bool { return !b.Alive && b.Rack == "" }

// namesUnregistered reports whether a list has a broker that is not registered. Kafka refuses to
// assign such a list, even if the replica is already there.
func (t *topology) namesUnregistered(list []state.BrokerID) bool {
	return slices.ContainsFunc(list, func(id state.BrokerID) bool { return t.broker(id).Unregistered })
}

// canAwaitRack reports whether a rack that the cluster does not show can be that of a
// broker that is down, and the topic needs no new replicas until it is back.
func canAwaitRack(topo *topology, t *topic) bool {
	keepsCounts := t.live != nil && t.partitionCount() == len(t.live.Partitions) && t.factor() == usualFactor(t.live)
	needsRebuild := slices.ContainsFunc(topo.brokers, func(b broker) bool { return b.dead && t.live.HasReplicasOn(b.ID) })
	return keepsCounts && !needsRebuild && slices.ContainsFunc(topo.brokers, func(b broker) bool { return b.hasUnknownRack() && !b.drains })
}

// pinWaits reports whether a partition is on the brokers of its pin, and one of them is down.
func pinWaits(topo *topology, t *topic, partition int32) bool {
	live := t.livePartitions()
	pin := t.want.Replicas.Pin[partition]
	isMet := int(partition) < len(live) && state.SameSet(live[partition].Target(), pin)
	return isMet && slices.ContainsFunc(pin, func(id state.BrokerID) bool { return topo.broker(id).isDown() })
}

// isLost reports whether no live replica has the data of a partition, and a broker or log dir
// that had it is dead for good. Moving such a partition would not bring the data back.
func isLost(topo *topology, p *state.Partition) bool {
	return !topo.broker(p.Leader).Alive && slices.ContainsFunc(p.Target(), func(id state.BrokerID) bool {
		return topo.broker(id).dead || topo.broker(id).replacesFailed(p)
	})
}

// withoutSurplusDead removes replicas on dead brokers and disks from a list that has more than rf.
// It starts with the rack that has the most replicas. A rack rule must never keep
// a dead replica instead of a live one: Kafka would not end such a move before the broker
// is back.
func withoutSurplusDead(topo *topology, p *state.Partition, list []state.BrokerID, rf int) []state.BrokerID {
	list = slices.Clone(list)
	for len(list) > rf {
		inRack := map[string]int{}
		surplus := -1
		for _, b := range list {
			inRack[topo.broker(b).Rack]++
		}
		for i, id := range list {
			b := topo.broker(id)
			down := !b.Alive || slices.Contains(p.Offline, id)
			inFullestRack := surplus < 0 || inRack[b.Rack] >= inRack[topo.broker(list[surplus]).Rack]
			if down && !b.drains && inFullestRack {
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
