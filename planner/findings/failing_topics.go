package findings

import (
	"slices"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file warns about topics that still refuse writes after a plan. Without the warning, an empty plan would suggest
// that its topics are healthy.

// stillFailing names the partitions in a plan's scope that refuse writes now, and still do after the plan.
//
// For example, a plan with -target topic.orders can be empty although that topic's brokers are dead. Rebuilding their
// replicas needs these brokers in the scope.
//
// The argument afterPlan is the cluster that the snapshot change.With describes.
func stillFailing(afterPlan *cluster, change Change) []Finding {
	if change.Plan == nil {
		return nil
	}
	var failing []state.TopicPartition
	var toRebuild []state.BrokerID
	for tp, p := range change.Live.Partitions {
		if !failsClients(change.Live, tp, p) || !change.InScope(plans.TopicAddress(tp.Topic)) {
			continue
		}
		after := change.With.Partition(tp)
		stillFails := after != nil && failsClients(change.With, tp, after)
		if !stillFails {
			continue
		}
		if afterPlan.isLost(after) {
			continue // The partition's data is gone, which lostPartitions reports.
		}
		givenUp := lists.Filter(after.Replicas, func(id state.BrokerID) bool { return afterPlan.isGivenUp(after, id) })
		if scopeHasAnyBroker(change.Plan, givenUp) {
			continue // The plan tries to repair the partition. If it cannot, another finding or an error says why.
		}
		failing = append(failing, tp)
		toRebuild = state.Union(toRebuild, givenUp...)
	}
	if len(failing) == 0 {
		return nil
	}
	return []Finding{describeFailing(change.Live, failing, toRebuild)}
}

// scopeHasAnyBroker reports whether one of the brokers is in a plan's scope. Change.InScope is too wide for this
// question: it accepts every broker if the plan creates a topic, although such a plan need not rebuild any broker.
func scopeHasAnyBroker(p *plans.Plan, brokers []state.BrokerID) bool {
	return slices.ContainsFunc(brokers, func(id state.BrokerID) bool { return p.Scope.Has(plans.BrokerAddress(id)) })
}

// failsClients reports whether a partition is offline, or refuses writes with acks=all because replicas are out of
// sync. A replication factor below the min ISR does not count by itself, since another finding reports it.
func failsClients(s *state.Snapshot, tp state.TopicPartition, p *state.Partition) bool {
	if p.Leader == state.NoLeader {
		return true
	}
	if len(p.ISR) == len(p.Replicas) {
		return false // This is a shortcut for the usual case.
	}
	return !s.Writable(p, s.LeaderMinISR(tp)) && len(p.OutOfSync()) > 0
}

func (c *cluster) isGivenUp(p *state.Partition, id state.BrokerID) bool {
	return c.config.GivesUpReplica(c.snapshot, p, id)
}

// describeFailing returns the finding for partitions that keep refusing writes. The argument toRebuild lists the
// brokers that a plan must target to repair these partitions.
func describeFailing(live *state.Snapshot, failing []state.TopicPartition, toRebuild []state.BrokerID) Finding {
	topics := slices.Compact(lists.Map(failing, func(tp state.TopicPartition) string { return tp.Topic }))
	// harm.effect writes the detail, with one line for the offline partitions and one for those that only refuse writes.
	h := harm{offline: map[state.TopicPartition]bool{}, unwritable: lists.Set(failing)}
	for _, tp := range failing {
		h.offline[tp] = live.Partition(tp).Leader == state.NoLeader
	}
	f := Finding{
		Code:       plans.StillFailing,
		Summary:    phrase.Capitalize(phrase.NounAndList("topic", "%q", topics)) + " will still refuse writes",
		Detail:     h.effect(live, failing),
		Partitions: failing,
	}
	if len(toRebuild) == 0 {
		f.Detail += "This plan does not repair that. `ballast status` names the cause."
		return f
	}
	slices.Sort(toRebuild)
	f.Detail += "This plan does not cover the lost replicas of " + phrase.Brokers(toRebuild) + "."
	return f.with(Rebuild(toRebuild...))
}

// Rebuild returns the remedy for the replicas of brokers, or of their log dirs, that are already declared dead.
func Rebuild(dead ...state.BrokerID) diag.Remedy {
	return diag.Remedy{
		Purpose: "If no run is rebuilding them",
		Command: phrase.ApplyBrokersCommand(dead...),
		Repairs: true,
	}
}
