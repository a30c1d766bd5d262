package apply

import (
	"fmt"
	"slices"

	"ballast/plans"
	"ballast/state"
)

// A gate is a check on the observed cluster. If it is closed, it returns a Hold: why a task has
// to wait, and what an operator can do. Each kind of step asks its gates in its method gate.
// This file has the gates that depend on the health of the cluster.

// noBroker marks a hold that concerns no particular broker.
const noBroker state.BrokerID = -1

// Advice that several gates give.
const (
	checkReplica   = "Start the broker, or check why the replica does not catch up."
	waitForReplica = "Wait, or check why it does not catch up."
)

// hold returns a hold that is about a partition. Advice says what an operator can do. Why is a
// format for the arguments.
func hold(gate string, tp state.TopicPartition, broker state.BrokerID, advice, why string, args ...any) *Hold {
	return &Hold{Gate: gate, Topic: tp.Topic, Partition: tp.Partition, Broker: broker, Why: fmt.Sprintf(why, args...), Do: advice}
}

// clusterHold returns a hold that is not about one partition.
func clusterHold(gate string, broker state.BrokerID, advice, why string, args ...any) *Hold {
	return hold(gate, state.TopicPartition{}, broker, advice, why, args...)
}

// lastingIf marks a hold for which waiting does not help. Its task is postponed at once.
func (h *Hold) lastingIf(lasting bool) *Hold {
	h.lasting = lasting
	return h
}

// key identifies a hold from one round to the next.
func (h Hold) key() string { return fmt.Sprintf("%s/%s/%d/%d", h.Gate, h.Topic, h.Partition, h.Broker) }

func (h Hold) String() string {
	if h.Topic == "" {
		return h.Why
	}
	return fmt.Sprintf("%s-%d: %s", h.Topic, h.Partition, h.Why)
}

// moveGate returns what the move of a partition waits for, or nil. A move that gives its
// partition more live replicas waits only for what it cannot do without.
func (h *health) moveGate(m plans.Move) *Hold {
	tp := m.Key()
	p := h.view.Partition(tp)
	if p.InFlight() {
		return foreignMove(tp, p)
	}
	if p.Leader == state.NoLeader {
		return hold("offline", tp, noBroker, "Start a broker that has its data.", "it has no leader to copy from").
			lastingIf(h.wasOffline[tp])
	}
	added := state.Without(m.After, m.Before)
	if down := h.targetsGate(added); down != nil {
		return down
	}
	addsLiveReplicas := len(h.view.online(p, m.After)) > len(h.view.online(p, m.Before))
	if addsLiveReplicas {
		return nil
	}
	// Before Kafka 4.3, a move that keeps a replica out of sync hangs. From 4.3, it can end
	// with fewer live copies than it began with.
	kept := state.Without(m.After, added)
	if behind := state.Without(kept, p.ISR); len(behind) > 0 {
		return hold("in_sync", tp, behind[0], checkReplica, "its replica on broker %d is out of sync", behind[0]).
			lastingIf(h.isLost(p, behind[0]))
	}
	if h.unhealthy != nil || len(added) == 0 {
		return h.unhealthy
	}
	for _, id := range append(added, p.Leader) {
		if busy := h.busy[id]; busy != nil {
			return busy
		}
	}
	return nil
}

// targetsGate closes if a broker that should get a replica is down. Kafka accepts such a
// broker, and a move then stays in flight until it returns.
func (h *health) targetsGate(brokers []state.BrokerID) *Hold {
	for _, id := range brokers {
		if !h.view.alive[id] {
			return clusterHold("targets_alive", id, "Start it, or plan without it.", "broker %d is down, but should get replicas", id).
				lastingIf(h.wasDead[id])
		}
	}
	return nil
}

// newPartitionsGate waits until every broker of the new partitions is up.
func (h *health) newPartitionsGate(partitions []plans.Move) *Hold {
	return h.targetsGate(slices.Concat(replicaLists(partitions)...))
}

func foreignMove(tp state.TopicPartition, p *state.Partition) *Hold {
	return hold("foreign_move", tp, noBroker, "Wait, or cancel that move: ballast cancel -all",
		"another tool is moving it to %v", p.Target())
}
