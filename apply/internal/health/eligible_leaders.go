package health

import (
	"fmt"
	"slices"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// While a partition refuses writes, only its eligible leader replicas (ELR, KIP-966) tell Kafka which stopped replicas
// have every acknowledged record. The gates in this file keep a run from erasing or falsifying that list.

// elrReading is the result of Cluster.EligibleLeaders in the round of a view.
type elrReading struct {
	view       *session.View
	partitions map[state.TopicPartition]*state.Partition
}

// elrOf returns the ELR of a partition of the session's view. It reads all under-replicated topics once per round.
// The result is unknown if that read has failed, or contradicts the view.
func (h *Health) elrOf(tp state.TopicPartition, p *state.Partition) (elr []state.BrokerID, isKnown bool) {
	if len(p.ISR) == len(p.Replicas) {
		return nil, true
	}
	if v := h.session.View; h.elr.view != v {
		partitions, _ := h.session.Cluster.EligibleLeaders(h.session.ReadCtx, v.UnderReplicatedTopics())
		h.elr = elrReading{v, partitions}
	}
	if clusterHasNoELR := h.elr.partitions == nil; clusterHasNoELR {
		return nil, true
	}
	read := h.elr.partitions[tp]
	if read == nil || read.Leader != p.Leader || !state.SameSet(read.ISR, p.ISR) {
		return nil, h.spec.Initial.MetadataVersion.IsBefore(state.VersionWithELR)
	}
	return lists.SortedUnique(read.ELR), true
}

const whyELRIsUnknown = "`ballast status` says why."

func elrUnknown(gate string, tp state.TopicPartition, advice string) *event.Blocker {
	return event.PartitionBlocker(gate, tp, event.NoBroker, advice, "its eligible leader replicas are unknown")
}

// eligibleLeadersGate closes if a write of the min ISR would erase an ELR that a partition may need. The partition must
// refuse writes with the new value. While it has a leader, it does not need a replica that is removed or given up.
func (h *Health) eligibleLeadersGate(tp state.TopicPartition, p *state.Partition) *event.Blocker {
	needed, isKnown := h.elrOf(tp, p)
	if !isKnown {
		return elrUnknown(event.MinISRChangeGate, tp, whyELRIsUnknown)
	}
	problem, isPermanent := "it has no leader", h.ofRun.wasOffline(tp)
	if p.Leader != state.NoLeader {
		problem, isPermanent = "it refuses writes", h.lacksOnlyLostReplicas(p)
		needed = lists.Filter(needed, func(id state.BrokerID) bool {
			return slices.Contains(p.Replicas, id) && !h.isGivenUp(tp, id)
		})
	}
	if len(needed) == 0 {
		return nil
	}
	blocker := event.PartitionBlocker(event.MinISRChangeGate, tp, needed[0], "`ballast status` says how to repair it.",
		"%s. Writing min.insync.replicas now would make Kafka forget the complete copy on %s",
		problem, phrase.Brokers(needed)).PermanentIf(isPermanent)
	mayStart := func(id state.BrokerID) bool {
		return slices.Contains(p.Replicas, id) && !h.session.View.Alive[id] && !h.isGivenUp(tp, id)
	}
	if i := slices.IndexFunc(needed, mayStart); i >= 0 {
		blocker.Broker, blocker.Do = needed[i], fmt.Sprintf("Start broker %d.", needed[i])
		blocker.With(plans.ReplaceBroker(needed[i]))
	}
	return blocker
}

// isGivenUp reports whether the configuration says that a replica never comes back. A saved plan can run without its
// configuration, so its dead brokers count too.
func (h *Health) isGivenUp(tp state.TopicPartition, id state.BrokerID) bool {
	if slices.ContainsFunc(h.spec.Plan.Brokers, func(b plans.Broker) bool { return b.ID == id && b.Dead }) {
		return true
	}
	p := h.spec.Initial.Partition(tp)
	return p != nil && h.spec.Declared.GivesUpReplica(h.spec.Initial.Snapshot, p, id)
}

// formerReplicaGate closes if a broker that should get a copy is still in the ELR: see state.Partition.FormerReplicas.
func (h *Health) formerReplicaGate(tp state.TopicPartition, p *state.Partition, after []state.BrokerID) *event.Blocker {
	receivers := state.Without(after, p.Replicas)
	minISR, isMinISRKnown := h.MinISR[tp.Topic]
	initial := h.spec.Initial.Partition(tp)
	mayHaveELR := !isMinISRKnown || len(p.ISR) < minISR || (initial != nil && len(initial.ELR) > 0)
	if len(receivers) == 0 || !mayHaveELR {
		return nil
	}
	elr, isKnown := h.elrOf(tp, p)
	if !isKnown {
		return elrUnknown(plans.GateInSync, tp, whyELRIsUnknown+" "+plans.LowerMinISRAdvice)
	}
	i := slices.IndexFunc(receivers, func(id state.BrokerID) bool { return slices.Contains(elr, id) })
	if i < 0 {
		return nil
	}
	isHopeless := len(p.ISR) < minISR && h.lacksOnlyLostReplicas(p)
	return event.PartitionBlocker(plans.GateInSync, tp, receivers[i], plans.FormerReplicaAdvice,
		plans.FormerReplicaReason, receivers[i]).PermanentIf(isHopeless)
}
