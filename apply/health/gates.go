package health

import (
	"slices"

	"ballast/apply/event"
	"ballast/apply/step"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// A gate is a check on the observed cluster. If it is closed, it returns a Blocker: why a task has
// to wait, and what an operator can do. Each kind of step asks its gates in its method Gate.

// MoveGate returns what the move of a partition waits for, or nil. A move that gives its
// partition more live replicas waits only for what it cannot do without.
func (h *Health) MoveGate(m plans.Move) *event.Blocker {
	tp := m.Key()
	p := h.View.Partition(tp)
	if p.InFlight() {
		return ForeignMove(tp, p)
	}
	if p.Leader == state.NoLeader {
		return event.PartitionBlocker("offline", tp, event.NoBroker, "Start a broker that has its data.", "it has no leader to copy from").
			LastingIf(h.WasOffline[tp])
	}
	added := state.Without(m.After, m.Before)
	if down := h.targetsGate(added); down != nil {
		return down
	}
	addsLiveReplicas := len(h.View.Online(p, m.After)) > len(h.View.Online(p, m.Before))
	if addsLiveReplicas {
		return nil
	}
	// Before Kafka 4.3, a move that keeps a replica out of sync hangs. From 4.3, it can end
	// with fewer live copies than it began with.
	kept := state.Without(m.After, added)
	if behind := state.Without(kept, p.ISR); len(behind) > 0 {
		return event.PartitionBlocker("in_sync", tp, behind[0], event.CheckReplica, "its replica on broker %d is out of sync", behind[0]).
			LastingIf(h.IsLost(p, behind[0]))
	}
	if h.Unhealthy != nil || len(added) == 0 {
		return h.Unhealthy
	}
	for _, id := range append(added, p.Leader) {
		if busy := h.Busy[id]; busy != nil {
			return busy
		}
	}
	return nil
}

// targetsGate closes if a broker that should get a replica is down. Kafka accepts such a
// broker, and a move then stays in flight until it returns.
func (h *Health) targetsGate(brokers []state.BrokerID) *event.Blocker {
	for _, id := range brokers {
		if !h.View.Alive[id] {
			return event.ClusterBlocker("targets_alive", id, "Start it, or plan without it.", "broker %d is down, but should get replicas", id).
				LastingIf(h.WasDead[id])
		}
	}
	return nil
}

// NewPartitionsGate waits until every broker of the new partitions is up.
func (h *Health) NewPartitionsGate(partitions []plans.Move) *event.Blocker {
	return h.targetsGate(slices.Concat(step.ReplicaLists(partitions)...))
}

// ForeignMove returns the blocker for a partition that another tool is moving.
func ForeignMove(tp state.TopicPartition, p *state.Partition) *event.Blocker {
	return event.PartitionBlocker("foreign_move", tp, event.NoBroker, "Wait, or cancel that move: "+phrase.CancelAllCommand,
		"another tool is moving it to %v", p.Target())
}
