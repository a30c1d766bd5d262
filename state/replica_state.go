package state

import "slices"

// ReplicaState says whether a broker can serve a partition.
type ReplicaState int

// The states of a replica.
const (
	InSync       ReplicaState = iota + 1
	Arriving                  // a move adds it, or would have to; that move ends once it is in sync
	Lagging                   // it is out of the ISR, and its broker runs
	OnFailedDisk              // its broker runs, but its log dir is offline
	BrokerDown                // its broker does not run, or is not registered
)

// ReplicaState returns the state of the broker's replica of a partition. A nil broker is down.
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

// Successor returns the broker that can lead a partition from the start of its move to a list:
// the first of the list, if it is alive and already in sync.
func (p *Partition) Successor(list []BrokerID, isAlive func(BrokerID) bool) (next BrokerID, exists bool) {
	return list[0], isAlive(list[0]) && slices.Contains(p.ISR, list[0])
}
