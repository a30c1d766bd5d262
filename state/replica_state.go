package state

import "slices"

// ReplicaState says whether a broker can serve a partition.
type ReplicaState int

// The states of a replica.
const (
	// InSync means that the replica is in the ISR.
	InSync ReplicaState = iota + 1
	// Arriving means that the replica will be in sync once a move has added it. The move can be in progress, or
	// only planned: a running broker that has no replica of the partition is also Arriving.
	Arriving
	// Lagging means that the replica is not in the ISR, although its broker is running.
	Lagging
	// OnFailedDisk means that the broker is running, but the replica's log dir is offline.
	OnFailedDisk
	// BrokerDown means that the broker is not running, or is not registered.
	BrokerDown
)

// ReplicaState returns the state of the broker's replica of a partition. A nil broker is down.
//
// The broker need not have a replica yet, so that the planner can evaluate a list that it proposes. For example, if a
// partition is on [1 2] and the planner considers [3 2], the state on a running broker 3 is Arriving.
func (b *Broker) ReplicaState(p *Partition) ReplicaState {
	switch {
	case b == nil || !b.Alive:
		return BrokerDown
	case slices.Contains(p.Offline, b.ID):
		return OnFailedDisk
	case slices.Contains(p.ISR, b.ID):
		return InSync
	case slices.Contains(p.Adding, b.ID) || !slices.Contains(p.Replicas, b.ID):
		return Arriving
	}
	return Lagging
}

// CanLead reports whether Kafka can elect the replica, once the move that adds it has ended.
func (s ReplicaState) CanLead() bool { return s == InSync || s == Arriving }

// Online reports whether the replica is in sync, or can catch up.
func (s ReplicaState) Online() bool { return s.CanLead() || s == Lagging }
